"""Reads from crm_mon's output why fences wait, and which of their results no longer count.

A confirmation does not end the attempt that is under way (`fenced_handle_manual_confirmation`).
fence_muster gives that up, as when its target has rejoined, and Pacemaker records a failure.
"""

from collections.abc import Iterable
from xml.etree.ElementTree import Element

from muster_common.model.cluster import PastFence
from muster_common.pacemaker import crm_mon, fallback
from muster_common.pacemaker.attributes import FENCE_WAITS
from muster_common.pacemaker.crm_mon import FenceEvent, parse_timestamp

CONTROLLER = "pacemaker-controld"  # requests the fences that the cluster itself initiates
# Seconds from a fence or a confirmation until a result that is still about the same loss.
_SAME_LOSS = 10.0  # no node can boot and fail again in that time
_LONGEST_ATTEMPT = 120.0  # Pacemaker tries every member, and another agent runs until its timeout


def find_overtaken(root: Element) -> frozenset[FenceEvent]:
    """Return the cluster's attempts that ended after their loss was already settled.

    Such a failure is no fault of fencing, and such a success does not undo a confirmation.
    """
    ended = (e for e in crm_mon.fence_events(root) if e.action != "on" and _end(e))
    found: set[FenceEvent] = set()
    latest: dict[str, FenceEvent] = {}
    # Pacemaker 2.1.5 records whole seconds.
    for event in sorted(ended, key=lambda e: (_end(e), e.client == CONTROLLER, _has_failed(e))):
        before, latest[event.target] = latest.get(event.target), event
        if before is None or _has_failed(before) or event.client != CONTROLLER:
            continue
        delay = _end(event) - _end(before)
        if before.action == "off" and before.client != CONTROLLER:
            is_slow = _has_failed(event) or fallback.is_assumed(root, event)
            is_overtaken = delay <= (_LONGEST_ATTEMPT if is_slow else _SAME_LOSS)
        else:  # Pacemaker may fence a node twice for one loss (ADR 7)
            is_overtaken = _has_failed(event) and delay <= _SAME_LOSS
        if is_overtaken:
            found.add(event)
    return frozenset(found)


def find_last_failures(events: Iterable[FenceEvent]) -> dict[str, PastFence]:
    """Return node name -> its latest fence, if that has failed."""
    ended = (each for each in events if each.completed and each.action != "on")
    latest = {each.target: each for each in sorted(ended, key=_end)}
    return {
        name: PastFence(name, each.completed, each.client)
        for name, each in latest.items()
        if _has_failed(each)
    }


def read_waits(root: Element) -> dict[str, dict[str, str]]:
    """Return target -> member -> why it cannot end a pending fence early."""
    pending = crm_mon.being_fenced(root)  # a reason may outlast its fence
    found = ((name, crm_mon.attribute_values(root, FENCE_WAITS + name)) for name in pending)
    return {target: reasons for target, reasons in found if reasons}


def _end(event: FenceEvent) -> float:
    return parse_timestamp(event.completed)


def _has_failed(event: FenceEvent) -> bool:
    return event.status == "failed"
