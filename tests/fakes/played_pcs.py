"""Emulates the changes that pcs 0.11.5 makes to a CIB file for muster's commands.

`tests/lab/configuration/test_generated_specs.py` compares it with the real pcs.
"""

from collections.abc import Iterator, Sequence
from xml.etree.ElementTree import Element, SubElement

_SECTIONS = ("op", "meta", "options", "--group", "bundle")
_ROLES = ("Started", "Stopped", "Promoted", "Unpromoted")


def configure(root: Element, words: Sequence[str]) -> None:
    """Change a CIB as pcs does for these arguments.

    Raises:
        AssertionError: the command is not one that muster uses.
    """
    match list(words):
        case ["property", "set", *pairs, "--force"] | ["property", "set", *pairs]:
            set_pairs(_only(_part(root, "crm_config"), "cluster_property_set"), pairs)
        case ["resource", "defaults", "update", *pairs]:
            set_pairs(_only(_part(root, "rsc_defaults"), "meta_attributes"), pairs)
        case ["resource", "op", "defaults", "update", *pairs]:
            set_pairs(_only(_part(root, "op_defaults"), "meta_attributes"), pairs)
        case ["resource" | "stonith" as kind, "create", name, agent, *rest]:
            _create(root, kind, name, agent, [each for each in rest if each != "--no-default-ops"])
        case ["resource", "op", "remove", name, action]:
            operations = _found(root, name).find("operations")
            operations[:] = [each for each in operations if each.get("name") != action]
        case ["resource", "utilization", name, *pairs]:
            set_pairs(_only(_found(root, name), "utilization"), pairs)
        case ["resource", "meta", name, *pairs] | ["resource", "update", name, "meta", *pairs]:
            set_pairs(_only(_found(root, name), "meta_attributes"), pairs)
        case ["resource", "clone", name, *own]:
            _clone(root, name, *own)
        case ["constraint", kind, *rest]:
            _CONSTRAINTS[kind](_part(root, "constraints"), rest)
        case ["alert", "create", name, path, *rest]:
            alert = SubElement(_part(root, "alerts"), "alert", id=_after(name), path=_after(path))
            _sections(alert, rest)
        case ["alert", "recipient", "add", name, value, *rest]:
            [alert] = _part(root, "alerts").findall(f"alert[@id='{name}']")
            _sections(SubElement(alert, "recipient", value=_after(value)), rest)
        case _:
            _configure_more(root, list(words))


def _configure_more(root: Element, words: list[str]) -> None:
    match words:
        case ["stonith", "level", "add", index, target, *devices]:
            level = SubElement(_part(root, "fencing-topology"), "fencing-level", index=index)
            level.set("devices", ",".join(devices))
            _target(level, target)
        case ["acl", kind, "create", name, *rest]:
            _access(_part(root, "acls"), kind, name, rest)
        case ["resource", "defaults", "set", "update", name, "meta", *pairs] | [
            "resource",
            "op",
            "defaults",
            "set",
            "update",
            name,
            "meta",
            *pairs,
        ]:
            [held] = root.findall(f".//meta_attributes[@id='{name}']")
            set_pairs(held, pairs)
        case ["resource", "defaults", "set", "create", *rest]:
            _ruled_set(_part(root, "rsc_defaults"), rest)
        case ["resource", "op", "defaults", "set", "create", *rest]:
            _ruled_set(_part(root, "op_defaults"), rest)
        case ["resource", "bundle", "create", name, *rest]:
            _bundle(SubElement(_part(root, "resources"), "bundle", id=name), rest)
        case ["tag", "create", name, *ids]:
            tag = SubElement(_part(root, "tags"), "tag", id=name)
            for each in ids:
                SubElement(tag, "obj_ref", id=each)
        case _:
            raise AssertionError(f"pcs {words}")


def _bundle(bundle: Element, words: list[str]) -> None:
    """Give a bundle its container, its network and its maps."""
    at = SubElement(bundle, words[1])
    for word in words[2:]:
        match word:
            case "network" | "meta":
                at = _only(bundle, word if word == "network" else "meta_attributes")
            case "port-map":
                at = SubElement(_only(bundle, "network"), "port-mapping")
            case "storage-map":
                at = SubElement(_only(bundle, "storage"), "storage-mapping")
            case _ if at.tag == "meta_attributes":
                set_pairs(at, [word])
            case _:
                at.set(*word.split("=", 1))


def _ruled_set(section: Element, words: list[str]) -> None:
    """Add defaults that hold where a rule of resources and operations says so."""
    held = SubElement(section, "meta_attributes")
    if "rule" not in words:
        held.set("id", f"{section.tag}-meta_attributes")
        set_pairs(held, words[1:])
        return
    start, rule = words.index("meta"), words.index("rule")
    _options(held, words[:start])
    made = SubElement(held, "rule", {"boolean-op": "and", "score": "INFINITY"})
    match words[rule + 1 :]:
        case ["resource", agent]:
            SubElement(made, "rsc_expression", _agent(agent))
        case ["op", name, "and", "resource", agent]:
            SubElement(made, "op_expression", name=name)
            SubElement(made, "rsc_expression", _agent(agent))
        case _:
            raise AssertionError(f"a rule {words}")
    set_pairs(held, words[start + 1 : rule])


def _agent(text: str) -> dict[str, str]:
    """Return the parts of an agent that a rule names."""
    return {k: v for k, v in zip(("class", "provider", "type"), text.split(":"), strict=True) if v}


def _target(level: Element, target: str) -> None:
    kind, _, value = target.rpartition("%")
    if kind == "attrib":
        name, _, wanted = value.partition("=")
        level.attrib |= {"target-attribute": name, "target-value": wanted}
    else:
        level.set("target-pattern" if kind else "target", value)


def _access(acls: Element, kind: str, name: str, words: list[str]) -> None:
    if kind != "role":
        account = SubElement(acls, "acl_target" if kind == "user" else "acl_group", id=name)
        for each in words:
            SubElement(account, "role", id=each)
        return
    role = SubElement(acls, "acl_role", id=name)
    if words and words[0].startswith("description="):
        role.set("description", _after(words.pop(0)))
    for right, by, what in zip(words[::3], words[1::3], words[2::3], strict=True):
        SubElement(role, "acl_permission", {"kind": right, by.replace("id", "reference"): what})


def _part(root: Element, section: str) -> Element:
    return _only(_only(root, "configuration"), section)


def _only(parent: Element, tag: str) -> Element:
    found = parent.find(tag)
    if found is not None:
        return found
    named = {"id": f"{parent.get('id', parent.tag)}-{tag}"} if tag.endswith("attributes") else {}
    return SubElement(parent, tag, named)


def set_pairs(holder: Element, pairs: Sequence[str]) -> None:
    """Apply these `name=value` pairs to a set; an empty value removes a pair."""
    for pair in pairs:
        name, _, value = pair.partition("=")
        for old in holder.findall(f"nvpair[@name='{name}']"):
            holder.remove(old)
        if value:
            SubElement(holder, "nvpair", name=name, value=value)


def _after(pair: str) -> str:
    return pair.partition("=")[2]


def _found(root: Element, name: str) -> Element:
    [found] = [each for each in _part(root, "resources").iter() if each.get("id") == name]
    return found


def _split(words: Sequence[str]) -> Iterator[tuple[str, list[str]]]:
    """Yield each section of a command with its words; what comes first has no name."""
    section: tuple[str, list[str]] = ("", [])
    for word in words:
        if word in _SECTIONS:
            yield section
            section = (word, [])
        else:
            section[1].append(word)
    yield section


def _sections(element: Element, words: Sequence[str]) -> None:
    for section, pairs in _split(words):
        if pairs:
            tag = "meta_attributes" if section == "meta" else "instance_attributes"
            set_pairs(_only(element, tag), pairs)


def _create(root: Element, kind: str, name: str, agent: str, words: Sequence[str]) -> None:
    given = dict(_split(words))
    parts = ["stonith", agent] if kind == "stonith" else agent.split(":")
    if len(parts) == 1:
        parts = ["ocf", "heartbeat", agent]
    keys = ("class", "provider", "type") if len(parts) == 3 else ("class", "type")
    made = Element("primitive", {"id": name, **dict(zip(keys, parts, strict=True))})
    _sections(made, [*given[""], *(["meta", *given["meta"]] if "meta" in given else [])])
    operations = SubElement(made, "operations")
    for word in given.get("op", []):
        if "=" not in word:
            SubElement(operations, "op", name=word)
        elif word.startswith("OCF_CHECK_LEVEL="):
            set_pairs(_only(operations[-1], "instance_attributes"), [word])
        else:
            operations[-1].set(*word.split("=", 1))
    if not any(each.get("name") == "monitor" for each in operations):
        SubElement(operations, "op", name="monitor")
    for each in operations:
        if "interval" not in each.keys():  # noqa: SIM118 - `in` an element means its children
            each.set("interval", "60s" if each.get("name") == "monitor" else "0s")
    around = _found(root, given["bundle"][0]) if "bundle" in given else _part(root, "resources")
    _place(around, made, given.get("--group", []))


def _place(resources: Element, made: Element, named: Sequence[str]) -> None:
    for group in named:
        found = resources.find(f"group[@id='{group}']")
        resources = SubElement(resources, "group", id=group) if found is None else found
    # pcs writes a group's meta attributes after its members.
    place = next((i for i, one in enumerate(resources) if one.tag == "meta_attributes"), None)
    resources.insert(len(resources) if place is None else place, made)


def _clone(root: Element, name: str, own: str = "") -> None:
    resources, cloned = _part(root, "resources"), _found(root, name)
    place = list(resources).index(cloned)
    resources.remove(cloned)
    clone = Element("clone", id=own or f"{name}-clone")
    clone.append(cloned)
    resources.insert(place, clone)


# --- constraints ------------------------------------------------------------------------------


def _options(element: Element, pairs: Sequence[str]) -> None:
    for pair in pairs:
        element.set(*pair.split("=", 1))


def _meant(resource: str) -> dict[str, str]:
    """Return a resource, or a pattern for several, as a location constraint has it."""
    kind, _, pattern = resource.rpartition("%")
    return {"rsc-pattern": pattern} if kind else {"rsc": resource}


def _location(constraints: Element, words: list[str]) -> None:
    if words[0] == "add":
        name, resource, node, score, *options = (each for each in words[1:] if each != "--")
        made = SubElement(constraints, "rsc_location", {**_meant(resource), "id": name})
        made.set("node", node)
        _options(made, [f"score={score}", *options])
        return
    resource, _, *rest = words
    options = [each for each in rest if each.startswith(("constraint-id=", "role=", "score="))]
    given = dict(each.split("=", 1) for each in options)
    discovery = [each for each in rest if each.startswith("resource-discovery=")]
    name = given.pop("constraint-id")
    made = SubElement(constraints, "rsc_location", {**_meant(resource), "id": name})
    _options(made, discovery)
    left = _rule(made, [each for each in rest if each not in {*options, *discovery}], given)
    assert left == []


def _rule(parent: Element, words: list[str], given: dict[str, str]) -> list[str]:
    """Add a rule, as far as the parenthesis that closes it; return what follows."""
    rule, joined = SubElement(parent, "rule", given), "and"
    while words and words[0] != ")":
        match words:
            case ["and" | "or" as joined, *words]:
                pass
            case ["(", *inside]:
                words = _rule(rule, inside, {"score": "0"})
            case ["defined" | "not_defined" as operation, attribute, *words]:
                SubElement(rule, "expression", operation=operation, attribute=attribute)
            case [attribute, operation, value, *words]:
                pair = {"operation": operation, "attribute": attribute}
                SubElement(rule, "expression", pair, value=value)
    if len(rule) > 1:
        rule.set("boolean-op", joined)
    return words[1:]


def _roles(words: Sequence[str], *names: str) -> dict[str, str]:
    """Return resources and their roles, which stand before them, as attributes."""
    found: dict[str, str] = {}
    role, left = "", iter(names)
    for word in words:
        if word in _ROLES:
            role = word
        else:
            name = next(left)
            found |= {name: word} | ({f"{name}-role": role} if role else {})
            role = ""
    return found


def _colocation(constraints: Element, words: list[str]) -> None:
    if words[0] == "set":
        _with_sets(constraints, "rsc_colocation", words)
        return
    named = [each for each in words[1:] if "=" not in each and each != "with"]
    made = SubElement(constraints, "rsc_colocation", _roles(named, "rsc", "with-rsc"))
    _options(made, [each for each in words if "=" in each])


def _order(constraints: Element, words: list[str]) -> None:
    if words[0] == "set":
        _with_sets(constraints, "rsc_order", words)
        return
    first_action, first, _, then_action, then, *options = words
    pairs = {"first": first, "then": then, "first-action": first_action, "then-action": then_action}
    _options(SubElement(constraints, "rsc_order", pairs), options)


def _ticket(constraints: Element, words: list[str]) -> None:
    if words[0] == "set":
        _with_sets(constraints, "rsc_ticket", words)
        return
    named = [each for each in words[2:] if "=" not in each]
    made = SubElement(constraints, "rsc_ticket", _roles(named, "rsc"), ticket=words[1])
    _options(made, [each for each in words[2:] if "=" in each])


def _with_sets(constraints: Element, tag: str, words: list[str]) -> None:
    made = SubElement(constraints, tag)
    place = words.index("setoptions")
    _options(made, words[place + 1 :])
    for word in words[:place]:
        if word == "set":
            SubElement(made, "resource_set")
        elif "=" in word:
            _options(made[-1], [word])
        else:
            SubElement(made[-1], "resource_ref", id=word)


_CONSTRAINTS = {
    "location": _location,
    "colocation": _colocation,
    "order": _order,
    "ticket": _ticket,
}
