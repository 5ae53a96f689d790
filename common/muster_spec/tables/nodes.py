"""`[[node]]`: node attributes and utilization, selected by node name, zone and tag."""

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.corosync.corosync_conf import Section
from muster_common.messages.message import Problem
from muster_common.messages.tables import nodes as messages
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place, Values
from muster_common.pacemaker import cib_reader
from muster_common.redaction import is_secret
from muster_spec.cib.pcs import assignments, by_part, scalar
from muster_spec.cib.tracked import Fragment, Read, Reading, read_pairs
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.nodes import NodeSettings
from muster_spec.spec.sections.values import Scalar
from muster_spec.tables.checks import at, validate_each, validate_options
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.sides import Sides
from muster_spec.tables.table import Table

ZONE = "zone"  # the attribute that every node has
_STATES = frozenset({"maintenance", "standby"})
_OWN = "muster-"  # prefix of the node attributes that muster sets
_PARTS = {"instance_attributes": Part.ATTRIBUTE, "utilization": Part.UTILIZATION}


class Nodes(Table):
    """Node attributes. Pacemaker accepts them only for nodes it has seen, so `create` has none."""

    keys = ("node",)
    kinds = ("node",)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        return validate_each("node", spec.node, _validate)

    def observe(
        self, spec: Spec, facts: Facts, cib: Element, conf: Section
    ) -> tuple[Values, Values]:
        """Agents and administrators set attributes too: only those in the spec are compared."""
        seen, ours = cib_reader.node_names(cib), dict[Place, str]()
        for name, placement in facts.placements.items():
            ours |= wanted(spec, name, placement.zone, placement.tags) if name in seen else {}
        return ours, {place: value for place, value in live_values(cib).items() if place in ours}

    def section(self, place: Place, sides: Sides) -> str:
        return "" if place.name == ZONE or is_secret(place.name) else "[[node]]"

    def update(self, owner: Owner, places: Collection[Place], sides: Sides) -> Iterator[PcsCommand]:
        for part, held in by_part(places):
            argv = ("node", part.value, owner.id, *assignments(held, sides.of(owner)[0]))
            yield PcsCommand(argv, "", owner)

    def export(self, source: Source) -> Fragment:
        """Return one entry per value: first those that all members share, then the others."""
        values, entries = _exported(source), []
        for (part, key), first in [*next(iter(values.values()), {}).items()]:
            reads = [held.get((part, key)) for held in values.values()]
            if all(each and not each.refused and each.value == first.value for each in reads):
                reading = Reading()
                reading.imply(*(held.pop((part, key)) for held in values.values()))
                entries.append(reading.of(first.element, {part: {key: first.value}}))
        entries += (
            replace(read, value={"name": name, part: {key: read.value}})
            for name, held in values.items()
            for (part, key), read in held.items()
        )
        return {"node": entries}

    def refine(self, spec: Spec) -> Spec:
        """Join the entries of each node."""
        joined: dict[str | None, NodeSettings] = {}
        for each in spec.node:
            known = joined.get(each.name, each)
            joined[each.name] = replace(
                known,
                attributes=known.attributes | each.attributes,
                utilization=known.utilization | each.utilization,
            )
        return replace(spec, node=tuple(joined.values()))


def wanted(spec: Spec, name: str, zone: str, tags: Mapping[str, str]) -> dict[Place, str]:
    """Return the attributes and the utilization of one node; later entries override earlier ones.

    Args:
        spec: a valid spec.
        name: of the node.
        zone: its availability zone, "" if unknown.
        tags: of its instance.
    """
    found = {Place("node", name, Part.ATTRIBUTE, ZONE): zone} if zone else {}
    for each in spec.node:
        if _selects(each, name, zone, tags):
            parts: dict[Part, Mapping[str, Scalar]] = {
                Part.ATTRIBUTE: each.attributes,
                Part.UTILIZATION: each.utilization,
            }
            for part, given in parts.items():
                found |= {Place("node", name, part, key): scalar(v) for key, v in given.items()}
    return found


def begins_on_standby(spec: Spec, name: str, zone: str, tags: Mapping[str, str]) -> bool:
    """Return True if a node starts in standby, until `pcs node unstandby` is run."""
    return any(each.standby and _selects(each, name, zone, tags) for each in spec.node)


def _selects(each: NodeSettings, name: str, zone: str, tags: Mapping[str, str]) -> bool:
    key, _, value = (each.tag or "").partition("=")
    return (
        each.name in {None, name}
        and each.zone in {None, zone}
        and (each.tag is None or tags.get(key) == value)
    )


def live_values(root: Element) -> dict[Place, str]:
    """Return the permanent attributes and the utilization of every node in a CIB."""
    return {
        Place("node", node.get("uname", ""), part, name): value
        for node in root.iterfind("configuration/nodes/node")
        for path, part in _PARTS.items()
        for name, value in cib_reader.pairs(node, path).items()
    }


def _validate(entry: NodeSettings) -> Iterator[Problem]:
    yield from validate_options("[[node]] attributes", "attributes", entry.attributes)
    yield from validate_options("[[node]] utilization", "utilization", entry.utilization)
    if entry.standby and (entry.name, entry.zone, entry.tag) == (None, None, None):
        yield from at("standby", messages.NODES_ALL_ON_STANDBY())
    if not (entry.attributes or entry.utilization or entry.standby):
        yield messages.NODE_WITHOUT_VALUES(keys="name, zone or tag")
    for name in entry.attributes:
        if name == ZONE:
            why, fix = "muster sets it to the availability zone", "remove it, or rename it"
        elif name in _STATES:
            why = "it is a temporary state"
            fix = f"remove it, and run `sudo pcs node {name} NODE` once the cluster has formed"
        elif name.startswith(_OWN):
            why, fix = "the prefix is reserved for muster", "rename it"
        else:
            continue
        problem = messages.NODE_ATTRIBUTE_NOT_SETTABLE(name=name, why=why, fix=fix)
        yield from at(f"attributes.{name}", problem)


def _exported(source: Source) -> dict[str, dict[tuple[str, str], Read]]:
    """Return member -> its table and key in `[[node]]` -> the value."""
    found: dict[str, dict[tuple[str, str], Read]] = {name: {} for name in source.live.nodes}
    objection = _of_agents(source.root)
    for node in source.find("nodes/node"):
        source.implied.mark(node, "uname", "type")
        if (name := node.get("uname", "")) not in found:
            continue
        attributes = read_pairs(node, "instance_attributes", objection)
        if ZONE in attributes and str(attributes[ZONE].value).startswith(source.live.region):
            source.implied.imply(attributes.pop(ZONE))
        found[name] |= {("attributes", key): read for key, read in attributes.items()}
        found[name] |= {("utilization", k): v for k, v in read_pairs(node, "utilization").items()}
    return found


def _of_agents(root: Element) -> Callable[[str], str]:
    """Return a function that explains why an attribute counts as an agent's state.

    Agents name their attributes after their resource. One that a rule uses is configuration.
    """
    clones = root.iterfind("configuration/resources/clone/*/nvpair[@name='promotable']/../..")
    promotable = [each.get("id", "") for clone in clones for each in clone.iter("primitive")]
    in_rules = {each.get("attribute") for each in root.iter("expression")}

    def objection(name: str) -> str:
        for each in promotable if name not in in_rules else ():
            if re.search(rf"^{re.escape(each)}[-_]|[-_]{re.escape(each)}$", name):
                return f"the agent of {each} probably writes it"
        return ""

    return objection
