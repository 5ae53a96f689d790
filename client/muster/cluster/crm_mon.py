"""Queries Pacemaker directly through crm_mon."""

from muster.cluster.programs import output
from muster.errors import ClientError

COMMAND = ("crm_mon", "--one-shot", "--output-as=xml", "--fence-history=3")

TYPE_CHECKING = False  # typing's own constant costs 4 ms of import
if TYPE_CHECKING:
    from xml.etree.ElementTree import Element


def shown() -> "Element":
    """Return the cluster state with the full fencing history. Raises ClientError."""
    from xml.etree import ElementTree  # lazy import: it takes 10 ms

    try:
        return ElementTree.fromstring(output(*COMMAND))  # noqa: S314 (Pacemaker's own output)
    except ElementTree.ParseError as error:
        raise ClientError(
            "cannot query Pacemaker", why=str(error), fix="sudo crm_mon -1"
        ) from error


def idle(root: "Element") -> list[str]:
    """Return the names of the members that run no resources: offline, or on standby."""
    return [
        node.get("name", "")
        for node in root.iterfind("nodes/node")
        if node.get("type", "member") == "member"
        and (node.get("online"), node.get("standby", "false")) != ("true", "false")
    ]


def online(root: "Element", kind: str) -> dict[str, bool]:
    """Return whether each "member" or "remote" node is online. Guest nodes are resources."""
    return {
        node.get("name", ""): node.get("online") == "true"
        for node in root.iterfind("nodes/node")
        if node.get("type", "member") == kind and node.get("id_as_resource") is None
    }
