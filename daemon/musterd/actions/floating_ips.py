"""Actions that locate the floating addresses and resolve the DNS names."""

from collections.abc import Iterator

from muster_api.models import NameStatus
from muster_common import patience
from muster_common.address_options import NOBODY
from muster_common.errors import PeerError
from muster_common.messages.cloud.dns_names import RECORD_CREATED
from muster_common.messages.phases import ELASTIC_IP_FOUND
from muster_common.model.cloud import NO_TABLE
from muster_spec.spec.sections.addresses import AddressKind
from muster_spec.tables.addresses import floating_ip_checks
from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.observe import greet
from musterd.actions.provision import LOOK_MAKING
from musterd.actions.tools import Tools
from musterd.events.cloud import AllocationRead, HoldersRead, NamesRead
from musterd.events.event import Event
from musterd.events.peers import AddressMissed, AddressReached
from musterd.lifecycle import next_step, readiness
from musterd.state import aws_checks, provisioned, queries, required
from musterd.state.node_state import FloatingIp, NodeState
from musterd.status.subjects.addresses import names

Due = Iterator[tuple[str, float]]

HOLDERS_BEFORE = 15.0  # seconds between reads of the holders while they block the founding
HOLDERS_DOUBTED = 10.0  # while EC2 and Pacemaker disagree on the holder: the address has moved
HOLDERS_ARRIVED = 1.0  # and during the first of those periods after its start
REACH_EVERY = 20.0  # seconds between probes of a reachable address
REACH_MISSED = 5.0  # and of an unreachable one


def _allocations_due(state: NodeState) -> Due:
    """Yield the spec's Elastic IPs whose allocation EC2 has not confirmed yet."""
    if state.membership is not None or not provisioned.reads_for_all(state):
        return
    for known in _known(state):
        if known.elastic_ip and not known.allocation:
            yield known.elastic_ip, 0.0


async def _read_allocation(
    tools: Tools, state: NodeState, elastic_ip: str, _: Progress
) -> AllocationRead:
    allocation = await tools.cloud(required.node(state)).allocation(elastic_ip)
    return AllocationRead(elastic_ip, allocation)


ALLOCATION = ActionSpec(
    "allocation", _allocations_due, _read_allocation, done=ELASTIC_IP_FOUND, reports=1
)


def _reach_due(state: NodeState) -> Due:
    """Yield the addresses on other nodes; in a formed cluster periodically."""
    for known in _known(state):
        holder = queries.floating_node(state, str(known.address.private_ip))
        if not holder or holder == state.own_name:
            continue
        if known.unreachable:
            yield str(known.address.private_ip), REACH_MISSED
        elif not known.reached:
            yield str(known.address.private_ip), 0.0
        elif state.formed:
            yield str(known.address.private_ip), REACH_EVERY * queries.sharing(state)


async def _reach(tools: Tools, state: NodeState, address: str, _: Progress) -> Event:
    """Connect to the floating address; the certificate identifies the node that responds."""
    name = queries.floating_node(state, address)
    holder = next((m.instance_id for m in state.members if m.name == name), "")
    try:
        answered = await greet(tools, state, holder, address)
    except PeerError as missed:
        known = state.floating_ips.get(address)
        if not state.formed or known is None:
            raise
        try:
            await greet(tools, state, holder)
        except PeerError:
            if not (known.reached or known.unreachable):
                raise missed from None
            return AddressMissed(address, name, node_answers=False)
        return AddressMissed(address, name, node_answers=True)
    return AddressReached(answered.peer, answered.hello, address, name)


REACH = ActionSpec("reach", _reach_due, _reach)


def _holders_due(state: NodeState) -> Due:
    addresses = _known(state)
    if not addresses:
        return
    if state.membership is None:
        if provisioned.reads_for_all(state):
            well = patience.HOLDERS_READ.seconds * queries.sharing(state)
            yield "", HOLDERS_BEFORE if readiness.obstacle(state) else well
    elif state.cluster is not None and (state.formed or _shows_resources(state)):
        moved = [known for known in addresses if _has_moved(state, known)]
        # The conductor keeps its pace in a large cluster, and reports a missing tag to the others.
        sharing = 1.0 if next_step.conductor(state) else queries.sharing(state)
        every = patience.HOLDERS_READ.seconds * sharing
        if state.has_tagged_interfaces and aws_checks.sort_interfaces(state)[1]:
            every = patience.AWS_RECHECK.seconds
        if any(_has_just_started(state, known) for known in moved):
            yield "", HOLDERS_ARRIVED * queries.sharing(state)
        else:
            yield "", HOLDERS_DOUBTED if moved else every
    elif state.formed and any(known.here for known in addresses):
        # crm_mon ends before a stopping Pacemaker has removed the address, so no event shows that.
        yield "", HOLDERS_DOUBTED


def _has_just_started(state: NodeState, known: FloatingIp) -> bool:
    since = known.runs_since if known.down_since is None else None
    return since is not None and not state.moment.passed(since, HOLDERS_DOUBTED)


def _shows_resources(state: NodeState) -> bool:
    """Return True on the conductor once the cluster has its resources; others follow later."""
    return next_step.conductor(state) and next_step.configured(state)


async def _read_holders(tools: Tools, state: NodeState, _target: str, _: Progress) -> HoldersRead:
    """Read the holder of each floating address from EC2 and from this node's kernel."""
    spec, cloud = queries.spec_of(state), tools.cloud(required.node(state))
    wanted = spec.floating_ips
    secondary = tuple(str(a.private_ip) for a in wanted if a.kind is AddressKind.SECONDARY_IP)
    overlay = [a for a in wanted if a.kind is AddressKind.OVERLAY]
    # The same call shows the tags of all interfaces that may have to take an address.
    primary = tuple(member.address for member in state.members if secondary and member.address)
    interfaces = await cloud.holders((*secondary, *primary))
    routes: dict[tuple[str, str], str] = {}
    for role in sorted({a.route_table_role or "" for a in overlay}):
        theirs = [a for a in overlay if (a.route_table_role or "") == role]
        tables = tuple(sorted({table for a in theirs for table in a.route_tables}))
        routes |= await cloud.routed(tables, tuple(str(a.private_ip) for a in theirs), role)
    public = tuple(known.elastic_ip for known in _known(state) if known.elastic_ip)
    led = await cloud.elastic_holders(public)
    holders = {address: interfaces.get(address, "") for address in secondary}
    missing = {}
    for each in overlay:
        text = str(each.private_ip)
        targets = {table: routes.get((table, text), "") for table in each.route_tables}
        missing[text] = tuple(table for table, to in targets.items() if to == NO_TABLE)
        existing = {table: to for table, to in targets.items() if to != NO_TABLE}
        holders[text] = floating_ip_checks.routed_to(existing)
    elastic_holders = {address: led.get(address, "") for address in public}
    here = tools.addresses_here(spec)
    return HoldersRead(holders, elastic_holders, here, missing, cloud.last_tags())


HOLDERS = ActionSpec("holders", _holders_due, _read_holders)


def _known(state: NodeState) -> tuple[FloatingIp, ...]:
    spec = queries.spec_of(state)
    return tuple(provisioned.floating_ip(state, address) for address in spec.floating_ips)


def _has_moved(state: NodeState, known: FloatingIp) -> bool:
    """Return True if the holder last reported by EC2 differs from Pacemaker's."""
    ids = {member.name: member.instance_id for member in state.members}
    holder = ids.get(queries.floating_node(state, str(known.address.private_ip)), "")
    if not holder:
        return known.holder is None
    return known.holder != holder or known.elastic_holder not in {None, holder}


# --- DNS names --------------------------------------------------------------------------------


def _names_due(state: NodeState) -> Iterator[tuple[str, float]]:
    """Yield a long interval: Route 53 allows five requests a second per account."""
    well = patience.HOLDERS_READ.seconds * queries.sharing(state)
    if not state.dns_names:
        return
    if state.membership is None:
        if state.candidates.roster:
            unread = any(known.record is None for known in state.dns_names.values())
            yield "", HOLDERS_BEFORE if unread else well
    elif provisioned.unrecorded(state):
        yield "", LOOK_MAKING if next_step.conductor(state) else HOLDERS_BEFORE
    elif state.formed:
        yield "", HOLDERS_DOUBTED if any(map(_is_wrong, names(state))) else well


def _is_wrong(name: NameStatus) -> bool:
    """Return True if a name points to a different node than Pacemaker reports."""
    return bool(name.node) and not name.agrees


async def _read_names(
    tools: Tools, state: NodeState, _target: str, progress: Progress
) -> NamesRead:
    """Resolve the names through Route 53 and through this node's resolver.

    The conductor creates a missing record before Pacemaker gets the resource. The agent's probe
    would create it on every node, and report the resource as running there.
    """
    node = required.node(state)
    zones = tools.zones(node)
    records, resolved = {}, {}
    for name in queries.spec_of(state).dns_names:
        record = await zones.record_of(name)
        if not record and state.membership is not None and next_step.conductor(state):
            progress(RECORD_CREATED(name=name.name).sentence)
            # The record of a running name may have been deleted externally.
            runs_on = queries.floating_node(state, name.name)
            there = (member.address for member in state.members if member.name == runs_on)
            await zones.create_record(name, next(there, NOBODY))
            record = await zones.record_of(name)
        records[name.name] = record
        resolved[name.name] = await tools.ports.network.resolve(name.name)
    return NamesRead(records, resolved)


NAMES = ActionSpec("names", _names_due, _read_names)
