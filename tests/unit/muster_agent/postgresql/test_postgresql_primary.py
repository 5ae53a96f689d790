"""The order in which the primary changes its voters, and what holds that back."""

import time
from dataclasses import dataclass, field, replace

import pytest

from muster_agent import cluster
from muster_agent.postgresql import primary
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import Member, Pacemaker, View
from muster_agent.postgresql.rules import Position, Record, Standby, Voters
from muster_agent.postgresql.server import Server, State
from muster_agent.postgresql.settings import application, configuration, secret

BOTH, ONE, ALONE = Voters.of("bc"), Voters.of("b"), Voters((), 0)
END = Position(2, 900)


@dataclass
class Ring:
    votes: dict
    quorate: bool = True


@dataclass
class World:
    """`changes` are the voters as they were written to the record and to the setting."""

    record: Record
    standbys: dict
    ring: str = "123"
    ring_after_write: str = ""
    setting: Voters = BOTH
    is_overridden: bool = False
    report: str | None = None
    changes: list = field(default_factory=list)

    def read(self):
        told = {"muster-replica-db": self.report}
        members = {name: Member(str(n), True, True, told) for n, name in enumerate("abc", 1)}
        return View("postgres", members, self.record)

    def write(self, record):
        self.record, self.ring = record, self.ring_after_write or self.ring
        self.changes.append(("record", record.voters))

    def query(self, sql):
        return [["1"]] * self.is_overridden if "auto.conf" in sql else [[self.setting.setting]]

    def configure(self, _server, voters):
        if is_new := voters != self.setting:
            self.changes.append(("setting", voters))
        self.setting = voters
        return is_new


@pytest.fixture
def balance(node, monkeypatch):
    def run(world, min_copies=2):
        monkeypatch.setattr(time, "sleep", lambda _: None)
        monkeypatch.setattr(
            cluster, "membership", lambda: Ring(dict.fromkeys(map(int, world.ring)))
        )
        monkeypatch.setattr(configuration, "write_replication", world.configure)
        monkeypatch.setattr(Pacemaker, "read", lambda _: world.read())
        monkeypatch.setattr(Pacemaker, "amend", lambda _, record, _old: world.write(record))
        monkeypatch.setattr(Pacemaker, "publish", lambda *said: setattr(world, "report", said[-1]))
        monkeypatch.setattr(Pacemaker, "set_score", lambda *_: None)
        monkeypatch.setattr(Server, "standbys", lambda *_: world.standbys)
        monkeypatch.setattr(Server, "state", lambda _: State("7", True, END, END))
        monkeypatch.setattr(Server, "query", lambda _, sql, *_host, **__: world.query(sql))
        primary.update_voters(replace(node, options=replace(node.options, min_copies=min_copies)))
        return world.changes

    return run


def record(voters, **more):
    return Record("7", "aa", "a", voters, timeline=2, **more)


def streaming(names, flushed=END.lsn):
    return dict.fromkeys(names, Standby("streaming", flushed))


def test_standby_enters_the_record_before_the_setting(balance):
    world = World(record(ONE), streaming("bc"), setting=ONE)
    assert balance(world) == [("record", BOTH), ("setting", BOTH)]


def test_standby_leaves_the_record_after_the_setting(balance):
    assert balance(world := World(record(BOTH), streaming("b"))) == [
        ("setting", ONE),
        ("record", ONE),
    ]
    assert world.record.floor == END


def test_standby_stays_in_the_record_until_the_other_has_its_commits(balance):
    assert balance(World(record(BOTH), streaming("b", END.lsn - 1))) == [("setting", ONE)]


def test_commits_go_without_a_standby_only_after_the_record_says_so(balance):
    assert balance(World(record(BOTH), {}), 1) == [("record", ALONE), ("setting", ALONE)]


def test_nothing_changes_while_a_member_may_be_in_another_partition(balance):
    assert balance(World(record(BOTH), {}, ring="1"), 1) == []


def test_setting_stays_if_the_record_reached_only_one_partition(balance):
    assert balance(World(record(BOTH), {}, ring_after_write="1"), 1) == [("record", ALONE)]


def test_no_standby_counts_while_alter_system_overrides_the_setting(balance):
    assert balance(World(record(BOTH), streaming("bc"), is_overridden=True))[0] == ("record", ALONE)


def test_first_commit_waits_until_the_secret_knows_the_database(balance, monkeypatch):
    def denied(_name):
        raise secret.SecretError("denied")

    monkeypatch.setattr(secret, "read", denied)
    assert balance(World(record(Voters(), is_new=True), streaming("b"), setting=Voters())) == []


def test_blocked_commits_stay_reported_while_a_standby_reconnects(balance, monkeypatch):
    world, reported = World(record(BOTH), {}), []
    turned_away = {"b": Standby("catchup", END.lsn)}
    for now, standbys in enumerate(({}, {}, {}, turned_away, streaming("b"), {})):
        world.standbys = standbys
        monkeypatch.setattr(time, "monotonic", lambda now=now: now * 6.0)
        balance(world)
        reported.append(bool(world.report))
    assert reported == [False, False, True, True, True, True]
    world.standbys = streaming("b")
    monkeypatch.setattr(time, "monotonic", lambda: 60.0)
    balance(world)
    assert world.report is None


def test_reverted_record_is_rebuilt_by_the_running_primary(balance):
    balance(world := World(replace(record(Voters.of("ab")), primary="c"), streaming("bc")))
    assert (world.record.primary, world.record.voters, world.record.floor) == ("a", BOTH, END)


@pytest.mark.parametrize("stored", [None, {"username": "app"}])
def test_secret_gets_the_identifier_that_keeps_a_new_cluster_from_starting_empty(
    node, monkeypatch, stored
):
    written = {}
    monkeypatch.setattr(secret, "read", lambda *_: stored)
    for verb in ("create", "update"):
        monkeypatch.setattr(
            secret, verb, lambda _, new, verb=verb: written.update({verb: new["system_identifier"]})
        )
    monkeypatch.setattr(Server, "query", lambda *_, **__: [])
    monkeypatch.setattr(application, "provide", lambda *_: None)
    primary.provide_login(node, View("postgres", {}, None), Record("7", "aa"))
    assert written == {"update" if stored else "create": "7"}


@pytest.mark.parametrize(("password", "is_applied"), [("former", False), ("edited", True)])
def test_upgrade_leaves_the_password_alone_until_the_secret_changes(
    node, monkeypatch, password, is_applied
):
    stored = {"engine": "postgres", "username": "app", "password": password, "dbname": "app"}
    stored |= {"port": node.options.port, "system_identifier": "7"}
    statements = []
    monkeypatch.setattr(secret, "read", lambda *_: stored)
    monkeypatch.setattr(Server, "query", lambda _, sql, **__: statements.append(sql))
    monkeypatch.setattr(application, "provide", lambda *_: None)
    of_release = "f907cc06f0273b039123bcaae6777eefe5af60b047aba0b19325a7307ffd1bf6"  # from 0.6.0
    node.markers.write_memo(Memo.LOGIN, of_release)
    primary.provide_login(node, View("postgres", {}, None), Record("7", "aa"))
    assert any("PASSWORD" in each for each in statements) == is_applied
