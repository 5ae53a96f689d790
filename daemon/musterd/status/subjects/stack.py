"""Findings and repairs from the supervisor's report on Pacemaker and Corosync."""

from collections.abc import Iterator

from muster_common.messages import phases
from muster_common.messages.cluster import health
from muster_common.messages.message import Problem
from muster_common.messages.monitoring import LINK_DOWN
from muster_common.model.reports.supervision import Fault, Hold
from musterd.lifecycle import damaged_files
from musterd.preflight import backup_checks
from musterd.state.node_state import NodeState

_HOLDS = {
    Hold.UNMANAGED: health.HELD_UNMANAGED,
    Hold.MAINTENANCE: health.HELD_MAINTENANCE,
    Hold.FENCING_OFF: health.HELD_FENCING_OFF,
    Hold.OTHER_NODE: health.HELD_OTHER_NODE,
    Hold.QUORUM: health.HELD_QUORUM,
    Hold.NO_SUCCESSOR: health.HELD_NO_SUCCESSOR,
    Hold.PEER_WITHOUT_SUCCESSOR: health.HELD_FOR_PEER,
    Hold.SHARED_MEMORY: health.HELD_SHARED_MEMORY,
    Hold.PEERS_DOWN: health.HELD_PEERS_DOWN,
}


def no_view(state: NodeState) -> Problem:
    """Return why a member has no current view of the cluster."""
    report = state.supervision
    if report is not None and report.fault is Fault.FENCED:
        return health.SELF_FENCED()
    if damage := damaged_files.problem(state):
        return damage
    if state.facts is not None and state.facts.blocked:
        return state.facts.blocked[0]
    if report is None or not report.running:
        return phases.PACEMAKER_SILENT()
    if report.fault is None:
        return health.VIEW_MISSING()
    message = health.STACK_FAILED if report.fault is Fault.UNIT_FAILED else health.STACK_HUNG
    return message(stack=report.fault.stack, parts=", ".join(report.parts))


def outdated_view(state: NodeState) -> tuple[Problem, ...]:
    """Return the problem of a view that Pacemaker has not confirmed recently."""
    is_outdated = state.supervision is not None and state.supervision.is_view_outdated
    if state.cluster is None or not is_outdated:
        return ()
    return (health.VIEW_OUTDATED(),)


def hung_peers(state: NodeState) -> tuple[Problem, ...]:
    """Return the other members whose Pacemaker hangs."""
    names = state.supervision.hung_peers if state.supervision is not None else ()
    return tuple(health.PEER_HUNG(member=name) for name in names)


def findings(state: NodeState) -> Iterator[Problem]:
    """Yield the problems of the cluster stack, on this member and on the others."""
    report = state.supervision
    yield from outdated_view(state)
    if state.cluster is None:
        yield no_view(state)
    elif report is not None and not report.running:
        yield health.SUPERVISOR_MISSING()
    if damage := damaged_files.problem(state):
        yield damage
    if report is not None and report.hold is not None:
        yield _HOLDS[report.hold](members=", ".join(report.held_peers))
    if report is not None and report.is_cib_unsaved:
        yield health.CIB_UNSAVED()
    if report is not None:
        yield from backup_checks.failure(report.backup)
    yield from hung_peers(state)
    for name in report.held_peers if report is not None else ():
        yield health.PEER_HELD(member=name)
    links = report.links if report is not None else ()
    reached = {one.node for one in links if one.up}  # a node without any link is offline
    down = [one for one in links if not one.up and one.node in reached]
    for number in sorted({one.number for one in down}):
        nodes = ", ".join(one.node for one in down if one.number == number)
        yield LINK_DOWN(link=number, nodes=nodes)
