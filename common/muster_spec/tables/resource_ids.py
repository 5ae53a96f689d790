"""The ids of the resources that a spec creates, and how they nest. Several tables refer to them."""

from collections.abc import Iterator

from muster_spec.cib.pcs import scalar
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import (
    AddressAgent,
    AddressKind,
    AnyAddress,
    Balancer,
    DnsName,
)
from muster_spec.spec.sections.resources import Group, Resource
from muster_spec.tables.data import stores

START_BAN = "-start-failed"  # id suffix of the constraints from `start_bans`


def fence_device(spec: Spec) -> str:
    """Return the id of the stonith device: `fence-` and the cluster's name."""
    return f"fence-{spec.cluster.name}"


def watchdog_device(spec: Spec) -> str:
    """Return the id of the stonith device of `[fencing] fallback`."""
    return f"{fence_device(spec)}-watchdog"


def wanted_ids(spec: Spec) -> tuple[str, ...]:
    """Return the ids of the primitives that the spec creates, the fence device first."""
    ids = [fence_device(spec), *([watchdog_device(spec)] if spec.fencing.has_fallback else [])]
    for address in spec.address:
        ids.extend(address_resources(address))
    ids.extend(resource.id for resource in _primitives(spec))
    # For a bundle without a resource, Pacemaker shows only the containers.
    used = {resource.bundle for resource in spec.resource}
    ids += (f"{each.id}-{each.engine}-0" for each in spec.bundle if each.id not in used)
    return tuple(ids)


def address_ids(spec: Spec) -> dict[str, str]:
    """Return private address, DNS name or balancer -> id of the resource that gives it a node."""
    names = {name.name: address_resources(name)[0] for name in spec.dns_names}
    names |= {each.label: address_resources(each)[0] for each in spec.balancers}
    return {str(a.private_ip): address_resources(a)[:2][-1] for a in spec.floating_ips} | names


def address_resources(address: AnyAddress) -> tuple[str, ...]:
    """Return the ids of an address's resources: the names in Red Hat's guide, plus the address."""
    if isinstance(address, DnsName):
        return (f"dns-{address.name}",)
    if isinstance(address, Balancer):
        return (f"balancer-{address.port}",)
    suffix = str(address.private_ip).replace(".", "-")
    if address.kind is AddressKind.OVERLAY:
        return (f"overlay-{suffix}",)
    if address.agent is AddressAgent.MUSTER:
        return (f"vip-{suffix}",)
    names = ["privip", "vip"] + (["elastic"] if address.elastic_ip is not None else [])
    return tuple(f"{name}-{suffix}" for name in names)


def groups(spec: Spec) -> set[str]:
    """Return the ids of the groups that addresses and resources name."""
    found = {address.group for address in spec.address}
    return found | {each.group for each in _primitives(spec) if each.group is not None}


def _primitives(spec: Spec) -> tuple[Resource, ...]:
    return (*stores.primitives(spec), *spec.resource)


def cloned_entries(spec: Spec) -> Iterator[Resource | Group]:
    """Yield the resources and groups that are cloned."""
    yield from (resource for resource in spec.resource if resource.clone is not False)
    yield from (group for group in spec.group if group.clone is not False)


def clones(spec: Spec) -> dict[str, str]:
    """Return the id of each cloned resource or group -> the id of its clone."""
    return {cloned.id: clone_id(cloned) for cloned in cloned_entries(spec)}


def clone_id(cloned: Resource | Group) -> str:
    """Return the id of a clone: the one in the spec, or pcs's default."""
    given = cloned.clone.get("id") if isinstance(cloned.clone, dict) else None
    return f"{cloned.id}-clone" if given is None else scalar(given)


def promotable(spec: Spec) -> set[str]:
    """Return all ids by which a promotable resource can be named."""
    cloned: list[Resource | Group] = [*spec.resource, *spec.group]
    found = {
        name
        for each in cloned
        if isinstance(each.clone, dict) and scalar(each.clone.get("promotable", False)) == "true"
        for name in (each.id, clone_id(each))
    }
    found |= {
        each.id for each in spec.bundle if scalar(each.container.get("promoted-max", 0)) != "0"
    }
    return found | {
        resource.id for resource in spec.resource if {resource.group, resource.bundle} & found
    }


def members_of(spec: Spec) -> dict[str, list[str]]:
    """Return each group, bundle and clone -> its primitives, in order."""
    members: dict[str, list[str]] = {}
    for address in spec.floating_ips:
        members.setdefault(address.group, []).extend(address_resources(address))
    for resource in _primitives(spec):
        around = resource.group or resource.bundle or resource.id
        members.setdefault(around, []).append(resource.id)
    closing: tuple[AnyAddress, ...] = (*spec.balancers, *spec.dns_names)
    for last in closing:
        members.setdefault(last.group, []).extend(address_resources(last))
    # A constraint may name a clone instead of its resource.
    return members | {clone: members.get(name, []) for name, clone in clones(spec).items()}


def cib_ids(spec: Spec) -> dict[str, str]:
    """Return each resource, group and clone of the spec -> the id that a constraint must name."""
    cloned = clones(spec)
    known = {group: cloned.get(group, group) for group in groups(spec)}
    for address in spec.address:
        known |= dict.fromkeys(address_resources(address), "")
    for resource in _primitives(spec):
        inside = cloned.get(resource.group or "") or resource.bundle
        known[resource.id] = inside or cloned.get(resource.id, resource.id)
    known |= {bundle.id: bundle.id for bundle in spec.bundle}
    known = {name: found or name for name, found in known.items()}
    return known | {clone: clone for clone in cloned.values()}


def spec_names(spec: Spec) -> dict[str, str]:
    """Return each CIB id that a constraint or tag of the spec can refer to -> its name there."""
    found = {name: name for name, own in cib_ids(spec).items() if name == own}
    return found | {clone: name for name, clone in clones(spec).items()}
