"""What the tables of primitives share: resources, addresses and fence devices."""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from typing import Any
from xml.etree.ElementTree import Element

from muster_common.cib import operations, reader
from muster_common.cib.operations import LEVEL
from muster_common.cib.pcs import scalar
from muster_common.cib.reader import plain
from muster_common.cib.states import STATES
from muster_common.messages import spec as messages
from muster_common.messages.message import Problem
from muster_common.model.cluster import FORMER_ROLES
from muster_common.model.config_diff import Owner, PcsCommand, Place
from muster_common.spec.schema import CIB_ID, Group, Resource
from muster_common.tables.checks import at, validate_options
from muster_common.tables.live import Recommended, Toml
from muster_common.tables.resource_ids import clone_id
from muster_common.tables.sides import Configuration, Sides
from muster_common.tables.table import Table

# In an option's value it stands for the path of the shared disk with this name.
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


def exported_meta(element: Element) -> Toml:
    """Return the meta attributes of a resource, without temporary states."""
    found = reader.plain_pairs(element, "meta_attributes")
    return {name: value for name, value in found.items() if name not in STATES}


def exported_clone(clone: Element | None, inside: Element) -> Toml:
    """Return the `clone` key of a resource or group; empty if it is not cloned."""
    if clone is None:
        return {}
    name = clone.get("id", "")
    own = {} if name == f"{inside.get('id')}-clone" else {"id": name}
    return {"clone": {**own, **exported_meta(clone)} or True}


def exported_operations(resource: Element, known: Recommended) -> dict[str, Any]:
    """Return a primitive's `operations`, without the actions that equal the agent's defaults."""
    given: dict[str, list[dict[str, str]]] = {}
    for operation in resource.iterfind("operations/op"):
        name = operation.get("name", "")
        options = dict(operation.items()) | reader.pairs(operation, "instance_attributes")
        given.setdefault(name, []).append(operation_options(name, options))
    found: dict[str, Any] = {}
    for name, listed in given.items():
        if not _alike(listed, known.get(name, ())):
            said = [{key: plain(value) for key, value in each.items()} for each in listed]
            found[name] = said[0] if len(said) == 1 else said
    return found


def operation_options(action: str, given: Mapping[str, str]) -> dict[str, str]:
    """Return an operation's options without the values that pcs adds by default."""
    options = {name: value for name, value in given.items() if name not in {"id", "name"} and value}
    if "role" in options:
        options["role"] = FORMER_ROLES.get(options["role"], options["role"])
    depth = options.pop("depth", "0")
    if depth != "0":
        options[LEVEL] = depth
    if options.get("interval", "0s") in ({"60s"} if action == "monitor" else {"0", "0s"}):
        options.pop("interval", None)
    return options


def _alike(one: list[dict[str, str]], other: tuple[dict[str, str], ...]) -> bool:
    def counted(operations: list[dict[str, str]] | tuple[dict[str, str], ...]) -> Counter[object]:
        return Counter(frozenset(each.items()) for each in operations)

    return counted(one) == counted(other)


def validate_clone(where: str, cloned: Resource | Group) -> Iterator[Problem]:
    """Yield the problems of the `clone` key of a resource or group."""
    if not isinstance(cloned.clone, dict):
        return
    yield from validate_options(f"{where} clone", "clone", cloned.clone)
    if not re.fullmatch(CIB_ID, clone_id(cloned)):
        yield from at("clone.id", messages.CLONE_ID_INVALID(where=where, id=repr(clone_id(cloned))))
    for name in ("clone-max", "clone-node-max"):
        if scalar(cloned.clone.get(name, 1)) == "0":
            yield from at(f"clone.{name}", messages.CLONE_WITHOUT_INSTANCES(where=where, name=name))
