"""Returns the pcs commands that configure floating addresses and other wanted resources.

An address comes first in its group, in the order Red Hat documents: awsvip assigns it to the
instance's interface, IPaddr2 to the kernel, awseip associates an Elastic IP with it. An overlay
address, from outside the VPC, needs only aws-vpc-move-ip, which changes the routes and assigns it
to the kernel. With `agent = "muster"` one resource does all of that. A group is order and
colocation at once. A DNS name comes last in its group: its agent waits 20 s or more for Route 53,
and nothing else should.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Address, IPv4Network

from muster_common.messages import spec as messages
from muster_common.messages.message import Problem
from muster_common.model.config_diff import PcsCommand
from muster_common.pacemaker_config import failure_handling, floating_ip_checks
from muster_common.pacemaker_config.pcs_arguments import (
    DISK,
    OPTION_NAME,
    fence_device,
    interval,
    pairs,
    scalar,
    unusable,
)
from muster_common.spec.schema import (
    CIB_ID,
    Address,
    AddressAgent,
    AddressKind,
    DnsName,
    Group,
    Location,
    Resource,
    Scalar,
    Spec,
)

START_BAN = "-start-failed"  # ends the id of each constraint of `start_bans`
NAME_AGENT = "aws-vpc-route53"
AWS_AGENTS = ("awsvip", "awseip", "aws-vpc-move-ip", NAME_AGENT)
# Both call the AWS command line several times, each a second or more, and pause after a change;
# their own 30 s do not last when the API is slow. Their 20 s monitor costs API quota on each node.
_AWS_OPERATIONS = (
    *("op", "start", "timeout=180s", "stop", "timeout=180s"),
    *("monitor", "interval=60s", "timeout=60s"),
)
# Seconds the agents pause after a change, by default 3: part of every start and every fail-over.
_SHORT_PAUSE: dict[str, Scalar] = {"api_delay": 1}
# A monitor of our own agent costs 20 ms of a processor and no API quota; so it may come often.
_MUSTER_OPERATIONS = (
    *("op", "start", "timeout=180s", "stop", "timeout=60s"),
    *("monitor", "interval=10s", "timeout=30s"),
)
# Route 53 says within a minute that a change is everywhere; the agent waits, in a monitor too.
_NAME_OPERATIONS = (
    *("op", "start", "timeout=180s", "stop", "timeout=60s"),
    *("monitor", "interval=60s", "timeout=180s"),
)
# Edition 2. No timeout exceeds the failure timeout. The distribution's agents fail in every action
# when the API or instance metadata does, so only their start counts (ADR 26).
_MUSTER_OPERATIONS_2 = (
    *("op", "start", "timeout=120s", "stop", "timeout=60s"),
    *("monitor", "interval=10s", "timeout=30s"),
)
_AWS_OPERATIONS_2 = (
    *("op", "start", "timeout=90s", "stop", "timeout=60s", "on-fail=ignore"),
    *("monitor", "interval=60s", "timeout=60s", "on-fail=ignore"),
    *("monitor", "interval=0s", "timeout=30s", "on-fail=ignore"),  # the probe
)
# The monitor corrects the record itself. A name that cannot start does not move its group.
_NAME_OPERATIONS_2 = (
    *("op", "start", "timeout=120s", "stop", "timeout=60s"),
    *("monitor", "interval=60s", "timeout=120s", "on-fail=ignore"),
    *("monitor", "interval=0s", "timeout=30s", "on-fail=ignore"),
    *("meta", "critical=false"),
)
# It has a deadline, and reports an address that is really gone.
_GUARDED: dict[str, Scalar] = {"awscli": "/usr/libexec/muster/muster-aws"}
_AWS_AS_TEXT = "/usr/libexec/muster/muster-aws-text"  # the agent reads no other answers
_KERNEL_OPERATIONS = ("op", "monitor", "interval=60s", "timeout=30s")


@dataclass(frozen=True)
class Found:
    """What EC2 has for the spec.

    Attributes:
        elastics: floating address -> its elastic address and that one's allocation id.
        disks: name of a shared disk -> its path on every node.
    """

    elastics: Mapping[IPv4Address, tuple[str, str]] = field(default_factory=dict)
    disks: Mapping[str, str] = field(default_factory=dict)


NOTHING_FOUND = Found()


def pcs_commands(
    spec: Spec,
    region: str,
    subnet: IPv4Network,
    parameters: Mapping[str, frozenset[str]],
    interface: str = "eth0",
    found: Found = NOTHING_FOUND,
) -> tuple[PcsCommand, ...]:
    """Return one command per resource, in the order they are to be created.

    Args:
        spec: the wanted cluster; `refusals` has found nothing.
        region: of the instances.
        subnet: the members' subnet, which gives IPaddr2 its prefix length.
        parameters: agent name -> the parameters its metadata lists, for those in `AWS_AGENTS`.
            Distributions backport parameters, so the version is no guide.
        interface: of the kernel, which gets overlay addresses.
        found: every elastic address and disk that the spec uses.
    """
    commands: list[PcsCommand] = []
    edition = spec.edition
    for address in spec.floating_ips:
        if address.agent is AddressAgent.MUSTER:
            commands.append(_with_own_agent(address, found, edition))
        elif address.kind is AddressKind.OVERLAY:
            commands.append(_overlay(address, region, interface, parameters, edition))
        else:
            commands.extend(_address(address, region, subnet, found, parameters, edition))
    commands.extend(
        _resource(failure_handling.with_defaults(spec, resource), found.disks)
        for resource in spec.resource
    )
    commands.extend(_dns_name(name, region, parameters, edition) for name in spec.dns_names)
    commands.extend(
        PcsCommand(
            ("resource", "utilization", each.id, *pairs(each.utilization)),
            f"[[resource]] {each.id} takes that much of its node",
        )
        for each in spec.resource
        if each.utilization
    )
    commands.extend(_wrapped(spec))
    return tuple(commands)


def wanted_ids(spec: Spec) -> tuple[str, ...]:
    """Return the ids of everything the spec wants in the CIB, the stonith device first."""
    ids = [fence_device(spec)]
    for address in spec.address:
        ids.extend(address_resources(address))
    ids.extend(resource.id for resource in spec.resource)
    # Of a bundle without a resource Pacemaker shows the containers alone.
    used = {resource.bundle for resource in spec.resource}
    ids += (f"{each.id}-{each.engine}-0" for each in spec.bundle if each.id not in used)
    return tuple(ids)


def address_ids(spec: Spec) -> dict[str, str]:
    """Return private address or DNS name -> id of the resource that gives it to a node."""
    names = {name.name: address_resources(name)[0] for name in spec.dns_names}
    return {str(a.private_ip): address_resources(a)[:2][-1] for a in spec.floating_ips} | names


def address_resources(address: Address | DnsName) -> tuple[str, ...]:
    """Return the ids of one address's resources: the guide's names and the address."""
    if isinstance(address, DnsName):
        return (f"dns-{address.name}",)
    suffix = str(address.private_ip).replace(".", "-")
    if address.kind is AddressKind.OVERLAY:
        return (f"overlay-{suffix}",)
    if address.agent is AddressAgent.MUSTER:
        return (f"vip-{suffix}",)
    names = ["privip", "vip"] + (["elastic"] if address.elastic_ip is not None else [])
    return tuple(f"{name}-{suffix}" for name in names)


def start_bans(spec: Spec) -> Iterator[Location]:
    """Yield the constraints that keep the distribution's AWS agents off a node where they failed.

    Pacemaker does that by itself, but not while it ignores another failure of the resource.
    """
    if spec.edition < 2:
        return
    for address in spec.address:
        if isinstance(address, DnsName) or address.agent is AddressAgent.DISTRIBUTION:
            for name in address_resources(address):
                if not name.startswith("vip-"):
                    rule = f"defined fail-count-{name}#start_0"
                    own = f"{name}{START_BAN}"
                    yield Location("location", name, rule=rule, score="-INFINITY", id=own)


def agents(spec: Spec) -> frozenset[str]:
    """Return the distribution's AWS agents that the wanted addresses need."""
    needed = {NAME_AGENT} if spec.dns_names else set()
    for address in spec.floating_ips:
        if address.agent is AddressAgent.MUSTER:
            continue
        if address.kind is AddressKind.OVERLAY:
            needed.add("aws-vpc-move-ip")
        else:
            needed |= {"awsvip"} | ({"awseip"} if address.elastic_ip is not None else set())
    return frozenset(needed)


def refusals(
    spec: Spec, subnet: IPv4Network, vpc: Collection[IPv4Network] = ()
) -> tuple[Problem, ...]:
    """Return why the wanted resources cannot be configured; empty when they can.

    Args:
        spec: the wanted cluster.
        subnet: of this node.
        vpc: the VPC's address blocks, empty where they are not known.
    """
    found: list[Problem] = []
    for address in spec.floating_ips:
        if address.kind is AddressKind.OVERLAY:
            found.extend(floating_ip_checks.refused_overlay(address, {subnet, *vpc}))
        else:
            found.extend(floating_ip_checks.refused_secondary(address, subnet))
    names = Counter(wanted_ids(spec)) + Counter(groups(spec))
    names += Counter(bundle.id for bundle in spec.bundle)
    names += Counter(clones(spec).values())
    found.extend(
        messages.CIB_ID_TWICE(name=name, count=count) for name, count in names.items() if count > 1
    )
    for resource in spec.resource:
        found.extend(_refused_resource(resource))
    found.extend(_refused_groups(spec))
    return tuple(found)


def _with_own_agent(address: Address, found: Found, edition: int) -> PcsCommand:
    private = str(address.private_ip)
    options: dict[str, Scalar] = {"ip": private}
    if address.elastic_ip is not None:
        elastic, allocation = found.elastics[address.private_ip]
        options |= {"elastic_ip": elastic, "allocation_id": allocation}
    if address.route_tables:
        options["route_tables"] = ",".join(address.route_tables)
    [name] = address_resources(address)
    return PcsCommand(
        (
            *("resource", "create", name, "ocf:muster:awsaddress"),
            *pairs(options),
            *(_MUSTER_OPERATIONS_2 if edition >= 2 else _MUSTER_OPERATIONS),
            *("--group", address.group),
        ),
        f"{private} moves to the node that runs {address.group}",
    )


def _overlay(
    address: Address,
    region: str,
    interface: str,
    parameters: Mapping[str, frozenset[str]],
    edition: int,
) -> PcsCommand:
    agent, (name,) = "aws-vpc-move-ip", address_resources(address)
    options: dict[str, Scalar] = {
        "ip": str(address.private_ip),
        "routing_table": ",".join(address.route_tables),
        "interface": interface,
    }
    if address.route_table_role is not None:
        # The route tables of a shared VPC name interfaces, and no instances of other accounts.
        options |= {
            "routing_table_role": address.route_table_role,
            "lookup_type": "NetworkInterfaceId",
        }
    if {"auth_type", "region"} <= parameters.get(agent, frozenset()):
        options |= {"auth_type": "role", "region": region}
    if edition >= 2:
        options |= _GUARDED | {"monapi": True}  # or its monitor would not call the command
    return PcsCommand(
        (
            *("resource", "create", name, f"ocf:heartbeat:{agent}"),
            *pairs(options),
            *(_AWS_OPERATIONS_2 if edition >= 2 else _AWS_OPERATIONS),
            *("--group", address.group),
        ),
        f"the routes to {address.private_ip} lead to the node that runs {address.group}",
    )


def _address(
    address: Address,
    region: str,
    subnet: IPv4Network,
    found: Found,
    parameters: Mapping[str, frozenset[str]],
    edition: int,
) -> list[PcsCommand]:
    private, ids = str(address.private_ip), address_resources(address)
    group = ("--group", address.group)

    def create(name: str, agent: str, options: dict[str, Scalar], why: str) -> PcsCommand:
        known = parameters.get(agent, frozenset())
        if {"auth_type", "region"} <= known:
            # Without it newer agents want keys in a profile; with it they use the instance's role.
            options |= {"auth_type": "role", "region": region}
        operations: tuple[str, ...] = _AWS_OPERATIONS if agent in AWS_AGENTS else _KERNEL_OPERATIONS
        if agent in AWS_AGENTS and edition >= 2:
            options, operations = options | _GUARDED, _AWS_OPERATIONS_2
        start = ("resource", "create", name, f"ocf:heartbeat:{agent}")
        return PcsCommand((*start, *pairs(options), *operations, *group), why)

    # With an elastic address awsvip keeps its pause: it lets IMDS learn the private address, which
    # awseip then looks for there.
    pause = _SHORT_PAUSE if address.elastic_ip is None else {}
    commands = [
        create(
            ids[0],
            "awsvip",
            {"secondary_private_ip": private, **pause},
            f"{private} moves to the interface of the node that runs {address.group}",
        ),
        create(
            ids[1],
            "IPaddr2",
            {"ip": private, "cidr_netmask": subnet.prefixlen},
            f"the node's kernel answers on {private}",
        ),
    ]
    if address.elastic_ip is not None:
        elastic, allocation = found.elastics[address.private_ip]
        commands.append(
            create(
                ids[2],
                "awseip",
                {
                    "elastic_ip": elastic,
                    "allocation_id": allocation,
                    "private_ip_address": private,
                    **_SHORT_PAUSE,
                },
                f"{elastic} leads from outside to {private}",
            )
        )
    return commands


def _dns_name(
    name: DnsName, region: str, parameters: Mapping[str, frozenset[str]], edition: int
) -> PcsCommand:
    """Return the command for a name that leads to the node's own address.

    With another `ip` the agent would say on every node that it runs there: it only compares that
    address with the record.
    """
    options: dict[str, Scalar] = {
        "awscli": _AWS_AS_TEXT,
        "hostedzoneid": name.hosted_zone,
        "fullname": f"{name.name}.",
        "ttl": name.ttl,
    }
    if {"auth_type", "region"} <= parameters.get(NAME_AGENT, frozenset()):
        options |= {"auth_type": "role", "region": region}
    return PcsCommand(
        (
            *("resource", "create", *address_resources(name), f"ocf:heartbeat:{NAME_AGENT}"),
            *pairs(options),
            *(_NAME_OPERATIONS_2 if edition >= 2 else _NAME_OPERATIONS),
            *("--group", name.group),
        ),
        f"{name.name} leads to the node that runs {name.group}",
    )


def _on_disks(resource: Resource, disks: Mapping[str, str]) -> dict[str, Scalar]:
    """Return a resource's options with the paths of shared disks in place of their names."""
    return {
        name: DISK.sub(lambda named: disks[named[1]], value) if isinstance(value, str) else value
        for name, value in resource.options.items()
    }


def _resource(resource: Resource, disks: Mapping[str, str]) -> PcsCommand:
    options = _on_disks(resource, disks)
    words = ["resource", "create", resource.id, resource.agent, *pairs(options)]
    if resource.operations:
        words.append("op")
        for name, options in resource.actions:
            words.extend((name, *pairs(options)))
    if resource.meta:
        words.extend(("meta", *pairs(resource.meta)))
    if resource.group is not None:
        words.extend(("--group", resource.group))
    if resource.bundle is not None:
        words.extend(("bundle", resource.bundle))
    return PcsCommand(tuple(words), f"[[resource]] {resource.id} of the spec")


def _wrapped(spec: Spec) -> Iterator[PcsCommand]:
    """Yield the commands for the options of groups, and for clones."""
    for group in spec.group:
        if group.meta:
            yield PcsCommand(
                ("resource", "meta", group.id, *pairs(group.meta)), f"[[group]] {group.id}"
            )
    for cloned in _cloned(spec):
        name, options = cloned.id, cloned.clone if isinstance(cloned.clone, dict) else {}
        own = (clone_id(cloned),) if "id" in options else ()
        why = f"{name} runs on every node, as the spec says"
        yield PcsCommand(("resource", "clone", name, *own), why)
        meta = {key: value for key, value in options.items() if key != "id"}
        if meta:  # releases of pcs differ in how `clone` itself takes them
            yield PcsCommand(("resource", "meta", clone_id(cloned), *pairs(meta)), why)


def _cloned(spec: Spec) -> Iterator[Resource | Group]:
    yield from (resource for resource in spec.resource if resource.clone is not False)
    yield from (group for group in spec.group if group.clone is not False)


def clones(spec: Spec) -> dict[str, str]:
    """Return the id of each resource and group that is cloned -> the id of its clone."""
    return {cloned.id: clone_id(cloned) for cloned in _cloned(spec)}


def clone_id(cloned: Resource | Group) -> str:
    """Return the id of a clone: the spec's, or the one that pcs gives it."""
    given = cloned.clone.get("id") if isinstance(cloned.clone, dict) else None
    return f"{cloned.id}-clone" if given is None else scalar(given)


def groups(spec: Spec) -> set[str]:
    """Return the ids of the groups that addresses and resources name."""
    found = {address.group for address in spec.address}
    return found | {resource.group for resource in spec.resource if resource.group is not None}


def _refused_groups(spec: Spec) -> Iterator[Problem]:
    addresses: dict[str, object] = {name.group: name.name for name in spec.dns_names}
    addresses |= {address.group: address.private_ip for address in spec.floating_ips}
    used, counts = groups(spec), Counter(group.id for group in spec.group)
    for name, count in counts.items():
        if count > 1:
            yield messages.GROUP_TWICE(group=name, count=count)
        if name not in used:
            yield messages.GROUP_EMPTY(group=name)
    for group in spec.group:
        where = f"[[group]] {group.id}"
        yield from unusable(f"{where} meta", group.meta)
        if group.clone is not False and group.id in addresses:
            address = addresses[group.id]
            yield messages.GROUP_WITH_ADDRESS_CLONED(group=group.id, address=address)
        yield from _refused_clone(where, group)


def _refused_clone(where: str, cloned: Resource | Group) -> Iterator[Problem]:
    if isinstance(cloned.clone, dict):
        yield from unusable(f"{where} clone", cloned.clone)
        if not re.fullmatch(CIB_ID, clone_id(cloned)):
            yield messages.CLONE_ID_INVALID(where=where, id=repr(clone_id(cloned)))
        for name in ("clone-max", "clone-node-max"):
            if scalar(cloned.clone.get(name, 1)) == "0":
                yield messages.CLONE_WITHOUT_INSTANCES(where=where, name=name)


def _refused_resource(resource: Resource) -> Iterator[Problem]:
    where = f"[[resource]] {resource.id}"
    yield from unusable(f"{where} options", resource.options)
    yield from unusable(f"{where} meta", resource.meta)
    yield from unusable(f"{where} utilization", resource.utilization)
    yield from _refused_clone(where, resource)
    if resource.clone is not False and resource.group is not None:
        yield messages.CLONE_IN_GROUP(resource=resource.id, group=resource.group)
    for name, options in resource.actions:
        yield from unusable(f"{where} operations.{name}", options)
    for name in resource.operations:
        if not OPTION_NAME.fullmatch(name):
            yield messages.OPERATION_NAME_INVALID(where=where, name=repr(name))
    # Pacemaker tells the operations of a resource apart by these two alone, whatever their roles.
    counts = Counter((name, interval(name, options)) for name, options in resource.actions)
    for name in dict.fromkeys(name for (name, _), count in counts.items() if count > 1):
        yield messages.OPERATION_INTERVAL_TWICE(where=where, name=name)
