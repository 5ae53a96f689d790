"""Reads name/value sets, cluster properties and defaults from a parsed CIB."""

import re
from collections.abc import Iterable, Mapping
from xml.etree.ElementTree import Element

from muster_common.pacemaker.attributes import MARK, MIGRATION
from muster_common.pacemaker.values import is_true, is_valid_host_map, parse_host_map

Argv = tuple[str, ...]
DEFAULT, OPERATION_DEFAULT = "default", "operation default"  # kinds of places
DEFAULTS: Mapping[str, Argv] = {  # the pcs command group for each kind
    DEFAULT: ("resource", "defaults"),
    OPERATION_DEFAULT: ("resource", "op", "defaults"),
}
_DEFAULTS = {
    DEFAULT: "configuration/rsc_defaults/meta_attributes",
    OPERATION_DEFAULT: "configuration/op_defaults/meta_attributes",
}
PROPERTIES = "configuration/crm_config/cluster_property_set"


def by_precedence(sets: Iterable[Element]) -> list[Element]:
    """Return sets of nvpairs in the order in which Pacemaker looks for a value."""

    def rank(held: Element) -> tuple[bool, float]:
        score = held.get("score", "0")
        number = float(score) if re.fullmatch(r"[+-]?([0-9]+|INFINITY)", score) else 0
        return held.get("id") != "cib-bootstrap-options", -number

    return sorted(sets, key=rank)


def in_force(sets: Iterable[Element]) -> dict[str, tuple[Element, Element]]:
    """Return name -> the set and the nvpair that apply where no rule does."""
    found: dict[str, tuple[Element, Element]] = {}
    for held in by_precedence(sets):
        for pair in held.iterfind("nvpair") if held.find("rule") is None else ():
            found.setdefault(pair.get("name", ""), (held, pair))
    return found


def pairs(root: Element, path: str) -> dict[str, str]:
    """Return the values in force of the sets at a path that have no rule."""
    found = in_force(root.iterfind(path))
    return {name: pair.get("value", "") for name, (_, pair) in found.items()}


def possible_values(root: Element, path: str, name: str) -> list[str]:
    """Return the values that may be in force: only Pacemaker evaluates the rules of sets."""
    values = []
    for held in by_precedence(root.iterfind(path)):
        if (pair := held.find(f"nvpair[@name='{name}']")) is not None:
            values.append(pair.get("value", ""))
            if held.find("rule") is None:
                break
    return values


def is_in_maintenance(root: Element) -> bool:
    """Return True if the cluster property maintenance-mode is on, whatever any rule says."""
    return is_true(pairs(root, PROPERTIES).get("maintenance-mode", ""))


def may_be_in_maintenance(root: Element) -> bool:
    """Return True if maintenance-mode is on, or if a rule can turn it on."""
    return any(map(is_true, possible_values(root, PROPERTIES, "maintenance-mode")))


def has_fencing(root: Element) -> bool:
    """Return True if fencing is enabled, whatever any rule says."""
    names = ("stonith-enabled", "fencing-enabled")
    return all(is_true(each) for name in names for each in possible_values(root, PROPERTIES, name))


def properties(root: Element) -> dict[str, str]:
    """Return the cluster properties, without the state that agents keep beside them."""
    from muster_common.pacemaker import runtime  # lazy import: agents do not need it

    found = in_force(root.iterfind(PROPERTIES))
    return {
        name: pair.get("value", "")
        for name, (held, pair) in found.items()
        if not runtime.is_agent_property(held, name)
    }


def defaults(root: Element, kind: str = DEFAULT) -> dict[str, str]:
    """Return the defaults of all resources, or of all operations."""
    return pairs(root, _DEFAULTS[kind])


def conditional_defaults(root: Element, kind: str) -> list[Element]:
    """Return the sets of defaults that have a rule."""
    return [each for each in root.iterfind(_DEFAULTS[kind]) if each.find("rule") is not None]


def node_names(root: Element) -> frozenset[str]:
    """Return the names of the nodes that Pacemaker has seen."""
    return frozenset(node.get("uname", "") for node in root.iterfind("configuration/nodes/node"))


def attribute_values(root: Element, name: str) -> dict[str, str]:
    """Return a permanent attribute by node. Unlike crm_mon, the CIB has those of offline nodes."""
    nodes = root.iterfind("configuration/nodes/node")
    found = {node.get("uname", ""): pairs(node, "instance_attributes") for node in nodes}
    return {node: values[name] for node, values in found.items() if name in values}


def version(cib: Element) -> str:
    """Return the version of the configuration, which a change of the status leaves alone."""
    return f"{cib.get('admin_epoch')}.{cib.get('epoch')}"


def stored_mark(root: Element) -> int:
    """Return the mark that a CIB stores, which may be a later release's; 1 if it has none."""
    return _stored_number(root, MARK)


def migration_level(root: Element) -> int:
    """Return the level of the migration whose steps a CIB already has."""
    return max(stored_mark(root), _stored_number(root, MIGRATION))


def _stored_number(root: Element, name: str) -> int:
    pair = root.find(f"configuration/rsc_defaults/meta_attributes/nvpair[@name='{name}']")
    value = pair.get("value", "") if pair is not None else ""
    return int(value) if re.fullmatch(r"[0-9]{1,4}", value) else 1


def changing_defaults(root: Element, kind: str = DEFAULT) -> Argv:
    """Return the pcs command that changes the defaults of all resources, or of all operations.

    `update` alone changes the only set, even if that has a rule, and fails if there are several.
    """
    sets = root.findall(_DEFAULTS[kind])
    unconditional = [each.get("id", "") for each in sets if each.find("rule") is None]
    if len(sets) == len(unconditional) <= 1:
        return (*DEFAULTS[kind], "update")
    how = ("update", unconditional[0]) if unconditional else ("create",)
    return (*DEFAULTS[kind], "set", *how, "meta")


def plain(text: str) -> str | int | bool:
    """Return a CIB value as the TOML type that people would write; pcs gets the same text."""
    if text in {"true", "false"}:
        return text == "true"
    return int(text) if re.fullmatch(r"0|-?[1-9][0-9]{0,17}", text) else text


def host_map(text: str) -> dict[str, str] | None:
    """Parse a `pcmk_host_map` (pacemaker-fenced(7)); None if it is invalid or repeats a node."""
    return parse_host_map(text) if is_valid_host_map(text) else None
