"""Code shared by the tables of primitives: resources, addresses and fence devices."""

import re
from collections.abc import Collection, Iterable, Iterator
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.tables.resources import CLONE_ID_INVALID, CLONE_WITHOUT_INSTANCES
from muster_common.model.config_diff import Owner, PcsCommand, Place
from muster_spec.cib import operations
from muster_spec.cib.pcs import pairs, scalar
from muster_spec.cib.tracked import Fragment, Read, Reading, read_pairs
from muster_spec.spec.sections.fencing import StonithDevice
from muster_spec.spec.sections.resources import Group, Resource
from muster_spec.spec.sections.values import CIB_ID, Options
from muster_spec.tables.checks import at, validate_options
from muster_spec.tables.resource_ids import clone_id
from muster_spec.tables.sides import Configuration, Sides
from muster_spec.tables.table import Table

# Placeholder in an option's value for the path of the named shared disk.
DISK = re.compile(r"\{disk:([A-Za-z0-9_.-]{1,64})\}")


class PrimitiveTable(Table):
    """A table whose entries are Pacemaker primitives."""

    def update(self, owner: Owner, places: Collection[Place], sides: Sides) -> Iterator[PcsCommand]:
        for argv in operations.updates(owner, places, *sides.of(owner)):
            yield PcsCommand(argv, "", owner)


def align_operations(
    kind: str, wanted: Configuration, live: Configuration
) -> tuple[Configuration, Configuration]:
    """Give corresponding operations the same name, in the primitives of a kind that differ."""
    ours, theirs = dict(wanted), dict(live)
    for owner, values in wanted.items():
        if owner.kind == kind and live.get(owner, values) != values:
            ours[owner], theirs[owner] = operations.aligned(values, live[owner])
    return ours, theirs


def exported_meta(element: Element) -> dict[str, Read]:
    """Return the meta attributes of a resource."""

    def objection(name: str) -> str:
        return "the spec lists no guest nodes" if name.startswith("remote-") else ""

    return read_pairs(element, "meta_attributes", objection)


def exported_clone(clone: Element | None, inside: Element, reading: Reading) -> bool | Fragment:
    """Return the `clone` key of a resource or group."""
    if clone is None:
        return False
    name, meta = reading.get(clone, "id"), exported_meta(clone)
    meta.pop("id", None)  # that key names the clone
    return {**({} if name == f"{inside.get('id')}-clone" else {"id": name}), **meta} or True


def operation_words(actions: Iterable[tuple[str, Options]]) -> list[str]:
    """Return the pcs arguments for operations; pcs rejects one without any option."""
    words: list[str] = []
    for name, options in actions:
        usual = {"interval": "60s" if name == "monitor" else "0s"}
        words += (name, *pairs(options or usual))
    return ["op", *words] if words else []


def without_monitor(kind: str, entry: Resource | StonithDevice) -> Iterator[PcsCommand]:
    """Yield the command that removes the monitor which pcs always adds, if none is wanted."""
    if not entry.default_operations and "monitor" not in entry.operations:
        why = f"{entry.id} has only the operations that the spec lists"
        yield PcsCommand((kind, "op", "remove", entry.id, "monitor"), why, Owner(kind, entry.id))


def validate_clone(where: str, cloned: Resource | Group) -> Iterator[Problem]:
    """Yield the problems of the `clone` key of a resource or group."""
    if not isinstance(cloned.clone, dict):
        return
    yield from validate_options(f"{where} clone", "clone", cloned.clone)
    if not re.fullmatch(CIB_ID, clone_id(cloned)):
        yield from at("clone.id", CLONE_ID_INVALID(where=where, id=repr(clone_id(cloned))))
    for name in ("clone-max", "clone-node-max"):
        if scalar(cloned.clone.get(name, 1)) == "0":
            yield from at(f"clone.{name}", CLONE_WITHOUT_INSTANCES(where=where, name=name))
