"""`expel`: the conductor removes one member from the running cluster.

Without an administrator's request, a member is removed only if root verifies in EC2 that its
instance is terminated; being unreachable or reported by musterd is not sufficient. A member that
needs fencing or has a fence hold is never removed, because it may be running. The stonith device's
host map is updated last, so a name there that corosync.conf lacks indicates an interrupted removal.
"""

from collections.abc import Iterator, Mapping

from muster_common.messages.cluster.membership import (
    NOT_ASKED_TO_LEAVE,
    QUORUM_AT_RISK,
    REMOVES_ITSELF,
)
from muster_common.model.placement import NodeCondition
from muster_common.model.steps import Verb
from muster_common.pacemaker.attributes import LEAVES
from muster_common.pacemaker.placement import node_states
from muster_common.safety.last_copy import Request
from muster_helper.checks import last_copy, members, preconditions
from muster_helper.checks.guards import refuse
from muster_helper.checks.members import Members
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, pcs_cluster, pcs_tokens, stonith_device
from muster_helper.membership import lost_node, purge_stale_nodes
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Done, ExpelParams
from muster_spec.protocol.members import DeviceVote, Member
from muster_spec.spec.schema import Spec

# Options for a member that pcs cannot reach. pcs asks the leaving node whether the others keep
# quorum (remove_nodes, pcs 0.11), and aborts without a response; we have already counted the votes.
_UNREACHABLE = ("--skip-offline", "--force")


def expel(host: Host, params: ExpelParams) -> Done:
    """Remove the member. Idempotent."""
    found = Snapshot(host, params.identity)
    spec = preconditions.acting(found, params)
    remotes = stonith_device.remote_nodes(found.cib, spec)
    members.unless_kind(Verb.EXPEL, params.leaving, remotes, "remote node")
    present = members.known(found, spec, params.identity, but=params.leaving)
    leaving = [m for m in present.listed if m.instance_id == params.leaving]
    if not leaving:
        return Done(tuple(_finish(found, params, spec, present)))
    if leaving[0].name == host.name:
        refuse(REMOVES_ITSELF(instance=params.leaving, node=host.name))
    return Done(tuple(_steps(found, params, spec, leaving[0], present)))


def _steps(
    found: Snapshot, params: ExpelParams, spec: Spec, member: Member, present: Members
) -> Iterator[str]:
    host, name, after = found.host, member.name, present.but(params.leaving)
    nodes = node_states(found.cluster)
    state = nodes.get(name, NodeCondition.OFFLINE)
    runs = state not in {NodeCondition.OFFLINE, NodeCondition.UNCLEAN}
    known_id = present.instances.get(name, "")
    _unless_quorate_without(nodes, name, len(after), found.device)
    yield from lost_node.release_hold(found, member, state, known_id, asked=params.asked)
    if params.asked and runs:
        if name not in cib.leaving(found.cib):
            refuse(NOT_ASKED_TO_LEAVE(node=name, attribute=LEAVES))
        last_copy.require_for_step(found, name, Request.LEAVE)
        yield from pcs_cluster.standby(host, name)
    elif not params.asked or state is NodeCondition.UNCLEAN:
        lost_node.unless_terminated(host, member, state, known_id, asked=params.asked)
    if state is NodeCondition.UNCLEAN:
        yield lost_node.confirm(host, name, params.leaving)
    if params.stays:
        return
    host.reach("expel:middle-confirmed")
    lost_node.unless_being_fenced(found, name)
    if params.asked:  # otherwise it is terminated; after a drain, a successor must be promoted
        last_copy.require_for_step(found.again(), name, Request.LEAVE, known_id)
    if not runs and pcs_tokens.forget(host, [name]):
        # Its name and address may now belong to another instance, which pcs must not contact: pcs
        # first tells a leaving node to destroy its cluster.
        yield f"pcs no longer knows {name}"
    host.say(f"removing {name} from corosync.conf on every member")
    options = () if runs else _UNREACHABLE
    pcs_cluster.run(host, "node", "remove", name, *options)
    yield f"{name} is no node of cluster {params.identity.name} any more"
    host.reach("expel:middle-removed")
    yield from _forget(found.again(), spec, present.listed, after)


def _finish(found: Snapshot, params: ExpelParams, spec: Spec, present: Members) -> Iterator[str]:
    """Finish the interrupted removal of a node that only the stonith device's map has."""
    for name, instance_id in present.instances.items():
        if instance_id == params.leaving:
            member, off = Member(instance_id, name, ""), NodeCondition.OFFLINE
            yield from lost_node.release_hold(found, member, off, instance_id, asked=params.asked)
            yield from _forget(found, spec, (*present.listed, member), present.listed)


def _forget(
    found: Snapshot, spec: Spec, before: tuple[Member, ...], after: tuple[Member, ...]
) -> Iterator[str]:
    """Make Pacemaker, pcs and, last, the stonith device forget the node."""
    host, [name] = found.host, [member.name for member in before if member not in after]
    yield from purge_stale_nodes.forget(host, found.nodes)
    yield from stonith_device.follow_size(host, found.cib, spec, before, after)
    if pcs_tokens.forget(host, [name]):
        yield f"pcs no longer knows {name}"
    if stonith_device.map_hosts(host, found.cib, spec, after):
        yield f"the stonith device no longer knows {name}"


def _unless_quorate_without(
    nodes: Mapping[str, NodeCondition], name: str, left: int, device: DeviceVote
) -> None:
    online = [n for n, state in nodes.items() if state is NodeCondition.ONLINE and n != name]
    if not device.keeps_quorum(len(online), left):
        refuse(QUORUM_AT_RISK(node=name, left=left, online=len(online)))
