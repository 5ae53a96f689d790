"""The rule that keeps the last current copy of a promotable resource's data (ADR 55)."""

from collections.abc import Iterable
from enum import StrEnum

from muster_common.messages.cluster import last_copy as messages
from muster_common.messages.message import Problem
from muster_common.replicas.model import Copy, Replica, ReplicaSet, ReplicaState

_DOWN = {ReplicaState.STOPPED, ReplicaState.OFFLINE}
_LAGGING = {ReplicaState.COPYING, ReplicaState.BEHIND, ReplicaState.WAITING}


class Request(StrEnum):
    """A command that takes a node away; the value of the attribute that overrides the rule."""

    LEAVE = "leave"  # for good; the others stop the node's copy and keep it
    STANDBY = "standby"
    REBOOT = "reboot"
    FENCE_TEST = "fence-test"


def objection(
    resources: Iterable[ReplicaSet], node: str, request: Request, command: str = ""
) -> Problem | None:
    """Return why a node's data is still needed, None if it is not.

    Args:
        resources: every promotable resource.
        node: its name; it need not be a member any more.
        request: what is to happen to it.
        command: the words of the muster command that takes the override, if not the request's.
    """
    command = command or f"{request} {node}"
    found = (_objection(one, node, command, removes=request is Request.LEAVE) for one in resources)
    return next(filter(None, found), None)


def drain_request(node: str, *, is_event: bool, accepted: str) -> tuple[Request, str] | None:
    """Return `objection`'s request and command for a marked node; None if it is overridden.

    Args:
        node: its name.
        is_event: EC2 has announced the interruption; otherwise it is a planned reboot.
        accepted: the request for which an administrator has overridden the rule on this node.
    """
    if is_event:
        return Request.STANDBY, ""
    again = f"reboot --cancel {node} && sudo muster reboot {node}"
    return None if accepted == Request.REBOOT else (Request.REBOOT, again)


def promotion_objection(resources: Iterable[ReplicaSet], name: str, node: str) -> Problem | None:
    """Return why a primitive, group or clone must not be promoted on a node, None if it may."""
    for one in resources:
        if name in {one.resource, one.clone, *one.primitives} and node not in one.current:
            is_diskless = any(r.node == node and r.copy is Copy.NONE for r in one.replicas)
            if not is_diskless:
                copies = _describe(one)
                return messages.COPY_NOT_CURRENT(resource=one.resource, node=node, copies=copies)
    return None


def _objection(resource: ReplicaSet, node: str, command: str, *, removes: bool) -> Problem | None:
    absent = Replica(node, ReplicaState.OFFLINE)
    own = next((one for one in resource.replicas if one.node == node), absent)
    others = [one for one in resource.replicas if one.node != node]
    current = [one for one in others if one.is_current]
    named, copies = resource.resource, _describe(resource)
    if removes and not resource.nodes(ReplicaState.PROMOTED):
        return messages.COPY_MAY_BE_LAST(node=node, resource=named, copies=copies, command=command)
    may_be_current = own.state not in _DOWN and own.copy in {Copy.CURRENT, Copy.UNKNOWN}
    if not removes and not (may_be_current and resource.expects_failover):
        return None
    is_primary = own.state is ReplicaState.PROMOTED
    if not any(one.can_take_over or not is_primary for one in current):
        return messages.LAST_COPY(node=node, resource=named, copies=copies, command=command)
    lagging = ", ".join(one.node for one in others if _should_catch_up(one))
    if may_be_current and len(current) == 1 and lagging:
        return messages.ONE_COPY_LEFT(
            node=node, resource=named, replicas=lagging, copies=copies, command=command
        )
    return None


def _should_catch_up(replica: Replica) -> bool:
    """Return True if a replica is meant to be current, and is not yet."""
    if replica.state in _DOWN:
        return set(replica.bans) <= {"standby", "maintenance"}  # no constraint keeps it away
    has_no_score_yet = replica.state is ReplicaState.UNKNOWN and replica.score is None
    return replica.state in _LAGGING or has_no_score_yet


def _describe(resource: ReplicaSet) -> str:
    return ", ".join(f"{one.node}: {one.state}" for one in resource.replicas) or "it has no replica"
