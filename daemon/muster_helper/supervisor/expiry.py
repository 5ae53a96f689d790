"""Finds monitor failures that expired before Pacemaker acted on them.

Pacemaker schedules nothing while an action runs. If that takes longer than `failure-timeout`, it
drops the failure, and the monitor reports only changes: the dead resource stays "Started".
"""

from collections.abc import Iterator, Mapping
from xml.etree.ElementTree import Element

# (node, resource) -> the call id of a failed monitor that no other action has followed.
Unhandled = Mapping[tuple[str, str], int]

_RECOVERY = {"start", "stop", "promote", "demote", "probe"}


def follow(before: Unhandled, status: Element) -> tuple[Unhandled, list[tuple[str, str]]]:
    """Return the failures that await recovery, and those that have vanished without one.

    Args:
        before: the first result of the previous call.
        status: crm_mon's XML, with the history of operations.
    """
    histories = {
        (node.get("name", ""), one.get("id", "")): one
        for node in status.iterfind("node_history/node")
        for one in node.iterfind("resource_history")
    }
    listed = dict(_failed_monitors(status))
    # A failure with on-fail=ignore has no fail count, and needs no recovery.
    counted = {key for key, history in histories.items() if history.get("fail-count")}
    known = {**before, **{key: call for key, call in listed.items() if key in counted}}
    unhandled = {
        key: call
        for key, call in known.items()
        if key in histories and 0 < _last_recovery(histories[key]) < call
    }
    lost = sorted(unhandled.keys() - listed.keys())
    return {key: call for key, call in unhandled.items() if key in listed}, lost


def _failed_monitors(status: Element) -> Iterator[tuple[tuple[str, str], int]]:
    for failure in status.iterfind("failures/failure"):
        resource, found, interval = failure.get("op_key", "").rpartition("_monitor_")
        if found and interval != "0":
            yield (failure.get("node", ""), resource), _call(failure)


def _last_recovery(history: Element) -> int:
    """Return the call id of a resource's last start, stop or probe; 0 if one is under way."""
    calls = [_call(one) for one in history if one.get("task") in _RECOVERY]
    return max(calls) if calls and min(calls) > 0 else 0


def _call(operation: Element) -> int:
    text = operation.get("call", "")
    return int(text) if text.isdecimal() else 0
