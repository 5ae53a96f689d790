"""Reads Pacemaker's constraints as `[[constraint]]` entries."""

from collections.abc import Mapping
from xml.etree.ElementTree import Element

from muster_common.cib.rules import rule_text
from muster_common.model.cluster import FORMER_ROLES
from muster_common.spec.values import PATTERN
from muster_common.tables.live import Toml

_TYPES = {
    "rsc_location": "location",
    "rsc_colocation": "colocation",
    "rsc_order": "order",
    "rsc_ticket": "ticket",
}
_PATTERN = "rsc-pattern"
# Attribute of the element -> key of the table. An attribute that is not here has no key.
_KEYS: Mapping[str, Mapping[str, str]] = {
    "rsc_location": {
        "rsc": "resource",
        _PATTERN: "resource",
        "node": "node",
        "score": "score",
        "role": "role",
        "resource-discovery": "resource-discovery",
    },
    "rsc_colocation": {
        "rsc": "resource",
        "rsc-role": "role",
        "with-rsc": "with",
        "with-rsc-role": "with-role",
        "score": "score",
    },
    "rsc_order": {
        key: key for key in ("first", "first-action", "then", "then-action", "kind", "symmetrical")
    }
    | {"require-all": "require-all"},
    "rsc_ticket": {
        "ticket": "ticket",
        "rsc": "resource",
        "rsc-role": "role",
        "loss-policy": "loss-policy",
    },
    "resource_set": {key: key for key in ("sequential", "require-all", "action", "role")},
}
_RESOURCES = frozenset({"resource", "with", "first", "then"})
_HOST = "#uname"


def exported_constraint(constraint: Element, names: Mapping[str, str]) -> Toml | None:
    """Return a constraint as an entry, or None if the spec has no key for a part of it.

    Args:
        constraint: a child of the CIB's `constraints`.
        names: id of a clone -> what it clones.
    """
    found = _attributes(constraint, names)
    if found is None or constraint.tag not in _TYPES:
        return None
    found = {"type": _TYPES[constraint.tag], **found, "id": constraint.get("id", "")}
    sets = constraint.findall("resource_set")
    rules = constraint.findall("rule")
    if len(sets) + len(rules) != len(constraint):
        return None  # a lifetime
    if sets:
        found["set"] = [_set(each, names) for each in sets]
        return found if None not in found["set"] else None
    return _with_rule(found, rules[0]) if rules else found


def _attributes(element: Element, names: Mapping[str, str]) -> Toml | None:
    keys, found = _KEYS.get(element.tag, {}), {}
    for attribute, value in element.items():
        if attribute == "id":
            continue
        key = keys.get(attribute)
        if key is None:
            return None
        if attribute == _PATTERN:
            value = f"{PATTERN}{value}"
        found[key] = names.get(value, value) if key in _RESOURCES else _value(key, value)
    return found


def _value(key: str, value: str) -> str | int | bool:
    if key in {"symmetrical", "require-all", "sequential"}:
        return value == "true"
    if key == "score":
        return score(value)
    return FORMER_ROLES.get(value, value) if key.endswith("role") else value


def score(text: str) -> int | str:
    """Return a score as the spec has it: `+INFINITY` is INFINITY."""
    bare = text.removeprefix("+")
    return bare if bare.endswith("INFINITY") else int(bare)


def _set(held: Element, names: Mapping[str, str]) -> Toml | None:
    found = _attributes(held, names)
    references = [each.get("id", "") for each in held.iterfind("resource_ref")]
    if found is None:
        return None
    return {"resources": [names.get(each, each) for each in references], **found}


def _with_rule(found: Toml, rule: Element) -> Toml | None:
    """Add a rule, which has the score and the role of its constraint."""
    text = rule_text(rule)
    if text is None or rule.get("score-attribute"):
        return None
    found["score"] = score(rule.get("score", "INFINITY"))
    if role := rule.get("role"):
        found["role"] = _value("role", role)
    match list(rule):
        case [Element() as only] if role and _names_a_node(only):
            return {**found, "node": only.get("value")}
    return {**found, "rule": text}


def _names_a_node(expression: Element) -> bool:
    return (expression.get("attribute"), expression.get("operation")) == (_HOST, "eq")
