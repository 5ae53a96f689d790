"""The entry in the CIB's status for a member whose resources are unknown (ADR 91)."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:  # it takes 10 ms to import
    from xml.etree.ElementTree import Element

PLACEHOLDER = "muster-not-joined-"  # with the node's id, that of a resource that does not exist


def path(node: "Element") -> str:
    """Return the path from a node's `node_state` to its placeholder."""
    return f"lrm//lrm_rsc_op[@operation_key='{PLACEHOLDER}{node.get('id')}_start_0']"


def has_history(cib: "Element", name: str) -> bool:
    """Return True if the status knows which resources a node runs."""
    states = (one for one in cib.iterfind("status/node_state") if one.get("uname") == name)
    return any(
        one.find("lrm//lrm_resource") is not None and one.find(path(one)) is None for one in states
    )
