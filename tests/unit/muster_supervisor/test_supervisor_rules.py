"""When the supervisor acts, and when it must not."""

from dataclasses import replace
from itertools import pairwise

import pytest

from muster_common.model.reports.supervision import Fault, Hold, Remedy
from muster_common.safety.holds import Action
from muster_supervisor.observation import Observation, Options, Placement, Ring, Signal
from muster_supervisor.rules import (
    LONGEST_PAUSE,
    Memory,
    Standing,
    decide,
)

OWN = 2
WHOLE = Ring(OWN, {1: 1, 2: 1, 3: 1}, total=3, quorum=2, quorate=True)
WITHOUT_3 = Ring(OWN, {1: 1, 2: 1}, total=2, quorum=2, quorate=True)
HEALTHY = Observation(0, 0, ring=WHOLE, signals=dict.fromkeys((1, 2, 3), Signal.OK))
HUNG = replace(HEALTHY, fault=Fault.PACEMAKER_HUNG, signals={**HEALTHY.signals, OWN: Signal.HUNG})
FAILED = Observation(0, 0, fault=Fault.UNIT_FAILED)
FENCED = Observation(0, 0, fault=Fault.FENCED)
RELIEVED = replace(HUNG, verdicts=frozenset({True}))
IDLE = Standing(joined=True, has_peers=True)
SERVING = replace(IDLE, has_resources=True, serving=True)


def played(*periods, standing=IDLE):
    """Observe each state every ten seconds for so many seconds; return the decisions by time."""
    memory, now, decisions = Memory(standing=standing), 0, {}
    for seen, seconds in periods:
        for _ in range(seconds // 10):
            decisions[now] = decide(memory, replace(seen, at=now, now=now + 5))
            memory, now = decisions[now].memory, now + 10
    return decisions


def remedies(*periods, **given):
    return {at: one.remedy for at, one in played(*periods, **given).items() if one.remedy}


def hold_of(seen, **given):
    decisions = played((seen, 3600), **given)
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


def test_hung_fencer_is_killed_first_even_while_the_full_kill_is_held():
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
def test_kill_is_not_held_without_a_working_dc_or_any_service(dc):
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


def test_hung_unfenced_corosync_is_killed():
    assert remedies((Observation(0, 0, Fault.COROSYNC_HUNG), 70)) == {60: Remedy.KILL}


@pytest.mark.parametrize(
    "seen",
    [
        HUNG,  # no peer gives a verdict: it is offline or hangs
        replace(HUNG, verdicts=frozenset({False})),
        replace(HUNG, verdicts=frozenset({True, False})),
        replace(HUNG, ring=Ring(OWN, {2: 1}, total=1, quorum=1, quorate=True)),
        replace(HUNG, parts=("pacemakerd", "pacemaker-fenced")),
        Observation(0, 0, Fault.COROSYNC_HUNG),
    ],
)
def test_serving_node_without_successor_is_not_killed(seen):
    assert hold_of(seen, standing=SERVING) is Hold.NO_SUCCESSOR


def test_objection_holds_a_node_that_does_not_know_that_it_serves():
    assert hold_of(replace(HUNG, verdicts=frozenset({False}))) is Hold.NO_SUCCESSOR


def test_serving_node_without_successor_is_resumed():
    assert remedies((replace(HUNG, suspended=True), 600), standing=SERVING) == {60: Remedy.RESUME}


def test_verdict_in_time_costs_no_delay_and_no_error():
    decisions = played((HUNG, 30), (RELIEVED, 40), standing=SERVING)
    assert {one.hold for one in decisions.values()} == {None}
    assert decisions[60].remedy is Remedy.KILL


def test_late_successor_releases_the_kill_once_the_peers_have_seen_that():
    decisions = played((HUNG, 600), (RELIEVED, 20), standing=SERVING)
    assert [decisions[at].lacks_successor for at in (590, 600)] == [True, False]
    assert [at for at, one in decisions.items() if one.remedy] == [610]


def test_peer_of_a_held_node_restarts_only_if_it_can_take_over():
    beside = replace(with_peers(HUNG, {1: Signal.HUNG}), held_peers=frozenset({1}))
    assert hold_of(beside) is Hold.PEER_WITHOUT_SUCCESSOR
    assert hold_of(replace(beside, fault=Fault.UNIT_FAILED)) is Hold.PEER_WITHOUT_SUCCESSOR
    assert remedies((replace(beside, relieves_peers=True), 70)) == {60: Remedy.KILL}


@pytest.mark.parametrize("options", [Options(), Options(maintenance=True, recent=True)])
def test_fenced_node_is_rebooted_at_once(options):
    seen = replace(FENCED, options=options)
    assert remedies((seen, 150), standing=SERVING) == dict.fromkeys((0, 20, 60, 140), Remedy.REBOOT)


def test_fenced_node_of_a_foreign_cluster_is_not_rebooted():
    assert hold_of(replace(FENCED, managed=False)) is Hold.UNMANAGED


FATAL, FABRIC = replace(FAILED, fatal=True), replace(FAILED, options=Options(fabric_fencing=True))


@pytest.mark.parametrize(
    ("seen", "standing", "expected"),
    [
        (FATAL, IDLE, {Remedy.REBOOT}),
        (FABRIC, SERVING, {Remedy.REBOOT}),
        (replace(FABRIC, fatal=True, has_other_cause=True), SERVING, {Remedy.REBOOT}),
        (replace(FATAL, has_other_cause=True), SERVING, {Remedy.START}),
        (FAILED, SERVING, {Remedy.START}),
        (FABRIC, IDLE, {Remedy.START}),
        (FATAL, Standing(has_peers=True), {Remedy.START}),  # it fails at its start
        (FATAL, replace(SERVING, has_peers=False), {Remedy.START}),
        (replace(FATAL, options=Options(fencing=False)), SERVING, {Remedy.START}),
        (replace(FATAL, options=Options(maintenance=True)), SERVING, set()),
    ],
)
def test_ended_stack_is_rebooted_only_if_a_fence_may_have_left_it_running(seen, standing, expected):
    assert set(remedies((seen, 100), standing=standing).values()) == expected


ENDED = replace(FATAL, has_other_cause=True, reaches_majority=True)
ALONE = Ring(OWN, {OWN: 1}, total=1, quorum=2, quorate=False)


@pytest.mark.parametrize("seen", [ENDED, RELIEVED])
def test_nothing_is_restarted_without_shared_memory(seen):
    assert hold_of(replace(seen, lacks_memory=True), standing=SERVING) is Hold.SHARED_MEMORY


def test_node_with_resources_starts_pacemaker_only_with_a_quorum_that_lasts():
    alone, quorate = replace(ENDED, ring=ALONE), replace(ENDED, ring=WITHOUT_3)
    periods = (ENDED, 30), (quorate, 30), (alone, 540), (quorate, 70)
    assert remedies(*periods, standing=SERVING) == {20: Remedy.START_COROSYNC, 660: Remedy.START}


@pytest.mark.parametrize(
    "change", [{"reaches_majority": False}, {"options": Options(fencing=False)}]
)
def test_pacemaker_does_not_wait_for_peers_that_are_gone_or_cannot_fence(change):
    seen = replace(ENDED, ring=ALONE, **change)
    assert remedies((seen, 30), standing=SERVING) == {20: Remedy.START}


DOWN = replace(ENDED, silent=("corosync",))
PENDING = replace(ENDED, ring=WHOLE, signals={1: Signal.RESTARTED, 3: Signal.OK})


@pytest.mark.parametrize(
    ("before", "after", "reboots"),
    [
        (PENDING, DOWN, True),
        (PENDING, replace(ENDED, ring=ALONE, reaches_majority=False), True),
        (PENDING, replace(ENDED, ring=ALONE), True),  # only Corosync's port may be blocked
        (PENDING, ENDED, False),  # only the query has failed
        (PENDING, replace(DOWN, options=Options(maintenance=True)), False),
        (replace(PENDING, signals={1: Signal.OK, 3: Signal.HUNG}), DOWN, False),
    ],
)
@pytest.mark.parametrize("seconds", [10, 70], ids=["waiting", "starting"])
def test_holder_that_leaves_working_peers_before_it_has_joined_is_rebooted(
    before, after, reboots, seconds
):
    periods = (DOWN, 30), (before, seconds), (after, 10)
    assert (Remedy.REBOOT in remedies(*periods, standing=SERVING).values()) is reboots
    assert Remedy.REBOOT not in remedies(*periods, standing=IDLE).values()


@pytest.mark.parametrize(("signal", "starts"), [(Signal.RESTARTED, True), (Signal.OK, False)])
def test_holder_joins_restarted_peers_at_once(signal, starts):
    periods = (DOWN, 30), (replace(PENDING, signals={1: signal}), 10)
    assert (Remedy.START in remedies(*periods, standing=SERVING).values()) is starts


def test_holder_whose_corosync_ends_before_those_of_its_peers_is_not_rebooted():
    assert remedies((PENDING, 10), (DOWN, 10), standing=SERVING) == {}


def test_hung_replica_is_not_restarted_into_a_cluster_without_quorum():
    seen = replace(HUNG, ring=ALONE, reaches_majority=True)
    assert hold_of(seen, standing=replace(IDLE, has_resources=True)) is Hold.PEERS_DOWN


def test_corosync_that_fails_again_is_started_with_growing_pauses():
    assert list(remedies((ENDED, 200), standing=SERVING)) == [20, 40, 80, 160]


def test_start_that_fails_without_a_cause_is_no_fence():
    assert set(remedies((FAILED, 30), (FATAL, 200)).values()) == {Remedy.START}


def test_fencer_that_hangs_again_and_again_is_killed_with_growing_pauses():
    seen = replace(HUNG, parts=("pacemaker-fenced",))
    kills = remedies(*[(seen, 50), (HEALTHY, 10)] * 80)
    assert set(kills.values()) == {Remedy.KILL_FENCER}
    assert [later - at for at, later in pairwise(kills)][2:7] == [120, 180, 360, 660, 900]


@pytest.mark.parametrize(
    "seen",
    [
        replace(HEALTHY, managed=False),
        replace(HEALTHY, options=Options(maintenance=True, recent=True)),
        with_peers(HEALTHY, {1: Signal.MAINTENANCE}),
        with_peers(HEALTHY, {1: Signal.HUNG}),
    ],
)
def test_refresh_is_held_back(seen):
    assert HEALTHY.allows(Action.PROBE)
    assert not seen.allows(Action.PROBE)
