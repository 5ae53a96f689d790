"""Whether other nodes could take over a node's services. Pacemaker's own scheduler answers.

The scheduler accounts for standby, constraints, fail counts, promotion scores and unmanaged
resources alike. A hung node's CIB is outdated, so its peers simulate, and announce the verdict.
"""

from xml.etree.ElementTree import Element

from muster_common.model.placement import REMOTE_AGENT
from muster_common.pacemaker import crm_mon
from muster_common.pacemaker.placeholder import has_history
from muster_common.pacemaker.placement import read_placement, service_nodes


def verdict(cib: Element, before: Element | None, after: Element | None, node: str) -> bool | None:
    """Return whether every service of a node would run elsewhere; None if that is unknown.

    Args:
        cib: the input of the simulation.
        before: its `cluster_status`.
        after: that of the result, with `node` down.
        node: the hung node.
    """
    if before is None or after is None:
        return None
    surviving = {name for name, nodes in services(after).items() if nodes - {node}}
    if not has_history(cib, node):
        # The node has hung since before this CIB was loaded, and may run anything.
        return True if services(before).keys() <= surviving and not _unmanaged(before) else None
    own = {name for name, nodes in services(before).items() if node in nodes}
    return own <= surviving and all(node not in one.nodes for one in _unmanaged(before))


def serving_nodes(status: Element) -> set[str]:
    """Return the nodes that run a service or an unmanaged resource, from crm_mon's XML."""
    unmanaged = (one.nodes for one in _unmanaged(status))
    return set().union(*services(status).values(), *unmanaged)


def runs_resources(status: Element, node: str) -> bool:
    """Return True if a node runs anything but fence devices."""
    return any(node in one.nodes for one in _resources(status))


def services(status: Element) -> dict[str, set[str]]:
    """Return `service_nodes`, and the connections to remote nodes, which carry their services."""
    connections = {
        one.id: set(() if one.failed else one.nodes)
        for one in crm_mon.resources(status)
        if one.agent == REMOTE_AGENT and not one.parents and (one.nodes or not one.disabled)
    }
    return service_nodes(read_placement(status).resources) | connections


def _unmanaged(status: Element) -> list[crm_mon.Resource]:
    return [one for one in _resources(status) if not one.managed]


def _resources(status: Element) -> list[crm_mon.Resource]:
    return [one for one in crm_mon.resources(status) if not one.is_fence_device]
