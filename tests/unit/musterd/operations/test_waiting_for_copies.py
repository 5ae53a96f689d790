"""The conductor waits for a current copy before a drain, a test fence or a removal."""

from dataclasses import replace

import pytest
from tests.unit.musterd.operations.members import formed

from muster_common.messages.cluster.last_copy import LAST_COPY, ONE_COPY_LEFT
from muster_common.messages.stores.local_data import ONLY_COPY
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.model.reports.local_data import Cause, LocalData, parse_attributes
from muster_common.pacemaker.attributes import LOCAL_DATA
from muster_common.pacemaker.placement import read_placement
from muster_common.safety.last_copy import Request
from musterd.events.peers import ClusterSeen
from musterd.lifecycle import membership_inputs
from musterd.operations import fence_verification, reboots
from musterd.state import needed_copies
from musterd.state.node_state import FenceTest, ReplicaChange
from musterd.status.subjects import local_data
from promotable import STATEFUL, crm_mon_xml
from samples import IDS, NAMES, NOW, codes

FIRST, SECOND, THIRD = NAMES[:3]
ASKED = RebootMark(Stage.ASKED, 1, "anna")


def with_scores(second, third, **changes):
    """Return the conductor, which has the primary, with these scores on the replicas."""
    instances = {
        FIRST: ("Promoted", 10),
        SECOND: ("Unpromoted", second),
        THIRD: ("Unpromoted", third),
    }
    placed, state = read_placement(crm_mon_xml(STATEFUL, instances)), formed()
    resources = (*state.cluster.resources, *placed.resources)
    return replace(
        state, cluster=replace(state.cluster, placement=placed, resources=resources, **changes)
    )


def drained(state):
    step = reboots.next_step_of(state).step
    return step.target if step is not None else ""


def test_rolling_reboot_takes_the_lagging_node_first_and_then_waits_for_it():
    assert drained(with_scores(5, -1, reboots={SECOND: ASKED, THIRD: ASKED})) == THIRD
    waiting = with_scores(5, -1, reboots={SECOND: ASKED})
    assert drained(waiting) == ""
    assert codes(needed_copies.held_drains(waiting)) == (ONE_COPY_LEFT.code,)
    assert drained(with_scores(5, 5, reboots={SECOND: ASKED})) == SECOND
    accepted = with_scores(5, -1, reboots={SECOND: ASKED}, accepts_loss={SECOND: "reboot"})
    assert drained(accepted) == SECOND


def test_score_from_before_a_replicas_start_does_not_count_yet():
    state = with_scores(-1, 5, reboots={FIRST: ASKED})
    started = {("db", THIRD): ReplicaChange((FIRST,), True, NOW, 5)}
    assert codes(needed_copies.held_drains(state)) == (ONE_COPY_LEFT.code,)
    assert codes(needed_copies.held_drains(replace(state, replica_changes=started))) == (
        LAST_COPY.code,
    )


def test_fence_test_waits_for_a_replica_to_catch_up():
    test = FenceTest("", (IDS[1],), 1000.0)
    waiting = replace(with_scores(5, -1), fence_test=test)
    assert fence_verification.target(waiting) == ""
    assert ONE_COPY_LEFT.code in codes(fence_verification.progress(waiting, test)[1])
    accepted = with_scores(5, -1, accepts_loss={SECOND: "fence-test"})
    for state in (with_scores(5, 5), accepted):
        assert fence_verification.target(replace(state, fence_test=test)) == IDS[1]


def test_marked_member_leaves_only_once_its_copy_is_not_needed():
    waiting = membership_inputs.member_next(with_scores(5, -1, leaving=(SECOND,)))
    assert (waiting.step, codes(waiting.waiting_for)) == (None, (ONE_COPY_LEFT.code,))
    assert membership_inputs.member_next(with_scores(5, 5, leaving=(SECOND,))).step.target == IDS[1]


def test_node_with_a_services_only_files_is_neither_drained_nor_removed():
    marks = (LocalData(SECOND, "db", Cause.DATABASE, "/var/lib/db", "/var/lib/db/tables", 1),)
    rebooting = with_scores(5, 5, reboots={SECOND: ASKED}, local_data=marks)
    assert codes(needed_copies.held_drains(rebooting)) == (ONLY_COPY.code,)
    leaving = membership_inputs.member_next(with_scores(5, 5, leaving=(SECOND,), local_data=marks))
    assert (leaving.step, codes(leaving.waiting_for)) == (None, (ONLY_COPY.code,))


@pytest.mark.parametrize(
    ("stored", "severity"),
    [
        ("database:{}", "error"),
        ("beside:{}:database", "error"),
        ("beside:{}:store-unused", "error"),
        ("novel:{}", "error"),
        ("beside:{}", "warning"),
        ("beside:{}:novel", "warning"),
    ],
)
def test_status_and_holds_agree_on_each_stored_report(stored, severity):
    value = stored.format("db:/var/lib/db:/var/lib/db/tables:1:node")
    state = with_scores(5, 5, local_data=parse_attributes({SECOND: {LOCAL_DATA + "0": value}}))
    assert [each.severity for each in local_data.findings(state)] == [severity]
    for request in (Request.STANDBY, Request.REBOOT, Request.LEAVE):
        assert needed_copies.judge(state, SECOND, request) is not None
    for_event = needed_copies.judge(state, SECOND, Request.STANDBY, is_event=True)
    assert (for_event is not None) == (severity == "error")


def test_changed_report_renews_the_facts_that_its_severity_depends_on():
    state = replace(formed(), facts_stale=False)
    mark = LocalData(SECOND, "db", Cause.DATABASE, "/var/lib/db", "/var/lib/db/tables", 1)
    views = (state.cluster, replace(state.cluster, local_data=(mark,)))
    stale = [ClusterSeen(view, frozenset())._after(state).facts_stale for view in views]
    assert stale == [False, True]
