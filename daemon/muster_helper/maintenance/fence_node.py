"""`fence`: tests fencing by having Pacemaker fence another node.

musterd decides when that is safe for the resources. The helper refuses meaningless tests (this
node, an unknown node, a cluster that does not run here), the loss of a second member, and that of
the last current copy of replicated data.
"""

from muster_common.errors import HelperError
from muster_common.messages.cloud.fallback import TEST_ONLY_ASSUMED, TEST_ONLY_COMMITS
from muster_common.messages.cluster.running import (
    FENCE_OF_ITSELF,
    FENCE_OF_STRANGER,
    FENCE_UNSAFE,
)
from muster_common.pacemaker import cluster_state
from muster_common.safety.holds import Action
from muster_common.safety.last_copy import Request
from muster_helper.checks import last_copy, members, preconditions
from muster_helper.checks.guards import own_spec, refuse, unless_ours, unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import stonith_device
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Done, FenceParams
from muster_spec.spec.schema import Tags
from muster_spec.tables.fencing import commits


def fence(host: Host, params: FenceParams) -> Done:
    """Fence a member or a remote node, and return once Pacemaker reports success.

    Raises:
        HelperError: it would be unsafe, Pacemaker could not, or it has only assumed a reset.
    """
    found = Snapshot(host, params.identity)
    unless_ours(found, params.identity)
    unless_running(found)
    spec = own_spec(host, params.identity, Tags(params.identity.name))
    nodes = members.known(found, spec, params.identity).listed
    nodes = (*nodes, *stonith_device.remote_targets(found.cib, spec))
    target = next((node for node in nodes if node.instance_id == params.target), None)
    if target is None:
        refuse(FENCE_OF_STRANGER(instance=params.target, cluster=params.identity.name))
    if target.name == host.name:
        refuse(FENCE_OF_ITSELF(node=host.name))
    # Another node may have requested a different fence.
    preconditions.require_no_hold(
        found,
        Action.FENCE_TEST,
        lambda missing: FENCE_UNSAFE(node=target.name, missing=missing),
        target.name,
    )
    last_copy.require_for_step(found, target.name, Request.FENCE_TEST)
    last_copy.withdraw_override(found, target.name, Request.FENCE_TEST)
    host.say(f"Pacemaker is fencing {target.name}")
    host.reach("fence:middle")
    stonith_device.fence(host, target.name)
    shown = cluster_state.read(host.cluster_status()) if commits.may_end_early(spec) else None
    if shown is not None and target.name in shown.assumed:
        raise HelperError(TEST_ONLY_ASSUMED(node=target.name), refused=False)
    if shown is not None and target.name in shown.commits_fenced:
        raise HelperError(TEST_ONLY_COMMITS(node=target.name), refused=False)
    return Done((f"{target.name} is fenced",))
