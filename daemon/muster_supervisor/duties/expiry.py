"""Recovers from monitor failures that expired before Pacemaker acted on them.

Pacemaker schedules nothing while an action runs. If that takes longer than `failure-timeout`, it
drops the failure, and the monitor reports only changes: the dead resource stays "Started".
"""

from collections.abc import Iterator, Mapping
from xml.etree.ElementTree import Element

from muster_common.model.reports.supervision import Fault, Remedy, Repair
from muster_common.pacemaker import crm_mon, live
from muster_common.safety import activity
from muster_common.safety.holds import Action
from muster_supervisor import readers
from muster_supervisor.duty import Duty
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation

# (node, resource) -> the call id of a failed monitor that no other action has followed.
Unhandled = Mapping[tuple[str, str], int]

_RECOVERY = {"start", "stop", "promote", "demote", "probe"}


class ExpiryWatch(Duty):
    """Every member follows the failures, because it may be the DC when one expires."""

    name = "expiry"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._unhandled: Unhandled = {}

    def is_due(self, seen: Observation) -> bool:
        """Return True if there is a failure to follow."""
        return seen.status is not None and (
            bool(self._unhandled) or crm_mon.has_failures(seen.status)
        )

    def work(self, seen: Observation) -> None:
        """Have the DC probe a resource again whose failure has expired without a recovery."""
        if seen.status is None:
            return
        host, before = self.host, self._unhandled
        self._unhandled, lost = follow(before, seen.status)
        for node, resource in lost if seen.is_dc else ():
            may_probe = seen.allows(Action.PROBE, activity.of_status(seen.status))
            if not may_probe or resource in readers.unmanaged(seen.status):
                self._unhandled = {**self._unhandled, (node, resource): before[node, resource]}
                continue
            repair = Repair(host.wall(), Fault.FAILURE_EXPIRED, Remedy.REFRESH, (resource, node))
            host.report.record(repair)
            host.output(*live.refresh(resource, node))


def follow(before: Unhandled, status: Element) -> tuple[Unhandled, list[tuple[str, str]]]:
    """Return the failures that await recovery, and those that have vanished without one.

    Args:
        before: the first result of the previous call.
        status: crm_mon's XML, with the history of operations.
    """
    histories = {(each.node, each.resource): each for each in crm_mon.resource_histories(status)}
    listed = dict(_failed_monitors(status))
    # A failure with on-fail=ignore has no fail count, and needs no recovery.
    counted = {key for key, history in histories.items() if history.fail_count}
    known = {**before, **{key: call for key, call in listed.items() if key in counted}}
    unhandled = {
        key: call
        for key, call in known.items()
        if key in histories and 0 < _last_recovery(histories[key]) < call
    }
    lost = sorted(unhandled.keys() - listed.keys())
    return {key: call for key, call in unhandled.items() if key in listed}, lost


def _failed_monitors(status: Element) -> Iterator[tuple[tuple[str, str], int]]:
    for failure in crm_mon.failed_actions(status):
        resource, found, interval = failure.op_key.rpartition("_monitor_")
        if found and interval != "0":
            yield (failure.node, resource), failure.call


def _last_recovery(history: crm_mon.ResourceHistory) -> int:
    """Return the call id of a resource's last start, stop or probe; 0 if one is under way."""
    calls = [one.call for one in history.operations if one.task in _RECOVERY]
    return max(calls) if calls and min(calls) > 0 else 0
