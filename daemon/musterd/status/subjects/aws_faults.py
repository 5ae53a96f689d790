"""Findings on the changes in AWS after which a failover would fail."""

from collections.abc import Iterator

from muster_common.messages.cluster.aws_changes import ADDRESS_CANNOT_MOVE, DISK_CANNOT_MOVE
from muster_common.messages.cluster.running import FENCING_RIGHT_LOST
from muster_common.messages.message import Message, Problem
from muster_spec.protocol.aws_fault import Need
from musterd.state import aws_checks, fencing_proofs
from musterd.state.node_state import NodeState

_MESSAGES = {
    Need.FENCE.value: FENCING_RIGHT_LOST,
    Need.ADDRESS.value: ADDRESS_CANNOT_MOVE,
    Need.DISK.value: DISK_CANNOT_MOVE,
}


def findings(state: NodeState) -> Iterator[Problem]:
    """Yield a problem for each fault that a member has found."""
    for fault in aws_checks.all_faults(state):
        known = Message.catalogue.get(fault.code)  # a later release may know more
        cause = known(**fault.params) if known else Problem(fault.code, fault.code)
        if fault.need in _MESSAGES:
            yield _MESSAGES[fault.need](why=cause.sentence, fix=cause.fix)


def valid_proofs(state: NodeState) -> dict[str, tuple[str, float]]:
    """Return the latest proofs of fencing, without those that a fault has outdated."""
    unfenceable = {fault.unfenceable for fault in aws_checks.all_faults(state)}
    proofs = fencing_proofs.latest(state).items()
    return {node: proof for node, proof in proofs if unfenceable.isdisjoint((node, "*"))}
