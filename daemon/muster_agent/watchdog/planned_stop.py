"""Announces a stop of Pacemaker, and delays it while it would cost armed members their majority."""

import time
from collections.abc import Callable
from contextlib import suppress
from xml.etree.ElementTree import Element

from muster_agent.watchdog import stop_rules
from muster_agent.watchdog.corosync import Connection
from muster_agent.watchdog.files import Files
from muster_common.corosync import corosync_conf
from muster_common.errors import MusterError
from muster_common.host.runner import Runner
from muster_common.pacemaker import fallback, live
from muster_common.pacemaker.attributes import SAVED_AT, STOPPING

# Stops within this many seconds wait together, so that no resource moves to a node that only waits.
_SIMULTANEOUS = 2.0
_WITHDRAWAL = 60.0  # seconds for the others to withdraw, also across an election of the DC
_TOOL = 10.0  # seconds
_PAUSE = 0.25  # seconds


class PlannedStop:
    """This node's part in the members' planned stops."""

    def __init__(self, files: Files, corosync: Connection, run: Runner) -> None:
        self._files, self._corosync, self._tools = files, corosync, live.Tools(run, _TOOL)

    def observe(self, cib: Element) -> stop_rules.Stops:
        """Return the members' stops. Raises OSError, ValueError."""
        members = frozenset(self._names())
        return stop_rules.read(cib, members, self._corosync.controllers(), self._corosync.feeders())

    def clear(self, cib: Element) -> Element:
        """Remove an announcement that has outlasted a restart of Pacemaker; return the new CIB."""
        if STOPPING not in fallback.transient(cib, self._corosync.own_id):
            return cib
        self._tools.run(live.publish(STOPPING, None))
        return self._tools.cib()

    def wait(self, withdraw: Callable[[Element], None]) -> frozenset[int]:
        """Return once the stop may begin; after a timeout, with the members that are still armed.

        Args:
            withdraw: disarms this node and confirms that, given the CIB.
        """
        corosync, began = self._corosync, time.monotonic()
        stops, has_woken = stop_rules.Stops(), False
        while time.monotonic() - began < _WITHDRAWAL:
            with suppress(MusterError, ConnectionError):
                if not self._affects_watchdogs():
                    return frozenset()
                cib = self._tools.cib()
                stops, own = self.observe(cib), corosync.own_id
                if not stops.can_withdraw:
                    return frozenset()
                # All members see the announcements in one order, so the last one counts them all.
                if own not in stops.announced:
                    self._tools.run(live.publish(STOPPING, "1"))
                elif not stops.awaited:
                    if stops.end_majority or time.monotonic() - began >= _SIMULTANEOUS:
                        return frozenset()
                elif own in stops.awaited:
                    withdraw(cib)
                elif not has_woken:
                    # The feeders watch the CIB's file, which a transient attribute does not change.
                    save_cib(self._tools, self._names().get(own, ""))
                    has_woken = True
            time.sleep(_PAUSE)
        return stops.awaited

    def _names(self) -> dict[int, str]:
        return corosync_conf.names_by_id(self._files.read_conf())

    def _affects_watchdogs(self) -> bool:
        corosync = self._corosync
        if corosync.probe() is None and not corosync.own_id:  # Corosync has gone
            return False
        is_used = self._files.terms.exists() or bool(corosync.feeders() - {corosync.own_id})
        return is_used and corosync.own_id in corosync.controllers()


def save_cib(tools: live.Tools, node: str) -> None:
    """Have every member write its CIB to disk, through a node's attribute. Raises HelperError.

    Pacemaker does that only for a change of the configuration, and not for a new epoch alone.
    """
    tools.run(live.set_attribute(node, SAVED_AT, str(time.time_ns())))
