"""Commands that recreate a part of a CIB: with pcs where it has one, otherwise with cibadmin."""

from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster_common.pacemaker.cib_reader import Argv
from muster_common.redaction import command_line, redact_output
from muster_spec.cib.pcs import interval
from muster_spec.cib.resources import agent_of

# These commands are only printed. Without it, pcs rejects much of what the spec cannot express.
FORCE = "--force"
SETS = frozenset({"cluster_property_set", "instance_attributes", "meta_attributes", "utilization"})
_PARTS = {"instance_attributes": "options", "meta_attributes": "meta"}
_DEFAULTS = {
    "rsc_defaults": ("resource", "defaults"),
    "op_defaults": ("resource", "op", "defaults"),
}


def shown(*commands: Argv) -> str:
    """Return commands as one shell line, without secrets."""
    return " && ".join(map(command_line, commands))


def pair(owner: Element, held: Element, nvpair: Element, *, force: bool) -> Argv | None:
    """Return the pcs command that sets an nvpair, None if there is none."""
    words, name = _words({nvpair.get("name", ""): nvpair.get("value", "")}), owner.get("id", "")
    if words is None:
        return None
    forced = (*words, FORCE) if force else words
    match owner.tag, held.tag:
        case "crm_config", _:
            return ("pcs", "property", "set", *forced)
        case "node", _:
            part = "utilization" if held.tag == "utilization" else "attribute"
            return ("pcs", "node", part, owner.get("uname", ""), *words)
        case "primitive", "instance_attributes":
            return ("pcs", _kind(owner), "update", name, *forced)
        case "primitive", "utilization" if _kind(owner) == "resource":
            return ("pcs", "resource", "utilization", name, *words)
        case "primitive", "meta_attributes" if _kind(owner) == "stonith":
            return ("pcs", "stonith", "update", name, "meta", *words)
        case "primitive" | "group" | "clone", "meta_attributes":
            return ("pcs", "resource", "meta", name, *forced)
        case "bundle", "meta_attributes":
            return ("pcs", "resource", "bundle", "update", name, "meta", *words)
        case "alert", _:
            return ("pcs", "alert", "update", name, _PARTS[held.tag], *words)
        case "recipient", _:
            return ("pcs", "alert", "recipient", "update", name, _PARTS[held.tag], *words)
        case section, _ if section in _DEFAULTS and len(owner) == 1:
            return ("pcs", *_DEFAULTS[section], "update", *words)
    return None


def operation(primitive: Element, op: Element, others: Sequence[Element]) -> Argv | None:
    """Return the pcs command for an operation that keeps `others` of the same action."""
    words, kind, name = _operation(op), _kind(primitive), primitive.get("id", "")
    taken = {interval(each.get("name", ""), each.attrib) for each in others}
    if words is None or interval(op.get("name", ""), op.attrib) in taken:
        return None
    if others and kind == "stonith":
        return None  # no spelling works with both pcs 0.10 and 0.12
    start = (kind, "op", "add", name) if others else (kind, "update", name, "op")
    return ("pcs", *start, *words, FORCE)


def element(path: Sequence[Element], found: Element) -> Argv | None:
    """Return the pcs command that creates a whole element, None if there is none.

    Args:
        path: its ancestors, beginning with `<configuration>`.
        found: the element.
    """
    parent, given, name = path[-1], found.attrib, found.get("id", "")
    only = given.keys() if not len(found) else None
    match found.tag:
        case "primitive" if parent.tag in {"resources", "group"}:
            return _primitive(found, ("--group", parent.get("id", "")) * (parent.tag == "group"))
        case "rsc_location" if only == {"id", "rsc", "node", "score"}:
            others = (*path[0].iterfind("resources/template"), *path[0].iterfind("tags/tag"))
            if any(each.get("id") == given["rsc"] for each in others):
                return None  # pcs accepts only a resource
            where = (given["rsc"], given["node"], given["score"])
            return ("pcs", "constraint", "location", "add", FORCE, "--", name, *where)
        case "fencing-level" if only == {"id", "index", "target", "devices"}:
            level = (given["index"], given["target"], *given["devices"].split(","))
            return ("pcs", "stonith", "level", "add", *level, FORCE)
    return None


def _primitive(found: Element, place: Argv) -> Argv | None:
    values = [_only_set(found, tag) for tag in _PARTS]
    operations = [_operation(each) for each in found.iterfind("operations/op")]
    known = {"id", "class", "provider", "type"} >= found.attrib.keys()
    simple = known and all(each.tag in {*_PARTS, "operations"} for each in found)
    # pcs always adds a monitor, and takes no agent name with a slash.
    monitored = found.find("operations/op[@name='monitor']") is not None
    if not (simple and monitored) or "/" in agent_of(found) or None in (*values, *operations):
        return None
    (options, meta), kind = values, _kind(found)
    agent = found.get("type", "") if kind == "stonith" else agent_of(found)
    return (
        *("pcs", kind, "create", found.get("id", ""), agent, *(options or ())),
        *(word for words in operations for word in ("op", *(words or ()))),
        *(("meta", *meta) if meta else ()),
        *(*place, *("--no-default-ops",) * (kind == "resource"), FORCE),
    )


def _only_set(owner: Element, tag: str) -> Argv | None:
    sets = owner.findall(tag)
    if len(sets) > 1 or any(each.tag != "nvpair" for held in sets for each in held):
        return None
    return _words({each.get("name", ""): each.get("value", "") for held in sets for each in held})


def _operation(op: Element) -> Argv | None:
    known = {"interval", "timeout", "role", "on-fail", "start-delay", "enabled", "record-pending"}
    options = {name: value for name, value in op.items() if name not in {"id", "name"}}
    words = _words(options) if options.keys() <= known and not len(op) else None
    return None if words is None else (op.get("name", ""), *words)


def _words(values: Mapping[str, str]) -> Argv | None:
    """Return `name=value` words, None if pcs would read one of them differently."""
    for name, value in values.items():
        if not (name and value and value.isprintable()) or name.startswith("-") or "=" in name:
            return None
    return tuple(f"{name}={value}" for name, value in values.items())


def _kind(primitive: Element) -> str:
    return "stonith" if primitive.get("class") == "stonith" else "resource"


def with_cibadmin(path: Sequence[Element], found: Element) -> Argv:
    """Return the command that adds an element, or attributes to one that exists.

    Args:
        path: its ancestors, beginning with `<configuration>`.
        found: the element, with only the parts to add.
    """
    parent = path[-1]
    if parent.tag == "node":  # its id differs from cluster to cluster
        where = f"//nodes/node[@uname='{parent.get('uname')}']"
        return ("cibadmin", "--create", "--xpath", where, "--xml-text", _text(found))
    for ancestor in reversed(path[1:]):
        name = ancestor.get("id") if ancestor.tag != "operations" else None  # pcs gives it none
        outer = Element(ancestor.tag, {"id": name} if name else {})
        outer.append(found)
        found = outer
    return ("cibadmin", "--modify", "--scope", found.tag, "--xml-text", _text(found))


def _text(found: Element) -> str:
    copy = deepcopy(found)
    for each in copy.iter():
        each.tail = each.text = None
    return redact_output(ElementTree.tostring(copy, encoding="unicode"))


def of_corosync(path: Sequence[Element], name: str) -> Iterator[Argv]:
    """Yield the pcs command that sets an option of corosync.conf, if there is one.

    Args:
        path: the sections around it, as elements.
        name: of the option.
    """
    section = path[-1]
    word = f"{name}={section.get(name)}"
    match [each.tag for each in path]:
        case ["totem"] if name in {"token", "consensus", "token_coefficient"}:
            yield ("pcs", "cluster", "config", "update", "totem", word)
        case ["totem", "interface"] if name.startswith("knet_") or name == "mcastport":
            link = section.get("linknumber", "0")
            yield ("pcs", "cluster", "link", "update", link, "options", word.removeprefix("knet_"))
        case ["quorum"] if name.startswith(("wait_for_all", "last_man_st", "auto_tie_breaker")):
            yield ("pcs", "quorum", "update", word)
        case ["quorum", "device"] if name in {"timeout", "sync_timeout"}:
            yield ("pcs", "quorum", "device", "update", word)
        case ["quorum", "device", "net"] if name in {"host", "algorithm"}:
            both = (f"{key}={section.get(key)}" for key in ("host", "algorithm"))
            yield ("pcs", "quorum", "device", "add", "model", "net", *both, FORCE)
        case ["quorum", "device", "net" | "heuristics" as part]:
            group = "model" if part == "net" else part
            yield ("pcs", "quorum", "device", "update", group, word, FORCE)
