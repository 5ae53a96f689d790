"""Standby, maintenance, moves and reboots: refusals, and when each is complete."""

from dataclasses import replace
from typing import Any

import pytest
from tests.unit.musterd.operations.members import REMOTE, formed, with_remote

from muster_api.constants import Work
from muster_common.messages.cluster import maintenance as pinned
from muster_common.messages.cluster import running as messages
from muster_common.messages.cluster.membership import HAS_LEFT, MEMBER_UNKNOWN, REMOVAL_AWAITED
from muster_common.messages.cluster.quorum import WORK_ENDS_QUORUM
from muster_common.messages.message import Message
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterNode, ClusterResource, NodeCondition, ResourceState
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_spec.protocol.members import DeviceVote
from musterd.adapters.node.clock import SystemRandom
from musterd.operations import requests
from musterd.operations.maintenance import MARKED, Request, checked, departure, progress
from musterd.state.node_state import NodeState
from refused import refused
from samples import IDS, NAMES, cluster, codes

FIRST, SECOND, THIRD = NAMES[:3]


def running_on(node: str) -> ClusterState:
    """A complete cluster with the group `web` on one node."""
    parts = ("vip", "httpd")
    started = ResourceState.STARTED
    resources = tuple(ClusterResource(one, "ocf:x:y", "web", started, node) for one in parts)
    return replace(cluster(FIRST, SECOND, THIRD), resources=resources)


def seeing(**changes: Any) -> NodeState:
    """A member of a formed cluster in which something is not as usual."""
    return replace(formed(), cluster=replace(running_on(SECOND), **changes))


def node(name: str, **flags: bool) -> dict[str, Any]:
    """What changes in the cluster's state when one node is on standby or in maintenance."""
    return {"nodes": (ClusterNode(name, NodeCondition.ONLINE, **flags),)}


ON_STANDBY = node(SECOND, standby=True)
AWAY = seeing(**ON_STANDBY)


def mark(stage: Stage) -> RebootMark:
    return RebootMark(stage, 1, "anna", program="/usr/local/sbin/patch")


@pytest.mark.parametrize("work", [Work.STANDBY, Work.REBOOT, Work.MOVE])
@pytest.mark.parametrize(
    ("changes", "why"),
    [
        ({"online": (FIRST, SECOND), "offline": (THIRD,)}, messages.WORK_UNSAFE),
        (node(THIRD, standby=True), messages.WORK_UNSAFE),
        ({"reboots": {THIRD: mark(Stage.DRAINED)}}, messages.WORK_UNDER_WAY),
        ({"quorate": False}, messages.NO_CLUSTER_TO_MAINTAIN),
    ],
)
def test_no_node_is_drained_while_another_member_is_unavailable(
    work: Work, changes: dict[str, Any], why: Message
) -> None:
    target = "web" if work is Work.MOVE else SECOND
    assert checked(seeing(), Request(work, target)).target == target
    with refused(why):
        checked(seeing(**changes), Request(work, target))


def test_request_for_an_already_absent_node_may_be_repeated() -> None:
    assert checked(AWAY, Request(Work.STANDBY, SECOND)).target == SECOND


@pytest.mark.parametrize("target", [SECOND, ""])
def test_a_planned_reboot_keeps_its_program_until_it_is_over(target: str) -> None:
    for stage in (Stage.ASKED, Stage.DRAINED, Stage.REBOOTING):
        with refused(messages.REBOOT_ASKED_BEFORE, node=SECOND, by="anna"):
            checked(seeing(reboots={SECOND: mark(stage)}), Request(Work.REBOOT, SECOND))
    with refused(messages.REBOOT_ASKED_BEFORE):
        checked(seeing(reboots={SECOND: mark(Stage.ASKED)}), Request(Work.REBOOT, target))
    failed = seeing(reboots={SECOND: mark(Stage.FAILED)})
    assert checked(failed, Request(Work.REBOOT, SECOND)).target == SECOND


def test_a_member_is_known_by_its_instance_too() -> None:
    assert checked(seeing(), Request(Work.UNSTANDBY, IDS[1])).target == SECOND
    with refused(MEMBER_UNKNOWN, node="db9"):
        checked(seeing(), Request(Work.STANDBY, "db9"))


@pytest.mark.parametrize(
    ("request_", "changes", "why"),
    [
        (Request(Work.MOVE, "db"), {}, messages.RESOURCE_UNKNOWN),
        (Request(Work.MOVE, "web", SECOND), {}, messages.RESOURCE_THERE),
        (Request(Work.MOVE, "web"), {"maintained": True}, messages.RESOURCES_UNMANAGED),
        (Request(Work.MOVE, "web", THIRD), node(THIRD, standby=True), messages.TARGET_NOT_READY),
    ],
)
def test_a_move_that_pacemaker_would_not_make_is_refused(
    request_: Request, changes: dict[str, Any], why: Message
) -> None:
    with refused(why):
        checked(seeing(**changes), request_)


@pytest.mark.parametrize(
    ("request_", "before", "after"),
    [
        (
            Request(Work.STANDBY, SECOND),
            AWAY,
            ON_STANDBY,
        ),
        (Request(Work.UNSTANDBY, SECOND), AWAY, {}),
        (Request(Work.MAINTENANCE_ON, ""), seeing(), {"maintained": True}),
        (Request(Work.MAINTENANCE_OFF, ""), seeing(maintained=True), {}),
        (Request(Work.MAINTENANCE_ON, FIRST), seeing(), node(FIRST, maintenance=True)),
        (Request(Work.MOVE, "web", THIRD, left=SECOND), seeing(), {}),
        (Request(Work.MOVE, "web", left=SECOND), seeing(), {}),
    ],
)
def test_work_is_done_when_pacemaker_shows_it(
    request_: Request, before: NodeState, after: dict[str, Any]
) -> None:
    assert progress(before, request_)[0] == "running"
    moved = replace(running_on(THIRD), **after)
    stands, said = progress(replace(before, cluster=moved), request_)
    assert (stands, codes(said)) == ("done", (messages.WORK_DONE.code,))


def test_reboots_are_done_when_no_mark_is_left_and_all_nodes_are_online() -> None:
    asked = Request(Work.REBOOT, "", marked=True)
    assert progress(seeing(reboots={THIRD: mark(Stage.ASKED)}), asked)[0] == "running"
    assert progress(seeing(online=(FIRST, SECOND), offline=(THIRD,)), asked)[0] == "running"
    assert progress(seeing(), asked)[0] == "done"
    stands, said = progress(seeing(reboots={THIRD: mark(Stage.FAILED)}), asked)
    assert (stands, codes(said)) == ("failed", (messages.REBOOT_PROGRAM_FAILED.code,))


@pytest.mark.parametrize("target", ["", SECOND])
def test_reboot_is_not_done_before_root_has_marked_it(target: str) -> None:
    """The daemon agrees first. Root's mark comes a little later, on a busy node much later."""
    asked = requests.Requests(SystemRandom(), str)
    before, marked = seeing(), seeing(reboots={SECOND: mark(Stage.ASKED)})
    operation = asked.maintain(before, "root", Request(Work.REBOOT, target))

    def after(state: NodeState) -> str:
        asked.settle(state)
        found = asked.operations.get(operation.id)
        assert found is not None
        return found.state

    assert [after(each) for each in (before, marked, before)] == ["running", "running", "done"]


def test_a_reboot_that_was_over_before_musterd_started_is_done() -> None:
    asked = checked(seeing(), Request(Work.REBOOT, SECOND))
    assert progress(seeing(), asked)[0] == "running"
    assert progress(seeing().at(asked.at + MARKED), asked)[0] == "done"


def test_no_member_reboots_where_the_silent_device_would_be_missed() -> None:
    whole = seeing()
    assert whole.facts is not None
    for device, ends in (
        (DeviceVote("ffsplit"), True),
        (DeviceVote("ffsplit", votes=True), False),
        (DeviceVote(), False),
    ):
        state = replace(whole, facts=replace(whole.facts, device=device))
        assert checked(state, Request(Work.STANDBY, SECOND)).target == SECOND  # it still votes
        if ends:
            with refused(WORK_ENDS_QUORUM):
                checked(state, Request(Work.REBOOT, SECOND))
        else:
            assert checked(state, Request(Work.REBOOT, SECOND)).target == SECOND


def test_a_remote_node_reboots_like_a_member_and_no_vote_is_missed() -> None:
    asked = Request(Work.REBOOT, REMOTE.instance_id)
    whole = with_remote(seeing())
    assert whole.facts is not None
    silent = replace(whole, facts=replace(whole.facts, device=DeviceVote("ffsplit")))
    assert checked(silent, asked).target == REMOTE.name
    with refused(messages.WORK_UNSAFE):
        checked(with_remote(AWAY), asked)


def test_reboots_of_all_nodes_are_done_when_the_remote_ones_are_back() -> None:
    asked = Request(Work.REBOOT, "", marked=True)
    away = with_remote(seeing(), state=NodeCondition.OFFLINE)
    assert progress(away, asked)[0] == "running"
    assert progress(with_remote(seeing()), asked)[0] == "done"
    with refused(messages.WORK_UNSAFE, away=REMOTE.name):
        checked(away, asked)


def test_departure_reports_its_wait_and_ends_when_the_node_is_gone() -> None:
    steps = [
        seeing(),
        replace(seeing(), cluster=running_on(THIRD)),
        replace(formed(), removed=True),
    ]
    found = [departure(state, SECOND) for state in steps]
    assert [stands for stands, _ in found] == ["running", "running", "done"]
    wanted = (messages.RESOURCES_LEAVE, REMOVAL_AWAITED, HAS_LEFT)
    assert [codes(said) for _, said in found] == [(one.code,) for one in wanted]
    assert departure(with_remote(seeing()), REMOTE.name)[0] == "running"
    assert departure(seeing(), REMOTE.name)[0] == "done"


def holding(**changes: str) -> dict[str, Any]:
    """The group `web`, whose last resource is changed."""
    first, last = running_on(SECOND).resources
    return {"resources": (first, replace(last, **changes))}


@pytest.mark.parametrize(
    "request_",
    [
        Request(Work.REBOOT, SECOND),
        Request(Work.REBOOT, ""),
        Request(Work.STANDBY, SECOND),
        Request(Work.MOVE, "web", THIRD),
    ],
)
@pytest.mark.parametrize(
    ("changes", "why"),
    [
        (node(SECOND, maintenance=True), pinned.WORK_NODE_IN_MAINTENANCE),
        (node(THIRD, maintenance=True), pinned.WORK_NODE_IN_MAINTENANCE),
        (holding(unmanaged="httpd"), pinned.WORK_RESOURCE_UNMANAGED),
        ({"blocked": frozenset({"httpd"})}, pinned.WORK_RESOURCE_BLOCKED),
    ],
)
def test_work_is_refused_while_the_resources_cannot_move(request_, changes, why):
    with refused(why):
        checked(seeing(**changes), request_)


@pytest.mark.parametrize("work", [Work.REBOOT, Work.STANDBY])
def test_no_node_is_drained_in_maintenance_mode(work):
    with refused(pinned.WORK_IN_MAINTENANCE_MODE):
        checked(seeing(maintained=True), Request(work, SECOND))


def test_a_node_does_not_leave_with_an_unmanaged_resource():
    taken = requests.Requests(SystemRandom(), lambda: "now")
    with refused(pinned.WORK_RESOURCE_UNMANAGED):
        taken.leave(seeing(**holding(unmanaged="httpd")), "uid 0", SECOND)


def test_removal_is_checked_again_unless_the_node_is_still_marked():
    taken = requests.Requests(SystemRandom(), lambda: "now")
    first = taken.leave(seeing(), "uid 0", SECOND)
    assert taken.leave(seeing(maintained=True, leaving=(SECOND,)), "uid 0", SECOND) == first
    with refused(pinned.WORK_IN_MAINTENANCE_MODE):
        taken.leave(seeing(maintained=True), "uid 0", SECOND)


def test_cancelled_removal_is_checked_again_before_the_next_survey():
    taken = requests.Requests(SystemRandom(), lambda: "now")
    taken.leave(seeing(), "uid 0", SECOND)
    state = seeing(maintained=True)
    with refused(pinned.WORK_IN_MAINTENANCE_MODE):
        taken.leave(replace(state, facts=replace(state.facts, leaving=(SECOND,))), "uid 0", SECOND)


def test_repeated_removal_does_not_stop_a_dc_whose_resources_would_keep_running():
    taken = requests.Requests(SystemRandom(), lambda: "now")
    taken.leave(seeing(), "uid 0", SECOND)
    with refused(pinned.WORK_IN_MAINTENANCE_MODE):
        taken.leave(seeing(maintained=True, leaving=(SECOND,), dc=SECOND), "uid 0", SECOND)


def test_an_unmanaged_resource_elsewhere_does_not_stop_a_reboot():
    assert checked(seeing(**holding(unmanaged="web")), Request(Work.REBOOT, THIRD)).target == THIRD


def test_a_move_that_root_refused_does_not_decide_when_the_next_one_is_done():
    taken = requests.Requests(SystemRandom(), lambda: "now")
    taken.maintain(seeing(), "uid 0", Request(Work.MOVE, "web", THIRD))
    taken.maintain(seeing(), "uid 0", Request(Work.MOVE, "web"))
    taken.settle(seeing(resources=running_on(FIRST).resources))
    assert taken.operations.running(Work.MOVE, "web") is None
