"""Whether a node with a bad disk gives up, and how. No I/O.

Its healthy peers judge, because its own Pacemaker may be blocked and its CIB outdated. The node
itself acts, because only it knows that the disk is still bad.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Set
from dataclasses import dataclass
from xml.etree.ElementTree import Element

from muster_common.model.reports.disks import SWITCH, DiskHold
from muster_common.pacemaker import cib_reader, crm_mon
from muster_common.pacemaker.placeholder import has_history
from muster_common.pacemaker.placement import read_placement
from muster_common.pacemaker.values import is_false, parse_host_map
from muster_common.replicas.count import count
from muster_common.replicas.model import ReplicaSet, ReplicaState
from muster_common.safety import activity, holds, last_copy
from muster_common.safety.activity import Kind
from muster_supervisor import successor
from muster_supervisor.disks.notes import Note, Remedy, Request
from muster_supervisor.disks.selection import ANY_RESOURCE
from muster_supervisor.observation import Ring

VALID = 10.0  # seconds from a request to the use of its verdict
HOLD_VALID = 40.0  # seconds; a hold is reviewed less often


@dataclass(frozen=True)
class Case:
    """A request, and the cluster as a healthy peer sees it.

    Attributes:
        node: the name of the node that asks.
        witnesses: id -> name of the members whose disks are proven to work.
        cib: the peer's live copy.
        status: crm_mon's.
    """

    node: str
    request: Request
    ring: Ring
    witnesses: Mapping[int, str]
    cib: Element
    status: Element


def is_enabled(cib: Element) -> bool:
    """Return True if nodes with a bad disk are to be given up."""
    return not is_false(cib_reader.defaults(cib).get(SWITCH, ""))


def fence_devices(cib: Element, node: str) -> Iterator[str]:
    """Yield the ids of the devices that may be able to fence a node (pacemaker-fenced(7))."""
    for device in cib.iterfind("configuration/resources//primitive[@class='stonith']"):
        options = cib_reader.pairs(device, "instance_attributes")
        listed = re.findall(r"[^\s,;]+", options.get("pcmk_host_list", ""))
        names = {*listed, *parse_host_map(options.get("pcmk_host_map", ""))}
        check = options.get("pcmk_host_check", "static-list" if names else "none")
        # fence_kdump always responds, but only waits for the message of a crashed kernel.
        if device.get("type") != "fence_kdump" and (check != "static-list" or node in names):
            yield device.get("id", "")


def judge(
    case: Case, after_loss: Callable[[], Element], can_fence: Callable[[], bool]
) -> Remedy | DiskHold:
    """Return a peer's answer. The two functions are costly, and are called only if needed.

    Args:
        case: the request.
        after_loss: returns the scheduler's prediction of the status without the node.
        can_fence: tests the fence devices.
    """
    if not is_enabled(case.cib):
        return DiskHold.OFF
    if waits := holds.reason(holds.Action.GIVE_UP_DISK, activity.of_status(case.status)):
        return DiskHold.MAINTENANCE if waits.kind is Kind.MAINTENANCE else DiskHold.FENCING
    remedy = _remedy(case)
    if "" in case.request.users and remedy is Remedy.STANDBY:
        return DiskHold.SINCE_BOOT  # with that disk, its Pacemaker might not complete a stop
    if remedy is Remedy.FENCE and not _keeps_quorum(case.ring, case.witnesses.keys()):
        return DiskHold.QUORUM
    if hold := _without_successor(case, after_loss):
        return hold
    if remedy is Remedy.FENCE:
        return remedy if can_fence() else DiskHold.FENCING
    # The standby has moved the node's services cleanly. Only a boot mounts the disk again.
    is_ready_for_boot = case.request.needs_mount and not _running(case)
    if is_ready_for_boot and _keeps_quorum(case.ring, case.witnesses.keys()) and can_fence():
        return Remedy.FENCE
    return remedy


def agreed(own_id: int, peers: Mapping[int, Note], now: float) -> Remedy | DiskHold:
    """Return what the node with the bad disk does: a remedy needs every witness's fresh verdict."""
    verdicts = {
        peer: verdict
        for peer, note in sorted(peers.items())
        for verdict in note.verdicts
        if note.is_steady and verdict.node == own_id and 0 <= now - verdict.stamp <= HOLD_VALID
    }
    for verdict in verdicts.values():
        if verdict.answer in set(DiskHold):
            return DiskHold(verdict.answer)
    answers = {verdict.answer for verdict in verdicts.values()}
    fresh = {peer for peer, verdict in verdicts.items() if now - verdict.stamp <= VALID}
    needed = {peer for verdict in verdicts.values() for peer in verdict.witnesses}
    if len(answers) == 1 and answers <= set(Remedy) and needed and needed <= fresh:
        return Remedy(answers.pop())
    return DiskHold.NO_HEALTHY_PEER


def _remedy(case: Case) -> Remedy:
    """A stop would block on the disk. But a fence cannot repair one that has never worked."""
    users, running = set(case.request.users), _running(case)
    is_in_use = "" in users or bool(running if ANY_RESOURCE in users else running & users)
    return Remedy.FENCE if is_in_use and case.request.has_worked else Remedy.STANDBY


def _running(case: Case) -> set[str]:
    resources = crm_mon.resources(case.status)
    return {
        one.primitive for one in resources if case.node in one.nodes and not one.is_fence_device
    }


def _keeps_quorum(ring: Ring, witnesses: Set[int]) -> bool:
    """Count only proven members: Corosync cannot enter a new ring without writing to its disk."""
    device = ring.total - sum(ring.votes.values())
    return ring.quorate and device + sum(ring.votes.get(one, 0) for one in witnesses) >= ring.quorum


def _without_successor(case: Case, after_loss: Callable[[], Element]) -> DiskHold | None:
    healthy, running = set(case.witnesses.values()), _running(case)
    # A peer that has not joined the DC does not know what the node runs.
    if not running and has_history(case.cib, case.node):
        return None
    for resource in count(read_placement(case.status)):
        if running & set(resource.primitives) and _needs_copy(resource, case.node, healthy):
            return DiskHold.LAST_COPY
    after = after_loss()
    if not successor.verdict(case.cib, case.status, after, case.node):
        return DiskHold.NO_SUCCESSOR
    before = successor.services(case.status)
    for name, nodes in successor.services(after).items():
        moved_to = nodes - before.get(name, set())
        if not moved_to <= healthy or (case.node in before.get(name, ()) and not nodes & healthy):
            return DiskHold.NO_SUCCESSOR
    return None


def _needs_copy(resource: ReplicaSet, node: str, healthy: Set[str]) -> bool:
    if set(resource.nodes(ReplicaState.PROMOTED)) - {node}:
        return last_copy.objection((resource,), node, last_copy.Request.STANDBY) is not None
    return healthy.isdisjoint(resource.nodes(ReplicaState.READY))
