"""Termination and fencing checks for a node that is to be removed and may still be running."""

from collections.abc import Iterator

from muster_common.errors import HelperError
from muster_common.host.runner import require_success
from muster_common.messages.cluster.membership import (
    FENCE_NOT_CONFIRMED,
    FENCE_UNDER_WAY,
    INSTANCE_FORGOTTEN,
    NOT_FENCED,
    NOT_TERMINATED,
    STILL_ONLINE,
)
from muster_common.model.placement import NodeCondition
from muster_common.pacemaker import live
from muster_common.pacemaker.crm_mon import being_fenced
from muster_common.safety import fence_holds
from muster_helper.checks.guards import refuse
from muster_helper.checks.snapshot import Snapshot
from muster_helper.system import terminated
from muster_helper.system.node import Host
from muster_spec.protocol.members import Member

_MON_TIMEOUT = 30.0  # seconds; typically 20 ms


def confirm(host: Host, name: str, instance_id: str) -> str:
    """Confirm to Pacemaker that a node is off, as verified in EC2; return the action taken.

    fence_aws cannot stop a terminated instance, so fencing would never complete.
    """
    require_success(
        host.run(live.confirm_fence(name), timeout=_MON_TIMEOUT),
        FENCE_NOT_CONFIRMED(node=name),
    )
    return f"{name} is confirmed to be off: {instance_id} is terminated in EC2"


def release_hold(
    found: Snapshot, member: Member, state: NodeCondition, instance_id: str, *, asked: bool
) -> Iterator[str]:
    """Release a member's fence hold, or refuse: after the removal nobody would know its instance.

    The arguments are those of `unless_terminated`.

    Raises:
        HelperError: it has a hold, and is not terminated.
    """
    holds = fence_holds.read(found.cib) | fence_holds.read_copies(found.cib)
    if (hold := holds.get(member.name)) is None:
        return
    if state not in {NodeCondition.OFFLINE, NodeCondition.UNCLEAN}:  # its rejoin will release it
        raise HelperError(FENCE_UNDER_WAY(node=member.name), refused=False)
    unless_terminated(found.host, member, state, instance_id, asked=asked)
    fence_holds.end(live.Tools(found.host.run, _MON_TIMEOUT), hold)
    yield f"the resources of {member.name} may start elsewhere: {member.instance_id} is terminated"


def unless_being_fenced(found: Snapshot, name: str) -> None:
    """Refuse while the node is being fenced.

    Fencing makes Pacemaker's controller cache the node and write it back to the CIB at the next
    membership change (Pacemaker 2.1.5, in the lab).

    Raises:
        HelperError: the node is being fenced now.
    """
    if name in being_fenced(found.again().cluster):
        raise HelperError(FENCE_UNDER_WAY(node=name), refused=False)


def unless_terminated(
    host: Host, member: Member, state: NodeCondition, instance_id: str, *, asked: bool
) -> None:
    """Refuse unless the member's instance is terminated in EC2.

    Args:
        host: the node.
        member: as musterd knows it.
        state: of the member, as Pacemaker sees it.
        instance_id: as root knows it, "" where the fencing agent takes names. Then musterd's
            instance id may remove a member that is offline, and confirms no fence.
        asked: whether an administrator requested the removal.
    """
    if state not in {NodeCondition.OFFLINE, NodeCondition.UNCLEAN}:
        refuse(STILL_ONLINE(node=member.name))
    if not instance_id and state is NodeCondition.OFFLINE:
        instance_id = member.instance_id
    now = terminated.state(host, instance_id) if instance_id else ""
    if now == terminated.TERMINATED:
        return
    if not asked:
        refuse(
            NOT_TERMINATED(node=member.name, instance=member.instance_id, state=now or "unknown")
        )
    if not now:  # no fence of it will succeed
        refuse(INSTANCE_FORGOTTEN(node=member.name, instance=member.instance_id))
    refuse(NOT_FENCED(node=member.name, instance=member.instance_id, state=now))
