"""Whether Pacemaker still wants a fence. It begins no transition until that fence has ended."""

import time
from collections.abc import Collection
from xml.etree.ElementTree import Element

from muster_agent import cluster, ocf
from muster_common.errors import AgentError, MusterError
from muster_common.host.runner import Runner
from muster_common.messages.cloud.fence_agent import FENCE_WITHDRAWN
from muster_common.model.placement import NodeCondition
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.fence_history import CONTROLLER

_TOOL = 2.0  # seconds; the fence goes on without an answer
_RECENT = 300.0  # seconds; no request lasts longer


class WithdrawnError(AgentError):
    """Pacemaker no longer wants the fence. That says nothing about the fence device."""


def require(run: Runner, target: str) -> None:
    """Raise WithdrawnError if the cluster's own request has become pointless."""
    try:
        status = live.Tools(run, _TOOL).status(fence_history=True)
    except (MusterError, OSError):
        return
    if is_unclean(status, target):
        return
    ring = cluster.membership()
    if why := explain_withdrawal(status, target, ring.votes if ring else (), time.time()):
        raise WithdrawnError(FENCE_WITHDRAWN(node=target, why=why), ocf.ERR_GENERIC)


def is_unclean(status: Element, target: str) -> bool:
    """Return True if the scheduler needs a fence of this node."""
    return any(each.name == target and each.unclean for each in crm_mon.nodes(status))


def explain_withdrawal(status: Element, target: str, ring: Collection[int], now: float) -> str:
    """Return why a fence is pointless; "" if it is needed, or a person has asked for it. Pure."""
    events = [each for each in crm_mon.fence_events(status) if each.target == target]
    conditions = {each.name: each.condition for each in crm_mon.nodes(status)}
    if {each.client for each in events if each.status == "pending"} != {CONTROLLER}:
        return ""
    if is_unclean(status, target) or target not in conditions:
        return ""
    if conditions[target] is NodeCondition.OFFLINE:
        ends = (crm_mon.parse_timestamp(each.completed) for each in events if each.is_confirmation)
        return "somebody has confirmed it" if any(now - x < _RECENT for x in ends) else ""
    # This node's CIB may not show the loss yet.
    ids = {each.get("id") for each in status.iterfind("nodes/node") if each.get("name") == target}
    is_back = conditions[target] is NodeCondition.ONLINE and not ids.isdisjoint(map(str, ring))
    return "the node has rejoined" if is_back else ""
