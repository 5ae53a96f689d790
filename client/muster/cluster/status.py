"""Queries Pacemaker directly through crm_mon."""

from muster.cluster.programs import SECONDS, output
from muster.errors import ClientError
from muster_common.pacemaker import crm_mon

COMMAND = ("crm_mon", "--one-shot", "--output-as=xml", "--fence-history=3")

TYPE_CHECKING = False  # typing's own constant costs 4 ms of import
if TYPE_CHECKING:
    from xml.etree.ElementTree import Element


def query_status(seconds: float = SECONDS) -> "Element":
    """Return the cluster state with the full fencing history. Raises ClientError."""
    from xml.etree import ElementTree  # lazy import: it takes 10 ms

    document = output(*COMMAND, seconds=seconds)
    try:
        return ElementTree.fromstring(document)  # noqa: S314 (Pacemaker's own output)
    except ElementTree.ParseError as error:
        raise ClientError(
            "cannot query Pacemaker", why=str(error), fix="sudo crm_mon -1"
        ) from error


def idle_members(root: "Element") -> list[str]:
    """Return the names of the members that run no resources: offline, or on standby."""
    return [node.name for node in crm_mon.members(root) if node.standby or not node.online]


def online_nodes(root: "Element") -> list[str]:
    """Return the names of the members and remote nodes that are online."""
    members = (node for node in crm_mon.nodes(root) if node.type == "member")
    return [node.name for node in (*members, *crm_mon.remotes(root)) if node.online]
