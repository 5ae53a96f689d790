"""Replace the agents for fencing, addresses and units with muster's in a running cluster, or back.

pcs cannot change a resource's agent, and deleting a resource also deletes the constraints and
fencing levels that name it. So each device or group is replaced in one change of the CIB.
"""

from collections.abc import Collection, Iterator
from copy import deepcopy
from dataclasses import dataclass, replace
from xml.etree.ElementTree import Element, SubElement

from muster_common.health.checks import SERVICE_AGENT, unit_name
from muster_common.model.config_diff import Difference, PlannedCommand
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.live import Command, refresh, replace_from_input, set_property
from muster_common.redaction import redact_value
from muster_spec.cib.resources import agent_of
from muster_spec.cib.states import STATES
from muster_spec.spec import agent_sets
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import Address, AddressAgent
from muster_spec.spec.sections.resources import is_unit
from muster_spec.tables import resource_ids
from muster_spec.tables.addresses import base
from muster_spec.tables.fencing.fence_agents import EC2_AGENTS
from muster_spec.tables.resource_ids import fence_device
from muster_spec.tables.resources import services

_ADDRESS_AGENTS = frozenset({"awsaddress", "IPaddr2", *base.AWS_AGENTS})
_RESOURCES = frozenset({"primitive", "group", "clone", "bundle"})
_STOP_ORPHANS = "stop-orphan-resources"
_REFERENCES = "configuration/constraints", "configuration/tags", "configuration/acls"


@dataclass(frozen=True)
class Swap:
    """The replacements that a changed spec requires.

    Attributes:
        after: the running cluster's CIB after the replacements.
        commands: the commands that perform them.
        differences: one for each device or address.
        keys: the changed spec keys that cause them.
    """

    after: Element
    commands: tuple[PlannedCommand, ...] = ()
    differences: tuple[Difference, ...] = ()
    keys: frozenset[str] = frozenset()


@dataclass(frozen=True)
class _Replacement:
    """The primitives of one device or address, and the element that is written with them."""

    what: str
    element: str
    old: tuple[Element, ...]
    new: tuple[Element, ...]
    keys: frozenset[str]

    @property
    def orphans(self) -> list[str]:
        """Return the ids that leave the configuration."""
        kept = {each.get("id") for each in self.new}
        return [each.get("id", "") for each in self.old if each.get("id") not in kept]


def planned(live: Element, wanted: Element, spec: Spec, changed: Collection[str]) -> Swap:
    """Return the replacements; an agent that differs without a change of the spec is drift."""
    after = deepcopy(live)
    found = [
        replace(each, keys=each.keys.intersection(changed))
        for each in (
            *_device(after, wanted, spec),
            *_addresses(after, wanted, spec),
            *_units(after, wanted),
        )
        if each.keys.intersection(changed) and not _referenced(after, each.orphans)
    ]
    bans = [ban for each in found for ban in _remove_bans(after, each)]
    for each in found:
        _put(after, each)
    differences = tuple(map(_difference, found))
    reasons: dict[str, list[str]] = {}
    for each, difference in zip(found, differences, strict=True):
        why = f"{each.what} is {difference.live}, becomes {difference.wanted}"
        reasons.setdefault(each.element, []).append(why)
    commands = [_planned(replace_from_input(), "; ".join(why), id_) for id_, why in reasons.items()]
    orphans = [name for each in found for name in each.orphans]
    keys = frozenset(key for each in found for key in each.keys)
    return Swap(after, (*bans, *_without_stopping(live, orphans, commands)), differences, keys)


def element(root: Element, name: str) -> Element | None:
    """Return the resource, group or property set with this id."""
    found = (
        x for part in ("resources", "crm_config") for x in root.iterfind(f"configuration/{part}//*")
    )
    return next((each for each in found if each.get("id") == name), None)


def rebase(written: Element, current: Element) -> Element:
    """Return a planned element with what an administrator has changed since the plan was made."""
    if (now := element(current, written.get("id", ""))) is None:
        return written
    result = deepcopy(written)
    old, new = (
        {x.get("id"): x for x in each.iter() if x.tag in _RESOURCES} for each in (now, result)
    )
    gone = [each for name, each in old.items() if name not in new]
    for name, each in new.items():
        former = old.get(name, Element("primitive"))
        if each.tag != "primitive":
            members = [child for child in each if child.tag in _RESOURCES]
            each[:] = [*(child for child in former if child.tag not in _RESOURCES), *members]
        elif former.attrib == each.attrib:
            each[:] = list(former)
        else:
            for meta in each.iterfind("meta_attributes"):
                meta[:] = [pair for pair in meta if pair.get("name") not in STATES]
            # One address may have several primitives before, or afterwards.
            kin = [x for x in (*gone, *(() if name in old else old.values())) if _is_kin(x, each)]
            each[:] = list(_with_states(each, _read_states([*kin, former])))
    return result


def _is_kin(old: Element, new: Element) -> bool:
    """Return True for primitives of one address, whose ids differ only in their first word."""
    addresses = {each.get("id", "").partition("-")[2] for each in (old, new)}
    return len(addresses) == 1 and {old.get("type"), new.get("type")} <= _ADDRESS_AGENTS


def _device(live: Element, wanted: Element, spec: Spec) -> Iterator[_Replacement]:
    name = fence_device(spec)
    old, new = element(live, name), element(wanted, name)
    if old is not None and new is not None and {old.get("type"), new.get("type")} == EC2_AGENTS:
        keys = frozenset({agent_sets.KEY, agent_sets.FENCING_AGENT})
        yield _Replacement(f"stonith {name}", name, (old,), (new,), keys)


def _addresses(live: Element, wanted: Element, spec: Spec) -> Iterator[_Replacement]:
    for address in spec.floating_ips:
        old, new = (_primitives(root, address) for root in (live, wanted))
        was, wish = ({each.get("type") for each in side} for side in (old, new))
        if old and was <= _ADDRESS_AGENTS and ("awsaddress" in was) != ("awsaddress" in wish):
            keys = frozenset({agent_sets.KEY, "address"})
            yield _Replacement(f"address {address.private_ip}", address.group, old, new, keys)


def _units(live: Element, wanted: Element) -> Iterator[_Replacement]:
    """Yield each unit that changes between Pacemaker's systemd class and muster's agent.

    The units of one group change together, so that it restarts once.
    """
    path = "configuration/resources"
    new = {each.get("id"): each for each in wanted.iterfind(f"{path}//primitive")}
    for outermost in live.iterfind(f"{path}/*"):
        for old in outermost.iter("primitive"):
            name = old.get("id", "")
            wish = new.get(name, old)
            if old.get("class") != wish.get("class") and _unit(old) == _unit(wish) != "":
                keys, swapped = services.INPUTS, _with_agent(old, wish)
                where = outermost.get("id", "")
                yield _Replacement(f"resource {name}", where, (old,), (swapped,), keys)


def _unit(primitive: Element) -> str:
    agent = agent_of(primitive)
    if agent == SERVICE_AGENT:
        return unit_name(cib_reader.pairs(primitive, "instance_attributes").get("unit", ""))
    return unit_name(primitive.get("type", "")) if is_unit(agent) else ""


def _with_agent(primitive: Element, wanted: Element) -> Element:
    """Return a primitive with another agent and its options; its other settings stay."""
    copied, own = deepcopy(primitive), "op[@name='reload-agent']"
    copied.attrib.pop("provider", None)
    copied.attrib |= wanted.attrib
    others = [each for each in copied if each.tag != "instance_attributes"]
    copied[:] = [*deepcopy(wanted.findall("instance_attributes")), *others]
    for operations in copied.iterfind("operations"):
        kept = [each for each in operations if each not in operations.findall(own)]
        operations[:] = [*kept, *deepcopy(wanted.findall(f"operations/{own}"))]
    return copied


def _primitives(root: Element, address: Address) -> tuple[Element, ...]:
    """Return an address's resources in its group, whichever agents they have."""
    names = resource_ids.address_resources(replace(address, agent=AddressAgent.DISTRIBUTION))
    group = element(root, address.group)
    members = group.iterfind("primitive") if group is not None else ()
    return tuple(each for each in members if each.get("id") in names)


def _referenced(root: Element, names: Collection[str]) -> bool:
    """Return True if a constraint, tag or ACL names one of these: that needs an administrator."""
    own = {f"{name}{resource_ids.START_BAN}" for name in names}
    parts = (each for path in _REFERENCES for each in root.iterfind(f"{path}//*"))
    others = (each for each in parts if each.get("id") not in own)
    return any(value in names for each in others for value in each.attrib.values())


def _remove_bans(root: Element, replacement: _Replacement) -> Iterator[PlannedCommand]:
    """Remove muster's own constraints for the old agents, and yield the commands that do."""
    own = {f"{each.get('id')}{resource_ids.START_BAN}" for each in replacement.old}
    for constraints in root.iterfind("configuration/constraints"):
        for each in [one for one in constraints if one.get("id") in own]:
            constraints.remove(each)
            why = f"it belongs to the old agent of {replacement.what}"
            yield PlannedCommand(("constraint", "delete", each.get("id", "")), why)


def _put(root: Element, replacement: _Replacement) -> None:
    """Put the new primitives in the place of the old; a disabled or unmanaged one stays so."""
    parent = next(each for each in root.iter() if replacement.old[0] in list(each))
    position = list(parent).index(replacement.old[0])
    states = _read_states(replacement.old)
    for each in replacement.old:
        parent.remove(each)
    parent[position:position] = [_with_states(each, states) for each in replacement.new]


def _read_states(primitives: Collection[Element]) -> dict[str, str]:
    return {
        name: value
        for each in primitives
        for name, value in cib_reader.pairs(each, "meta_attributes").items()
        if name in STATES
    }


def _with_states(primitive: Element, states: dict[str, str]) -> Element:
    copied = deepcopy(primitive)
    if states:
        meta, name = copied.find("meta_attributes"), f"{copied.get('id')}-meta_attributes"
        meta = SubElement(copied, "meta_attributes", id=name) if meta is None else meta
        for key in states.keys() - cib_reader.pairs(copied, "meta_attributes").keys():
            SubElement(meta, "nvpair", id=f"{name}-{key}", name=key, value=states[key])
    return copied


def _without_stopping(
    live: Element, orphans: list[str], commands: list[PlannedCommand]
) -> Iterator[PlannedCommand]:
    """Yield the commands so that Pacemaker forgets the removed resources instead of stopping them.

    The stop of awsvip or awseip would release the address in EC2 after the new agent has taken it.
    """
    if not orphans:
        yield from commands
        return
    before = cib_reader.properties(live).get(_STOP_ORPHANS)
    why = f"{', '.join(orphans)} must not release the address in EC2"
    yield _planned(set_property(_STOP_ORPHANS, "false"), why)
    yield from commands
    for name in orphans:
        yield _planned(refresh(name), f"Pacemaker forgets {name}")
    yield _planned(set_property(_STOP_ORPHANS, before), f"restores {_STOP_ORPHANS}")


def _planned(command: Command, why: str, element: str = "") -> PlannedCommand:
    return PlannedCommand(command[1:], why, program=command[0], element=element)


def _difference(replacement: _Replacement) -> Difference:
    """Name both sides' agents with the options that differ, which shows any set by hand."""
    old, new = replacement.old, replacement.new
    return Difference(
        replacement.what, _describe_primitives(old, new), _describe_primitives(new, old), False, ""
    )


def _describe_primitives(primitives: tuple[Element, ...], others: tuple[Element, ...]) -> str:
    shared = {option for each in others for option in _options(each)}
    words = ((_label(each), *sorted(_options(each) - shared)) for each in primitives)
    return " + ".join(map(" ".join, words))


def _label(primitive: Element) -> str:
    return agent_of(primitive) if _unit(primitive) else primitive.get("type", "")


def _options(primitive: Element) -> set[str]:
    return {
        f"{name}={redact_value(name, value)}"
        for path in ("instance_attributes", "meta_attributes")
        for name, value in cib_reader.pairs(primitive, path).items()
    }
