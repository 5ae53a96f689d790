"""Recovers a hung or failed Pacemaker, Corosync or muster-watch. `rules` decides."""

import os
import signal
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.corosync import corosync_conf
from muster_common.host.systemd import CLUSTER, COROSYNC, PACEMAKER
from muster_common.model.cloud import Contact
from muster_common.model.reports.supervision import VERIFIED_FILE, Fault, Hold, Remedy, Repair
from muster_common.pacemaker import live
from muster_common.paths import CRM_MON_FILE
from muster_supervisor import liveness, observer, own_fence, readers, rules, successor
from muster_supervisor.addresses.witness import PORTS
from muster_supervisor.announcer import Announcer
from muster_supervisor.duty import Duty
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation, Ring, Signal
from muster_supervisor.rules import Decision
from muster_supervisor.store import Store
from muster_supervisor.takeover import Takeover
from muster_supervisor.view_doubt import ViewDoubt
from muster_supervisor.view_lag import ViewLag

ALERT = 3.0  # seconds between turns while a peer hangs: its kill depends on this node's verdict
PENDING = 1.0  # the same while this node could leave the ring without being fenced
LAG = 15.0  # seconds; crm_mon itself delays a change by two
NOTICE = 1.5  # seconds for musterd to log a kill; this node may be fenced for it
LAST_PROBE = 0.5  # seconds for the daemons to avert a kill
PEER_PROBE = 1.0  # seconds for the other machines to respond
SHARED_MEMORY = "/dev/shm"  # noqa: S108 - the buffers of libqb's IPC
WATCH = ("muster-watch.service", ("crm_mon",))
TARGETS = {
    Fault.PACEMAKER_HUNG: (PACEMAKER, tuple(liveness.PACEMAKER)),
    Fault.COROSYNC_HUNG: (COROSYNC, tuple(liveness.COROSYNC)),
    Fault.VIEW_STALE: WATCH,
}
_STARTS = {Remedy.START: CLUSTER, Remedy.START_COROSYNC: (COROSYNC,)}


class StackWatch(Duty):
    """`state` announces this node's state to its peers; `observe` makes a new observation."""

    name = "stack"

    def __init__(self, host: Host, state: Announcer, observe: Callable[[], Observation]) -> None:
        super().__init__(host)
        self._state, self._successors, self._observe = state, host.announcer(), observe
        self._store, self._takeover = Store(host.paths), Takeover(host.run)
        self._memory, repairs = self._store.load(host.monotonic())
        if not readers.was_respawned(observer.read_units(host)):
            # A node that was stopped on request has left cleanly, and nobody fences it.
            self._change_standing(joined=False)
        self._lag, self._doubt = ViewLag(), ViewDoubt(host.output)
        self._lacked_memory = False  # since the stack last worked
        host.report.update(repairs=repairs)

    def work(self, seen: Observation) -> float | None:
        """Announce this node's state, judge its hung peers, and apply a remedy that is due."""
        decision = self._decide(seen)
        if decision.remedy in {Remedy.KILL, Remedy.KILL_FENCER}:  # never on an old observation
            seen = self._observe()
            decision = self._decide(seen)
        self._memory, self._state.group = decision.memory, decision.signal or ""
        parts = seen.parts if decision.fault else ()
        is_in_doubt = self._doubt.follow(seen)
        # crm_mon keeps its last status after a crash, and the fault is reported only if it lasts.
        is_outdated = is_in_doubt or seen.fault is Fault.UNIT_FAILED
        self.host.report.update(
            fault=decision.fault, parts=parts, hold=decision.hold, is_view_outdated=is_outdated
        )
        self._announce_successors(decision, seen)
        if decision.fault is not None and decision.remedy is not None:
            self._repair(decision.fault, decision.remedy, seen.parts)
        elif seen.fault is None:
            is_paused = rules.is_paused(self._memory, rules.WATCH, seen.now)
            if self._is_view_stale(seen) and not is_paused:
                self._memory = rules.paused(self._memory, rules.WATCH, seen.now)
                self._lag.reset()
                self._repair(Fault.VIEW_STALE, Remedy.KILL, WATCH[1])
        self._save()
        if self._memory.is_pending and seen.ring is not None:
            return PENDING
        # Nodes with a common fault start together, or the first ones would fence the last.
        is_common = decision.hold in {Hold.SHARED_MEMORY, Hold.PEERS_DOWN}
        is_alert = is_common or decision.remedy is Remedy.START_COROSYNC or is_in_doubt
        return ALERT if seen.hung_peers or is_alert else None

    def _decide(self, seen: Observation) -> Decision:
        if seen.ring is not None:
            self._change_standing(has_peers=len(seen.ring.votes) > 1)
        if seen.silent:  # muster-watch may have seen a start that followed the previous turn
            self._note_standing(seen, readers.xml(self._read_view()), outdated=True)
        self._note_standing(seen, seen.status)
        processes = self.host.processes(*TARGETS[seen.fault]) if seen.fault in TARGETS else ()
        lacks_memory = bool(seen.fault) and rules.lacks_shared_memory(
            self.host.usage(SHARED_MEMORY)
        )
        self._lacked_memory = lacks_memory or (self._lacked_memory and seen.status is None)
        examined = replace(
            seen,
            suspended=any(process.suspended for process in processes),
            relieves_peers=self._relieves_peers(seen),
            lacks_memory=lacks_memory,
            reaches_majority=bool(seen.fault) and self._reaches_majority(),
        )
        return rules.decide(self._memory, examined)

    def _reaches_majority(self) -> bool:
        """Return True if the machines of most members respond, this one included."""
        if not self._memory.standing.has_resources:
            return False
        try:
            conf = corosync_conf.parse(self.host.paths.corosync_conf.read_text(encoding="utf-8"))
        except (OSError, ValueError):
            return False
        targets = [(address, PORTS[0]) for _, address in corosync_conf.nodes(conf)]
        contacts = self.host.probe(targets, PEER_PROBE).values()
        return 2 * sum(contact is not Contact.SILENT for contact in contacts) > len(targets)

    def _announce_successors(self, decision: Decision, seen: Observation) -> None:
        """Announce that this node has no successor, or whether its hung peers have one."""
        verdicts, hung = {}, seen.hung_peers
        if hung and seen.fault is None and seen.ring is not None:
            cib = self.host.output(*live.query_cib(local=True)).encode()
            up, down = self._candidates(seen, seen.ring)
            for node in hung:
                self.host.feed_watchdog()
                found = self._takeover.is_possible(cib, seen.name_of(node), down=down, up=up)
                if found is not None:
                    verdicts[node] = found
        held = readers.HELD if decision.lacks_successor else ""
        self._successors.group = held or readers.verdicts_group(verdicts)

    def _candidates(self, seen: Observation, ring: Ring) -> tuple[set[str], set[str]]:
        """Return the members that could take over, and those that could not.

        The CIB may show neither: no node can join a hung DC, and Pacemaker ignores disks.
        """
        absent = seen.hung_peers | (seen.names.keys() - ring.votes.keys())
        down = set(map(seen.name_of, absent))
        down |= {each.node for each in self.host.report.current.disks if each.has_bad_disk}
        working = (node for node, announced in seen.signals.items() if announced is Signal.OK)
        return {seen.own_name, *map(seen.name_of, working)} - down, down

    def _relieves_peers(self, seen: Observation) -> bool:
        """Return True if the configuration lets the other members take over from the held peers."""
        if seen.fault is None or seen.ring is None or not seen.held_peers:
            return False
        try:
            cib = self.host.paths.cib.read_bytes()
        except OSError:
            return False
        up = [*map(seen.name_of, seen.ring.votes.keys() - seen.held_peers)]
        held = map(seen.name_of, seen.held_peers)
        return all(self._takeover.is_possible(cib, peer, down=(), up=up) for peer in held)

    def _note_standing(
        self, seen: Observation, status: Element | None, *, outdated: bool = False
    ) -> None:
        """Remember what runs here. A status that may be outdated can only add to that."""
        name, known = seen.own_name or self.host.hostname(), self._memory.standing
        if status is not None and readers.has_joined(status, name):
            self._change_standing(
                joined=known.joined or not outdated or self._memory.restarted is None,
                has_resources=successor.runs_resources(status, name)
                or (outdated and known.has_resources),
                serving=name in successor.serving_nodes(status) or (outdated and known.serving),
                is_rejoining=outdated and known.is_rejoining,
            )

    def _change_standing(self, **fields: bool) -> None:
        known = self._memory.standing
        if any(getattr(known, name) != value for name, value in fields.items()):
            self._memory = replace(self._memory, standing=replace(known, **fields))

    def _is_view_stale(self, seen: Observation) -> bool:
        """Return True if muster-watch has been behind Pacemaker's status for `LAG` seconds."""
        if seen.status is None or seen.ring is None:
            return False
        watchers = self.host.processes(*WATCH)
        if not watchers:
            self._lag.reset()
            return False
        is_suspended = any(one.suspended for one in watchers)
        view = readers.xml(self._read_view())
        current = self._lag.compare(view, seen.status, seen.now, is_suspended=is_suspended)
        with suppress(OSError):  # /run is full: musterd then doubts the view
            stamp = self.host.paths.below(VERIFIED_FILE)
            os.close(os.open(stamp, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o600))
            os.utime(stamp, (current, current))
        return seen.now - current >= LAG

    def _read_view(self) -> bytes:
        try:
            return self.host.paths.below(CRM_MON_FILE).read_bytes()
        except OSError:
            return b""

    def _save(self) -> None:
        self._store.save(self._memory, self.host.report.current.repairs)

    def _repair(self, fault: Fault, remedy: Remedy, parts: tuple[str, ...]) -> None:
        host, is_restart = self.host, remedy in {*_STARTS, Remedy.KILL}
        repair = Repair(host.wall(), fault, remedy, parts, self._lacked_memory and is_restart)
        if remedy is Remedy.REBOOT:
            with suppress(OSError):
                host.paths.below(own_fence.MARK_FILE).touch()
        host.report.record(repair)
        self._save()  # a remedy may restart this unit too
        if remedy is Remedy.REBOOT:
            host.output("journalctl", "--sync")
            host.output(*own_fence.REBOOT)
        elif remedy in _STARTS:
            host.output("systemctl", "reset-failed", *_STARTS[remedy])
            # A stop that was just requested takes precedence.
            host.output("systemctl", "start", "--no-block", "--job-mode=fail", *_STARTS[remedy])
        elif remedy is Remedy.RESUME:
            host.signal(*TARGETS[fault], signal.SIGCONT)
        elif fault is Fault.VIEW_STALE:
            host.signal(*WATCH, signal.SIGKILL)
        elif not self._kill(repair):
            host.log("the daemons respond again: nothing was killed")
            host.report.withdraw(repair)

    def _kill(self, repair: Repair) -> bool:
        """Kill the hung daemons unless they respond after all, as they may if this turn stalled."""
        unit, programs = TARGETS[repair.fault]
        suspects = repair.parts
        if repair.remedy is Remedy.KILL_FENCER:
            programs = suspects = (rules.FENCER,)
        else:
            self.host.sleep(NOTICE)
        servers = liveness.PACEMAKER | liveness.COROSYNC
        if not self.host.unresponsive({name: servers[name] for name in suspects}, LAST_PROBE):
            return False
        self.host.signal(unit, programs, signal.SIGKILL)
        return True
