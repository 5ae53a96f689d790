"""Builds an event from the variables that Pacemaker sets for alert agents.

Source: "Pacemaker Administration", "Writing an Alert Agent".
"""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from xml.etree.ElementTree import Element

from muster_common.messages.cluster.fence_waits import FENCE_CANCELLED
from muster_common.pacemaker import crm_mon
from muster_common.pacemaker.fence_history import CONTROLLER

_PREFIX = "CRM_alert_"
_SHOWN = (
    *("rsc", "task", "desc", "rc", "attribute_name", "attribute_value"),
    *("cluster", "code", "severity", "fix"),  # from muster-monitor
)
OWN_KINDS = ("finding", "resolved", "repair")


@dataclass(frozen=True)
class Event:
    """One event.

    Attributes:
        kind: node, fencing, resource or attribute, or one of `OWN_KINDS`.
        node: the node that it concerns.
        text: a one-sentence summary.
        time: when it happened, as RFC 3339 in UTC.
        details: Pacemaker's other variables, by name.
        id: differs between events, and stays the same when sending is retried.
    """

    kind: str
    node: str
    text: str
    time: str
    details: Mapping[str, str]
    id: str

    @property
    def document(self) -> dict[str, object]:
        """Return the event's payload; chat programs show `text`."""
        return {
            "text": self.text,
            "kind": self.kind,
            "node": self.node,
            "time": self.time,
            **self.details,
        }


def read(variables: Mapping[str, str]) -> Event:
    """Return the event that Pacemaker describes."""
    given = {
        name.removeprefix(_PREFIX): value
        for name, value in variables.items()
        if name.startswith(_PREFIX) and value
    }
    kind, node = given.get("kind", "unknown"), given.get("node", "")
    details = {name: given[name] for name in _SHOWN if name in given}
    epoch = given.get("timestamp_epoch", "")
    at = datetime.fromtimestamp(int(epoch), UTC) if epoch.isdecimal() else datetime.now(UTC)
    time = at.isoformat(timespec="seconds").replace("+00:00", "Z")
    # The variables include microseconds and a sequence number.
    unique = hashlib.sha256(ascii((time, sorted(given.items()))).encode()).hexdigest()
    return Event(kind, node, _text(kind, node, details), time, details, unique)


def is_failed_fence(event: Event) -> bool:
    """Return True if a fence that the cluster itself has requested has failed."""
    what = event.details.get("desc", "")
    is_own = f" for {CONTROLLER}" in what and not what.startswith("Operation on ")
    return event.kind == "fencing" and event.details.get("rc", "0") != "0" and is_own


def explain(failed: Event, status: Element) -> Event:
    """Return a failed fence as cancelled, if crm_mon shows that its node needs none any more."""
    clean = {node.name for node in crm_mon.nodes(status) if not node.unclean}
    if failed.node not in clean:
        return failed
    cancelled = FENCE_CANCELLED(node=failed.node)
    details = {**failed.details, "code": cancelled.code}
    return replace(failed, text=cancelled.sentence, details=details)


def _text(kind: str, node: str, details: Mapping[str, str]) -> str:
    what = details.get("desc", "")
    if kind in OWN_KINDS:
        source = details.get("cluster", "muster")
        label = details.get("severity", kind) if kind == "finding" else kind
        return f"{source}: {what}" if kind == "repair" else f"{source}: {label} on {node}: {what}"
    match kind:
        case "node":
            return f"node {node} is {what}"
        case "fencing":
            return what or f"{node} was fenced"
        case "resource":
            task = f"{details.get('task', 'action')} of {details.get('rsc', 'a resource')}"
            return f"{task} on {node}: {what}"
        case "attribute":
            pair = (details.get(f"attribute_{part}", "") for part in ("name", "value"))
            return f"attribute of {node}: {'='.join(pair)}"
    return f"{kind} on {node}: {what}"
