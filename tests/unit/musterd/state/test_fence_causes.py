"""A fence after a failed stop keeps its cause, and a manual one stays manual."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest
from tests.unit.musterd.replay import T0, C, Member, recorded, view

from muster.history.incidents import Fence, incidents
from muster.history.text import sentence
from muster_common.messages.cluster.fence_causes import FAILURE_FENCES, FENCED_AFTER_FAILURE
from muster_common.messages.cluster.running import NODE_FENCED_UNSEEN, WORK_DONE
from muster_common.model.cluster import FatalFailure, PastFence
from muster_common.pacemaker.cluster_state import FENCER
from muster_common.pacemaker.fence_history import CONTROLLER
from muster_spec.protocol.fence_cause import FenceCause
from musterd.interfaces.peer_protocol import hello_body, read_hello
from musterd.state import fence_causes, restart_pause
from musterd.status.hello import hello_of
from musterd.status.problems import unseen

FAILED = {"fatal_failures": {C: FatalFailure("db", "stop", "busy")}}
ASKED = {"fenced_by_command": frozenset({C}), "being_fenced": frozenset({C})}


def fenced(by, *times):
    stamps = (datetime.fromtimestamp(T0 + at, UTC).isoformat(" ") for at in times)
    fences = tuple(PastFence(C, stamp, by) for stamp in stamps)
    return {"fences": fences, "unseen": fences if by in {CONTROLLER, FENCER} else ()}


def happened(member):
    return [each.code for each in unseen(member.state)]


def test_recorded_fence_of_the_dc_is_named_by_the_move_the_history_and_the_status():
    first, *views = recorded("failed-stop")
    member = Member().see(first).move("db")
    assert member.see(*views[:3]).progress()[1][-1] == FAILURE_FENCES.code
    assert member.see(*views[3:]).progress() == (
        "done",
        [WORK_DONE.code, FENCED_AFTER_FAILURE.code],
    )
    [incident], [finding] = member.history(), unseen(member.state)
    assert (incident.node, incident.cause, incident.by) == (C, "failed-action", FENCER)
    assert incident.started[0].outage == pytest.approx(74.6, abs=1)
    for text in (sentence(incident), finding.what):
        assert all(word in text for word in ("stop", "data-disk", "still in use"))


def test_fenced_node_and_a_restarted_daemon_hear_the_cause_from_a_peer():
    witness, last = Member().see(*recorded("failed-stop")), recorded("failed-stop")[-1]
    assert read_hello(hello_body(hello_of(witness.state))).fence_causes
    member = Member().see(last)
    assert happened(member) == [NODE_FENCED_UNSEEN.code]
    assert happened(member.hear(witness).hear(witness)) == [FENCED_AFTER_FAILURE.code]
    at = witness.state.fence_causes[0].at
    for fences in ([], [Fence(C, "reboot", succeeded=True, at=at + 1, by=FENCER)]):
        [incident] = incidents(member.events, fences)
        assert (incident.kind, incident.cause) == ("fenced", "failed-action")


@pytest.mark.parametrize(
    ("before", "by", "cause", "is_reported"),
    [
        ([FAILED], CONTROLLER, "failed-action", True),
        ([FAILED, {}], FENCER, "failed-action", True),
        ([ASKED, FAILED, ASKED], FENCER, "failed-action", True),
        ([], FENCER, "", True),
        ([ASKED], FENCER, "manual", False),
        ([ASKED], CONTROLLER, "", True),
        ([FAILED], "stonith_admin", "", False),
    ],
)
def test_cause_follows_from_the_requester_and_from_what_was_seen(before, by, cause, is_reported):
    views = [view(at, **shown) for at, shown in enumerate([{}, *before])]
    member = Member().see(*views, view(5, **fenced(by, 5)))
    [incident] = member.history()
    assert (incident.cause, bool(happened(member))) == (cause, is_reported)
    assert ("manually" in sentence(incident)) != is_reported


def test_failure_that_was_cleared_explains_no_later_fence():
    member = Member().see(view(0, **FAILED), view(1), view(600, **fenced(CONTROLLER, 600)))
    assert member.state.fence_causes == ()


@pytest.mark.parametrize(("shown", "pause"), [(FAILED, 30), (ASKED, 0)])
def test_repeated_fences_of_the_dc_get_the_restart_pause(shown, pause):
    member, times = Member(), range(0, 400, 100)
    for count, at in enumerate(times):
        member.see(view(at - 5, **shown, **fenced(FENCER, *times[:count])))
        member.see(
            view(at, **fenced(FENCER, *times[: count + 1])),
            view(at + 1, **fenced(FENCER, *times[: count + 1])),
        )
    assert restart_pause.seconds(member.state.cluster, C, member.state.fence_causes) == pause


def test_long_reason_fits_into_a_hello():
    failed = {C: FatalFailure("db", "stop", "x" * 5000)}
    member = Member().see(view(0, fatal_failures=failed), view(5, **fenced(FENCER, 5)))
    assert read_hello(hello_body(hello_of(member.state))).fence_causes


def test_peers_cannot_fill_the_memory_or_displace_causes_with_future_ones():
    state = Member().see(view(0)).state
    past = [FenceCause(C, T0 - 100 * age, "db") for age in range(50)]
    learned = fence_causes.learn(state, [*past, replace(past[0], at=T0 * 2)])
    assert learned.fence_causes == tuple(reversed(past[: fence_causes.KEPT]))
    assert fence_causes.learn(learned, past) is learned
