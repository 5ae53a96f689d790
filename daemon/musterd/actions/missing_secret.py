"""What a node does if the token's secret does not exist: restore it, create it, or wait."""

import asyncio

from muster_common.errors import SecretError, SecretMissingError
from muster_common.messages.cloud import aws as messages
from muster_common.model.cloud import Contact, Instance, InstanceState
from muster_spec.spec.schema import DiscoverySource
from musterd.actions.tools import Tools
from musterd.interfaces.peer_protocol import PORT
from musterd.interfaces.ports import Secrets
from musterd.state import cluster_peers, queries, required, secret
from musterd.state.node_state import NodeState

SAME_LAUNCH = 60.0  # seconds; an instance that is older by more has had its turn to create it
_ENDED = {InstanceState.SHUTTING_DOWN, InstanceState.TERMINATED}


async def restore(state: NodeState, source: Secrets, missing: SecretMissingError) -> str:
    """Store this node's token in a new secret, and return the token that the secret has then.

    Raises:
        SecretError: that is not safe, or it failed.
    """
    if state.token is None or missing.code != messages.SECRET_GONE.code:
        raise missing
    if why := secret.why_not_restore(state):
        raise SecretError(missing.problem.because(why)) from missing
    try:
        return await source.create(state.token.text)
    except SecretError as failed:
        why = f"this node could not restore it: {failed.problem.why or failed.problem.what}"
        raise SecretError(missing.problem.because(why)) from failed


async def create(tools: Tools, state: NodeState, source: Secrets) -> str:
    """Create the secret with a new token, unless a cluster may have another; return the token.

    Raises:
        MusterError: a cluster may exist, or a call failed.
    """
    if not (why := await _why_not_create(tools, state)):
        return await source.create()
    try:
        return await source.token()  # another founder may have created it just now
    except SecretMissingError as missing:
        if missing.code != messages.SECRET_GONE.code:
            raise
        problem = messages.SECRET_NOT_CREATED(name=missing.problem.params["name"], why=why)
        raise SecretError(problem) from missing


async def _why_not_create(tools: Tools, state: NodeState) -> str:
    # A cluster in which no node has the token any more can take a new one.
    if state.membership is not None and not (state.formed and cluster_peers.conducts(state)):
        return "this node belongs to a cluster"
    spec, node = queries.spec_of(state), required.node(state)
    others: list[Instance] = []
    if spec.discovery.source is DiscoverySource.STATIC:
        addresses = {one.instance_id: str(one.address) for one in spec.discovery.peers}
    else:
        listed = await tools.cloud(node).instances(spec.discovery.tag, spec.cluster.name)
        others = [one for one in listed if one.state not in _ENDED]
        addresses = {one.instance_id: one.address for one in others}
    own = next((one.created for one in others if one.instance_id == node.instance_id), None)
    launched = tools.ports.clock.wall() if own is None else own
    older = [one.instance_id for one in others if one.created < launched - SAME_LAUNCH]
    if older and not state.formed:
        return f"{min(older)} is older, and either creates it or belongs to a cluster"
    addresses.pop(node.instance_id, None)
    # A node opens its port once it has a token.
    probes = (tools.ports.network.connect(address, PORT) for address in addresses.values())
    contacts = dict(zip(addresses, await asyncio.gather(*probes), strict=True))
    holders = [one for one, contact in contacts.items() if contact is Contact.OPEN]
    return f"{min(holders)} has a token already" if holders else ""
