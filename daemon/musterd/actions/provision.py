"""Actions that create the EC2 resources of the spec, once, and attach disks to this node."""

import hashlib
from collections.abc import Iterator, Mapping, Sequence

from muster_common.errors import CloudError, CloudErrorKind, MusterError
from muster_common.messages.cluster.aws_changes import VOLUME_DETACHED
from muster_common.messages.cluster.running import EC2_RESOURCE_AMBIGUOUS
from muster_common.messages.message import Problem, Problems
from muster_common.messages.phases import ELASTIC_IP_ALLOCATED, VOLUME_ATTACHED
from muster_common.model.cloud import Instance, Node, Volume
from muster_spec.protocol.members import Membership
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import Address
from muster_spec.tables import shared_disks
from muster_spec.tables.addresses import floating_ip_checks
from muster_spec.tables.data import stores
from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.tools import Tools
from musterd.events.cloud import DisksRead, ElasticIpsFound
from musterd.interfaces.ports import Provision
from musterd.lifecycle import membership_inputs, next_step
from musterd.state import provisioned, queries, required
from musterd.state.node_state import NodeState, SharedDisks

Due = Iterator[tuple[str, float]]

LOOK_BEFORE = 15.0  # seconds between polls of the volumes before founding
LOOK_MAKING = 3.0  # while one is still to be created, attached or seen
LOOK_AFTER = 60.0
SETTLED = 2.5  # seconds between two empty EC2 lookups before an address is allocated


# --- elastic addresses ------------------------------------------------------------------------


def _elastics_due(state: NodeState) -> Due:
    if state.membership is not None and provisioned.unallocated(state, queries.spec_of(state)):
        yield "", LOOK_MAKING


async def _find_elastics(
    tools: Tools, state: NodeState, _target: str, progress: Progress
) -> ElasticIpsFound:
    """Find the Elastic IPs by their tags, and allocate the missing ones.

    EC2 has no client token for this, so two requests allocate two addresses. Only the conductor
    allocates, and only after two reads some seconds apart found none: by then an address requested
    by an earlier conductor is visible.
    """
    spec, port = queries.spec_of(state), tools.ports.provision(required.node(state))
    found: dict[str, tuple[str, str]] = {}
    missing: dict[str, float] = {}
    for address in provisioned.unallocated(state, spec):
        private = str(address.private_ip)
        tags = floating_ip_checks.tags(spec, address)
        there = await _tagged_elastic(port, address, tags)
        since = provisioned.floating_ip(state, address).missing_since
        now = tools.ports.clock.monotonic()
        settled = since is not None and now - since >= SETTLED
        if there is None and settled and next_step.conductor(state):
            progress(ELASTIC_IP_ALLOCATED(address=private).sentence)
            own = await tools.cloud(required.node(state)).described((state.own_id,))
            inherited = provisioned.find_inherited(own, {})
            there = await port.allocate({**dict(inherited.tags), **tags})
        if there is not None:
            found[private] = there
        else:
            missing[private] = now if since is None else since
    return ElasticIpsFound(spec, found, missing)


async def _tagged_elastic(
    port: Provision, address: Address, tags: Mapping[str, str]
) -> tuple[str, str] | None:
    there = await port.elastics(tags)
    if len(there) > 1:
        several = ", ".join(public for public, _ in there)
        what = f"Elastic IP for {address.private_ip}"
        raise MusterError(EC2_RESOURCE_AMBIGUOUS(what=what, found=several))
    return there[0] if there else None


ELASTICS = ActionSpec("elastics", _elastics_due, _find_elastics)


# --- shared disks -----------------------------------------------------------------------------


def _disks_due(state: NodeState) -> Due:
    if not queries.spec_of(state).shared_disk:
        return
    if state.disks.detached:
        yield "", LOOK_BEFORE
    elif state.membership is not None:
        calm = LOOK_BEFORE if state.disks.rivals else LOOK_AFTER
        yield "", LOOK_MAKING if provisioned.unattached(state) else calm
    elif state.candidates.roster:
        yield "", LOOK_BEFORE


async def _provide_disks(
    tools: Tools, state: NodeState, _target: str, progress: Progress
) -> DisksRead:
    """Read the volumes; once that is safe, create missing ones and attach them to this node.

    Raises:
        MusterError: EC2 was unreachable or rejected the request.
    """
    spec, node, cluster = queries.spec_of(state), required.node(state), state.membership
    port = tools.ports.provision(node)
    roster = cluster.roster if cluster is not None else state.candidates.roster
    alive = tuple(each for each in roster if each not in state.candidates.gone)
    members = await tools.cloud(node).described(alive)
    volumes, rivals = await _volumes(port, spec, is_formed=state.formed or bool(state.joining))
    types = await tools.cloud(node).types(tuple({one.kind for one in members}))
    faults = shared_disks.hindrances(spec, volumes, members, types)
    detached: Problems = ()
    if cluster is not None and not faults and membership_inputs.may_attach(state):
        if next_step.conductor(state) and not state.formed:
            volumes |= await _made(port, spec, node, cluster, volumes, members=members)
        detached = await _attached(port, state, volumes, progress)
        for name, (_newest, *others) in rivals.items():  # only the CIB says which is in service
            for volume in others:
                detached += await _attached(port, state, {name: volume}, progress)
    serials = tools.ports.disks.serials()
    visible = sorted(
        volume.volume_id
        for volume in volumes.values()
        if shared_disks.serial(volume.volume_id) in serials
    )
    ids = {name: tuple(each.volume_id for each in tagged) for name, tagged in rivals.items()}
    return DisksRead(spec, SharedDisks(True, volumes, faults, tuple(visible), detached, ids))


DISKS = ActionSpec("disks", _disks_due, _provide_disks)


async def _volumes(
    port: Provision, spec: Spec, *, is_formed: bool
) -> tuple[dict[str, Volume], dict[str, list[Volume]]]:
    """Return the name of a disk -> its volume, and -> its volumes where a restore has two.

    Raises:
        MusterError: two volumes carry one disk's tags, and no cluster has chosen one.
    """
    rivals: dict[str, list[Volume]] = {}
    named = {disk.volume: shared_disks.key(disk) for disk in spec.shared_disk if disk.volume}
    listed = await port.volumes(tuple(named))
    found = {named[volume.volume_id]: volume for volume in listed}
    for disk in spec.shared_disk:
        if disk.create is None:
            continue
        tagged = [
            volume
            for volume in await port.tagged_volumes(shared_disks.tags(spec, disk))
            if volume.state not in shared_disks.GONE
        ]
        tagged.sort(key=lambda volume: volume.created, reverse=True)
        if len(tagged) > 1 and is_formed and disk.name in {x.name for x in stores.of(spec)}:
            rivals[shared_disks.key(disk)] = tagged
        elif len(tagged) > 1:
            several = ", ".join(volume.volume_id for volume in tagged)
            what = f"volume for disk {disk.name}"
            raise MusterError(EC2_RESOURCE_AMBIGUOUS(what=what, found=several))
        if tagged:
            found[shared_disks.key(disk)] = tagged[0]
    return found, rivals


async def _made(
    port: Provision,
    spec: Spec,
    node: Node,
    cluster: Membership,
    volumes: Mapping[str, Volume],
    *,
    members: Sequence[Instance],
) -> dict[str, Volume]:
    """Create the missing volumes; the client token makes the request idempotent.

    The token also covers the parameters: EC2 rejects a known token with different parameters.
    """
    like = provisioned.find_inherited(members, volumes).volumes
    return {
        shared_disks.key(disk): await port.create_volume(
            disk.create,
            node.zone,
            shared_disks.tags(spec, disk),
            hashlib.sha256(f"{cluster.uuid}/{disk.name}/{disk.create}".encode()).hexdigest(),
            like,
        )
        for disk in spec.shared_disk
        if disk.create is not None and shared_disks.key(disk) not in volumes
    }


async def _attached(
    port: Provision, state: NodeState, volumes: Mapping[str, Volume], progress: Progress
) -> Problems:
    """Attach the volumes that this node lacks; on a member, return EC2's refusals."""
    spec, node, refusals = queries.spec_of(state), required.node(state), list[Problem]()
    for index, disk in enumerate(spec.shared_disk):
        volume = volumes.get(shared_disks.key(disk))
        if volume is None or volume.state not in {"available", "in-use"}:
            continue
        if node.instance_id not in volume.attachments:
            progress(VOLUME_ATTACHED(volume=volume.volume_id).sentence)
            own, device = node.instance_id, shared_disks.device(index)
            try:
                await port.attach(volume.volume_id, own, device)
            except CloudError as error:
                if not state.formed or error.kind is CloudErrorKind.THROTTLED:
                    raise
                why = error.problem.sentence
                refusals.append(
                    VOLUME_DETACHED(volume=volume.volume_id, instance=own, device=device, why=why)
                )
    return tuple(refusals)
