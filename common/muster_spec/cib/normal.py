"""Rewrites equivalent CIB syntax into the one form that pcs writes today.

Export and diff both read the normalized copy, so they agree on what an older or hand-written CIB
means. The rules are those of Pacemaker Explained ("Constraints", "Reusing Parts of the
Configuration") and of its scheduler.
"""

import re
from copy import deepcopy
from itertools import count
from xml.etree.ElementTree import Element, SubElement

from muster_common.pacemaker.values import is_true, normalize_role, parse_boolean

_BOOLEANS = ("symmetrical", "require-all", "sequential")
_OF_MASTERS = {"master-max": "promoted-max", "master-node-max": "promoted-node-max"}
_DATE_AND_TIME = re.compile(r"(\S+) +(\d\S*)(?: +(Z|[+-]\S+))?")


def normalized(root: Element) -> Element:
    """Return a copy of a CIB's configuration in normal form, without its status section."""
    copy = Element(root.tag)
    copy.extend(deepcopy(each) for each in root.iterfind("configuration"))
    _expand_references(copy)
    for each in copy.iterfind("configuration/resources/master"):
        _promotable_clone(each)
    for each in copy.iterfind("configuration/resources/bundle/*[@masters]"):
        each.attrib.setdefault("promoted-max", each.attrib.pop("masters"))
    for each in copy.iterfind("configuration/constraints/*"):
        _constraint(each)
    for each in copy.iter("date_expression"):
        for name in {"start", "end"} & each.attrib.keys():
            if parts := _DATE_AND_TIME.fullmatch(each.attrib[name].strip()):
                each.set(name, f"{parts[1]}T{parts[2]}{parts[3] or ''}")
    return copy


def _expand_references(root: Element) -> None:
    """Replace each `id-ref` by a copy of its target, with new ids."""
    pending = [(each, 0) for each in root.iterfind(".//*[@id-ref]")]
    targets = {(each.tag, each.get("id")): each for each in root.iter()} if pending else {}
    for number in count(1):
        if not pending:
            return
        reference, depth = pending.pop(0)
        target = targets.get((reference.tag, reference.get("id-ref")))
        if target is None or depth > 3:  # deeper than set, rule, rule: a cycle
            continue
        copy = deepcopy(target)
        for each in copy.iterfind(".//*[@id]"):
            each.set("id", f"{each.get('id')}-ref{number}")
        del reference.attrib["id-ref"]
        # An nvpair may give the value another name.
        reference.attrib = copy.attrib | {"id": f"{copy.get('id')}-ref{number}"} | reference.attrib
        reference.extend(copy)
        pending += ((each, depth + 1) for each in reference.iterfind(".//*[@id-ref]"))


def _promotable_clone(master: Element) -> None:
    master.tag = "clone"
    for pair in master.findall("meta_attributes/nvpair"):
        pair.set("name", _OF_MASTERS.get(pair.get("name", ""), pair.get("name", "")))
    if master.find("meta_attributes/nvpair[@name='promotable']") is None:
        own = f"{master.get('id')}-promotable"
        held = SubElement(master, "meta_attributes", id=f"{own}-meta")
        SubElement(held, "nvpair", id=own, name="promotable", value="true")


def _constraint(constraint: Element) -> None:
    for each in constraint.iter():
        for name, value in each.items():
            if name.endswith("role"):
                each.set(name, normalize_role(value))
            elif name == "score":
                each.set(name, _score(value))
            elif name in _BOOLEANS and parse_boolean(value) is not None:
                each.set(name, "true" if is_true(value) else "false")
    given = constraint.attrib
    if constraint.tag == "rsc_order":
        if "first-action" in given:
            given.setdefault("then-action", given["first-action"])
        if re.fullmatch(r"\d+|INFINITY", given.get("score", "")):
            given.setdefault("kind", "Optional" if given["score"] == "0" else "Mandatory")
            del given["score"]
    elif constraint.tag == "rsc_colocation":
        given.setdefault("score", "0")
    elif constraint.tag == "rsc_location" and given.get("role") in {"Promoted", "Unpromoted"}:
        _role_in_rule(constraint)


def _role_in_rule(location: Element) -> None:
    """Move a location's role into a rule, the only place where pcs writes it."""
    given, own = location.attrib, location.get("id")
    if {"node", "score"} <= given.keys():
        rule = SubElement(location, "rule", id=f"{own}-rule", score=given.pop("score"))
        rule.set("role", given.pop("role"))
        on_node = {"attribute": "#uname", "operation": "eq", "value": given.pop("node")}
        SubElement(rule, "expression", on_node, id=f"{own}-rule-expr")


def _score(text: str) -> str:
    """Return a score without a plus sign; Pacemaker limits numbers to INFINITY."""
    bare = text.removeprefix("+")
    if re.fullmatch(r"-?\d{7,18}", bare) and abs(int(bare)) > 1_000_000:
        return "-INFINITY" if bare.startswith("-") else "INFINITY"
    return bare
