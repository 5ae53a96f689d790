"""Placeholders in the CIB's status for members whose resources Pacemaker does not know (ADR 91).

The status is lost when Pacemaker ends on all nodes, while the resources keep running. The next DC
fences a member that it has never seen. But one that it sees in Corosync, and that leaves before it
has joined, counts as cleanly stopped unless its history has an active resource (unpack.c). A
placeholder is such a history. Pacemaker itself deletes it, at the member's join or after its fence.
"""

from collections.abc import Iterable
from xml.etree.ElementTree import Element

from muster_common.pacemaker import cib_reader, live, placeholder
from muster_common.pacemaker.status_writes import (
    make_history,
    make_placeholder,
    make_state,
    merge_if,
)
from muster_common.pacemaker.values import is_false, is_true
from muster_common.safety import activity

_BATCH = 100  # histories in one argument, which Linux limits to 128 KiB
_FENCING = ("stonith-enabled", "fencing-enabled", "startup-fencing")
_STOP_ORPHANS = ("stop-orphan-resources", "stop-removed-resources")


def next_write(cib: Element, *, has_crashed: bool) -> live.Command | None:
    """Return the next command that completes the status, None if nothing is missing.

    Every member applies a write to its own CIB. The path therefore repeats the conditions, and a
    node that is about to join a running cluster changes only its own copy.

    Args:
        cib: this node's copy.
        has_crashed: Pacemaker has ended here without stopping its resources.
    """
    if _is_any_off(cib, _FENCING) or not _primitives(cib):
        return None
    members = [e for e in cib.iterfind("configuration/nodes/node") if e.get("type") != "remote"]
    if unknown := [node for node in members if _is_unknown(cib, node)]:
        tests = (f"not({_state(node)}[lrm or @expected='down'])" for node in unknown)
        return merge_if(" and ".join(tests), map(make_placeholder, unknown))
    # Pacemaker starts nothing beside a pending member, but it does promote a running replica.
    # muster's own agent waits for its primary. For others, a member that is late is fenced.
    may_promote = has_crashed and any(one.get("provider") != "muster" for one in _promotable(cib))
    for node in (each for each in members if _is_waiting(cib, each)):
        test = f"{_state(node)}[not(@join='member')]/{placeholder.path(node)}"
        if missing := _missing_resources(cib, node):
            return merge_if(test, [make_state(node, missing[:_BATCH])])
        if may_promote and cib.find(f"status/{_state(node)}[@expected]") is None:
            return merge_if(test, [Element("node_state", id=node.get("id", ""), expected="member")])
    return None


def is_settled(cib: Element) -> bool:
    """Return True if there is a DC, and every member has joined it or was fenced."""
    nodes = cib.iterfind("configuration/nodes/node")
    return "dc-uuid" in cib.attrib and not any(_is_waiting(cib, node) for node in nodes)


def _is_unknown(cib: Element, node: Element) -> bool:
    state = cib.find(f"status/{_state(node)}")
    return state is None or (state.find("lrm") is None and state.get("expected") != "down")


def _is_waiting(cib: Element, node: Element) -> bool:
    return cib.find(f"status/{_state(node)}/{placeholder.path(node)}") is not None


def _missing_resources(cib: Element, node: Element) -> list[Element]:
    """Return histories of configured resources, for the cases that a placeholder does not cover."""
    # Pacemaker fences neither a node in maintenance, nor for a resource that it does not manage.
    is_exempt = (
        any(each.node == node.get("uname") for each in activity.maintenance(cib))
        or _is_any_off(cib, _STOP_ORPHANS)
        or is_false(cib_reader.defaults(cib).get("is-managed", ""))
    )
    if not is_exempt:
        return []
    promotable = _promotable(cib)
    recorded = {each.get("id") for each in cib.iterfind(f"status/{_state(node)}//lrm_resource")}
    return [
        make_history(each.attrib, "promote" if each in promotable else "start")
        for each in _primitives(cib)
        if each.get("id") not in recorded
    ]


def _primitives(cib: Element) -> list[Element]:
    found = cib.iterfind("configuration/resources//primitive")
    return [each for each in found if each.get("class") != "stonith"]


def _promotable(cib: Element) -> set[Element]:
    return {
        primitive
        for clone in cib.iterfind("configuration/resources/*")
        if clone.tag == "master"
        or is_true(cib_reader.pairs(clone, "meta_attributes").get("promotable", ""))
        for primitive in clone.iter("primitive")
    }


def _is_any_off(cib: Element, names: Iterable[str]) -> bool:
    properties = cib_reader.pairs(cib, cib_reader.PROPERTIES)
    return any(is_false(properties.get(name, "")) for name in names)


def _state(node: Element) -> str:
    return f"node_state[@id='{node.get('id')}']"
