"""A member that EC2 is stopping is the last to be promoted, and gives way as the primary."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from muster_agent.postgresql import jobs, markers, primary, scores
from muster_agent.postgresql.jobs import Stamp, Task, Vitals
from muster_agent.postgresql.modes import Mode
from muster_agent.postgresql.pacemaker import NEVER, PRIMARY, VOTER, Member, Pacemaker, View
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Record, Standby, Voters
from muster_agent.postgresql.runtime import Runtime
from muster_agent.postgresql.scores import LAST_PRIMARY, LAST_VOTER, Fitness
from muster_agent.postgresql.server import Server
from muster_common.pacemaker.attributes import STOP_PENDING

STREAMING = Standby("streaming")


@pytest.fixture
def world(node, monkeypatch):
    """Return a cluster whose primary is a. `run` is one run of its job, and returns the scores."""
    now = SimpleNamespace(stopping="", time=1000.0, writes=[], successor=None, closed="")
    now.scores, now.standbys = (
        {"a": PRIMARY, "b": VOTER, "c": VOTER},
        dict.fromkeys("bc", STREAMING),
    )

    def read(_pacemaker=None):
        members = {
            name: Member(name, True, True, {"master-db": score})
            for name, score in now.scores.items()
        }
        for name in now.stopping:
            members[name].attributes[STOP_PENDING] = "stopping 1"
        return View("postgres", members, Record("7", "aa", "a", Voters.of("bc"), timeline=2))

    def set_score(_pacemaker, name, score, _view=None):
        if now.scores[name] != score:
            now.scores[name] = score
            now.writes.append((name, score))

    def predict(_pacemaker):
        if isinstance(now.successor, Exception):
            raise now.successor
        best = max("bc", key=lambda name: float(now.scores[name]))
        return best if now.successor is None else now.successor

    def run(**changes):
        vars(now).update(changes)
        primary.update_voters(node)
        return tuple(now.scores.values())

    monkeypatch.setattr(Pacemaker, "read", read)
    monkeypatch.setattr(Pacemaker, "set_score", set_score)
    monkeypatch.setattr(Pacemaker, "predict_successor", predict)
    monkeypatch.setattr(Pacemaker, "publish", lambda *_: None)
    monkeypatch.setattr(View, "is_settled", lambda _: True)
    monkeypatch.setattr(Runtime, "monotonic", lambda _: now.time)
    monkeypatch.setattr(Server, "standbys", lambda *_: now.standbys)
    monkeypatch.setattr(Server, "query", lambda *_, **__: [])
    monkeypatch.setattr(primary.refusal, "end_if_deposed", lambda *_: None)
    monkeypatch.setattr(primary.inquiry, "is_closed", lambda *given: given[-1] in now.closed)
    monkeypatch.setattr(primary, "_own_record", lambda *given: given[-1].record)
    monkeypatch.setattr(primary, "_change_voters", lambda _, old, new: replace(old, voters=new))
    now.run, now.read = run, read
    return now


@pytest.mark.parametrize(
    "situation",
    [
        {"stopping": "abc"},
        {"stopping": "ab", "standbys": {"b": STREAMING}},
        {"stopping": "ab", "standbys": {"b": STREAMING, "c": Standby("catchup")}},
        {"stopping": "ab", "closed": "c"},
        {"stopping": "a", "standbys": {}},
        {"stopping": "a", "successor": ""},  # its address could not follow
        {"stopping": "ab", "successor": "b"},  # a constraint prefers that one
        {"stopping": "a", "successor": StepError("crm_simulate: timed out")},
    ],
)
def test_primary_stays_without_a_better_successor(world, situation):
    assert world.run(**situation)[0] == PRIMARY
    assert "a" not in dict(world.writes)


def test_primary_gives_way_once_and_keeps_a_score_with_which_it_can_serve(world):
    assert world.run(stopping="ab") == world.run() == (LAST_PRIMARY, LAST_VOTER, VOTER)
    assert world.writes == [("b", LAST_VOTER), ("a", LAST_PRIMARY)]
    assert world.run(standbys={"b": STREAMING}) == (PRIMARY, LAST_VOTER, NEVER)


def test_failed_switchover_is_not_repeated_at_once(world):
    assert world.run(stopping="a")[0] == LAST_PRIMARY
    world.scores["a"] = PRIMARY  # it was promoted again
    assert world.run(time=1119.0)[0] == PRIMARY
    assert world.run(time=1121.0)[0] == LAST_PRIMARY


def test_scores_end_with_the_mark(world):
    world.run(stopping="ab")
    assert world.run(stopping="") == (PRIMARY, VOTER, VOTER)


def test_voter_ranks_below_one_that_lags(world):
    standbys = {"b": STREAMING, "c": Standby("streaming", lag=50)}
    assert world.run(stopping="b", standbys=standbys) == (PRIMARY, LAST_VOTER, "980")


def test_candidate_without_a_primary_is_the_last_choice_but_never_without_proof(world):
    def rate(fitness, stopping):
        world.stopping = stopping
        scores.rate_self(Pacemaker("db", "b"), fitness, world.read())
        return world.scores["b"]

    assert rate(Fitness.UNPROVEN, "b") == NEVER
    assert rate(Fitness.CANDIDATE, "b") == LAST_VOTER
    assert rate(Fitness.CANDIDATE, "c") == VOTER


def test_new_mark_wakes_the_job(node, monkeypatch, tmp_path):
    def find_due():
        stamps = {Task.UPDATE_VOTERS: Stamp("bstreaming0", 30)}
        stops = node.markers.read_pending_stops()
        return jobs.find_due(Mode.PRIMARY, Vitals(False, "bstreaming0"), "", stamps, 0, stops)

    monkeypatch.setattr(markers, "PENDING_STOPS_FILE", file := tmp_path / "pending-stops")
    assert Task.UPDATE_VOTERS not in find_due()
    file.write_text("b")
    assert Task.UPDATE_VOTERS in find_due()
