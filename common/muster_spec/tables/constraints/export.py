"""Exports constraints as `[[constraint]]`; each is exported completely or not at all."""

from collections.abc import Mapping
from xml.etree.ElementTree import Element

from muster_common.pacemaker.cib_reader import plain
from muster_spec.cib.rules import rule_text
from muster_spec.cib.tracked import Fragment, Read, Reading, refused
from muster_spec.spec.sections.values import PATTERN

# Element -> its attributes that the spec can express -> their keys.
_KEYS: Mapping[str, Mapping[str, str]] = {
    "rsc_location": {
        "rsc": "resource",
        **{key: key for key in ("node", "score", "resource-discovery")},
    },
    "rsc_colocation": {
        "rsc": "resource",
        "rsc-role": "role",
        "with-rsc": "with",
        "with-rsc-role": "with-role",
        "score": "score",
    },
    "rsc_order": {
        key: key
        for key in (
            *("first", "first-action", "then", "then-action"),
            *("kind", "symmetrical", "require-all"),
        )
    },
    "rsc_ticket": {
        "ticket": "ticket",
        "rsc": "resource",
        "rsc-role": "role",
        "loss-policy": "loss-policy",
    },
    "resource_set": {key: key for key in ("sequential", "require-all", "action", "role")},
}
_WITH_SETS = frozenset({"score", "kind", "symmetrical", "ticket", "loss-policy"})
_REFERENCES = ("rsc", "with-rsc", "first", "then")


def exported_constraint(constraint: Element, names: Mapping[str, str]) -> Read:
    """Return a constraint as an entry; `names` is `resource_ids.spec_names`."""
    if constraint.tag not in _KEYS:
        return refused(constraint, "the spec has no such constraint")
    named = [constraint.attrib[name] for name in _REFERENCES if name in constraint.attrib]
    named += (each.get("id", "") for each in constraint.iter("resource_ref"))
    if unknown := [each for each in named if each not in names]:
        return refused(constraint, f"the spec cannot refer to {unknown[0]}")
    reading, sets = Reading(), constraint.findall("resource_set")
    table: Fragment = {"type": constraint.tag.removeprefix("rsc_"), "id": constraint.get("id", "")}
    table |= _attributes(constraint, names, reading)
    if constraint.tag == "rsc_location":
        table |= _location(constraint, reading)
    elif sets:
        table["set"] = [
            {
                "resources": [
                    names[reading.get(one, "id")] for one in each.iterfind("resource_ref")
                ],
                **_attributes(each, names, reading),
            }
            for each in sets
        ]
    return reading.whole(constraint, table)


def _attributes(element: Element, names: Mapping[str, str], reading: Reading) -> Fragment:
    found: Fragment = {}
    has_sets = element.find("resource_set") is not None
    for name, key in _KEYS[element.tag].items():
        if name in element.attrib and (name in _WITH_SETS or not has_sets):
            value = reading.get(element, name)
            is_text = name in {"node", "ticket"}
            found[key] = names[value] if name in _REFERENCES else value if is_text else plain(value)
    reading.mark(element)
    return found


def _location(location: Element, reading: Reading) -> Fragment:
    """Return the keys for a location's pattern and its first rule, which has score and role."""
    found: Fragment = {}
    if pattern := reading.get(location, "rsc-pattern"):
        found["resource"] = f"{PATTERN}{pattern}"
    rule = location.find("rule")
    for each in (location, rule):
        if each is not None and each.get("role") == "Started":
            reading.mark(each, "role")
    if rule is None:
        return found
    found |= {"rule": rule_text(rule, reading), "score": plain(rule.get("score", "INFINITY"))}
    if (role := reading.get(rule, "role", "Started")) != "Started":
        found["role"] = role
        match found["rule"].split():
            case ["#uname", "eq", node]:
                found |= {"rule": None, "node": node}
    return found
