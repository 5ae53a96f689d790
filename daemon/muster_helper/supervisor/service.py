"""The supervisor's loop: observe, decide, report, act.

It runs as root from the start of pacemaker.service until Pacemaker or Corosync is stopped
(PartOf=), so it cannot undo a stop. It takes no input from musterd.
"""

import json
import os
import signal
import socket
import time
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path
from xml.etree.ElementTree import Element

from muster_common import atomic_files
from muster_common.cib import corosync_conf
from muster_common.errors import HelperError
from muster_common.model.supervision import (
    REPORT_FILE,
    Departure,
    Fault,
    Link,
    Remedy,
    Repair,
    Supervision,
)
from muster_helper.rejoin_delay import given_up_after
from muster_helper.supervisor import expiry, liveness, readers, rules
from muster_helper.supervisor.announcer import Announcer
from muster_helper.supervisor.rules import Memory, Observation, Options, Placement, Ring, Signal
from muster_helper.system.paths import Paths
from muster_helper.system.subprocesses import Children
from muster_helper.system.systemd import CLUSTER, COROSYNC, PACEMAKER

EVERY = 10.0  # seconds from one observation to the next
ANSWER = 5.0  # seconds for a daemon or a tool to respond
RECENT = 30.0  # seconds until every peer has announced a change of the CIB
LAG = 15.0  # seconds; crm_mon itself delays a change by two
NOTICE = 1.5  # seconds for musterd to log a kill; this node may be fenced for it
KEPT = 16  # repairs in the report
WATCH = ("muster-watch.service", ("crm_mon",))
VIEW_FILE = "/run/muster-watch/crm_mon.xml"
MEMORY_FILE = "/run/muster-supervisor/memory.json"
RECORD_FILE = "/var/lib/musterd/record.json"  # only a node of one of muster's clusters has it
TARGETS = {
    Fault.PACEMAKER_HUNG: (PACEMAKER, tuple(liveness.PACEMAKER)),
    Fault.COROSYNC_HUNG: (COROSYNC, tuple(liveness.COROSYNC)),
    Fault.VIEW_STALE: WATCH,
}


class Supervisor:
    """Supervises the cluster stack of this node."""

    def __init__(self, paths: Paths, announcer: Announcer) -> None:
        self._paths, self._announcer, self._run = paths, announcer, Children()
        self._memory, self._repairs = recall(paths.below(MEMORY_FILE))
        self._names: dict[int, str] = {}
        self._ring: Ring | None = None
        self._departures: dict[str, Departure] = {}
        self._placement: Placement | None = None
        self._down: dict[tuple[int, int], float] = {}  # links to connected nodes, and since when
        self._options: tuple[int, Options] | None = None  # with their file's mtime
        self._doubted: tuple[bytes, float] | None = None  # an outdated view, and since when
        self._unhandled: expiry.Unhandled = {}
        self._reported: Supervision | None = None
        self._report(Supervision(repairs=self._repairs))

    def turn(self) -> None:
        """Observe the node once and perform any action that is due."""
        seen = self._observe()
        decision = rules.decide(self._memory, seen)
        self._memory, self._announcer.group = decision.memory, decision.signal or ""
        own_id = seen.ring.own_id if seen.ring is not None else None
        hung = (node for node, said in seen.signals.items() if said is Signal.HUNG)
        report = Supervision(
            fault=decision.fault,
            parts=seen.parts if decision.fault else (),
            hold=decision.hold,
            hung_peers=tuple(sorted(self._name(node) for node in hung if node != own_id)),
            departures=dict(self._departures),
            repairs=self._repairs,
            links=self._reported.links if self._reported is not None else (),
            votes=(seen.ring.total, seen.ring.quorum) if seen.ring is not None else None,
        )
        self._report(report)  # before the links are read: musterd waits for departures
        report = replace(report, links=self._read_links() if seen.ring is not None else ())
        self._report(report)
        if decision.fault is not None and decision.remedy is not None:
            self._repair(report, Repair(time.time(), decision.fault, decision.remedy, seen.parts))
        elif seen.fault is None:
            status = readers.xml(self._output("crm_mon", "--output-as=xml"))
            if self._is_view_stale(status):
                self._repair(report, Repair(time.time(), Fault.VIEW_STALE, Remedy.KILL, WATCH[1]))
            if status is not None and status.find("nodes") is not None:
                self._refresh_expired(report, seen, status)

    def _refresh_expired(self, report: Supervision, seen: Observation, status: Element) -> None:
        """Have the DC probe a resource again whose failure has expired without a recovery."""
        self._unhandled, lost = expiry.follow(self._unhandled, status)
        dc = self._placement.dc if self._placement is not None else None
        is_dc = seen.ring is not None and seen.ring.own_id == dc
        for node, resource in lost if is_dc and seen.managed else ():
            repair = Repair(time.time(), Fault.FAILURE_EXPIRED, Remedy.REFRESH, (resource, node))
            self._repair(report, repair)

    def _observe(self) -> Observation:
        began = time.monotonic()
        silent = liveness.unresponsive(liveness.PACEMAKER | liveness.COROSYNC, ANSWER)
        fault, parts = None, tuple[str, ...]()
        if silent:
            units = self._output("systemctl", "show", readers.UNIT_PROPERTIES, *CLUSTER)
            fault, parts = readers.fault(silent, units)
        signals = {}
        if "corosync" in silent:
            self._ring = None
        else:
            if silent or self._ring is None or self._announcer.changed.is_set():
                self._read_ring()
            signals = readers.signals(self._output("corosync-cpgtool", "-e"))
        found = liveness.processes(*TARGETS[fault]) if fault in TARGETS else ()
        return Observation(
            at=began,
            now=time.monotonic(),
            fault=fault,
            parts=parts,
            suspended=any(process.suspended for process in found),
            managed=self._paths.below(RECORD_FILE).exists() and self._paths.corosync_conf.exists(),
            options=self._read_options(),
            ring=self._ring,
            signals=signals,
            placement=self._placement,
        )

    def _read_ring(self) -> None:
        self._announcer.changed.clear()
        ring = readers.ring(self._output("corosync-quorumtool", "-s"))
        before, self._ring = self._ring, ring
        try:
            text = self._paths.corosync_conf.read_text(encoding="utf-8")
            silence = given_up_after(text)
            self._names = corosync_conf.names_by_id(corosync_conf.parse(text))
        except (OSError, ValueError):
            return  # Corosync keeps its loaded configuration; use ids instead of names
        for node in self._ring.votes if self._ring is not None else ():
            self._departures.pop(self._name(node), None)
        if before is not None and self._ring is not None:
            noticed = self._announcer.changed_at
            for node in before.votes.keys() - self._ring.votes.keys():
                self._departures[self._name(node)] = Departure(noticed, noticed - silence)

    def _read_links(self) -> tuple[Link, ...]:
        """Return the links. Those of a node that has just connected get time to follow."""
        found, now = readers.links(self._output("corosync-cfgtool", "-s")), time.monotonic()
        reached = {node for (_, node), up in found.items() if up}
        down = (key for key, up in found.items() if not up and key[1] in reached)
        self._down = {key: self._down.get(key, now) for key in down}
        recent = {key for key, since in self._down.items() if now - since < ANSWER}
        return tuple(
            Link(link, self._name(node), up or (link, node) in recent)
            for (link, node), up in found.items()
        )

    def _name(self, node: int) -> str:
        return self._names.get(node, f"node {node}")

    def _read_options(self) -> Options:
        try:
            written = self._paths.cib.stat().st_mtime_ns
            if self._options is None or self._options[0] != written:
                cib = readers.xml(self._paths.cib.read_bytes())
                self._options = written, readers.options(cib, recent=False)
        except FileNotFoundError:
            return Options()  # Pacemaker has never run here
        except OSError:
            return readers.options(None, recent=True)
        return replace(self._options[1], recent=time.time() - written / 1e9 < RECENT)

    def _is_view_stale(self, status: Element | None) -> bool:
        """Return True if muster-watch has been behind Pacemaker's status for `LAG` seconds."""
        doubted, self._doubted = self._doubted, None
        if status is None or status.find("nodes") is None or self._ring is None:
            return False
        ids = {name: node for node, name in self._names.items()}
        self._placement = readers.placement(status, ids, self._name(self._ring.own_id))
        watchers = list(liveness.processes(*WATCH))
        view = b""
        with suppress(OSError):
            view = self._paths.below(VIEW_FILE).read_bytes()
        current = readers.outline(readers.xml(view)) == readers.outline(status)
        if not watchers or (current and not any(one.suspended for one in watchers)):
            return False
        since = doubted[1] if doubted is not None and doubted[0] == view else time.monotonic()
        if time.monotonic() - since >= LAG:
            return True
        self._doubted = view, since
        return False

    def _repair(self, report: Supervision, repair: Repair) -> None:
        print(f"{repair.fault} ({', '.join(repair.parts)}): {repair.remedy}", flush=True)
        self._repairs = (*self._repairs, repair)[-KEPT:]
        # A restart of Pacemaker restarts this unit too.
        with suppress(OSError):
            remember(self._paths.below(MEMORY_FILE), self._memory, self._repairs)
        self._report(replace(report, repairs=self._repairs))
        if repair.remedy is Remedy.START:
            self._output("systemctl", "reset-failed", *CLUSTER)
            # A stop that was just requested takes precedence.
            self._output("systemctl", "start", "--no-block", "--job-mode=fail", *CLUSTER)
        elif repair.remedy is Remedy.REFRESH:
            resource, node = repair.parts
            self._output("crm_resource", "--refresh", f"--resource={resource}", f"--node={node}")
        elif repair.remedy is Remedy.RESUME:
            liveness.send(*TARGETS[repair.fault], signal.SIGCONT)
        elif repair.remedy is Remedy.KILL_FENCER:
            liveness.send(PACEMAKER, (rules.FENCER,), signal.SIGKILL)
        else:
            time.sleep(NOTICE)
            liveness.send(*TARGETS[repair.fault], signal.SIGKILL)

    def _report(self, report: Supervision) -> None:
        if report != self._reported:
            with suppress(OSError):  # /run is full: continue recovery, and retry next time
                content = json.dumps(asdict(report)).encode()
                atomic_files.replace(self._paths.below(REPORT_FILE), content, 0o644)
                self._reported = report

    def _output(self, *words: str) -> str:
        """Return a tool's output, "" if it hangs. The exit code is ignored: 2 is "not quorate"."""
        try:
            return self._run(words, timeout=ANSWER).out
        except HelperError:
            return ""


def remember(path: Path, memory: Memory, repairs: tuple[Repair, ...]) -> None:
    """Persist the pauses and repairs across supervisor restarts. Raises OSError."""
    pauses = memory.attempts, memory.not_before, memory.restarted
    kept = {"pauses": pauses, "repairs": [asdict(repair) for repair in repairs]}
    atomic_files.replace(path, json.dumps(kept).encode(), 0o600)


def recall(path: Path) -> tuple[Memory, tuple[Repair, ...]]:
    """Return the state saved by `remember`, or the initial state."""
    now = time.monotonic()
    try:
        kept = json.loads(path.read_bytes())
        attempts, not_before, restarted = kept["pauses"]
        repairs = tuple(
            Repair(one["at"], Fault(one["fault"]), Remedy(one["remedy"]), tuple(one["parts"]))
            for one in kept["repairs"]
        )
    except (OSError, ValueError, KeyError, TypeError):
        return Memory(since=now), ()
    return Memory(since=now, attempts=attempts, not_before=not_before, restarted=restarted), repairs


def _feed_watchdog() -> None:
    """Send a watchdog keep-alive to systemd (sd_notify(3))."""
    address = os.environ.get("NOTIFY_SOCKET", "")
    with suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        notify.sendto(b"WATCHDOG=1", address.replace("@", "\0", 1))


def main() -> None:
    """Supervise until systemd ends this process."""
    announcer = Announcer()
    announcer.start()
    supervisor = Supervisor(Paths(), announcer)
    while True:
        began = time.monotonic()
        _feed_watchdog()
        supervisor.turn()
        time.sleep(0.2)  # bounds the rate while the membership flaps
        announcer.changed.wait(max(0.0, began + EVERY - time.monotonic()))
