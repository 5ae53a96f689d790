"""`offer` and `withdraw`: a node prepares to be added to a cluster, or cancels that.

To add a node, the conductor's pcs needs a token that the node's pcsd accepts. The node offers a
join token, valid until the members' token replaces it. Its format is distinct, so no member
mistakes it for the members' token. On a remote node `remote_token` replaces it.
"""

from base64 import b64decode, b64encode
from collections.abc import Iterator

from muster_common import atomic_files
from muster_common.errors import HelperError
from muster_common.host import systemd
from muster_common.messages.cluster.files import CLUSTER_DIFFERS, NODE_IS_REMOTE
from muster_common.messages.cluster.membership import JOIN_NOT_UNDONE
from muster_common.messages.cluster.remote_nodes import REMOTE_IN_USE
from muster_common.pacemaker import cib_reader
from muster_common.paths import REMOTE_WITHDRAWN
from muster_helper.checks.guards import (
    refuse,
    unless_free,
    unless_member,
    unless_of_cluster,
    unless_ours,
    unless_running,
    unless_wanted,
)
from muster_helper.checks.node_state import NodeState, state_of
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, pcs_tokens
from muster_helper.membership import remote_token
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Done, Identity, OfferParams, WithdrawParams
from muster_spec.protocol.node_facts import CorosyncConfig

# With the uuid's 32 digits and a dash this is 48 bytes. base64 encodes three bytes as four
# characters, so an encoded offer begins with the encoded prefix.
_FORM = b"muster-offered-"
_STOP_REMOTE = 60.0  # seconds; without a connection to a cluster it ends at once


def offer(host: Host, params: OfferParams) -> Done:
    """Authorize the conductor's pcs; a cluster member offers no token."""
    unless_member(host, params.identity)
    unless_wanted(host, params.identity)
    found = Snapshot(host, params.identity)
    unless_free(found)
    if found.kind is CorosyncConfig.OURS:
        return Done()
    token = worded(params.identity, params.pcsd_token)
    revoke(host, but=b64encode(token).decode())
    host.reach("offer:middle")
    pcs_tokens.accept(host, token)
    return Done((f"pcsd accepts the conductor of cluster {params.identity.name}",))


def withdraw(host: Host, params: WithdrawParams) -> Done:
    """Revoke the offer, and undo an admission interrupted before the members recorded it."""
    unless_member(host, params.identity)
    found = Snapshot(host, params.identity)
    absent = found.kind is CorosyncConfig.ABSENT
    if serves(found, params.identity):
        return Done(tuple(_stop_serving(found, params.identity)))
    if absent and found.units[systemd.REMOTE].enabled:  # for another cluster
        refuse(NODE_IS_REMOTE(node=host.name))
    if not absent:
        unless_of_cluster(found, params.identity)
        if found.active or found.foreign_cib:
            refuse(JOIN_NOT_UNDONE(node=host.name))
    done = ("pcsd no longer accepts the conductor",) if revoke(host) else ()
    if absent:
        return Done(done)
    atomic_files.remove(host.paths.corosync_conf)  # first: the keys are useless without it
    host.reach("withdraw:middle")
    for path in (host.paths.corosync_key, host.paths.pacemaker_key):
        atomic_files.remove(path)
    return Done((*done, "the files of an interrupted admission are removed"))


def _stop_serving(found: Snapshot, identity: Identity) -> Iterator[str]:
    """End Pacemaker Remote on this node, which the cluster has removed.

    Without a connection root cannot distinguish a removal from a boot or an outage, so the node
    takes no new token until root lets it join again, unless musterd knows a valid one anyway.

    Raises:
        HelperError: the cluster still has it.
    """
    host = found.host
    if _is_in_use(found):
        refuse(REMOTE_IN_USE(node=host.name))
    if not offered(found, identity):
        atomic_files.replace(host.paths.state / REMOTE_WITHDRAWN, b"", 0o600)
    systemd.disable(host.run, [systemd.REMOTE])
    host.reach("withdraw:middle")
    systemd.stop(host.run, [systemd.REMOTE], _STOP_REMOTE)
    atomic_files.remove(host.paths.pacemaker_key)
    revoke(host)
    yield "Pacemaker Remote no longer runs here"


def _is_in_use(found: Snapshot) -> bool:
    """Return True if this node is connected to a cluster that has it as a remote node."""
    try:
        return found.host.name in cib.remote_nodes(found.cib)
    except HelperError:
        return False  # Pacemaker Remote shows no cluster


def worded(identity: Identity, drawn: str) -> bytes:
    """Return the full token for the random part that the joining node generated."""
    return _FORM + f"{identity.uuid}-{drawn}".encode()


def offered(found: Snapshot, identity: Identity) -> bool:
    """Return True if pcsd accepts the conductor of this cluster."""
    own = b64encode(worded(identity, "")).decode()
    return any(token.startswith(own) for token in found.accepted_tokens)


def has_offered(found: Snapshot, uuid: str) -> bool:
    """Return True if pcsd accepts the conductor of the cluster with this uuid; "" for any."""
    offers = (b64decode(token) for token in found.accepted_tokens if is_offer(token))
    return any(token.startswith(_FORM + uuid.encode()) for token in offers)


def serves(found: Snapshot, identity: Identity) -> bool:
    """Return True if this node is a remote node of this cluster.

    A remote node has no corosync.conf. Instead, the cluster's pcs has started Pacemaker Remote
    here, and pcsd's token has the cluster's uuid.
    """
    if found.kind is not CorosyncConfig.ABSENT or state_of(found) is not NodeState.REMOTE:
        return False
    return offered(found, identity) or remote_token.names(found.accepted_tokens, identity)


def unless_part(found: Snapshot, identity: Identity) -> None:
    """Refuse unless this cluster runs here, or this node is a remote node of it."""
    if not serves(found, identity):
        unless_ours(found, identity)
        unless_running(found)
    elif (
        name := cib_reader.properties(found.cib).get("cluster-name", identity.name)
    ) != identity.name:
        refuse(CLUSTER_DIFFERS(cluster=identity.name, uuid=identity.uuid[:8], found=name))


def is_offer(encoded: str) -> bool:
    """Return True if a token (base64) is for joining, and not the members' token."""
    return encoded.startswith(b64encode(_FORM).decode())


def is_replaceable(encoded: str) -> bool:
    """Return True if a token (base64) is neither the members' nor one of an administrator."""
    return is_offer(encoded) or remote_token.has_form(encoded)


def revoke(host: Host, but: str = "") -> bool:
    """Revoke join and remote node tokens except `but` (base64); True if there were any."""
    left = {each for each in pcs_tokens.accepted(host) - {but} if is_replaceable(each)}
    pcs_tokens.revoke(host, left)
    return bool(left)
