"""Read-only access to Pacemaker, for modules that also read musterd's responses."""

from muster.cluster.programs import pacemaker
from muster_common.pacemaker import crm_mon

TYPE_CHECKING = False  # typing's own constant costs 4 ms of import
if TYPE_CHECKING:
    from xml.etree.ElementTree import Element


def query_status() -> "Element":
    """Return the cluster state with the full fencing history. Raises ClientError."""
    return pacemaker().status(fence_history=True)


def query_cib() -> "Element":
    """Return the CIB. Raises ClientError."""
    return pacemaker().cib()


def idle_members(root: "Element") -> list[str]:
    """Return the names of the members that run no resources: offline, or on standby."""
    return [node.name for node in crm_mon.members(root) if node.standby or not node.online]


def online_nodes(root: "Element") -> list[str]:
    """Return the names of the members and remote nodes that are online."""
    members = (node for node in crm_mon.nodes(root) if node.type == "member")
    return [node.name for node in (*members, *crm_mon.remotes(root)) if node.online]
