"""Runs preflight probes, local or requested by peers, concurrently and with timeouts."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextvars import ContextVar
from dataclasses import replace
from math import inf
from typing import TypeVar

from muster_common.errors import MusterError, PeerError
from muster_common.messages.cloud.aws import SHUTDOWN_TERMINATES, VOLUME_KEY_UNPROVEN
from muster_common.messages.cloud.balancers import TARGET_GROUP_MISSING
from muster_common.messages.message import Problem, Problems, Severity
from muster_common.messages.peers import CALLER_NOT_MEMBER
from muster_common.messages.phases import IDENTITY_UNKNOWN, NOT_ANSWERED, SPEC_UNKNOWN
from muster_common.messages.spec import ELASTIC_IPS_EXHAUSTED
from muster_common.model import api_path
from muster_common.model.balancer import TargetGroup
from muster_common.model.cloud import (
    Attributes,
    Contact,
    GroupRule,
    Instance,
    InstanceType,
    Node,
)
from muster_spec import host_loss, zone_loss
from muster_spec.ports import TCP_PORTS
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import ALLOCATE, AddressKind, Balancer
from muster_spec.spec.sections.shared_disks import NewVolume
from muster_spec.tables import efs, shared_disks
from muster_spec.tables.addresses import floating_ip_checks
from muster_spec.tables.fencing.fence_agents import stops_instances
from musterd.interfaces.peer_protocol import Probe, Probed
from musterd.interfaces.ports import SMALLEST, Cloud, HostedZones, Ports
from musterd.lifecycle import scaling_inputs
from musterd.preflight import checks as preflight
from musterd.preflight import instance_checks, workload_checks
from musterd.preflight.observations import (
    DEVICE_PORTS,
    Check,
    Connectivity,
    Examination,
    Observations,
)
from musterd.state import (
    fencing_proofs,
    provisioned,
    queries,
    required,
    restore_points,
    zone_layout,
)
from musterd.state.node_state import NodeState
from musterd.status.subjects import instance_role, units

_LONGEST = 12.0  # timeout in seconds of each part of the checks
_ASKED = 2.0  # seconds the responder exchanges datagrams; the requester does until the reply
_ARRIVING = 1.0  # seconds for the last datagrams to arrive
_SURVEY_RETRIES = 3  # further probes of a member whose survey has not ended

Found = TypeVar("Found")
_deadline = ContextVar[float]("deadline")  # of the examination that this task belongs to


def list_troubles(state: NodeState) -> Iterator[Problem]:
    """Yield musterd's own problems, as doctor reports them."""
    yield from state.disks.faults
    for topic, trouble in sorted(state.troubles.items()):
        if topic in restore_points.READS:
            yield trouble.problem.having(Severity.WARNING)
        elif topic.kind not in {"greet", "preflight"}:
            yield trouble.problem


def examined(state: NodeState) -> tuple[str, ...]:
    """Return the instances to check: the members of a complete cluster, otherwise the founders.

    A healthy cluster reads EC2 rarely, so its roster may still name a member that has left.
    """
    roster, members = state.candidates.roster, tuple(one.instance_id for one in state.members)
    if state.formed and state.own_id in members and len(members) >= len(roster):
        return members
    return roster or ((state.own_id,) if state.own_id else ())


class Examiner:
    """Probes the cluster's prerequisites; `cloud` is EC2 in a node's region, `zones` Route 53."""

    def __init__(
        self, ports: Ports, cloud: Callable[[Node], Cloud], zones: Callable[[Node], HostedZones]
    ) -> None:
        self._ports = ports
        self._cloud = cloud
        self._zones = zones

    async def examine(
        self,
        state: NodeState,
        listed: tuple[Instance, ...] = (),
        latest: Callable[[], NodeState] | None = None,
        within: float = inf,
    ) -> Examination:
        """Run all probes and checks without changing anything.

        Args:
            state: the node's state.
            listed: instances that EC2 has just described; these are not requested again.
            latest: returns the state by the end, when the probed peers have surveyed themselves.
            within: seconds after which whatever has not answered counts as unanswered.
        """
        _deadline.set(asyncio.get_running_loop().time() + within)
        seen, paths, targets = await asyncio.gather(
            self._observe(state, listed), self._api_paths(state), self._mount_targets(state)
        )
        state = latest() if latest else state
        hellos = (heard.hello for heard in state.hellos.values())
        facts = {hello.name: hello.facts for hello in hellos if hello.facts is not None}
        checks = preflight.checks(replace(seen, peer_facts=facts, mount_targets=targets))
        if not state.formed or state.removed or seen.spec is None:
            return Examination(checks)
        doubts = any(c.name == "balancer" and c.problem.severity is not Severity.OK for c in checks)
        layout = zone_layout.layout(state, paths, doubts_balancer=doubts)
        zones = zone_loss.verdicts(seen.spec, layout)
        warnings = (Check("zone-loss", each) for each in zone_loss.warnings(seen.spec, zones))
        failed_host = host_loss.verdict(seen.spec, layout) if layout.hosts else None
        return Examination(preflight.ordered((*checks, *warnings)), zones, failed_host)

    async def answer(self, state: NodeState, sender: str, probe: Probe) -> Probed:
        """Probe the ports of the requesting member.

        Raises:
            PeerError: its address is unknown here. An empty one would refer to this node.
        """
        asked_at = self._ports.clock.wall()
        address = queries.peers(state).get(sender)
        if address is None:
            raise PeerError(CALLER_NOT_MEMBER(peer=sender), rejected=True)
        tcp, heard = await asyncio.gather(
            self._tcp(state, address), self._udp(state, probe.nonce, address, _ASKED)
        )
        told = {str(port): contact for port, contact in tcp.items()}
        return Probed(told, heard, asked_at, self._ports.clock.wall())

    async def _observe(self, state: NodeState, listed: tuple[Instance, ...]) -> Observations:
        founders = examined(state)
        spec = state.settings.spec if state.settings is not None else None
        others = {peer: at for peer, at in queries.peers(state).items() if peer in founders}
        # Calls about an instance in a lost zone may hang; the other permissions must not wait.
        offline = state.cluster.offline if state.formed and state.cluster is not None else ()
        away = tuple(m.instance_id for m in state.members if m.name in offline)
        seen, connectivity, device, token, permissions, on_absent = await asyncio.gather(
            self._instances(state, founders, listed),
            asyncio.gather(*(self._connectivity(state, peer, at) for peer, at in others.items())),
            self._device(spec),
            self._token(state, spec),
            self._permissions(state, spec, tuple(peer for peer in others if peer not in away)),
            self._on_peers(state, spec, tuple(peer for peer in others if peer in away)),
        )
        instances, rules, cloud, groups = seen
        limits, unread = await self._limits(state, spec, instances)
        report = state.supervision
        return Observations(
            own_id=state.own_id,
            own_name=state.own_name,
            spec=spec,
            troubles=tuple(list_troubles(state)),
            facts=state.facts,
            members=tuple(member.name for member in state.members) if state.formed else (),
            configured=tuple(
                address
                for address, known in sorted(state.floating_ips.items())
                if known.here and state.cluster is None
            ),
            instances=instances,
            cloud=cloud,
            rules=rules,
            groups=groups,
            secrets=token,
            permissions=permissions | on_absent,
            connectivity=tuple(connectivity),
            device=device,
            limits=limits or (),
            unread=unread,
            backup=report.backup if report is not None and report.running else None,
            scaling_group=scaling_inputs.group_of(state),
            target_groups=await self._target_groups(state, spec),
            units=tuple(units.findings(state.cluster)) if state.cluster is not None else (),
            guards=tuple(instance_role.list_checks(state.cluster, state.own_name))
            if state.cluster is not None
            else (),
        )

    # --- EC2 --------------------------------------------------------------------------------

    async def _api_paths(self, state: NodeState) -> Mapping[str, api_path.ApiPath]:
        """Return subnet -> its path to EC2's API, for a formed cluster in several subnets."""
        subnets = tuple(sorted(set(zone_layout.subnets(state).values())))
        if state.node is None or not state.formed or len(subnets) < 2:
            return {}
        asking = self._cloud(state.node).api_paths(subnets)
        paths, unread = await _tried(asking, "ec2:DescribeRouteTables")
        return paths or dict.fromkeys(subnets, api_path.unknown(unread.what if unread else ""))

    async def _instances(
        self, state: NodeState, founders: tuple[str, ...], listed: tuple[Instance, ...]
    ) -> tuple[
        tuple[Instance, ...],
        Mapping[str, tuple[GroupRule, ...]],
        Problem | None,
        Problem | None,
    ]:
        """Return the founders, their security group rules, and the outcome of each request."""
        if state.node is None:
            unknown = IDENTITY_UNKNOWN()
            return (), {}, unknown, unknown
        cloud = self._cloud(state.node)
        asking = _described(cloud, founders, listed)
        instances, cloud_answer = await _tried(asking, "ec2:DescribeInstances")
        if instances is None:
            return (), {}, cloud_answer, cloud_answer
        groups = tuple(sorted({group for one in instances for group in one.groups}))
        rules, group_answer = await _tried(cloud.group_rules(groups), "ec2:DescribeSecurityGroups")
        return instances, rules or {}, cloud_answer, group_answer

    async def _limits(
        self, state: NodeState, spec: Spec | None, instances: tuple[Instance, ...]
    ) -> tuple[Problems | None, Problem | None]:
        """Return the founders' EC2 limits, or the reason why they could not be read."""
        if state.node is None or spec is None or not instances:
            return (), None
        cloud = self._cloud(state.node)
        limits, unread = await _tried(limits_of(cloud, spec, instances), "the founders' limits")
        if limits is None:
            return None, unread
        asking = cloud.ending(tuple(one.instance_id for one in instances))
        ending, unread = await _tried(asking, "ec2:DescribeInstanceAttribute")
        found = [SHUTDOWN_TERMINATES(instance=instance) for instance in sorted(ending or ())]
        if unread is None and instance_checks.fences(spec):
            asking_keys = cloud.volume_keys(tuple(one.instance_id for one in instances))
            keys, unread = await _tried(asking_keys, "ec2:DescribeVolumes")
            started = fencing_proofs.fenced(state)
            found += [
                VOLUME_KEY_UNPROVEN(instance=instance, key=key)
                for instance, key in sorted((keys or {}).items())
                if instance not in started
            ]
        skips = state.facts.skips_shutdown if state.facts is not None else None
        if stops_instances(spec):
            asking_types = cloud.types(tuple({one.kind for one in instances}))
            types, _ = await _tried(asking_types, "ec2:DescribeInstanceTypes")
            found += instance_checks.shutdowns(spec, instances, types or {}, agent_skips=skips)
        return (*limits, *found), unread

    async def _target_groups(
        self, state: NodeState, spec: Spec | None
    ) -> dict[Balancer, TargetGroup | Problem]:
        """Return each balancer's target group. A failed read proves nothing about it."""
        found: dict[Balancer, TargetGroup | Problem] = {}
        if state.node is None or spec is None:
            return found
        for each in spec.balancers:
            name = each.target_group_name(spec.cluster.name)
            asking = self._ports.target_groups(state.node).describe(name)
            group, unread = await _tried(asking, "elasticloadbalancing:DescribeTargetGroups")
            if unread is not None:
                return found | {each: unread.having(Severity.UNPROVEN)}
            found[each] = group or TARGET_GROUP_MISSING(group=name, port=each.port)
        return found

    async def _device(self, spec: Spec | None) -> Mapping[int, Contact]:
        """Probe the ports of the quorum device."""
        device = spec.quorum.device if spec is not None else None
        if device is None:
            return {}
        connect = self._ports.network.connect
        found = await asyncio.gather(*(connect(device.host, port) for port in DEVICE_PORTS))
        return dict(zip(DEVICE_PORTS, found, strict=True))

    async def _mount_targets(self, state: NodeState) -> dict[str, Contact | None]:
        """Probe each EFS file system whose id is known."""
        if state.node is None or state.settings is None:
            return {}
        spec, network = state.settings.spec, self._ports.network

        async def probe(host: str) -> Contact | None:
            address = await network.resolve(host)
            return await network.connect(address, efs.PORT) if address else None

        ids = filter(None, (efs.id_of(spec, each) for each in spec.efs))
        hosts = [efs.host(each, state.node.region) for each in ids]
        return dict(zip(hosts, await asyncio.gather(*map(probe, hosts)), strict=True))

    async def _token(self, state: NodeState, spec: Spec | None) -> Problem | None:
        if state.node is None or spec is None:
            return SPEC_UNKNOWN()
        _, answer = await _tried(
            self._ports.secrets(spec, state.node).token(), "the token's source"
        )
        return answer

    async def _on_peers(
        self, state: NodeState, spec: Spec | None, peers: tuple[str, ...]
    ) -> dict[str, Problem | None]:
        """Test the permissions to stop and start these peers."""
        found: dict[str, Problem | None] = {}
        if state.node is not None and spec is not None and stops_instances(spec) and peers:
            for action in ("ec2:StopInstances", "ec2:StartInstances"):
                found |= await _of_each(self._cloud(state.node), action, peers)
        return found

    async def _permissions(
        self, state: NodeState, spec: Spec | None, others: tuple[str, ...]
    ) -> dict[str, Problem | None]:
        """Test every permission with DryRun, sequentially because of EC2's rate limit."""
        if state.node is None or spec is None:
            return {}
        cloud = self._cloud(state.node)
        found = await self._on_peers(state, spec, others)
        if stops_instances(spec) and len(examined(state)) > 1:
            action = "ec2:DescribeInstanceStatus"  # only the restart of a hung majority needs it
            _, answer = await _tried(cloud.rehearse(action, ""), action)
            found[action] = answer.having(Severity.WARNING) if answer is not None else None
        for allocation in await _allocations(cloud, state):
            action, where = "ec2:AssociateAddress", state.node.interface_id
            _, answer = await _tried(cloud.rehearse(action, allocation, where), action)
            found[f"{action} with {allocation}"] = answer
        for volume in (disk.volume for disk in spec.shared_disk if disk.volume):
            action = "ec2:AttachVolume"
            _, answer = await _tried(cloud.rehearse(action, volume, state.own_id), action)
            found[f"{action} with {volume}"] = answer
        for table, address, role in _routes(spec):
            # As the agent does: EC2 rejects the id of an instance with several interfaces.
            action, where = "ec2:ReplaceRoute", state.node.interface_id
            asking = cloud.rehearse(action, f"{table}={address}", where, role=role)
            _, answer = await _tried(asking, action)
            found[f"{action} with {table}"] = answer or found.get(f"{action} with {table}")
        for name in spec.dns_names:
            if name.name in provisioned.unrecorded(state):
                continue
            # Creating an existing record changes nothing, and Route 53 has no DryRun.
            asking = self._zones(state.node).create_record(name, state.node.address)
            action = preflight.CHANGES_NAME
            _, found[f"{action} of {name.name}"] = await _tried(asking, action)
        if provisioned.unallocated(state, spec):
            action = "ec2:AllocateAddress"
            asking = _rehearse_creation(cloud, state, action, (state.own_id,))
            _, found[f"{action} with {_tag(spec)}"] = await _tried(asking, action)
        if wanted := _largest(state, spec):
            action = "ec2:CreateVolume"
            asking = _rehearse_creation(cloud, state, action, examined(state), wanted)
            _, found[f"{action} with {_tag(spec)}"] = await _tried(asking, action)
        return found

    # --- peers ------------------------------------------------------------------------------

    async def _connectivity(self, state: NodeState, peer: str, address: str) -> Connectivity:
        nonce = self._ports.random.hexadecimal(32)
        listening = asyncio.create_task(self._udp(state, nonce, address, _LONGEST))
        try:
            there, (probed, offset, answer) = await asyncio.gather(
                self._tcp(state, address), self._ask(peer, address, nonce)
            )
            # The peer has replied, so it has stopped sending: wait for datagrams in flight.
            await asyncio.wait({listening}, timeout=_ARRIVING)
            udp_back = listening.result() if listening.done() else False
        finally:
            listening.cancel()
        heard = state.hellos.get(peer)
        name = heard.hello.name if heard is not None else peer
        online = state.cluster is not None and name in state.cluster.online
        if probed is None:
            trouble = answer.sentence if answer is not None else ""
            return Connectivity(
                peer, name, address, trouble, there, udp_back=udp_back, online=online
            )
        stale = state.formed and not await self._surveyed(peer, address, nonce, probed)
        return Connectivity(
            instance_id=peer,
            name=name,
            address=address,
            there=there,
            back={int(port): contact for port, contact in probed.tcp.items() if port.isdigit()},
            udp_there=probed.heard,
            # A peer whose Corosync has the port neither listens there nor sends from it.
            udp_back=udp_back if probed.heard is not None else None,
            offset=offset,
            online=online,
            stale=stale,
        )

    async def _surveyed(self, peer: str, address: str, nonce: str, first: Probed) -> bool:
        """Return True once the member's facts are fresh; a busy one needs several requests."""
        probed: Probed | None = first
        for _ in range(_SURVEY_RETRIES):
            if probed is None or not probed.survey_timed_out:
                break
            probed, _offset, _failure = await self._ask(peer, address, nonce)
        return probed is not None and not probed.survey_timed_out

    async def _ask(
        self, peer: str, address: str, nonce: str
    ) -> tuple[Probed | None, float, Problem | None]:
        """Return the peer's results and its clock offset (RFC 5905, section 8), or the failure."""
        sent = self._ports.clock.wall()
        probed, failure = await _tried(self._ports.peers.probe(peer, address, Probe(nonce)), peer)
        if probed is None:
            return None, 0.0, failure
        came = self._ports.clock.wall()
        return probed, ((probed.asked_at - sent) + (probed.answered_at - came)) / 2, None

    async def _tcp(self, state: NodeState, address: str) -> dict[int, Contact]:
        spec = state.settings.spec if state.settings is not None else None
        needed = workload_checks.needed(spec, state.facts)
        # Once a cluster is decided, its services may run at any moment.
        safe = (port.number for port in needed if not port.fragile or state.membership is None)
        ports = tuple(dict.fromkeys((*TCP_PORTS, *safe)))
        contacts = await asyncio.gather(
            *(self._ports.network.connect(address, port) for port in ports)
        )
        return dict(zip(ports, contacts, strict=True))

    async def _udp(self, state: NodeState, nonce: str, address: str, seconds: float) -> bool | None:
        """Exchange datagrams, unless Corosync has the port or is about to take it."""
        if state.node is None or state.membership is not None:
            return None
        return await self._ports.network.exchange(nonce, state.node.address, address, seconds)


async def limits_of(cloud: Cloud, spec: Spec, instances: tuple[Instance, ...]) -> Problems:
    """Return the EC2 limits of the instances that affect this spec. Raises CloudError."""
    types: Mapping[str, InstanceType] = {}
    attributes: Mapping[str, Attributes] = {}
    if any(address.kind is AddressKind.SECONDARY_IP for address in spec.floating_ips):
        types = await cloud.types(tuple({one.kind for one in instances}))
    if instance_checks.fences(spec):
        attributes = await cloud.attributes(instances)
    found = instance_checks.limits(spec, instances, types, attributes)
    allocated = tuple(
        floating_ip_checks.tags(spec, each)
        for each in spec.floating_ips
        if each.elastic_ip == ALLOCATE
    )
    if allocated:
        count, left = await cloud.elastic_room(allocated)
        if count > left:
            found = (*found, ELASTIC_IPS_EXHAUSTED(count=count, left=left))
    return found


async def _described(
    cloud: Cloud, wanted: tuple[str, ...], listed: tuple[Instance, ...]
) -> tuple[Instance, ...]:
    """Return the instances with these ids, from a list if it has them all. Raises CloudError."""
    known = tuple(one for one in listed if one.instance_id in wanted)
    return known if len(known) == len(wanted) else await cloud.described(wanted)


def _tag(spec: Spec) -> str:
    return f"{spec.discovery.tag}={spec.cluster.name}"


async def _of_each(cloud: Cloud, action: str, peers: tuple[str, ...]) -> dict[str, Problem | None]:
    """Return why an action is denied for each peer; one call suffices if all are allowed."""
    found: dict[str, Problem | None] = {f"{action} of {peer}": None for peer in peers}
    _, denied = await _tried(cloud.rehearse(action, " ".join(peers)), action)
    if len(peers) == 1:
        return dict.fromkeys(found, denied)
    for peer in peers if denied is not None else ():
        _, found[f"{action} of {peer}"] = await _tried(cloud.rehearse(action, peer), action)
    return found


async def _allocations(cloud: Cloud, state: NodeState) -> list[str]:
    """Return the allocation ids of the spec's elastic addresses, without those EC2 does not have.

    Founding reads them on a few nodes only.
    """
    found = []
    for known in state.floating_ips.values():
        allocation: str | None = known.allocation
        if known.elastic_ip and not allocation:
            asking = cloud.allocation(known.elastic_ip)
            allocation, _ = await _tried(asking, "ec2:DescribeAddresses")
        if allocation:
            found.append(allocation)
    return found


async def _rehearse_creation(
    cloud: Cloud,
    state: NodeState,
    action: str,
    nodes: tuple[str, ...],
    volume: NewVolume = SMALLEST,
) -> None:
    """Test a creation with what it would inherit from these nodes. Raises CloudError."""
    spec, zone = queries.spec_of(state), required.node(state).zone
    inherited = provisioned.find_inherited(await cloud.described(nodes), state.disks.volumes)
    await cloud.rehearse(action, _tag(spec), zone, volume, inherited=inherited)


def _routes(spec: Spec) -> Iterator[tuple[str, str, str]]:
    """Yield each route's table and address, and the role that changes it, "" for this node's."""
    for address in spec.floating_ips:
        if address.kind is AddressKind.OVERLAY:
            for table in address.route_tables:
                yield table, str(address.private_ip), address.route_table_role or ""


def _largest(state: NodeState, spec: Spec) -> NewVolume | None:
    """Return a volume as large and fast as any that is still to be created, None for none.

    The role's policy limits size and IOPS separately, so one request tests all.
    """
    known = state.disks.volumes
    missing = [d.create for d in spec.shared_disk if d.create and shared_disks.key(d) not in known]
    if not missing:
        return None
    size, iops = max(one.size for one in missing), max(one.iops for one in missing)
    return replace(missing[0], size=size, iops=iops)


async def _tried(asking: Awaitable[Found], what: str) -> tuple[Found | None, Problem | None]:
    """Return the result, or the reason for the failure; time out after `_LONGEST` at most.

    Await it directly: in a task that is cancelled before it starts, `asking` is never awaited.
    """
    now = asyncio.get_running_loop().time()
    seconds = max(0.0, min(_LONGEST, _deadline.get(inf) - now))
    try:
        async with asyncio.timeout(seconds):
            return await asking, None
    except TimeoutError:
        return None, NOT_ANSWERED(question=what, seconds=f"{seconds:.0f}")
    except MusterError as error:
        return None, error.problem
