"""`[[resource]]`: any primitive that pcs can create."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.cib import reader, resources
from muster_common.cib.pcs import interval, pairs
from muster_common.cib.resources import agent_of
from muster_common.messages import spec as messages
from muster_common.messages.cluster.files import DRIFT_RESOURCE_ADDED
from muster_common.messages.message import Problem
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place
from muster_common.redaction import is_secret
from muster_common.spec.schema import Resource, Scalar, Spec
from muster_common.tables import bundles, unsupported
from muster_common.tables.addresses.base import address_owners
from muster_common.tables.addresses.export import addresses_in
from muster_common.tables.checks import OPTION_NAME, at, ids_of, validate_each, validate_options
from muster_common.tables.facts import Facts
from muster_common.tables.live import Exported, Live, Recommended, Toml, optional
from muster_common.tables.resources import agent_checks, failure_handling
from muster_common.tables.resources.base import (
    DISK,
    PrimitiveTable,
    align_operations,
    exported_clone,
    exported_meta,
    exported_operations,
    validate_clone,
)
from muster_common.tables.resources.failure_handling import UNIT_MONITOR, is_unit
from muster_common.tables.sides import Configuration, Sides
from muster_common.tables.table import Table

_PRIMITIVES = "configuration/resources//primitive[@class!='stonith']"


class Resources(PrimitiveTable):
    """Primitives. It reads those of `[[address]]` too, and compares those that the spec lacks."""

    keys = ("resource",)
    kinds = ("resource",)

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        return ids_of("resource", spec.resource)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        yield from validate_each("resource", spec.resource, _validate)
        yield from agent_checks.validate(spec, facts.agents)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for each in failure_handling.with_defaults(spec):
            yield _creating(each, facts.disks)

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        return resources.primitives(cib, "resource")

    def align(
        self, wanted: Configuration, live: Configuration
    ) -> tuple[Configuration, Configuration]:
        return align_operations("resource", wanted, live)

    def owns(self, owner: Owner, sides: Sides) -> bool:
        return (
            owner.kind == "resource"
            and sides.form(owner) == Part.AGENT
            and owner not in sides.derived(address_owners)
        )

    def sources(self, place: Place, sides: Sides) -> Iterable[str]:
        return (
            failure_handling.INPUTS if failure_handling.is_derived(place, sides.spec) else self.keys
        )

    def section(self, place: Place, sides: Sides) -> str:
        return "" if is_secret(place.name) else f"[[resource]] {place.owner}"

    def surplus(self, owner: Owner, sides: Sides) -> Problem | None:
        values = sides.live[owner]
        has_agent = ":" in values[Place(*owner, Part.AGENT)]
        if has_agent and not any(is_secret(place.name) for place in values):
            return DRIFT_RESOURCE_ADDED(resource=owner.id)
        return super().surplus(owner, sides)

    def export(self, live: Live) -> Exported:
        found: list[Toml] = []
        left = [*unsupported.secret_options(live.root.iterfind(_PRIMITIVES), ("resource",))]
        edition = reader.edition(live.root)

        def entry(primitive: Element, **container: str) -> Toml:
            usual = _recommended(live, agent_of(primitive), edition)
            return _exported(primitive, usual) | container

        for each, clone in resources.top_level(live.root):
            name = each.get("id", "")
            if each.tag == "group":
                _, addresses = addresses_in(each)
                members = (
                    one for one in each.iterfind("primitive") if one.get("id") not in addresses
                )
                found += (entry(one, group=name) for one in members)
            elif each.tag == "bundle":
                inside = each.findall("primitive") if bundles.is_supported(each) else []
                found += (entry(one, bundle=name) for one in inside)
            elif each.tag != "primitive":
                left.append(unsupported.element(each))
            elif each.get("class") != "stonith" or clone is not None:
                found.append(entry(each) | exported_clone(clone, each))
        return Exported({"resource": found}, tuple(left))

    def refine(self, spec: Spec, live: Live) -> Spec:
        return replace(spec, resource=failure_handling.without_defaults(spec))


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


def _creating(resource: Resource, disks: Mapping[str, str]) -> PcsCommand:
    words = ["resource", "create", resource.id, resource.agent, *pairs(_on_disks(resource, disks))]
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


def _recommended(live: Live, agent: str, edition: int) -> Recommended:
    """Return the operations that a resource gets if the spec names none."""
    own = {"monitor": (dict(UNIT_MONITOR),)} if edition >= 2 and is_unit(agent) else {}
    return {**live.recommended(agent), **own}


def _exported(primitive: Element, recommended: Recommended) -> Toml:
    options = reader.plain_pairs(primitive, "instance_attributes")
    utilization = reader.pairs(primitive, "utilization")
    return {
        "id": primitive.get("id", ""),
        "agent": agent_of(primitive),
        **optional("options", {k: v for k, v in options.items() if not is_secret(k)}),
        **optional("operations", exported_operations(primitive, recommended)),
        **optional("meta", exported_meta(primitive)),
        **optional("utilization", {name: int(value) for name, value in utilization.items()}),
    }
