"""The rules of the election, of the voters, and of a database's origin."""

import random
from dataclasses import replace

import pytest

from muster_agent.postgresql import rules
from muster_agent.postgresql.rules import Origin, Position, Record, Standby, Voters

RECORD = Record("7", "aa", "a", Voters(("b", "c")), Position(1, 100), 1)
STREAMING = Standby("streaming")


def at(**lsns):
    return {name: Position(1, lsn) for name, lsn in lsns.items()}


@pytest.mark.parametrize(
    ("node", "positions", "missing"),
    [
        ("b", at(b=200, c=300), set()),
        ("b", at(a=300, b=200), set()),
        ("a", at(a=300), set()),
        ("b", at(b=200), {"a", "c"}),  # c may have acknowledged the last commit
        ("b", at(b=50, c=99), {"a"}),  # both lack commits from before they were voters
        ("d", at(b=200, c=200, d=900), {"a", "b", "c"}),  # its WAL may be of another history
    ],
)
def test_promotion_needs_the_primary_or_enough_voters(node, positions, missing):
    assert rules.missing_holders(RECORD, node, positions) == missing


def test_only_the_primary_is_promoted_after_commits_without_a_standby():
    alone = replace(RECORD, voters=Voters((), 0))
    assert rules.missing_holders(alone, "b", at(b=900)) == {"a"}
    assert rules.missing_holders(alone, "a", at(a=900)) == set()


def test_five_nodes_survive_the_loss_of_the_primary_and_one_voter():
    five = replace(RECORD, voters=Voters.of("bcde"))
    assert rules.missing_holders(five, "b", at(b=200, c=200, d=200)) == set()
    assert rules.missing_holders(five, "b", at(b=200, c=200)) == {"a", "d", "e"}


def test_restored_data_is_not_promoted_before_the_last_archived_segment():
    restored = Record("7", "aa", "a", floor=Position(3, 500), is_new=True)
    assert rules.missing_holders(restored, "a", {"a": Position(2, 400)})
    assert not rules.missing_holders(restored, "a", {"a": Position(3, 600)})


def test_candidate_streams_from_the_most_advanced_holder():
    assert rules.most_advanced(RECORD, "b", at(b=200, c=300, d=900)) == "c"
    assert rules.most_advanced(RECORD, "b", at(b=300, c=300)) == "b"
    newer = {"b": Position(1, 900), "c": Position(2, 800)}
    assert rules.most_advanced(RECORD, "b", newer) == "c"


@pytest.mark.parametrize(
    ("record", "positions", "generation"),
    [
        (RECORD, at(b=200, c=200), "aa"),
        (RECORD, at(b=200), "new"),  # forced: a and c may have newer commits
        (replace(RECORD, timeline=2), at(b=200, c=200), "aa"),  # a promotion has failed
    ],
)
def test_generation_changes_if_other_data_must_not_be_rewound(record, positions, generation):
    assert rules.promoted(record, "b", positions, 2, "new").generation == generation


@pytest.mark.parametrize(
    ("standbys", "min_copies", "setting"),
    [
        ({"b": STREAMING, "c": STREAMING}, 2, 'ANY 1 ("b", "c")'),
        ({"b": STREAMING, "d": Standby("catchup")}, 2, 'ANY 1 ("b")'),
        ({"b": STREAMING, "c": Standby("streaming", lag=61)}, 2, 'ANY 1 ("b")'),
        ({"c": Standby("streaming", lag=61)}, 2, 'ANY 1 ("c")'),
        ({}, 2, 'ANY 1 ("b", "c")'),
        ({}, 1, ""),
    ],
)
def test_connected_standbys_become_the_voters(standbys, min_copies, setting):
    assert rules.wanted_voters(RECORD, standbys, min_copies).setting == setting


def test_new_database_acknowledges_nothing_before_its_first_standby():
    new = Record("7", "aa", "a", is_new=True)
    assert rules.wanted_voters(new, {}, 1).acks == 1
    assert rules.promoted(new, "a", at(a=5), 1, "bb").voters.acks == 1
    assert rules.widened(new, Voters()).is_new
    assert not rules.widened(new, Voters.of("b")).is_new


@pytest.mark.parametrize(
    ("replayed", "is_diverged"),
    [
        (Position(1, 0x100), False),
        (Position(1, 0x101), True),
        (Position(2, 0x1_0000_0000), False),
        (Position(3, 0x1_0000_0500), False),
        (Position(3, 0x1_0000_0501), True),
        (Position(4, 1), True),
    ],
)
def test_divergence_follows_the_timeline_history(replayed, is_diverged):
    history = "1\t0/100\tno recovery target specified\n\n2\t1/0\tno recovery target specified\n"
    assert rules.has_diverged(replayed, Position(3, 0x1_0000_0500), history) is is_diverged


@pytest.mark.parametrize(
    ("positions", "min_copies", "is_new", "voters"),
    [
        (at(a=200), 1, False, Voters((), 0)),
        (at(a=200), 2, False, Voters()),
        (at(a=200), 1, True, Voters()),
        (at(a=200, b=200), 1, False, Voters(("b",))),
    ],
)
def test_new_primary_commits_alone_only_if_allowed_and_alone(positions, min_copies, is_new, voters):
    record = replace(RECORD, is_new=is_new)
    assert rules.promoted(record, "a", positions, min_copies, "new").voters == voters


@pytest.mark.parametrize(("state", "names"), [("catchup", "bc"), ("backup", "b")])
def test_voter_stays_while_it_catches_up(state, names):
    standbys = {"b": STREAMING, "c": Standby(state)}
    assert rules.wanted_voters(RECORD, standbys, 2) == Voters.of(names)


def test_each_step_of_lag_lowers_a_candidates_score():
    assert [*map(rules.candidate_score, (4.9, 5, 20))] == [1000, 990, 980]


NEW = Record("7", "aa", "a", is_new=True)


@pytest.mark.parametrize(
    ("record", "holdings", "origin"),
    [
        (None, {"a": "none", "b": "none"}, Origin.ABSENT),
        (None, {"a": None, "b": "none"}, Origin.UNKNOWN),
        (None, {"a": "7", "b": "none", "c": "other"}, Origin.IMPORT),
        (None, {"a": "7", "b": "8"}, Origin.CONFLICT),
        (None, {"a": "other", "b": "none"}, Origin.CONFLICT),
        (RECORD, {"a": None, "b": "none", "c": "7"}, Origin.HELD),
        (RECORD, {"a": None, "b": "none"}, Origin.UNKNOWN),
        (RECORD, {"b": "none", "d": "8"}, Origin.LOST),
        (NEW, {"a": "none", "b": "none"}, Origin.HELD),  # a is moving it into place
        (NEW, {"b": "none", "c": "none"}, Origin.ABSENT),  # a was terminated before any commit
    ],
)
def test_database_is_created_only_where_none_can_exist(record, holdings, origin):
    assert rules.origin(record, "b", holdings) is origin


def test_record_keeps_its_format():
    text = (
        '{"system_id":"7","generation":"aa","primary":"a","voters":{"names":["b","c"],"acks":1},'
        '"floor":[1,100],"timeline":1,"is_new":false}'
    )
    assert (RECORD.dumps(), Record.loads(text)) == (text, RECORD)


@pytest.mark.parametrize("text", ["", "[]", "{}", '{"system_id":"7"}', "null"])
def test_damaged_record_is_an_error(text):
    with pytest.raises(ValueError):  # noqa: PT011
        Record.loads(text)


class Model:
    """Nodes whose WAL is a list of commits. Steps of the agent can be the last before a crash."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.names = "abcde"[: self.random.choice((2, 3, 3, 5))]
        self.min_copies = self.random.choice((1, 2))
        self.wal = {name: [] for name in self.names}
        self.timelines = dict.fromkeys(self.names, 1)
        self.record, self.setting = Record("7", "0", "a", timeline=1), Voters()
        self.acknowledged, self.commits, self.promotions = set(), 0, 0

    def position(self, name):
        return Position(self.timelines[name], len(self.wal[name]))

    def some(self, share):
        return [name for name in self.names if self.random.random() < share]

    def work(self):
        primary = self.record.primary
        log = self.wal[primary]
        for _ in range(self.random.randrange(3)):
            self.commits += 1
            log.append(self.commits)
        for name in set(self.some(0.4)) - {primary}:  # it streams, after a rewind if need be
            kept = len(self.wal[name]) if self.follows(name) else len(log)
            self.wal[name] = log[: self.random.randint(kept, len(log))]
            if len(self.wal[name]) >= self.record.floor.lsn:
                self.timelines[name] = self.timelines[primary]
        for commit in log:
            copies = [name for name in self.setting.names if commit in self.wal[name]]
            if len(copies) >= self.setting.acks:
                self.acknowledged.add(commit)

    def follows(self, name):
        return self.wal[name] == self.wal[self.record.primary][: len(self.wal[name])]

    def balance(self):
        primary = self.record.primary
        connected = [name for name in self.some(0.6) if name != primary and self.follows(name)]
        standbys = dict.fromkeys(connected, STREAMING)
        wanted = rules.wanted_voters(self.record, standbys, self.min_copies)
        self.record = rules.widened(self.record, wanted)
        if self.random.random() < 0.8:
            self.setting = wanted
            self.work()
            if self.random.random() < 0.8:  # even before a voter has reached the floor
                self.record = replace(self.record, voters=wanted, floor=self.position(primary))

    def fail_over(self):
        positions = {name: self.position(name) for name in self.some(0.7)}
        node = self.random.choice(self.names)
        if rules.missing_holders(self.record, node, positions):
            return
        source = rules.most_advanced(self.record, node, positions)
        self.wal[node], positions[node] = [*self.wal[source]], positions[source]
        assert self.acknowledged <= set(self.wal[node])
        online = self.some(0.5)
        self.record = rules.promoted(self.record, node, positions, self.min_copies, "1", online)
        self.timelines[node], self.setting = self.record.timeline, self.record.voters
        self.promotions += 1

    def live(self):
        for _ in range(60):
            self.random.choice((self.work, self.work, self.balance, self.fail_over))()
        return self


def test_no_failover_loses_an_acknowledged_commit():
    lives = [Model(seed).live() for seed in range(400)]
    assert sum(each.promotions for each in lives) > 1000
    assert sum(len(each.acknowledged) for each in lives) > 1000


@pytest.mark.parametrize(
    ("rule", "broken"),
    [
        ("widened", lambda record, _: record),
        ("most_advanced", lambda _, node, __: node),
        ("missing_holders", lambda record, node, known: {node} - (record.holders & known.keys())),
    ],
)
def test_model_notices_a_broken_rule(monkeypatch, rule, broken):
    monkeypatch.setattr(rules, rule, broken)
    with pytest.raises(AssertionError):  # noqa: PT012
        for seed in range(400):
            Model(seed).live()


@pytest.mark.parametrize(
    ("record", "unheard", "timeline"),
    [
        (RECORD, "", 2),
        (RECORD, "a", 2),
        (RECORD, "c", 3),
        (replace(RECORD, archived=4), "c", 5),
        (replace(RECORD, timeline=0), "c", 2),
    ],
)
def test_promotion_skips_the_number_that_a_silent_standby_may_have_taken(record, unheard, timeline):
    reserved = rules.reserve_timeline(record, unheard)
    assert rules.promoted(reserved, "b", at(b=200), 2, "new").timeline == timeline
