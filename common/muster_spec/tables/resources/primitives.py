"""`[[resource]]`: any primitive that pcs can create."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.tables import resources as messages
from muster_common.messages.tables.drift import DRIFT_RESOURCE_ADDED
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place
from muster_common.model.placement import REMOTE_AGENT
from muster_common.pacemaker import cib_reader
from muster_common.redaction import is_secret
from muster_spec.cib import resources
from muster_spec.cib.pcs import interval, pairs
from muster_spec.cib.resources import agent_of
from muster_spec.cib.tracked import Fragment, Read, Reading, read_pairs, refused
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Resource, is_unit
from muster_spec.spec.sections.values import Scalar
from muster_spec.tables.addresses.base import address_owners
from muster_spec.tables.checks import OPTION_NAME, at, ids_of, validate_each, validate_options
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.resources import agent_checks, services, services_export, unit_monitors
from muster_spec.tables.resources.base import (
    DISK,
    PrimitiveTable,
    align_operations,
    exported_clone,
    exported_meta,
    operation_words,
    validate_clone,
    without_monitor,
)
from muster_spec.tables.resources.operations import exported_operations
from muster_spec.tables.resources.unit_monitors import UNIT_MONITOR
from muster_spec.tables.sides import Configuration, Sides
from muster_spec.tables.table import Table


class Resources(PrimitiveTable):
    """Primitives. It reads those of `[[address]]` too, and compares those that the spec lacks."""

    keys = ("resource",)
    kinds = ("resource",)

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        yield from ids_of("resource", spec.resource)
        yield from services.check_ids(spec)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        yield from validate_each("resource", spec.resource, _validate)
        yield from validate_each("resource", spec.resource, partial(services.validate, spec=spec))
        yield from agent_checks.validate(spec, facts.agents)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        primitives = tuple(one for each in spec.resource for one in services.expanded(each, spec))
        for each in unit_monitors.with_defaults(replace(spec, resource=primitives)):
            yield creating(each, facts.disks)
            yield from without_monitor("resource", each)

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        return resources.primitives(cib, "resource")

    def align(
        self, wanted: Configuration, live: Configuration
    ) -> tuple[Configuration, Configuration]:
        return align_operations("resource", wanted, services.without_disabled_checks(wanted, live))

    def owns(self, owner: Owner, sides: Sides) -> bool:
        return (
            owner.kind == "resource"
            and sides.form(owner) == Part.AGENT
            and owner not in sides.derived(address_owners)
        )

    def sources(self, place: Place, sides: Sides) -> Iterable[str]:
        return services.timeout_inputs(place, sides) or self.keys

    def section(self, place: Place, sides: Sides) -> str:
        return "" if is_secret(place.name) else f"[[resource]] {place.owner}"

    def surplus(self, owner: Owner, sides: Sides) -> Problem | None:
        values = sides.live[owner]
        has_agent = ":" in values[Place(*owner, Part.AGENT)]
        if has_agent and not any(is_secret(place.name) for place in values):
            return DRIFT_RESOURCE_ADDED(resource=owner.id)
        return super().surplus(owner, sides)

    def export(self, source: Source) -> Fragment:
        """Return every primitive that is not a fence device or part of an address."""
        found = [
            _exported(source, each, parent)
            for each, parent in resources.walk(source.root)
            if each.tag == "primitive" and each.get("class") != "stonith"
            if (each, "") not in source.marks
        ]
        return {"resource": [*_without_duplicates(source, found)]}

    def refine(self, spec: Spec) -> Spec:
        spec = replace(spec, resource=unit_monitors.without_defaults(spec))
        return replace(spec, resource=services_export.collapsed(spec))


class Utilization(Table):
    """The capacity that resources use. `pcs resource create` cannot set it."""

    keys = ("resource",)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for each in spec.resource:
            if each.utilization:
                yield PcsCommand(
                    ("resource", "utilization", each.id, *pairs(each.utilization)),
                    f"[[resource]] {each.id} takes that much of its node",
                    Owner("resource", each.id),
                )


def _on_disks(resource: Resource, disks: Mapping[str, str]) -> dict[str, Scalar]:
    """Return a resource's options with the paths of shared disks in place of their names."""
    return {
        name: DISK.sub(lambda named: disks[named[1]], value) if isinstance(value, str) else value
        for name, value in resource.options.items()
    }


def creating(resource: Resource, disks: Mapping[str, str]) -> PcsCommand:
    """Return the command that creates a primitive; `disks` are those of `Facts`."""
    words = ["resource", "create", resource.id, resource.agent, *pairs(_on_disks(resource, disks))]
    words += operation_words(resource.actions)
    if resource.meta:
        words.extend(("meta", *pairs(resource.meta)))
    if resource.group is not None:
        words.extend(("--group", resource.group))
    if resource.bundle is not None:
        words.extend(("bundle", resource.bundle))
    if not resource.default_operations:
        words.append("--no-default-ops")
    return PcsCommand(
        tuple(words),
        f"[[resource]] {resource.id} of the spec",
        Owner("resource", resource.id),
        refers=tuple(filter(None, (resource.group, resource.bundle))),
    )


def _validate(resource: Resource) -> Iterator[Problem]:
    where = f"[[resource]] {resource.id}"
    yield from validate_options(f"{where} options", "options", resource.options)
    yield from validate_options(f"{where} meta", "meta", resource.meta)
    yield from validate_options(f"{where} utilization", "utilization", resource.utilization)
    yield from validate_clone(where, resource)
    if resource.clone is not False and resource.group is not None:
        yield from at("clone", messages.CLONE_IN_GROUP(resource=resource.id, group=resource.group))
    for name, options in resource.actions:
        yield from validate_options(f"{where} operations.{name}", f"operations.{name}", options)
    for name in resource.operations:
        if not OPTION_NAME.fullmatch(name):
            problem = messages.OPERATION_NAME_INVALID(where=where, name=repr(name))
            yield from at(f"operations.{name}", problem)
    # Pacemaker identifies an operation by action and interval, whatever its role.
    counts = Counter((name, interval(name, options)) for name, options in resource.actions)
    for name in dict.fromkeys(name for (name, _), count in counts.items() if count > 1):
        problem = messages.OPERATION_INTERVAL_TWICE(where=where, name=name)
        yield from at(f"operations.{name}", problem)


def _exported(source: Source, primitive: Element, parent: Element | None) -> Read:
    reading, agent, live = Reading(), agent_of(primitive), source.live
    if "template" in primitive.attrib:
        return refused(primitive, "the spec has no templates")
    if agent == REMOTE_AGENT:
        return refused(primitive, "the spec lists no remote nodes")
    known = live.metadata(agent) if live.metadata else None
    if live.metadata and known is None:
        return refused(primitive, f"{agent} is not installed on this node")

    def objection(name: str) -> str:
        taken = known is None or agent_checks.takes(known, name)
        return "" if taken else f"{agent} has no such parameter"

    options: Fragment = read_pairs(primitive, "instance_attributes", objection)
    for name in sorted(known.required) if known else ():
        if name not in options:
            return refused(primitive, f"{agent} requires {name}, which the spec cannot give it")
        options[name] = reading.required(options[name])
    reading.mark(primitive, "class", "provider", "type")
    defaults = dict(live.recommended(agent))
    if is_unit(agent):
        defaults["monitor"] = (dict(UNIT_MONITOR),)
    table = {
        "id": primitive.get("id", ""),
        "agent": agent,
        "options": options,
        **exported_operations(primitive, defaults, known.actions if known else None, reading),
        "meta": exported_meta(primitive),
        "utilization": read_pairs(primitive, "utilization"),
    }
    if parent is not None and parent.tag == "clone":
        table["clone"] = exported_clone(parent, primitive, reading)
    elif parent is not None:
        table[parent.tag] = reading.get(parent, "id")
    return reading.of(primitive, table)


def _without_duplicates(source: Source, reads: list[Read]) -> Iterator[Read]:
    """Refuse each resource that repeats options which its agent declares unique; pcs does."""
    first: dict[tuple[str, ...], Element] = {}
    for read in reads:
        agent, options = (
            agent_of(read.element),
            cib_reader.pairs(read.element, "instance_attributes"),
        )
        known = source.live.metadata(agent) if source.live.metadata and not read.refused else None
        why = ""
        for names in sorted(known.unique) if known else ():
            values = [options.get(name, "") for name in names.split()]
            other = first.setdefault((agent, names, *values), read.element)
            if any(values) and other is not read.element:
                why = f"{other.get('id')} has the same {names}"
        yield refused(read.element, why) if why else read
