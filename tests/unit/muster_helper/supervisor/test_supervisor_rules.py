"""When the supervisor acts, and when it must not."""

from dataclasses import replace
from itertools import pairwise

import pytest

from muster_common.model.supervision import Fault, Hold, Remedy
from muster_helper.supervisor.rules import (
    LONGEST_PAUSE,
    Memory,
    Observation,
    Options,
    Placement,
    Ring,
    Signal,
    decide,
)

OWN = 2
WHOLE = Ring(OWN, {1: 1, 2: 1, 3: 1}, total=3, quorum=2, quorate=True)
WITHOUT_3 = Ring(OWN, {1: 1, 2: 1}, total=2, quorum=2, quorate=True)
HEALTHY = Observation(0, 0, ring=WHOLE, signals=dict.fromkeys((1, 2, 3), Signal.OK))
HUNG = replace(HEALTHY, fault=Fault.PACEMAKER_HUNG, signals={**HEALTHY.signals, OWN: Signal.HUNG})
FAILED = Observation(0, 0, fault=Fault.UNIT_FAILED)


def played(*periods):
    """Observe each state every ten seconds for so many seconds; return the decisions by time."""
    memory, now, decisions = Memory(), 0, {}
    for seen, seconds in periods:
        for _ in range(seconds // 10):
            decisions[now] = decide(memory, replace(seen, at=now, now=now + 5))
            memory, now = decisions[now].memory, now + 10
    return decisions


def remedies(*periods):
    return {at: one.remedy for at, one in played(*periods).items() if one.remedy}


def hold_of(seen):
    decisions = played((seen, 3600))
    assert not any(one.remedy for one in decisions.values())
    return decisions[3590].hold


def with_peers(seen, signals):
    return replace(seen, signals={**seen.signals, **signals})


def test_one_failed_probe_is_no_fault_and_two_are_reported():
    decisions = played((HUNG, 20))
    assert (decisions[0].fault, decisions[0].signal) == (None, Signal.OK)
    assert (decisions[10].fault, decisions[10].signal) == (Fault.PACEMAKER_HUNG, Signal.HUNG)


def test_hangs_that_pacemaker_ends_itself_are_left_to_it():
    assert remedies(*[(HUNG, 50), (HEALTHY, 10)] * 5) == {}


def test_a_suspended_pacemaker_is_resumed_before_it_is_killed():
    assert remedies((replace(HUNG, suspended=True), 90)) == {60: Remedy.RESUME, 80: Remedy.KILL}


def test_any_other_hang_is_killed_after_a_minute():
    assert remedies((HUNG, 70)) == {60: Remedy.KILL}


def test_a_hung_fencer_is_killed_first_whatever_the_kill_of_the_rest_waits_for():
    seen = replace(HUNG, parts=("pacemakerd", "pacemaker-fenced"))
    assert remedies((seen, 70)) == {40: Remedy.KILL_FENCER, 60: Remedy.KILL}
    for waiting in (replace(seen, ring=WITHOUT_3), with_peers(seen, {1: Signal.HUNG})):
        assert remedies((waiting, 600)) == {40: Remedy.KILL_FENCER}


def test_failed_units_are_started_with_growing_pauses():
    pauses = [later - at for at, later in pairwise(remedies((FAILED, 5000)))]
    assert pauses[:4] == [20, 40, 80, 160]
    assert pauses[-1] == LONGEST_PAUSE


def test_the_pauses_begin_again_only_after_a_long_healthy_time():
    assert (
        min(at for at in remedies((FAILED, 700), (HEALTHY, 30), (FAILED, 900)) if at > 700) > 1200
    )
    assert 1420 in remedies((FAILED, 700), (HEALTHY, 700), (FAILED, 60))


@pytest.mark.parametrize("seen", [HUNG, replace(HUNG, suspended=True), FAILED])
def test_nothing_is_done_in_maintenance_mode_or_to_a_foreign_cluster(seen):
    maintained = replace(seen, options=Options(maintenance=True, recent=True))
    assert hold_of(maintained) is Hold.MAINTENANCE
    assert hold_of(replace(seen, managed=False)) is Hold.UNMANAGED


def test_maintenance_that_began_after_the_hang_is_learned_from_a_peer():
    assert played((replace(HEALTHY, options=Options(maintenance=True)), 10))[0].signal == (
        Signal.MAINTENANCE
    )
    assert hold_of(with_peers(HUNG, {3: Signal.MAINTENANCE})) is Hold.MAINTENANCE


def test_maintenance_that_ended_after_the_hang_is_learned_from_a_peer():
    outdated = replace(HUNG, options=Options(maintenance=True))
    assert remedies((outdated, 70)) == {60: Remedy.KILL}
    assert hold_of(replace(outdated, signals={OWN: Signal.HUNG})) is Hold.MAINTENANCE


def test_nothing_is_killed_without_fencing():
    assert hold_of(replace(HUNG, options=Options(fencing=False))) is Hold.FENCING_OFF


def test_of_two_hung_nodes_the_lower_id_goes_first():
    assert hold_of(with_peers(HUNG, {1: Signal.HUNG})) is Hold.OTHER_NODE
    assert remedies((with_peers(HUNG, {3: Signal.HUNG}), 70)) == {60: Remedy.KILL}
    assert hold_of(with_peers(HUNG, {3: Signal.RESTARTED})) is Hold.OTHER_NODE


def test_a_node_that_the_others_cannot_see_as_hung_has_no_turn():
    assert hold_of(replace(HUNG, signals={})) is Hold.OTHER_NODE


def test_the_next_node_waits_for_the_return_of_one_that_was_fenced():
    first, away = with_peers(HUNG, {1: Signal.HUNG}), replace(HUNG, signals={OWN: Signal.HUNG})
    assert remedies((first, 70), (away, 60), (HUNG, 10)) == {130: Remedy.KILL}


def test_a_restarted_node_keeps_the_turn_while_its_fence_is_pending():
    doomed = replace(HEALTHY, placement=Placement(1, frozenset(), being_fenced=True))
    decisions = played((HUNG, 70), (doomed, 600), (HEALTHY, 10))
    assert {decisions[at].signal for at in range(70, 670, 10)} == {Signal.RESTARTED}
    assert decisions[670].signal is Signal.OK


@pytest.mark.parametrize(("dc", "serving"), [(1, {3}), (OWN, {1}), (OWN, {OWN}), (3, {1, 3})])
def test_a_node_whose_vote_is_needed_is_not_killed(dc, serving):
    placement = Placement(dc, frozenset(serving), being_fenced=False)
    assert hold_of(replace(HUNG, ring=WITHOUT_3, placement=placement)) is Hold.QUORUM
    assert hold_of(replace(HUNG, ring=WITHOUT_3)) is Hold.QUORUM


def test_a_node_whose_vote_is_needed_is_resumed():
    assert remedies((replace(HUNG, ring=WITHOUT_3, suspended=True), 600)) == {60: Remedy.RESUME}


@pytest.mark.parametrize("dc", [OWN, 3])
def test_without_a_working_dc_or_any_service_there_is_nothing_to_lose(dc):
    placement = Placement(dc, frozenset({3}), being_fenced=False)
    assert remedies((replace(HUNG, ring=WITHOUT_3, placement=placement), 70)) == {60: Remedy.KILL}


@pytest.mark.parametrize(
    "ring",
    [
        Ring(OWN, {1: 1, 2: 1}, total=2, quorum=1, quorate=True),  # a pair
        Ring(OWN, {2: 1}, total=1, quorum=1, quorate=True),  # the last of a pair
        Ring(OWN, {1: 1, 2: 1}, total=3, quorum=2, quorate=True),  # with a quorum device
        Ring(OWN, {1: 1, 2: 1}, total=2, quorum=3, quorate=False),
    ],
)
def test_a_kill_that_costs_no_quorum_is_allowed(ring):
    assert remedies((replace(HUNG, ring=ring), 70)) == {60: Remedy.KILL}


def test_a_hung_corosync_that_nobody_has_fenced_is_killed():
    assert remedies((Observation(0, 0, Fault.COROSYNC_HUNG), 70)) == {60: Remedy.KILL}
