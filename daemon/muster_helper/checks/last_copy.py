"""Applies `muster_common.safety.last_copy` to root's own read of the cluster."""

import re
import time
from collections.abc import Callable, Sequence

from muster_common.errors import HelperError
from muster_common.messages.cluster.last_copy import COPIES_UNKNOWN
from muster_common.messages.message import Problem
from muster_common.model.placement import NodeCondition
from muster_common.model.reboot_mark import RebootMark
from muster_common.pacemaker import live, replica_configuration
from muster_common.pacemaker.attributes import ACCEPTS_LOSS
from muster_common.pacemaker.crm_mon import is_quorate
from muster_common.pacemaker.placement import node_states, read_placement, remote_states
from muster_common.replicas.model import ReplicaSet
from muster_common.safety import last_copy, local_data, moves, only_copy
from muster_common.safety.last_copy import Request
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, pcs_cluster
from muster_helper.system import terminated
from muster_spec.spec.schema import INSTANCE_ID

Resolver = Callable[[str], tuple[str, str]]
_TIMEOUT = 30.0  # seconds for a write of the CIB


def require_for_step(found: Snapshot, node: str, request: Request, instance_id: str = "") -> None:
    """Hold a step back while a node's data is needed, unless an administrator accepts the loss.

    That also releases the services that the node holds, or the step would leave them stopped.

    Args:
        found: a snapshot of a member.
        node: the name of the node that is to be taken away.
        request: the command that the step belongs to.
        instance_id: of that node, if it is to be removed.

    Raises:
        HelperError: the data is needed. musterd repeats the step.
    """
    if _accepted(found, node) != request:
        _raise(_objection(found, node, request, instance_id))
    else:
        _release(found, node)


def require_for_drain(found: Snapshot, node: str, mark: RebootMark) -> None:
    """Like `require_for_step`, for a planned interruption. Raises HelperError."""
    is_event, accepted = bool(mark.event), _accepted(found, node)
    if held := last_copy.drain_request(node, is_event=is_event, accepted=accepted):
        _raise(_copy_objection(found, node, *held, is_event=is_event))
    else:
        _release(found, node)


def withdraw_override(found: Snapshot, node: str, request: Request) -> None:
    """Delete the override of a request that has been carried out."""
    if _accepted(found, node) == request:
        pcs_cluster.set_attribute(found.host, node, ACCEPTS_LOSS, None)


def require_for_command(
    found: Snapshot, request: Request, nodes: Sequence[str], resolve: Resolver
) -> None:
    """Refuse a command of root's client that takes these nodes away, one at a time.

    Args:
        found: a snapshot of any node.
        request: the command.
        nodes: names, or instance ids; also of former members.
        resolve: returns the name and the instance id of such a node.

    Raises:
        HelperError: the data of one is needed, or this node cannot tell.
    """
    try:
        root, has_quorum = found.cib, is_quorate(found.cluster)
    except HelperError:  # Pacemaker does not run here
        stored = found.host.read(found.host.paths.cib)
        if stored is None:
            return
        root, has_quorum = cib.parse(stored), False
    marked = {mark.resource for mark in local_data.read(root)}
    needed = ", ".join(sorted({*replica_configuration.promotable(root), *marked}))
    if not needed:
        return
    if not has_quorum:
        _raise(COPIES_UNKNOWN(resource=needed, node=", ".join(nodes)))
    for name, instance_id in map(resolve, nodes):
        _raise(_objection(found, name, request, instance_id))


def require_for_promotion(found: Snapshot, resource: str, node: str) -> None:
    """Refuse to promote a replica that is not current. Raises HelperError."""
    _raise(last_copy.promotion_objection(_replicas(found), resource, node))


def _objection(found: Snapshot, node: str, request: Request, instance_id: str) -> Problem | None:
    problem = _copy_objection(found, node, request)
    states = node_states(found.cluster) | remote_states(found.cluster)
    may_be_gone = states.get(node) is not NodeCondition.ONLINE
    if problem is None or not (may_be_gone and re.fullmatch(INSTANCE_ID, instance_id)):
        return problem
    return None if terminated.state(found.host, instance_id) == terminated.TERMINATED else problem


def _copy_objection(
    found: Snapshot, node: str, request: Request, command: str = "", *, is_event: bool = False
) -> Problem | None:
    marks = local_data.for_drain(local_data.read(found.cib), is_event=is_event)
    resources = read_placement(found.cluster).resources
    replicated = last_copy.objection(_replicas(found), node, request, command)
    return replicated or local_data.objection(marks, resources, node, request, command)


def _release(found: Snapshot, node: str) -> None:
    holds = (each for each in only_copy.read(found.cib) if each.node == node and not each.is_lost)
    for command in only_copy.release(found.cib, holds, time.time()):
        live.Tools(found.host.run, _TIMEOUT).run(command)


def _replicas(found: Snapshot) -> tuple[ReplicaSet, ...]:
    return moves.read_replicas(found.cluster, found.cib)


def _accepted(found: Snapshot, node: str) -> str:
    return cib.node_attribute(found.cib, node, ACCEPTS_LOSS) or ""


def _raise(problem: Problem | None) -> None:
    if problem is not None:
        raise HelperError(problem, refused=False)
