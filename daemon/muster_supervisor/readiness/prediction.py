"""Asks the scheduler which of a node's services are left without a successor by a fault.

It simulates the node's loss twice, with and without the other nodes' faults. A service that would
stop either way has no successor on purpose: it is pinned, or the other nodes are in standby.
"""

from collections.abc import Iterable, Iterator
from copy import deepcopy
from xml.etree.ElementTree import Element, SubElement, tostring

from muster_common.model.reports import unit_reports
from muster_common.model.reports.readiness import MANUAL_BAN, Lack
from muster_common.model.reports.unit_reports import Report
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import BAN_PREFIX, LACKS
from muster_supervisor import successor

_TEMPORARY_BANS = (MANUAL_BAN, BAN_PREFIX)
_FAULT_ATTRIBUTES = ("fail-count-", "last-failure-", "#health")
_NOT_INSTALLED = frozenset({"2", "5"})  # results of a probe that Pacemaker lists as no failure
_WORKING = frozenset({"0", "7", "8", "193"})  # running, stopped, promoted and pending


def faults(status: Element, node: str) -> frozenset[object]:
    """Return what keeps resources off the other nodes, and is no error by itself."""
    failed = {each.node for each in crm_mon.failed_actions(status)}
    found: set[tuple[str, object]] = {
        *((each.node, each) for each in lacks(status)),
        *((b.node, b.id) for b in crm_mon.bans(status) if b.id.startswith(_TEMPORARY_BANS)),
        *((each.name, each.health) for each in crm_mon.nodes(status) if each.health != "green"),
        *(
            (each.node, (each.resource, each.fail_count))
            for each in crm_mon.resource_histories(status)
            if each.fail_count and each.node not in failed
        ),
    }
    return frozenset(each for each in found if each[0] != node)


def lacks(status: Element) -> list[Report]:
    """Return what the nodes report that they lack for a resource."""
    reports = unit_reports.parse_values(crm_mon.attribute_values(status, LACKS))
    return [each for each in reports if each.unit]


def failed_probes(status: Element, node: str) -> Iterator[Report]:
    """Yield the resources that Pacemaker keeps off a node until it probes them again."""
    for each in crm_mon.resource_histories(status):
        last = max(each.operations, key=lambda operation: operation.call, default=None)
        if each.node == node and last and last.task == "probe" and last.rc in _NOT_INSTALLED:
            yield Report(Lack.PROBE, each.resource.partition(":")[0])


def stranded(tools: live.Tools, cib: Element, status: Element, node: str) -> list[str]:
    """Return the node's services that lack a successor because of faults. Raises HelperError."""
    own = {name for name, nodes in successor.services(status).items() if node in nodes}
    others = [each for each in lacks(status) if each.node != node]
    lost = own - _surviving(tools, _with_bans(cib, others), node)
    return sorted(lost & _surviving(tools, _without_faults(cib, node), node)) if lost else []


def _surviving(tools: live.Tools, cib: Element, node: str) -> set[str]:
    after = tools.status_of(tools.after_loss(tostring(cib), down=[node], up=()))
    shown = after.find("cluster_status")
    services = successor.services(shown if shown is not None else after)
    return {name for name, nodes in services.items() if nodes - {node}}


def _with_bans(cib: Element, reports: Iterable[Report]) -> Element:
    """Return a CIB in which no resource starts where it would fail."""
    cib = deepcopy(cib)
    # A constraint on a cloned primitive must name the clone.
    targets = {
        each.get("id"): (each if top.tag in {"primitive", "group"} else top).get("id", "")
        for top in cib.iterfind("configuration/resources/*")
        for each in top.iter("primitive")
    }
    for constraints in cib.iterfind("configuration/constraints"):
        for number, each in enumerate(one for one in reports if one.unit in targets):
            where = {"rsc": targets[each.unit], "node": each.node, "score": "-INFINITY"}
            SubElement(constraints, "rsc_location", where, id=f"{LACKS}-{number}")
    return cib


def _without_faults(cib: Element, node: str) -> Element:
    cib = deepcopy(cib)
    for constraints in cib.iterfind("configuration/constraints"):
        constraints[:] = [c for c in constraints if not c.get("id", "").startswith(_TEMPORARY_BANS)]
    others = (*cib.iterfind("status/node_state"), *cib.iterfind("configuration/nodes/node"))
    for other in (each for each in others if each.get("uname") != node):
        for pairs in other.iterfind(".//instance_attributes"):
            pairs[:] = [p for p in pairs if not p.get("name", "").startswith(_FAULT_ATTRIBUTES)]
        for history in other.iterfind("lrm/lrm_resources"):
            history[:] = [
                each for each in history if all(op.get("rc-code") in _WORKING for op in each)
            ]
    return cib
