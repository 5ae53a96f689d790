"""The fence device of an adopted cluster that muster's own device replaces."""

from collections.abc import Collection, Iterator, Set
from xml.etree.ElementTree import Element

from muster_common.model.placement import REMOTE_AGENT
from muster_spec.cib import resources
from muster_spec.cib.resources import agent_of
from muster_spec.tables.fencing.fence_agents import EC2_AGENTS
from muster_spec.tables.live import is_instance, targets

_REFERENCES = ("rsc", "with-rsc", "first", "then", "devices", "reference")


def candidates(root: Element) -> Iterator[Element]:
    """Yield the fence devices that are not in a group."""
    return (each for each, _ in resources.top_level(root) if each.get("class") == "stonith")


def predecessor(root: Element, members: Set[str], kept: Collection[str]) -> Element | None:
    """Return the first EC2 device that maps all members, and only nodes, to their instances.

    Args:
        root: the CIB.
        members: their names.
        kept: the ids of devices that stay in any case.
    """
    remote = (each for each in root.iter("primitive") if agent_of(each) == REMOTE_AGENT)
    nodes = {*members, *(each.get("id", "") for each in remote)}
    for each in candidates(root):
        mapped = targets(each)
        covers = members <= mapped.keys() <= nodes and all(map(is_instance, mapped.values()))
        if covers and each.get("type") in EC2_AGENTS and each.get("id") not in kept:
            return each
    return None


def redirect(root: Element, device: Element, name: str) -> list[Element]:
    """Make all references to a device or its clone refer to `name`; return the changed elements."""
    old = {device.get("id", "")}
    old |= {each.get("id", "") for each in root.iter("clone") if device in each}
    changed = []
    for section in ("constraints", "tags", "fencing-topology", "acls"):
        for whole in root.iterfind(f"configuration/{section}/*"):
            for each in whole.iter():
                for key in ("id",) if each.tag in {"obj_ref", "resource_ref"} else _REFERENCES:
                    named = each.get(key, "").split(",")
                    if old.intersection(named):
                        each.set(key, ",".join(name if one in old else one for one in named))
                        changed.append(whole)
    return [*dict.fromkeys(changed)]
