"""Writes of operation histories into the CIB's status, which make Pacemaker fence (ADR 91)."""

from collections.abc import Iterable, Mapping
from xml.etree.ElementTree import Element, SubElement

from muster_common.pacemaker import live
from muster_common.pacemaker.placeholder import PLACEHOLDER

_AGENT = {"class": "ocf", "provider": "pacemaker", "type": "Dummy"}
_TRANSITION = "0:0:0:00000000-0000-0000-0000-000000000000"  # its third number is the expected code


def make_placeholder(node: Element) -> Element:
    """Return a node's status with only its placeholder."""
    name = f"{PLACEHOLDER}{node.get('id')}"
    return make_state(node, [make_history({"id": name, **_AGENT}, "start")])


def make_history(resource: Mapping[str, str], action: str) -> Element:
    """Return the history of a resource whose last action has succeeded."""
    name = resource["id"]
    agent = {key: resource[key] for key in _AGENT if key in resource}
    history = Element("lrm_resource", agent, id=name)
    result = {
        **dict.fromkeys(("call-id", "rc-code", "op-status", "interval"), "0"),
        "transition-key": _TRANSITION,
        "transition-magic": f"0:0;{_TRANSITION}",
        "operation_key": f"{name}_{action}_0",
    }
    SubElement(history, "lrm_rsc_op", result, id=f"{name}_last_0", operation=action)
    return history


def make_state(node: Element, histories: list[Element]) -> Element:
    """Return a node's status with these histories."""
    state = Element("node_state", id=node.get("id", ""), uname=node.get("uname", ""))
    SubElement(SubElement(state, "lrm", id=node.get("id", "")), "lrm_resources").extend(histories)
    return state


def merge_if(test: str, states: Iterable[Element]) -> live.Command:
    """Return a write that each copy of the CIB applies only if its status passes an XPath test."""
    status = Element("status")
    status.extend(list(states))
    return live.modify_at(f"/cib/status[{test}]", status)
