"""The lasting part of a CIB's configuration: what a backup keeps, and a restore may change."""

import hashlib
from collections.abc import Iterator
from xml.etree.ElementTree import Element

from muster_common.pacemaker import runtime

_SETS = frozenset({"cluster_property_set", "instance_attributes", "meta_attributes"})


def is_state_constraint(constraint: Element) -> bool:
    """Return True for a constraint that software sets and removes, such as DRBD's ban."""
    return constraint.get("id", "").startswith(runtime.STATE_BANS)


def digest(cib: Element) -> str:
    """Return a digest that failovers, agents' state, standby and expiring moves do not change."""
    words = (word for each in cib.iterfind("configuration") for word in _describe(each))
    return hashlib.sha256("".join(words).encode()).hexdigest()


def _describe(owner: Element) -> Iterator[str]:
    yield f"({owner.tag} {sorted(owner.items())}"
    for child in owner:
        if child.tag in _SETS:
            kept = [each for each in child if not _is_state(owner, child, each)]
            if kept or "id-ref" in child.attrib:
                yield f"({child.tag} {sorted(child.items())}"
                yield from (word for each in kept for word in _describe(each))
                yield ")"
        elif owner.tag != "constraints" or not (is_state_constraint(child) or _expires(child)):
            yield from _describe(child)
    yield ")"


def _is_state(owner: Element, held: Element, pair: Element) -> bool:
    of_node = owner.tag == "node" and runtime.is_temporary(owner, held, pair)
    return pair.tag == "nvpair" and (of_node or runtime.is_runtime(owner, held, pair))


def _expires(constraint: Element) -> bool:
    is_move = constraint.get("id", "").startswith(runtime.OF_MOVES)
    return is_move and constraint.find(".//date_expression") is not None
