"""Makes the one observation of each turn, and reports the membership."""

from collections.abc import Mapping
from dataclasses import replace

from muster_common.corosync import corosync_conf, cpgtool
from muster_common.host import cluster_mark
from muster_common.host.systemd import CLUSTER
from muster_common.model.reports.disks import DiskHold
from muster_common.model.reports.supervision import Departure, Fault, Link
from muster_common.pacemaker import crm_mon, live
from muster_supervisor import liveness, own_fence, readers
from muster_supervisor.announcer import Announcer
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation, Options, Placement, Ring, Signal, node_name
from muster_supervisor.rejoin_delay import given_up_after

RECENT = 30.0  # seconds until every peer has announced a change of the CIB
_SINGLE_LINK = 60.0  # seconds between two reads; a second link may have been added
_WITHOUT_SUCCESSOR = frozenset(
    {DiskHold.NO_HEALTHY_PEER, DiskHold.QUORUM, DiskHold.NO_SUCCESSOR, DiskHold.LAST_COPY}
)


def read_units(host: Host) -> str:
    """Return systemd's state of Corosync and Pacemaker, for `readers`."""
    return host.output("systemctl", "show", readers.UNIT_PROPERTIES, *CLUSTER)


class Observer:
    """`announcer` tells it when the membership has changed."""

    def __init__(self, host: Host, announcer: Announcer) -> None:
        self._host, self._announcer = host, announcer
        self._names: Mapping[int, str] = {}
        self._ring: Ring | None = None
        self._departures: dict[str, Departure] = {}
        self._placement: Placement | None = None
        self._down: dict[tuple[int, int], float] = {}  # links to connected nodes, and since when
        self._links_due = 0.0
        self._all_well = ""  # the groups, while every member announces `Signal.OK`
        self._options: tuple[int, Options] | None = None  # with their file's mtime
        self._unsaved: Options | None = None  # Pacemaker's own, while the file lacks them
        self._explained: float | None = None  # the start of a pacemakerd that no fence has ended

    def observe(self) -> Observation:
        """Probe the daemons, and ask those that respond."""
        seen = self._probe()
        ring, report = seen.ring, self._host.report
        report.update(  # first: musterd waits for departures
            hung_peers=tuple(sorted(map(seen.name_of, seen.hung_peers))),
            held_peers=tuple(sorted(map(seen.name_of, seen.held_peers))),
            departures=dict(self._departures),
            votes=(ring.total, ring.quorum) if ring is not None else None,
        )
        report.update(links=self._read_links() if ring is not None else ())
        if seen.fault is not None:
            return seen
        status = readers.xml(self._host.output(*live.query_status()))
        if status is None or not crm_mon.is_connected(status):
            return seen
        self._unsaved = self._query_options() if report.current.is_cib_unsaved else None
        if ring is not None:
            ids = {name: node for node, name in self._names.items()}
            self._placement = readers.placement(status, ids, seen.own_name)
        return replace(seen, status=status, placement=self._placement)

    def _probe(self) -> Observation:
        host = self._host
        began = host.monotonic()
        silent = host.unresponsive(liveness.PACEMAKER | liveness.COROSYNC, ANSWER)
        fault, parts, units = None, tuple[str, ...](), ""
        if silent:
            units = read_units(host)
            fault, parts = readers.fault(silent, units)
            if self._is_fenced(units):
                fault, parts = Fault.FENCED, ()
        groups = ""
        if "corosync" in silent:
            self._ring = None
        else:
            if silent or self._ring is None or self._announcer.changed.is_set():
                self._read_ring()
            groups = self._read_groups()
        ring = self._ring
        held = readers.held_nodes(groups) - {ring.own_id} if ring is not None else frozenset()
        return Observation(
            at=began,
            now=host.monotonic(),
            silent=silent,
            fault=fault,
            parts=parts,
            managed=cluster_mark.is_valid(host.paths),
            options=self._read_options(),
            ring=ring,
            names=self._names,
            signals=readers.signals(groups),
            placement=self._placement,
            fatal=readers.is_fatal(units),
            has_other_cause=self._is_explained(units),
            verdicts=self._verdicts(groups, ring.own_id) if ring is not None else frozenset(),
            held_peers=held,
        )

    def _read_groups(self) -> str:
        """Return the announcements. While all are in this node's group, Corosync tells of a change.

        A node announces anything else only after it, or the peer in question, has left that group.
        """
        announcer = self._announcer
        is_listening = announcer.is_joined and announcer.group == Signal.OK
        if self._all_well and is_listening:
            return self._all_well
        groups = self._host.output(*cpgtool.COMMAND)
        is_well = self._ring is not None and readers.is_all_well(groups, self._ring)
        self._all_well = groups if is_well and is_listening else ""
        return groups

    def _verdicts(self, groups: str, own_id: int) -> frozenset[bool]:
        """A bad disk can hang Pacemaker, so what holds its recovery objects to a kill too."""
        own_name, disks = node_name(self._names, own_id), self._host.report.current.disks
        is_held = any(one.node == own_name and one.hold in _WITHOUT_SUCCESSOR for one in disks)
        # A peer whose loop is blocked on its disk keeps announcing its last verdict.
        bad = {one.node for one in disks if one.has_bad_disk}
        blocked = [node for node, name in self._names.items() if name in bad]
        return readers.verdicts(groups, own_id, blocked) | ({False} if is_held else set())

    def _is_fenced(self, units: str) -> bool:
        """Return True if this node has learned of its own fence, in this boot."""
        paths = self._host.paths
        if paths.below(own_fence.MARK_FILE).exists():
            return True
        since = readers.pacemaker_started(units)
        if since is None:
            return False
        if readers.is_fatal(units) and not self._is_explained(units):
            self._host.output("journalctl", "--sync")  # a busy journald may be behind
        journal = self._host.output(*own_fence.journal_command(paths))
        if own_fence.is_ruled_out(journal, since):
            self._explained = since
        return own_fence.is_logged(journal, since)

    def _is_explained(self, units: str) -> bool:
        return self._explained is not None and self._explained == readers.pacemaker_started(units)

    def _read_ring(self) -> None:
        self._announcer.changed.clear()
        self._links_due, self._all_well = 0.0, ""
        before, self._ring = (
            self._ring,
            readers.ring(self._host.output("corosync-quorumtool", "-s")),
        )
        try:
            text = self._host.paths.corosync_conf.read_text(encoding="utf-8")
            silence = given_up_after(text)
            self._names = corosync_conf.names_by_id(corosync_conf.parse(text))
        except (OSError, ValueError):
            return  # Corosync keeps its loaded configuration; use ids instead of names
        for node in self._ring.votes if self._ring is not None else ():
            self._departures.pop(node_name(self._names, node), None)
        if before is not None and self._ring is not None:
            noticed = self._announcer.changed_at
            for node in before.votes.keys() - self._ring.votes.keys():
                self._departures[node_name(self._names, node)] = Departure(
                    noticed, noticed - silence
                )

    def _read_links(self) -> tuple[Link, ...]:
        """Return the links. Those of a node that has just connected get time to follow."""
        known = self._host.report.current.links
        # A single link to each member cannot fail without a change of the membership.
        is_implied = bool(known) and all(each.up and each.number == 0 for each in known)
        if is_implied and self._host.monotonic() < self._links_due:
            return known
        self._links_due = self._host.monotonic() + _SINGLE_LINK
        found = readers.links(self._host.output("corosync-cfgtool", "-s"))
        now = self._host.monotonic()
        reached = {node for (_, node), up in found.items() if up}
        down = (key for key, up in found.items() if not up and key[1] in reached)
        self._down = {key: self._down.get(key, now) for key in down}
        recent = {key for key, since in self._down.items() if now - since < ANSWER}
        return tuple(
            Link(link, node_name(self._names, node), up or (link, node) in recent)
            for (link, node), up in found.items()
        )

    def _query_options(self) -> Options:
        cib = readers.xml(self._host.output(*live.query_cib(local=True)))
        return readers.options(cib, recent=True)

    def _read_options(self) -> Options:
        if self._unsaved is not None:
            return self._unsaved
        file = self._host.paths.cib
        try:
            written = file.stat().st_mtime_ns
            if self._options is None or self._options[0] != written:
                self._options = (
                    written,
                    readers.options(readers.xml(file.read_bytes()), recent=False),
                )
        except FileNotFoundError:
            return Options()  # Pacemaker has never run here
        except OSError:
            return readers.options(None, recent=True)
        return replace(self._options[1], recent=self._host.wall() - written / 1e9 < RECENT)
