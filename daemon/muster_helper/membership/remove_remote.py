"""`remove-remote`: the conductor removes one Pacemaker Remote node from the running cluster.

The rules for members apply (`remove_node`), but no vote is lost. The stonith device's host map is
updated last, so a name found only there indicates an interrupted removal.
"""

from collections.abc import Iterator

from muster_common.messages.cluster.membership import NOT_ASKED_TO_LEAVE
from muster_common.model.placement import NodeCondition
from muster_common.model.steps import Verb
from muster_common.pacemaker.attributes import LEAVES
from muster_common.pacemaker.placement import remote_states
from muster_common.safety.last_copy import Request
from muster_helper.checks import last_copy, members, preconditions
from muster_helper.checks.guards import refuse
from muster_helper.checks.members import Members
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, pcs_cluster, pcs_tokens, stonith_device
from muster_helper.membership import lost_node
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Done, ExpelParams
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Spec
from muster_spec.tables.resource_ids import fence_device

_OFF = {NodeCondition.OFFLINE, NodeCondition.UNCLEAN}


def remove(host: Host, params: ExpelParams) -> Done:
    """Remove the remote node. Idempotent."""
    found = Snapshot(host, params.identity)
    spec = preconditions.acting(found, params)
    present = members.known(found, spec, params.identity)
    members.unless_kind(Verb.REMOVE_REMOTE, params.leaving, present.listed, "member")
    remotes = stonith_device.remote_nodes(found.cib, spec)
    remote = next((node for node in remotes if node.instance_id == params.leaving), None)
    if remote is None:
        return Done(tuple(_forget(found, spec, present, params.leaving)))
    return Done(tuple(_steps(found, params, spec, remote, present)))


def _steps(
    found: Snapshot, params: ExpelParams, spec: Spec, remote: Member, present: Members
) -> Iterator[str]:
    host, name = found.host, remote.name
    state = remote_states(found.cluster).get(name, NodeCondition.OFFLINE)
    runs = state not in _OFF
    if params.asked and runs:
        if name not in cib.leaving(found.cib):
            refuse(NOT_ASKED_TO_LEAVE(node=name, attribute=LEAVES))
        last_copy.require_for_step(found, name, Request.LEAVE)
        yield from pcs_cluster.standby(host, name)
    elif not params.asked or state is NodeCondition.UNCLEAN:
        lost_node.unless_terminated(host, remote, state, params.leaving, asked=params.asked)
    if state is NodeCondition.UNCLEAN:
        yield lost_node.confirm(host, name, params.leaving)
    if params.stays:
        return
    host.reach("remove-remote:middle-confirmed")
    lost_node.unless_being_fenced(found, name)
    if params.asked:
        last_copy.require_for_step(found.again(), name, Request.LEAVE, params.leaving)
    host.say(f"removing the remote node {name}")
    pcs_cluster.disconnect(host, found.cib, name, runs=runs)
    yield f"{name} is no remote node of cluster {params.identity.name} any more"
    host.reach("remove-remote:middle-removed")
    pcs_tokens.forget(host, [name])
    yield from _forget(found.again(), spec, present, params.leaving)


def _forget(found: Snapshot, spec: Spec, present: Members, leaving: str) -> Iterator[str]:
    taken = {member.name for member in present.listed}
    for name, instance in stonith_device.host_map(found.cib, fence_device(spec)).items():
        if instance == leaving and name not in taken:
            pcs_cluster.forget_remote(found.host, name)
    if stonith_device.map_hosts(found.host, found.cib, spec, present.listed):
        yield "the stonith device no longer knows the node"
