"""Resolves the nodes that a spec names by FQDN, short name, address or instance id."""

from collections.abc import Callable, Collection
from dataclasses import replace
from typing import Protocol

from muster_common.messages.message import Problems
from muster_common.messages.values import NODE_NAME_UNKNOWN
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.constraints import Location
from muster_spec.spec.sections.nodes import is_host_name, names_a_host


class Node(Protocol):
    """A member or a remote node."""

    @property
    def name(self) -> str:
        """Its name in Pacemaker."""

    @property
    def instance_id(self) -> str:
        """Its instance."""

    @property
    def address(self) -> object:
        """Its private IPv4 address."""


def resolved(spec: Spec, nodes: Collection[Node]) -> Spec:
    """Return the spec with Pacemaker's names for its nodes."""
    return _renamed(spec, lambda _, name: _name_of(name, nodes))


def unknown(spec: Spec, members: Collection[Node], remotes: Collection[Node] = ()) -> Problems:
    """Return a warning for each key that names none of these nodes, and so has no effect.

    Remote nodes are known by their exact names only.
    """
    named: dict[str, str] = {}
    _renamed(resolved(spec, members), named.setdefault)
    known = sorted(node.name for node in (*members, *remotes))
    guests = {each.meta.get("remote-node") for each in spec.resource}
    guests |= {each.id for each in spec.resource if each.agent == "ocf:pacemaker:remote"}
    return tuple(
        NODE_NAME_UNKNOWN(key=key, name=name, nodes=", ".join(known))
        for key, name in named.items()
        if name not in known and name not in guests
    )


def _name_of(written: str, nodes: Collection[Node]) -> str:
    lower = written.lower()
    short = lower.partition(".")[0] if names_a_host(lower) else lower
    found = [
        node.name
        for node in nodes
        if lower in {node.instance_id, str(node.address), node.name.lower().partition(".")[0]}
        or node.name.lower() in {lower, short}
    ]
    return found[0] if len(found) == 1 else written


def _renamed(spec: Spec, rename: Callable[[str, str], str]) -> Spec:
    """Return the spec with `rename(key, name)` applied to each name of a node."""
    constraints = tuple(
        replace(each, node=rename(f"constraint.{index}.node", each.node))
        if isinstance(each, Location) and each.node
        else each
        for index, each in enumerate(spec.constraint)
    )
    nodes = tuple(
        replace(each, name=rename(f"node.{index}.name", each.name)) if each.name else each
        for index, each in enumerate(spec.node)
    )
    levels = tuple(
        replace(each, target=rename(f"fencing.level.{index}.target", each.target))
        if each.target and is_host_name(each.target)
        else each
        for index, each in enumerate(spec.fencing.level)
    )
    if (constraints, nodes, levels) == (spec.constraint, spec.node, spec.fencing.level):
        return spec
    fencing = replace(spec.fencing, level=levels)
    return replace(spec, constraint=constraints, node=nodes, fencing=fencing)
