"""Chooses the node whose log explains a resource's present state."""

from dataclasses import dataclass
from enum import Enum, auto
from xml.etree.ElementTree import Element

from muster.logs.subject import Subject
from muster_common.pacemaker import crm_mon, failed_actions


class Reason(Enum):
    """Why a node was chosen."""

    RUNS = auto()
    FAILED = auto()
    RAN_LAST = auto()
    NO_TRACE = auto()


@dataclass(frozen=True)
class Location:
    """A node, "" if Pacemaker has no trace of the resource.

    Attributes:
        failures: the resources and nodes of other failures that may matter.
    """

    node: str
    reason: Reason
    failures: tuple[tuple[str, str], ...]


def choose(subject: Subject, status: Element, cib: Element, own_name: str) -> Location:
    """Return the node that runs all of a resource, else that of its latest failure or action."""
    instances = [one for one in crm_mon.resources(status) if one.primitive in subject.primitives]
    # A bundle's primitive runs on a guest node; the log is on the host of its container.
    hosts = {node.name for node in crm_mon.nodes(status) if not node.is_guest}
    active = [one for one in instances if hosts.intersection(one.nodes)]
    active.sort(key=lambda one: (one.role != "Promoted", one.failed, own_name not in one.nodes))
    failures = [failed_actions.key_of(each) for each in failed_actions.read(status) if each.op_key]
    failures = list(dict.fromkeys((name.partition(":")[0], node) for name, node in failures))
    failures.sort(key=lambda key: -_find_latest(cib, (key[0],), only_failures=True).get(key[1], 0))
    own = [key for key in failures if key[0] in subject.primitives and key[1] in hosts]
    is_up = _is_up(instances)
    if own and not is_up:
        node, reason = own[0][1], Reason.FAILED
    elif active:
        node, reason = active[0].nodes[0], Reason.RUNS
    elif latest := _find_latest(cib, subject.primitives, only_failures=False):
        node, reason = max(latest, key=latest.__getitem__), Reason.RAN_LAST
    else:
        node, reason = "", Reason.NO_TRACE
    # A resource that is down may be waiting for another that has failed.
    others = [key for key in (own if is_up else failures) if key not in own or key[1] != node]
    return Location(node, reason, tuple(others))


def _is_up(instances: list[crm_mon.Resource]) -> bool:
    """Return True if each primitive is active somewhere, and promoted if it is promotable."""
    serving = {
        one.primitive
        for one in instances
        if one.nodes and not one.failed
        if one.role == "Promoted" or not any(parent.promotable for parent in one.parents)
    }
    return bool(instances) and serving == {one.primitive for one in instances}


def _find_latest(cib: Element, ids: tuple[str, ...], *, only_failures: bool) -> dict[str, int]:
    """Return node -> the time of its latest recorded action or failure of these primitives."""
    latest: dict[str, int] = {}
    for node in cib.iterfind("status/node_state"):
        times = [
            int(changed)
            for resource in node.iterfind("lrm/lrm_resources/lrm_resource")
            if resource.get("id", "").partition(":")[0] in ids
            for action in resource
            if (changed := action.get("last-rc-change", "")).isdecimal()
            if _counts(action, only_failures=only_failures)
        ]
        if times:
            latest[node.get("uname", "")] = max(times)
    return latest


def _counts(action: Element, *, only_failures: bool) -> bool:
    if action.get("id", "").endswith("_last_failure_0"):
        return True
    return not only_failures and action.get("operation") != "monitor"  # every node has a probe
