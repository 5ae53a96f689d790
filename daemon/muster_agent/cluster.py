"""Queries the local cluster, since Pacemaker passes little to its agents."""

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from muster_agent import ocf
from muster_common import process
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import FENCE_ERROR, FENCE_HOLD, LACKS, PROBING

if TYPE_CHECKING:
    from xml.etree.ElementTree import Element

    from muster_common.corosync.quorumtool import Membership

TOOLS = "/usr/sbin"
_TIMEOUT = 5.0  # seconds


def disabled() -> bool:
    """Return whether the resource or its group is disabled (target-role Stopped).

    After a node's departure, a standby or a failure, the address is left for the next start.
    """
    query = live.query_meta_attribute(ocf.resource(), "target-role")
    return _run(*query).strip().lower() == "stopped"


def last_candidate() -> bool:
    """Return True if every other node is unavailable, or has failed to start the resource."""
    return (root := _status()) is not None and _list_candidates(root, [ocf.resource()]) == {_node()}


def other_candidates(primitives: Collection[str]) -> set[str]:
    """Return the other nodes that no ban, failed start or lack keeps from any of the primitives."""
    from muster_common.model.reports import unit_reports
    from muster_common.pacemaker import crm_mon

    if (root := _status()) is None:
        return set()
    lacks = unit_reports.parse_values(crm_mon.attribute_values(root, LACKS))
    resources = (each for each in crm_mon.resources(root) if each.id in primitives)
    names = {*primitives, *(parent.id for each in resources for parent in each.parents)}
    banned = {each.node for each in crm_mon.bans(root) if each.is_total and each.resource in names}
    lacking = {each.node for each in lacks if each.unit in names}
    return _list_candidates(root, primitives) - {_node()} - banned - lacking


def _list_candidates(root: "Element", primitives: Collection[str]) -> set[str]:
    # Imported here: only a failed start needs them.
    from muster_common.pacemaker import crm_mon, failed_actions

    available = {
        node.name
        for node in crm_mon.nodes(root)
        if node.online and not (node.standby or node.maintenance or node.unclean or node.shutdown)
    }
    starts = {f"{name}_start_0" for name in primitives}
    failed = {each.node for each in failed_actions.read(root) if each.op_key in starts}
    return available - failed


def is_managed(resource: str) -> bool | None:
    """Return False if a resource is unmanaged or in maintenance, None if that is unknown."""
    from muster_common.pacemaker import crm_mon

    root = _status()
    resources = crm_mon.resources(root) if root is not None else ()
    return next((each.managed for each in resources if each.primitive == resource), None)


def require_no_fence_hold() -> None:
    """Raise AgentError if a lost node may still run the resource, although Pacemaker starts it.

    pcs has then undone the hold (ADR 94). It is written back, or Pacemaker would try each node.
    """
    if FENCE_HOLD not in _run(*live.query_ticket_states()):
        return
    from xml.etree import ElementTree

    from muster_common.errors import AgentError
    from muster_common.messages.cluster.fence_holds import HELD
    from muster_common.safety import fence_holds

    try:
        cib = ElementTree.fromstring(_run(*live.query_cib(local=True)))  # noqa: S314 - root's
    except ElementTree.ParseError:
        raise AgentError(HELD(resources=ocf.resource(), node="a node"), ocf.ERR_GENERIC) from None
    if node := fence_holds.list_held(cib).get(ocf.resource().partition(":")[0]):
        for copy in fence_holds.list_reverted(cib)[:1]:  # it raises the epoch that another needs
            _run(*fence_holds.restore(cib, copy))
        raise AgentError(HELD(resources=ocf.resource(), node=node), ocf.ERR_GENERIC)


def publish(attribute: str, value: str) -> None:
    """Set a transient attribute of this node, if Pacemaker accepts it within a second."""
    _run(*live.publish(attribute, value), timeout=1)


def fail() -> None:
    """Report the resource as failed on this node, so that Pacemaker restarts it."""
    _run(*live.fail(ocf.resource(), _node()))


@contextmanager
def rescheduling() -> Iterator[None]:
    """Make Pacemaker reschedule after the current action, by changing a node attribute."""
    name = PROBING + ocf.resource()
    _run(*live.publish(name, "1"))
    try:
        yield
    finally:
        _run(*live.publish(name, None))


def membership() -> "Membership | None":
    """Return Corosync's membership, None if it does not respond."""
    from muster_common.corosync import quorumtool  # lazy imports: the address agent needs neither

    return quorumtool.parse(_run(*quorumtool.COMMAND))


def report_fence_error(target: str, error: str) -> None:
    """Tell all nodes why this one cannot fence a node; "" withdraws the report."""
    _run(*live.publish(FENCE_ERROR + target, error or None))


def _status() -> "Element | None":
    from xml.etree import ElementTree

    try:
        return ElementTree.fromstring(_run(*live.query_status()))  # noqa: S314 - root's
    except ElementTree.ParseError:
        return None


def _node() -> str:
    return ocf.parameter("CRM_meta_on_node")


def _run(tool: str, *arguments: str, timeout: float = _TIMEOUT) -> str:
    """Return a tool's output, "" if it is missing or hangs."""
    try:
        return process.run([f"{TOOLS}/{tool}", *arguments], timeout=timeout).stdout
    except OSError:
        return ""
