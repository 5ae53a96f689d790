"""The feeder: keeps the terms in its file, by the rules of `muster_common.lease`.

One thread probes and feeds, so whatever blocks the probes also ends the feeding. It never touches
the disk: a second thread watches the configuration, and a child process works on the CIB.
"""

import ctypes
import math
import os
import signal
import subprocess
import threading
import time
from contextlib import suppress

from muster_agent.watchdog.corosync import Connection
from muster_agent.watchdog.device import Device
from muster_agent.watchdog.files import Files, Report
from muster_common import lease, process
from muster_common.host import notify
from muster_common.lease import Feeding, Probe, Ring, Terms
from muster_common.pacemaker import fallback

UNUSED = 3  # exit status of `reconcile`: the fallback is off, and nothing is promised
_RECONCILE = ("/usr/libexec/muster/muster-watchdog", "reconcile")
_FIRST_PAUSE, _LAST_PAUSE = 1.0, 30.0  # seconds before a failed reconciliation is repeated
_MCL_CURRENT_AND_FUTURE = 3
_STACK = 512 * 1024  # bytes, which are locked in memory


class Feeder:
    """Feeds, starves or disarms the watchdog, one turn at a time."""

    def __init__(self, files: Files, corosync: Connection, device: Device) -> None:
        self._files, self._corosync, self._device = files, corosync, device
        self._restarted = files.terms.exists()
        self._exposed, self._exposed_in = False, files.read_report().exposed_in
        self._armed = self._error = ""
        self._unmet: tuple[str, ...] = ()

    def turn(self) -> None:
        """Probe the ring, act on the result, and report it."""
        corosync, began = self._corosync, time.monotonic()
        terms = self._files.read_terms()
        probe = corosync.probe()
        ring = corosync.ring or Ring(0, frozenset(), quorate=False)
        quorum_in = corosync.first_quorum or (ring.number if ring.quorate else 0)
        self._exposed = terms is not None and lease.is_exposed(
            was_exposed=self._exposed,
            saw_quorum=bool(quorum_in),
            restarted=self._restarted,
        )
        self._exposed_in = (self._exposed_in or quorum_in) if self._exposed else 0
        corosync.first_quorum, self._restarted = 0, False
        try:
            if terms is None:
                corosync.fenced.pop(corosync.own_id, None)
                self._disarm()
            else:
                self._feed(terms, probe, began)
            self._error = ""
        except OSError as failed:
            self._error = failed.strerror or str(failed)
        # A node that was assumed to have reset may return without having done so.
        for node in ring.members & corosync.fenced.keys() - {corosync.own_id}:
            corosync.announce_fence(node, corosync.fenced[node])
        report = Report(
            *(began, self._armed, self._exposed, ring.number, corosync.since, self._error),
            exposed_in=self._exposed_in,
        )
        with suppress(OSError):  # a full /run must not reset the node
            self._files.write_report(report)

    def _feed(self, terms: Terms, probe: Probe | None, began: float) -> None:
        fenced_before = self._corosync.fenced.get(self._corosync.own_id, 0)
        doomed = lease.is_doomed(self._exposed_in, fenced_before)
        facts = Feeding(terms, self._exposed, probe, doomed, time.monotonic())
        before, self._unmet = self._unmet, lease.unmet(lease.FEED, facts)
        if not self._unmet:
            self._device.feed(terms.timeout)
            # This process may have been suspended between the decision and the write.
            if (late := time.monotonic() - began - lease.FRESH) > 0:
                self._device.shorten(max(1, terms.timeout - math.ceil(late)))
            if self._armed != (text := fallback.format_terms(terms)):
                self._armed = text
                _log(f"armed with a timeout of {terms.timeout} s")
        elif "not-doomed" in self._unmet and "not-doomed" not in before:
            self._device.shorten(1)  # only once: it is also a feed
        if self._unmet != before:
            _log(f"not feeding; unmet: {', '.join(self._unmet)}" if self._unmet else "feeding")

    def _disarm(self) -> None:
        self._device.disarm()
        if self._armed:
            _log("disarmed")
        self._armed, self._unmet = "", ()


class Reconciler(threading.Thread):
    """Runs `reconcile` whenever its inputs have changed, and again until it succeeds.

    Attributes:
        is_unused: its last result was `UNUSED`, and nothing has changed since.
    """

    def __init__(self, files: Files, corosync: Connection) -> None:
        super().__init__(daemon=True)
        self._files, self._corosync = files, corosync
        self._inputs: object = None
        self._due, self._pause = 0.0, _FIRST_PAUSE
        self.is_unused = False

    def run(self) -> None:
        """Take turns until the feeder ends."""
        while True:
            with suppress(OSError):
                self.turn()
            time.sleep(lease.INTERVAL)

    def turn(self) -> None:
        """Run it if that is due. Raises OSError."""
        if (inputs := self._read_inputs()) != self._inputs:
            self._inputs, self._due, self._pause, self.is_unused = inputs, 0.0, _FIRST_PAUSE, False
        if self._corosync.ring is None or time.monotonic() < self._due:
            return
        status = process.run(_RECONCILE, timeout=None, passthrough=True).returncode
        self.is_unused = status == UNUSED and self._read_inputs() == inputs
        self._due = math.inf if status in {0, UNUSED} else time.monotonic() + self._pause
        self._pause = min(2 * self._pause, _LAST_PAUSE)

    def _read_inputs(self) -> object:
        files, changed = self._files, {}
        for path in (files.paths.cib, files.paths.corosync_conf, files.promise):
            with suppress(OSError):
                changed[path] = path.stat().st_mtime_ns
        return self._corosync.ring, changed


def run(files: Files) -> int:
    """Feed until the fallback is turned off, or until a stop is requested while disarmed."""
    corosync, stop_requests = Connection(), list[int]()
    feeder, reconciler = Feeder(files, corosync, Device(files.paths)), Reconciler(files, corosync)
    signal.signal(signal.SIGTERM, lambda number, _: stop_requests.append(number))
    # Before Python 3.11.5, vfork stops all threads until the program is read from the disk.
    vars(subprocess)["_USE_VFORK"] = False
    threading.stack_size(_STACK)
    reconciler.start()
    _resist_overload()
    notify.send(b"READY=1")
    while True:
        began = time.monotonic()
        may_end = (bool(stop_requests) or reconciler.is_unused) and not files.terms.exists()
        feeder.turn()
        if may_end and not files.terms.exists():
            return 0
        time.sleep(max(0.0, began + lease.INTERVAL - time.monotonic()))


def _resist_overload() -> None:
    """Neither swapping nor busy processors should reset a node that Corosync keeps in the ring."""
    ctypes.CDLL(None).mlockall(_MCL_CURRENT_AND_FUTURE)
    try:
        os.sched_setscheduler(0, os.SCHED_RR | os.SCHED_RESET_ON_FORK, os.sched_param(1))
    except OSError:  # control groups may forbid real-time scheduling
        with suppress(OSError):
            os.setpriority(os.PRIO_PROCESS, 0, -20)


def _log(text: str) -> None:
    # The journal may hang with its disk.
    with suppress(OSError):
        os.set_blocking(1, False)
        os.write(1, f"{text}\n".encode())
