"""Walks the resources section of a CIB, and reads the values of its elements."""

from collections.abc import Iterator
from xml.etree.ElementTree import Element

from muster_common.model.config_diff import Operation, Part, Place
from muster_common.model.placement import REMOTE_AGENT
from muster_common.pacemaker import cib_reader

_ROOT = "configuration/resources/*"
_ATTRIBUTES = {
    "instance_attributes": Part.OPTION,
    "meta_attributes": Part.META,
    "utilization": Part.UTILIZATION,
}
_CONTAINERS = frozenset({"bundle", "clone", "group"})


def walk(root: Element) -> Iterator[tuple[Element, Element | None]]:
    """Yield every resource at any depth, with the group, clone or bundle that contains it."""

    def below(element: Element, parent: Element | None) -> Iterator[tuple[Element, Element | None]]:
        yield element, parent
        if element.tag in _CONTAINERS:
            for member in members(element):
                yield from below(member, element)

    for child in root.iterfind(_ROOT):
        yield from below(child, None)


def members(container: Element) -> list[Element]:
    """Return the resources directly inside a group, clone or bundle."""
    return [each for each in container if each.tag in {"primitive", "group"}]


def top_level(root: Element) -> Iterator[tuple[Element, Element | None]]:
    """Yield each top-level resource; for a clone of one resource, that resource and its clone."""
    for child in root.iterfind(_ROOT):
        inside = members(child) if child.tag == "clone" else []
        yield (inside[0], child) if len(inside) == 1 else (child, None)


def agent_of(primitive: Element) -> str:
    """Return an agent as the spec names it, such as `ocf:heartbeat:IPaddr2`."""
    parts = (primitive.get(name) for name in ("class", "provider", "type"))
    return ":".join(filter(None, parts))


def primitives(root: Element, kind: str) -> Iterator[tuple[Place, str]]:
    """Yield the values of all primitives of one kind: `resource` or `stonith`."""
    for each, parent in walk(root):
        if each.tag in _CONTAINERS or (each.get("class") == "stonith") != (kind == "stonith"):
            continue
        name, agent = each.get("id", ""), agent_of(each) or each.tag
        if agent == REMOTE_AGENT:
            continue  # a remote node; the spec does not list nodes
        yield Place(kind, name, Part.AGENT), agent
        if parent is not None and parent.tag != "clone":
            yield Place(kind, name, Part(parent.tag)), parent.get("id", "")
        yield from attributes(each, kind)
        yield from _operations(each, kind)


def attributes(element: Element, kind: str = "resource") -> Iterator[tuple[Place, str]]:
    """Yield the options, meta attributes and utilization of a resource."""
    owner = element.get("id", "")
    for path, part in _ATTRIBUTES.items():
        for name, value in cib_reader.pairs(element, path).items():
            yield Place(kind, owner, part, name), value


def _operations(primitive: Element, kind: str) -> Iterator[tuple[Place, str]]:
    owner = primitive.get("id", "")
    for each in primitive.iterfind("operations/op"):
        role = each.get("role", "Started")  # the default role
        operation = Operation(
            each.get("name", ""), role if role != "Started" else "", each.get("interval", "")
        )
        options = {k: v for k, v in each.items() if k not in {"id", "name", "role"}}
        for name, value in (options | cib_reader.pairs(each, "instance_attributes")).items():
            yield Place(kind, owner, Part.OPERATION, name, operation), value
