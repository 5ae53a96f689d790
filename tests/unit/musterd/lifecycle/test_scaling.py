"""Each condition that holds back an act on the Auto Scaling group, from a node's whole state."""

from dataclasses import replace

import pytest
from tests.unit.musterd.operations.members import formed, says

from identities import member
from muster_common.messages.cloud import auto_scaling as messages
from muster_common.messages.cloud import aws
from muster_common.messages.cluster.repairs import SPARE_AWAITED
from muster_common.model.cluster import Phase
from muster_common.model.placement import (
    ClusterNode,
    ClusterResource,
    NodeCondition,
    ResourceState,
)
from muster_common.model.repair import RepairResult
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.model.scaling_group import (
    HEALTH_CHECK,
    LAUNCH_HOOK,
    TERMINATION_HOOK,
    GroupInstance,
    Hook,
    Lifecycle,
    Refresh,
    ScalingGroup,
    Takeover,
)
from muster_common.pacemaker.placement import read_placement
from muster_spec.spec.loader import of_tables
from muster_spec.spec.schema import Replace, ReplaceMode
from muster_spec.spec.sections.auto_scaling import AutoScaling
from muster_spec.tables.auto_scaling import AutoScalingTable
from musterd.actions import scaling as actions
from musterd.events import scaling as events
from musterd.lifecycle import scaling_inputs
from musterd.lifecycle.scaling_rules import Act
from musterd.preflight import group_checks
from musterd.preflight.observations import Observations
from musterd.state import fences, repairs
from musterd.state.node_state import Fence, Topic, Trouble
from musterd.status.subjects import scaling as status
from promotable import STATEFUL, crm_mon_xml
from samples import IDS, NAMES, NOW, cluster, codes, founder, terminated, wanting

A, B, C, D = IDS
HOOKS = (Hook(LAUNCH_HOOK, True, 1800, True), Hook(TERMINATION_HOOK, False, 1800, False))
GROUP = ScalingGroup("web", 3, suspended=frozenset({HEALTH_CHECK}), hooks=HOOKS)
LAUNCHING, SERVING, GOING = Lifecycle.LAUNCH_WAIT, Lifecycle.IN_SERVICE, Lifecycle.TERMINATION_WAIT
ROLL = Refresh("InProgress", started=100.0)
WEB = ClusterResource("web", "systemd:web", "", ResourceState.STARTED, NAMES[1])
LONG = 1000  # seconds; more than any timeout


def in_group(state):
    instances = tuple(replace(one, scaling_group="web") for one in state.candidates.instances)
    state = replace(state, candidates=replace(state.candidates, instances=instances))
    return wanting(state, auto_scaling=AutoScaling(enabled=True))


def three():
    """A is the conductor of A, B and C; the instance D is no member."""
    return in_group(formed())


def four():
    state = three()
    membership = replace(state.membership, members=(*state.members, member(4)))
    state = replace(state, membership=membership, cluster=cluster(*NAMES))
    return says(state, 4, phase=Phase.FORMED)


def seeing(state, **changes):
    return replace(state, cluster=replace(state.cluster, **changes))


def offline(state, name, condition=NodeCondition.OFFLINE):
    online = tuple(one for one in state.cluster.online if one != name)
    return seeing(state, online=online, offline=(name,), nodes=(ClusterNode(name, condition),))


def with_database(state, *roles, **more):
    """Give the members, in order, replicas with these roles and scores."""
    placement = read_placement(crm_mon_xml(STATEFUL, dict(zip(NAMES, roles, strict=False)), **more))
    return seeing(state, placement=placement, resources=placement.resources)


def read(state, *lifecycles, seconds=0, instance=None, **changes):
    """Return the state after the group has shown the same for some seconds."""
    listed = zip(IDS, lifecycles, strict=False)
    instances = tuple(GroupInstance(one, lifecycle, **instance or {}) for one, lifecycle in listed)
    event = events.GroupRead(replace(GROUP, instances=instances, **changes))
    for now in range(int(state.now), int(state.now) + seconds + 1, 50):
        state = event.reduce(state, now)
    return state


def acts(state, instance_id):
    decided = scaling_inputs.decisions(state)
    return {one.act for one in decided if one.instance_id == instance_id} - {Act.WAIT}


def manual(state):
    return wanting(state, replace=Replace(mode=ReplaceMode.MANUAL))


PRIMARY, CURRENT, BEHIND, DOWN = (
    ("Promoted", 10),
    ("Unpromoted", 5),
    ("Unpromoted", -1),
    ("Stopped", None),
)
UNKNOWN = ("Unpromoted", None)
BRAKES = {
    "no quorum": lambda state: seeing(state, quorate=False),
    "no view": lambda state: replace(state, cluster=None),
    "not the conductor": lambda state: seeing(state, dc=NAMES[2]),
    "maintenance": lambda state: seeing(state, maintained=True),
    "manual mode": manual,
    "promoted nowhere": lambda state: with_database(state, CURRENT, DOWN, CURRENT),
}


def holds(cases):
    return pytest.mark.parametrize("hold", cases.values(), ids=cases)


# --- what could destroy an instance: releasing it, reporting it, abandoning it ---


def fenced(state):
    return replace(state, fences={B: Fence(1.0, NOW)})


@holds(
    BRAKES
    | {
        "fenced": fenced,
        "not fenced yet": lambda state: offline(state, NAMES[1], NodeCondition.UNCLEAN),
        "being fenced": lambda state: seeing(state, being_fenced=frozenset({NAMES[1]})),
    }
)
def test_offline_member_is_not_released(hold):
    state, group = offline(three(), NAMES[1]), (SERVING, GOING, SERVING)
    assert acts(read(state, *group, seconds=LONG), B) == {Act.CONTINUE}
    assert acts(read(state, *group, seconds=100), B) == {Act.EXTEND}
    assert acts(read(hold(state), *group, seconds=LONG), B) == {Act.EXTEND}


@holds({name: BRAKES[name] for name in ("no quorum", "no view", "promoted nowhere")})
def test_former_member_is_held_while_its_data_may_be_needed(hold):
    group = (SERVING, SERVING, SERVING, GOING)
    assert acts(read(three(), *group), D) == {Act.CONTINUE}
    held = read(hold(three()), *group, seconds=LONG)
    assert acts(held, D) == {Act.EXTEND}
    assert codes(tuple(status.findings(held))) == (messages.TERMINATION_HELD.code,)


def errors(state):
    return codes(tuple(one for one in status.findings(state) if one.severity == "error"))


def test_pending_termination_of_the_last_copy_is_an_error():
    state = with_database(three(), PRIMARY, BEHIND, BEHIND)
    assert errors(read(state, GOING, SERVING, SERVING)) == (messages.TERMINATION_HELD.code,)
    assert errors(read(state, SERVING, GOING, SERVING)) == ()


def test_any_termination_that_waits_for_hours_is_an_error():
    state, group = three(), (SERVING, GOING, SERVING)  # without a successor
    assert [*status.findings(read(state, *group, seconds=LONG))] == []
    [problem] = status.findings(read(state, *group, seconds=2 * 3600 + 100))
    assert (problem.code, problem.severity) == ("scaling-termination-overdue", "error")


@pytest.mark.parametrize("end", ["Cancelled", "Failed", "RollbackFailed"])
def test_stopped_roll_is_an_error_until_the_next_one(end):
    group = (SERVING,) * 3
    stopped = read(three(), *group, seconds=LONG, refresh=Refresh(end))
    assert errors(stopped) == (messages.ROLL_STOPPED.code,)
    assert errors(read(stopped, *group, refresh=ROLL)) == ()


def test_abandoned_member_is_released_although_it_is_fenced():
    state = read(fenced(offline(three(), NAMES[1])), SERVING, LAUNCHING, SERVING)
    assert acts(read(state, SERVING, GOING, SERVING, seconds=LONG), B) == {Act.CONTINUE}


def test_newcomer_releases_no_instance_that_may_have_served():
    waiting = in_group(founder())
    assert acts(read(waiting, LAUNCHING, GOING, LAUNCHING), B) == {Act.EXTEND}
    late = read(waiting, LAUNCHING, LAUNCHING, SERVING)
    assert acts(read(late, LAUNCHING, GOING, SERVING), B) == {Act.EXTEND}
    assert acts(read(late, GOING, LAUNCHING, SERVING), A) == {Act.CONTINUE}
    together = read(waiting, LAUNCHING, LAUNCHING, LAUNCHING)
    assert acts(read(together, LAUNCHING, GOING, LAUNCHING), B) == {Act.CONTINUE}
    told = says(together, 3, phase=Phase.FORMED)
    assert acts(read(told, LAUNCHING, GOING, LAUNCHING), B) == {Act.EXTEND}


def unstartable():
    state = fenced(offline(three(), NAMES[1]))
    state = replace(state, repair=RepairResult(waiting=SPARE_AWAITED(members=NAMES[1])))
    return replace(state, repair_asked=repairs.situation(state))


def refused(state, problem):
    return replace(state, troubles={Topic(fences.START, B): Trouble(problem)})


@holds(
    BRAKES
    | {
        "root wants no spare": lambda state: replace(state, repair=RepairResult()),
        "the start is denied": lambda state: refused(state, aws.DENIED(action="", why="")),
    }
)
def test_stopped_member_is_not_reported(hold):
    state, group = refused(unstartable(), aws.REFUSED(action="", why="")), [SERVING] * 3
    assert acts(read(state, *group, seconds=600), B) == {Act.REPORT}
    assert not acts(read(hold(state), *group, seconds=LONG), B)


def test_unstartable_member_is_reported_only_late_once_and_unprotected():
    group = [SERVING] * 3
    assert not acts(read(unstartable(), *group, seconds=550), B)
    for instance in ({"is_protected": True}, {"is_healthy": False}):
        assert not acts(read(unstartable(), *group, seconds=LONG, instance=instance), B)


def test_time_without_a_read_does_not_count():
    state = read(unstartable(), *[SERVING] * 3)
    assert not acts(read(state.at(NOW + LONG), *[SERVING] * 3), B)


NEW = (SERVING, SERVING, SERVING, LAUNCHING)


@holds(BRAKES | {"no node can join": lambda state: offline(state, NAMES[1])})
def test_launch_is_not_abandoned(hold):
    assert acts(read(three(), *NEW, seconds=850), D) == {Act.EXTEND}
    assert acts(read(three(), *NEW, seconds=900), D) == {Act.ABANDON}
    assert acts(read(hold(three()), *NEW, seconds=LONG), D) == {Act.EXTEND}


def test_roll_is_cancelled_before_the_launch_is_abandoned():
    late = read(three(), *NEW, seconds=900, refresh=ROLL)
    assert acts(late, D) == {Act.CANCEL, Act.EXTEND}
    assert acts(read(late, *NEW, refresh=Refresh("Cancelling")), D) == {Act.ABANDON}


def test_copy_pauses_the_timeout_but_does_not_restart_it():
    behind = with_database(four(), PRIMARY, CURRENT, CURRENT, BEHIND)
    reports = {NAMES[3]: {"muster-replica-db": "copying"}}
    state = read(behind, *NEW, seconds=500)
    state = with_database(state, PRIMARY, CURRENT, CURRENT, BEHIND, attributes=reports)
    state = read(state, *NEW, seconds=10 * LONG)
    assert acts(state, D) == {Act.EXTEND}
    state = read(replace(state, cluster=behind.cluster), *NEW, seconds=400)
    assert acts(state, D) == {Act.ABANDON}


def test_outdated_read_only_extends_hooks():
    state = read(three(), *NEW, seconds=900, refresh=ROLL)
    assert len([*actions.CALL_GROUP.when_due(state)]) == 2
    later = state.at(state.now + actions.OUTDATED)
    assert [target for target, _ in actions.CALL_GROUP.when_due(later)] == [f"extend {D}"]


# --- what lets the group choose an old node: completing a launch ---

CLONE = ClusterResource("ping", "ocf:pacemaker:ping", "", ResourceState.STARTED, "", clone="pings")
PINGS = (
    *(replace(CLONE, node=name) for name in NAMES[:3]),
    replace(CLONE, state=ResourceState.STOPPED),
)


@holds(
    {
        "no quorum": BRAKES["no quorum"],
        "not the conductor": BRAKES["not the conductor"],
        "offline": lambda state: offline(state, NAMES[3]),
        "still joins": lambda state: says(state, 4, phase=Phase.JOINING),
        "standby": lambda state: seeing(
            state, nodes=(ClusterNode(NAMES[3], NodeCondition.ONLINE, standby=True),)
        ),
        "a failure": lambda state: seeing(state, failed=frozenset({("web", NAMES[3])})),
        "a clone is missing": lambda state: seeing(state, resources=PINGS),
        "its replica lags": lambda state: with_database(state, PRIMARY, CURRENT, CURRENT, BEHIND),
        "it may lag": lambda state: with_database(state, PRIMARY, CURRENT, CURRENT, UNKNOWN),
    }
)
def test_unhealthy_node_does_not_go_into_service(hold):
    state = with_database(four(), PRIMARY, CURRENT, CURRENT, CURRENT)
    assert acts(read(state, *NEW), D) == {Act.CONTINUE}
    assert acts(read(hold(state), *NEW), D) == {Act.EXTEND}


def test_next_launch_waits_for_the_leaving_member_unless_that_waits_for_it():
    group = (SERVING, SERVING, GOING, LAUNCHING)
    assert acts(read(four(), *group, desired=2), D) == {Act.EXTEND}
    assert acts(read(four(), *group), D) == {Act.CONTINUE}


def serving():
    return seeing(four(), resources=(WEB,))


@holds(
    {
        "maintenance": BRAKES["maintenance"],
        "not the conductor": BRAKES["not the conductor"],
        "a member is offline": lambda state: offline(state, NAMES[2]),
        "a service is down": lambda state: seeing(
            state, resources=(WEB, replace(WEB, id="db", state=ResourceState.STOPPED, node=""))
        ),
    }
)
def test_roll_waits_before_the_takeover(hold):
    assert acts(read(serving(), *NEW, refresh=ROLL), D) == {Act.TAKE_OVER, Act.EXTEND}
    assert acts(read(hold(serving()), *NEW, refresh=ROLL), D) == {Act.EXTEND}


@pytest.mark.parametrize(
    "refresh", [None, replace(ROLL, started=1.9), replace(ROLL, skips_matching=True)]
)
def test_service_stays_on_a_node_that_no_roll_replaces(refresh):
    assert acts(read(serving(), *NEW, refresh=refresh), D) == {Act.CONTINUE}


def test_new_node_must_keep_running_what_it_has_taken_over():
    state = seeing(serving(), takeovers={NAMES[3]: Takeover.DONE})
    assert acts(read(state, *NEW, refresh=ROLL), D) == {Act.EXTEND}
    assert acts(read(state, *NEW, refresh=ROLL, seconds=50), D) == {Act.CONTINUE}
    failed = seeing(state, failed=frozenset({("web", NAMES[3])}))
    for broken in (failed, seeing(state, takeovers={NAMES[3]: Takeover.FAILED})):
        assert acts(read(broken, *NEW, refresh=ROLL), D) == {Act.CANCEL, Act.EXTEND}


# --- leaving ---

OLD = (GOING, SERVING, SERVING, SERVING)


@holds(
    {
        "no quorum": BRAKES["no quorum"],
        "maintenance": BRAKES["maintenance"],
        "the last copy": lambda state: with_database(state, PRIMARY, BEHIND, BEHIND, BEHIND),
        "unknown copies": lambda state: with_database(state, PRIMARY, UNKNOWN, UNKNOWN, UNKNOWN),
        "a member is offline": lambda state: offline(state, NAMES[1]),
        "another one leaves": lambda state: seeing(state, leaving=(NAMES[1],)),
        "an unmanaged resource": lambda state: seeing(
            state, resources=(replace(WEB, node=NAMES[0], unmanaged="web"),)
        ),
    }
)
def test_member_does_not_leave(hold):
    assert acts(read(four(), *OLD), A) == {Act.DEPART, Act.EXTEND}
    assert acts(read(hold(four()), *OLD, seconds=LONG), A) == {Act.EXTEND}


def test_member_waits_for_its_successor_unless_it_was_never_in_service():
    group = (GOING, SERVING, SERVING, LAUNCHING)
    assert acts(read(four(), *group), A) == {Act.EXTEND}
    rejected = seeing(four(), takeovers={NAMES[0]: Takeover.FAILED})
    assert Act.DEPART in acts(read(read(rejected, LAUNCHING), *group), A)


def test_healthy_member_may_have_been_in_service_between_two_reads():
    state = read(read(four(), LAUNCHING), GOING, SERVING, SERVING, LAUNCHING)
    assert acts(state, A) == {Act.EXTEND}


@pytest.mark.parametrize("failures", [(), (("web", NAMES[0]),)])
def test_launch_of_a_member_counts_as_failed_only_if_it_has_a_fault(failures):
    state = read(read(seeing(four(), failed=failures), LAUNCHING), GOING, SERVING, SERVING)
    assert state.scaling.failed_launches == len(failures)


def test_offline_member_that_was_last_read_as_pending_is_a_failed_launch():
    """Its faults are looked for only while it waits for the launch hook."""
    state = read(fenced(offline(three(), NAMES[1])), SERVING, Lifecycle.PENDING, SERVING)
    state = read(state, SERVING, GOING, SERVING, seconds=LONG)
    assert (acts(state, B), state.scaling.failed_launches) == ({Act.CONTINUE}, 1)


@pytest.mark.parametrize(
    ("others", "expected"), [(CURRENT, {Act.DEPART, Act.EXTEND}), (BEHIND, {Act.EXTEND})]
)
def test_healthy_new_member_that_is_surplus_leaves_unless_it_has_the_last_copy(others, expected):
    state = with_database(four(), PRIMARY, others, others, others)
    assert acts(read(read(state, LAUNCHING), *OLD, seconds=LONG), A) == expected


def test_nobody_leaves_a_group_that_is_emptied():
    state = read(three(), GOING, GOING, GOING, desired=0, seconds=LONG)
    assert [acts(state, one) for one in (A, B, C)] == [{Act.EXTEND}] * 3


# --- any node ---


@pytest.mark.parametrize(
    ("lifecycle", "act"), [(LAUNCHING, Act.ABANDON), (SERVING, Act.REPORT), (GOING, Act.CONTINUE)]
)
def test_any_node_deals_with_a_terminated_instance(lifecycle, act):
    assert acts(read(terminated(in_group(founder()), B), LAUNCHING, lifecycle), B) == {act}


def test_ec2_is_read_often_until_a_released_instance_is_gone():
    """Until then doctor probes it, and reports its ports as blocked."""
    assert not scaling_inputs.awaits_termination(read(three(), SERVING, SERVING, SERVING, GOING))
    assert scaling_inputs.awaits_termination(read(three(), SERVING, SERVING, SERVING))


def test_nothing_is_done_without_the_table():
    state = read(terminated(three(), B), *NEW, suspended=frozenset())
    assert acts(state, "") == {Act.SUSPEND}
    state = replace(state, troubles={Topic(events.CALL, "suspend"): Trouble(aws.DENIED())})
    assert events.check(state).troubles
    off = wanting(state, auto_scaling=AutoScaling())
    assert not (*scaling_inputs.decisions(off), *actions.READ_GROUP.when_due(off))
    assert not events.check(off).troubles


# --- doctor ---


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({}, messages.GROUP_COOPERATES),
        ({"hooks": HOOKS[:1]}, messages.HOOK_UNFIT),
        ({"hooks": (replace(HOOKS[0], abandons=False), HOOKS[1])}, messages.HOOK_UNFIT),
        ({"hooks": (HOOKS[0], replace(HOOKS[1], timeout=300))}, messages.HOOK_UNFIT),
        ({"hooks": (HOOKS[0], replace(HOOKS[1], is_for_launch=True))}, messages.HOOK_UNFIT),
        ({"suspended": frozenset()}, messages.HEALTH_CHECK_RUNS),
        ({"suspended": frozenset({HEALTH_CHECK, "Launch"})}, messages.PROCESSES_SUSPENDED),
        ({"desired": 2}, messages.CAPACITY_DIFFERS),
        ({"protects_new_instances": True}, messages.NEW_INSTANCES_PROTECTED),
    ],
)
def test_doctor_judges_the_own_group(changes, message):
    assert examine(three(), replace(GROUP, **changes)) == (message.code,)


def examine(state, group, *names):
    instances = state.candidates.instances[:2]
    named = (replace(one, scaling_group=name) for one, name in zip(instances, names, strict=False))
    seen = Observations(
        A, NAMES[0], state.settings.spec, instances=tuple(named) or instances, scaling_group=group
    )
    return codes(tuple(group_checks.groups(seen)))


def test_doctor_tells_a_foreign_or_missing_group():
    foreign, ours = aws.SCALING_GROUP_ACTS.code, messages.GROUP_COOPERATES.code
    assert examine(formed(), None, "web", "web") == (foreign, foreign)
    assert examine(three(), GROUP, "web", "other") == (foreign, ours)
    assert examine(three(), GROUP, "web", "") == (messages.GROUP_MISSING.code, ours)
    assert examine(three(), None) == (messages.GROUP_UNREAD.code,)


def test_source_check_is_turned_off_only_for_an_overlay_address_in_a_group():
    address = {"private_ip": "192.168.0.1", "kind": "overlay", "route_tables": ["rtb-0a"]}
    overlay = of_tables({"cluster": {"name": "web", "size": 3}, "address": [address]}).address
    state = wanting(three(), address=overlay)
    assert scaling_inputs.drops_overlay_traffic(state)
    done = events.SourceCheckDisabled().reduce(state, NOW)
    for other in (three(), wanting(formed(), address=overlay), done):
        assert not scaling_inputs.drops_overlay_traffic(other)


@pytest.mark.parametrize(
    "tables", [{"remote": {"max": 1}}, {"cluster": {"name": "web", "size": 16}}]
)
def test_spec_refuses_what_leaves_no_room_for_a_successor(tables):
    for is_enabled in (False, True):
        table = {"auto-scaling": {"enabled": is_enabled}}
        spec = of_tables({"cluster": {"name": "web", "size": 3}, **tables, **table})
        found = codes(tuple(AutoScalingTable().validate(spec, None)))
        assert found == (messages.SPEC_CONFLICT.code,) * is_enabled


def test_offline_member_with_a_services_only_files_is_not_terminated():
    mark = LocalData(NAMES[1], "db", Cause.DATABASE, "/var/lib/db", "/var/lib/db/tables", 1)
    down, group = offline(four(), mark.node), (SERVING, GOING, SERVING, SERVING)
    assert Act.CONTINUE in acts(read(down, *group, seconds=LONG), B)
    surveyed = replace(down.facts, local_data={mark.node: {mark.name: mark.value}})
    assert Act.CONTINUE not in acts(read(replace(down, facts=surveyed), *group, seconds=LONG), B)
