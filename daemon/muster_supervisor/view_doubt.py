"""Tells when Pacemaker's own status on this node cannot confirm muster-watch's view.

A node that resumes after a hang, and was not fenced, still has the CIB from before the hang. It
shows a healthy cluster until the controller has joined the DC again.
"""

from collections.abc import Callable

from muster_common.model.reports.supervision import Fault
from muster_common.pacemaker import live
from muster_supervisor.observation import Observation

_GAP = 20.0  # seconds between two turns that mean that the whole machine was paused
_NEW_MEMBERSHIP = 30.0  # seconds; the controller notices nothing until Corosync has formed one
_JOINING = ("S_PENDING", "S_ELECTION", "S_INTEGRATION", "S_FINALIZE_JOIN")


class ViewDoubt:
    """`output` runs a tool. The controller is asked only after a hang."""

    def __init__(self, output: Callable[..., str]) -> None:
        self._output = output
        self._last_turn: float | None = None
        self._ask_until = 0.0
        self._was_joining = False

    def follow(self, seen: Observation) -> bool:
        """Return True while the node joins, and for one more turn, in which the view follows."""
        is_late = self._last_turn is not None and seen.now - self._last_turn > _GAP
        if is_late or self._was_joining or seen.fault is Fault.COROSYNC_HUNG:
            self._ask_until = seen.now + _NEW_MEMBERSHIP
        self._last_turn, was_joining, self._was_joining = seen.now, self._was_joining, False
        if seen.status is not None and seen.now < self._ask_until:
            answer = self._output(*live.query_controller(seen.own_name))
            self._was_joining = any(f'state="{state}"' in answer for state in _JOINING)
        return was_joining or self._was_joining
