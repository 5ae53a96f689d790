"""The supervisor's loop: observe, decide, report, act.

It runs as root from the start of pacemaker.service until Pacemaker or Corosync is stopped
(PartOf=), so it cannot undo a stop. It takes no input from musterd.
"""

import json
import os
import signal
import sys
import time
from contextlib import suppress
from dataclasses import asdict, replace
from xml.etree.ElementTree import Element

from muster_common import atomic_files, patience
from muster_common.corosync import corosync_conf
from muster_common.errors import HelperError
from muster_common.host import cluster_mark, notify, time_scale
from muster_common.host.paths import Paths
from muster_common.host.runner import HardenedRunner, Runner
from muster_common.host.systemd import CLUSTER, COROSYNC, PACEMAKER
from muster_common.model.supervision import (
    REPORT_FILE,
    Departure,
    Fault,
    Link,
    Remedy,
    Repair,
    Supervision,
)
from muster_common.pacemaker import crm_mon
from muster_common.paths import CRM_MON_FILE
from muster_supervisor import expiry, liveness, own_fence, readers, rules, successor, watchdog
from muster_supervisor.addresses.thread import AddressWatch
from muster_supervisor.announcer import Announcer
from muster_supervisor.backups import BackupWatch, Role
from muster_supervisor.drill_kill import DrillKill
from muster_supervisor.rejoin_delay import given_up_after
from muster_supervisor.retry.retrier import Retrier
from muster_supervisor.rules import Decision, Observation, Options, Placement, Ring, Signal
from muster_supervisor.store import Store
from muster_supervisor.takeover import Takeover
from muster_supervisor.units.watch import UnitWatch

ALERT = 3.0  # seconds between turns while a peer hangs: its kill depends on this node's verdict
ANSWER = 5.0  # seconds for a daemon or a tool to respond
RECENT = 30.0  # seconds until every peer has announced a change of the CIB
LAG = 15.0  # seconds; crm_mon itself delays a change by two
NOTICE = 1.5  # seconds for musterd to log a kill; this node may be fenced for it
LAST_PROBE = 0.5  # seconds for the daemons to avert a kill
KEPT = 16  # repairs in the report
WATCH = ("muster-watch.service", ("crm_mon",))
TARGETS = {
    Fault.PACEMAKER_HUNG: (PACEMAKER, tuple(liveness.PACEMAKER)),
    Fault.COROSYNC_HUNG: (COROSYNC, tuple(liveness.COROSYNC)),
    Fault.VIEW_STALE: WATCH,
}


class Supervisor:
    """Supervises the cluster stack of this node."""

    def __init__(self, paths: Paths, run: Runner, announcer: Announcer, second: Announcer) -> None:
        """`announcer` carries this node's state, `second` what concerns successors."""
        self._paths, self._run, self._announcer, self._second = paths, run, announcer, second
        self._store, self._takeover = Store(paths), Takeover(run)
        self._retrier, self._drill_kill = Retrier(run), DrillKill(run)
        self._memory, self._repairs = self._store.load()
        if not readers.was_respawned(self._read_units()):
            # A node that was stopped on request has left cleanly, and nobody fences it.
            standing = replace(self._memory.standing, joined=False)
            self._memory = replace(self._memory, standing=standing)
        self.interval = patience.SUPERVISOR_TURN.seconds
        self.addresses = AddressWatch(paths, run, paths.below(CRM_MON_FILE))
        self.backups = BackupWatch(paths, run)
        self._units = UnitWatch(paths, run)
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
        if decision.remedy in {Remedy.KILL, Remedy.KILL_FENCER}:  # never on an old observation
            seen = self._observe()
            decision = rules.decide(self._memory, seen)
        self._memory, self._announcer.group = decision.memory, decision.signal or ""
        self.addresses.may_act = seen.fault is None and rules.may_refresh(seen)
        own_id = seen.ring.own_id if seen.ring is not None else None
        hung = {
            node for node, node_signal in seen.signals.items() if node_signal is Signal.HUNG
        } - {own_id}
        report = Supervision(
            fault=decision.fault,
            parts=seen.parts if decision.fault else (),
            hold=decision.hold,
            hung_peers=tuple(sorted(map(self._name, hung))),
            held_peers=tuple(sorted(map(self._name, seen.held_peers))),
            departures=dict(self._departures),
            repairs=self._repairs,
            links=self._reported.links if self._reported is not None else (),
            addresses=self.addresses.report,
            backup=self.backups.report,
            votes=(seen.ring.total, seen.ring.quorum) if seen.ring is not None else None,
        )
        self._report(report)  # before the links are read: musterd waits for departures
        report = replace(report, links=self._read_links() if seen.ring is not None else ())
        self._report(report)
        self._announce_successors(decision, seen, hung)
        if decision.fault is not None and decision.remedy is not None:
            self._repair(report, Repair(time.time(), decision.fault, decision.remedy, seen.parts))
        elif seen.fault is None:
            status = readers.xml(self._output("crm_mon", "--output-as=xml"))
            self._note_standing(status)
            is_paused = rules.is_paused(self._memory, rules.WATCH, seen.now)
            if self._is_view_stale(status) and not is_paused:
                self._memory = rules.paused(self._memory, rules.WATCH, seen.now)
                self._repair(report, Repair(time.time(), Fault.VIEW_STALE, Remedy.KILL, WATCH[1]))
            if status is not None and crm_mon.is_connected(status):
                self._refresh_expired(report, seen, status)
                in_charge = self._is_dc(seen) and rules.may_refresh(seen)
                for repair in self._retrier.turn(status, in_charge=in_charge):
                    self._record(report, repair)
                if seen.ring is not None and rules.may_refresh(seen):
                    self._drill_kill.turn(status, self._name(seen.ring.own_id))
                if seen.ring is not None and seen.managed:
                    self._units.begin_turn(status, self._name(seen.ring.own_id))
        watchdog.follow(self._paths, self._run, is_enabled=seen.options.fallback)
        self.backups.role = self._backup_role(seen)
        self._store.save(self._memory, self._repairs)

    def _backup_role(self, seen: Observation) -> Role:
        dc = self._placement.dc if self._placement is not None else None
        if dc is None or seen.fault is not None or seen.ring is None or not seen.ring.quorate:
            return Role()
        return Role(self._name(dc), writes=seen.managed and self._is_dc(seen))

    def _announce_successors(self, decision: Decision, seen: Observation, hung: set[int]) -> None:
        """Announce that this node has no successor, or whether its hung peers have one."""
        verdicts = {}
        if hung and seen.fault is None and seen.ring is not None:
            cib = self._output("cibadmin", "--query", "--local").encode()
            down = [*map(self._name, hung | (self._names.keys() - seen.ring.votes.keys()))]
            for node in hung:
                _feed_watchdog()
                up = [self._name(seen.ring.own_id)]
                found = self._takeover.is_possible(cib, self._name(node), down=down, up=up)
                if found is not None:
                    verdicts[node] = found
        held = readers.HELD if decision.lacks_successor else ""
        self._second.group = held or readers.verdicts_group(verdicts)
        self.interval = ALERT if hung else patience.SUPERVISOR_TURN.seconds

    def _relieves(self, held: frozenset[int], ring: Ring) -> bool:
        """Return True if the configuration lets the other members take over from these peers."""
        try:
            cib = self._paths.cib.read_bytes()
        except OSError:
            return False
        up = [*map(self._name, ring.votes.keys() - held)]
        return all(self._takeover.is_possible(cib, self._name(one), down=(), up=up) for one in held)

    def _note_standing(self, status: Element | None, *, outdated: bool = False) -> None:
        """Remember what runs here. A status that may be outdated can only add to that."""
        name = self._name(self._ring.own_id) if self._ring is not None else os.uname().nodename
        if status is None or not readers.has_joined(status, name):
            return
        known = self._memory.standing
        standing = replace(
            known,
            joined=True,
            has_resources=successor.runs_resources(status, name)
            or (outdated and known.has_resources),
            serving=name in successor.serving_nodes(status) or (outdated and known.serving),
        )
        self._memory = replace(self._memory, standing=standing)

    def _is_fenced(self, units: str) -> bool:
        """Return True if this node has learned of its own fence, in this boot."""
        if self._paths.below(own_fence.MARK_FILE).exists():
            return True
        since = readers.pacemaker_started(units)
        if since is None:
            return False
        return own_fence.is_logged(self._output(*own_fence.journal_command(self._paths)), since)

    def _refresh_expired(self, report: Supervision, seen: Observation, status: Element) -> None:
        """Have the DC probe a resource again whose failure has expired without a recovery."""
        before = self._unhandled
        self._unhandled, lost = expiry.follow(before, status)
        for node, resource in lost if self._is_dc(seen) else ():
            if not rules.may_refresh(seen) or resource in readers.unmanaged(status):
                self._unhandled = {**self._unhandled, (node, resource): before[node, resource]}
                continue
            repair = Repair(time.time(), Fault.FAILURE_EXPIRED, Remedy.REFRESH, (resource, node))
            self._repair(report, repair)

    def _is_dc(self, seen: Observation) -> bool:
        dc = self._placement.dc if self._placement is not None else None
        return seen.ring is not None and seen.ring.own_id == dc

    def _observe(self) -> Observation:
        began = time.monotonic()
        silent = liveness.unresponsive(liveness.PACEMAKER | liveness.COROSYNC, ANSWER)
        fault, parts, units = None, tuple[str, ...](), ""
        if silent:
            units = self._read_units()
            fault, parts = readers.fault(silent, units)
            if self._is_fenced(units):
                fault, parts = Fault.FENCED, ()
            # muster-watch may have seen a start that followed the previous turn.
            self._note_standing(readers.xml(self._read_view()), outdated=True)
        groups = ""
        if "corosync" in silent:
            self._ring = None
        else:
            if silent or self._ring is None or self._announcer.changed.is_set():
                self._read_ring()
            groups = self._output("corosync-cpgtool", "-e")
        ring = self._ring
        held = readers.held_nodes(groups) - {ring.own_id} if ring is not None else frozenset()
        found = liveness.processes(*TARGETS[fault]) if fault in TARGETS else ()
        return Observation(
            at=began,
            now=time.monotonic(),
            fault=fault,
            parts=parts,
            suspended=any(process.suspended for process in found),
            managed=cluster_mark.is_valid(self._paths),
            options=self._read_options(),
            ring=ring,
            signals=readers.signals(groups),
            placement=self._placement,
            fatal=readers.is_fatal(units),
            verdicts=readers.verdicts(groups, ring.own_id) if ring is not None else frozenset(),
            held_peers=held,
            relieves_peers=bool(fault and held) and ring is not None and self._relieves(held, ring),
        )

    def _read_units(self) -> str:
        return self._output("systemctl", "show", readers.UNIT_PROPERTIES, *CLUSTER)

    def _read_ring(self) -> None:
        self._announcer.changed.clear()
        ring = readers.ring(self._output("corosync-quorumtool", "-s"))
        before, self._ring = self._ring, ring
        if ring is not None:
            standing = replace(self._memory.standing, has_peers=len(ring.votes) > 1)
            self._memory = replace(self._memory, standing=standing)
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
        if status is None or not crm_mon.is_connected(status) or self._ring is None:
            return False
        ids = {name: node for node, name in self._names.items()}
        self._placement = readers.placement(status, ids, self._name(self._ring.own_id))
        watchers = list(liveness.processes(*WATCH))
        view = self._read_view()
        current = readers.outline(readers.xml(view)) == readers.outline(status)
        if not watchers or (current and not any(one.suspended for one in watchers)):
            return False
        since = doubted[1] if doubted is not None and doubted[0] == view else time.monotonic()
        if time.monotonic() - since >= LAG:
            return True
        self._doubted = view, since
        return False

    def _read_view(self) -> bytes:
        try:
            return self._paths.below(CRM_MON_FILE).read_bytes()
        except OSError:
            return b""

    def _record(self, report: Supervision, repair: Repair) -> None:
        print(f"{repair.fault} ({', '.join(repair.parts)}): {repair.remedy}", flush=True)
        self._repairs = (*self._repairs, repair)[-KEPT:]
        if repair.remedy is Remedy.REBOOT:
            with suppress(OSError):
                self._paths.below(own_fence.MARK_FILE).touch()
        self._store.save(self._memory, self._repairs)  # a remedy may restart this unit too
        self._report(replace(report, repairs=self._repairs))

    def _repair(self, report: Supervision, repair: Repair) -> None:
        self._record(report, repair)
        if repair.remedy is Remedy.REBOOT:
            self._output("journalctl", "--sync")
            self._output(*own_fence.REBOOT)
        elif repair.remedy is Remedy.START:
            self._output("systemctl", "reset-failed", *CLUSTER)
            # A stop that was just requested takes precedence.
            self._output("systemctl", "start", "--no-block", "--job-mode=fail", *CLUSTER)
        elif repair.remedy is Remedy.REFRESH:
            resource, node = repair.parts
            self._output("crm_resource", "--refresh", f"--resource={resource}", f"--node={node}")
        elif repair.remedy is Remedy.RESUME:
            liveness.send(*TARGETS[repair.fault], signal.SIGCONT)
        elif repair.fault is Fault.VIEW_STALE:
            liveness.send(*WATCH, signal.SIGKILL)
        elif not self._kill(repair):
            print("the daemons respond again: nothing was killed", flush=True)
            self._repairs = self._repairs[:-1]

    def _kill(self, repair: Repair) -> bool:
        """Kill the hung daemons unless they respond after all, as they may if this turn stalled."""
        unit, programs = TARGETS[repair.fault]
        suspects = repair.parts
        if repair.remedy is Remedy.KILL_FENCER:
            programs = suspects = (rules.FENCER,)
        else:
            time.sleep(NOTICE)
        servers = liveness.PACEMAKER | liveness.COROSYNC
        if not liveness.unresponsive({name: servers[name] for name in suspects}, LAST_PROBE):
            return False
        liveness.send(unit, programs, signal.SIGKILL)
        return True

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


def _feed_watchdog() -> None:
    with suppress(OSError):
        notify.send(b"WATCHDOG=1")


def main() -> None:
    """Supervise until systemd ends this process; `--migrate` is for the package's upgrade."""
    if sys.argv[1:] == ["--migrate"]:
        cluster_mark.migrate(Paths(), os.uname().nodename)
        return
    time_scale.apply()
    announcer, second = Announcer(), Announcer()
    announcer.start()
    second.start()
    supervisor = Supervisor(Paths(), HardenedRunner(), announcer, second)
    supervisor.addresses.start()
    supervisor.backups.start()
    while True:
        began = time.monotonic()
        _feed_watchdog()
        supervisor.turn()
        time.sleep(0.2)  # bounds the rate while the membership flaps
        announcer.changed.wait(max(0.0, began + supervisor.interval - time.monotonic()))
