"""Marks this node while EC2 shows it as stopping, and has Pacemaker prefer the others.

The mark is a transient attribute, so it ends with the stop. The marked node writes the constraints
of `safety.last_choice`, and the DC deletes them afterwards.
"""

from contextlib import suppress
from math import inf
from xml.etree.ElementTree import Element

from muster_common import atomic_files, patience
from muster_common.errors import HelperError
from muster_common.host import pacemaker_environment
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import STOP_PENDING
from muster_common.paths import PENDING_STOPS_FILE
from muster_common.safety import activity, last_choice
from muster_common.safety.holds import Action
from muster_supervisor import readers, successor
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation
from muster_supervisor.pending_stop.mark import Mark

PROGRAM = "/usr/libexec/muster/muster-own-state"  # a child keeps TLS out of the supervisor
_PROMOTED = "muster-postgresql/*/promoted"  # in /run
# All in seconds.
_TIMEOUT = 15.0
_JOIN, _POLL = 20.0, 1.0  # for which Pacemaker's status is followed closely after a join, and how
_REPEAT = 5.0  # for the attribute to appear
_REVIEW = 30.0  # after the scheduler has objected


class StopWatch(Duty):
    """Only the removal waits for anything: a second failover may follow within seconds."""

    name = "pending stop"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._mark, self._tools = Mark(), live.Tools(host.run, ANSWER)
        self._environment: dict[str, str] | None = None
        self._published_at = self._refused_at = -inf
        self._announced: str | None = None
        self._clean_cib = 0  # the mtime of the CIB's file when it last had no such constraint

    def is_due(self, seen: Observation) -> bool:
        """Return True on a member whose Corosync responds."""
        return seen.managed and seen.ring is not None

    def work(self, seen: Observation) -> float | None:
        """Ask EC2 if that is due, and bring the cluster up to date."""
        if seen.ring is None or not seen.managed:
            return None
        mark, clock = self._mark, self.host.monotonic
        mark.note_ring(seen.ring, clock())
        if seen.status is not None:
            events = crm_mon.fence_events(seen.status)
            mark.note_fences({each for each in events if each.target == seen.own_name}, clock())
        if mark.find_wait(clock()) <= 0:
            mark.note_answer(self._ask(), clock())
        is_concerned = bool(mark.state) or any(self.host.paths.below("/run").glob(_PROMOTED))
        is_urgent = is_concerned and clock() < mark.joined_at + _JOIN
        if seen.fault is None:
            status = self._read_status() if is_urgent or mark.state else seen.status
            if status is not None:
                self._follow(seen, status)
        is_soon = mark.find_wait(clock()) < patience.SUPERVISOR_TURN.seconds / 2
        return _POLL if is_urgent or (is_soon and not mark.state) else None

    def _ask(self) -> str:
        """Return EC2's answer, through the proxy that the agents use; "" if there is none."""
        host, environment, self._environment = self.host, self._environment, None
        with suppress(HelperError):
            if environment is None:
                environment = pacemaker_environment.of_agents(host.run, host.paths)
            if answer := host.run(
                (PROGRAM,), timeout=_TIMEOUT, environment=environment
            ).out.strip():
                self._environment = environment
                return answer
        return ""

    def _read_status(self) -> Element | None:
        status = readers.xml(self.host.output(*live.query_status()))
        return status if status is not None and crm_mon.is_connected(status) else None

    def _follow(self, seen: Observation, status: Element) -> None:
        shown, own = crm_mon.attribute_values(status, STOP_PENDING), seen.own_name
        is_marked = self._publish(own, shown.get(own, ""), status)
        self._announce(" ".join(sorted(shown)))
        may_write = crm_mon.is_quorate(status) and readers.has_joined(status, own)
        if is_marked and may_write and own not in crm_mon.being_fenced(status):
            self._prefer_others(own)
        elif seen.is_dc and not shown and self._may_have_constraints():
            self._clean_up(seen, status)

    def _publish(self, own: str, shown: str, status: Element) -> bool:
        """Correct the attribute, which Pacemaker drops when a node leaves; return True if set."""
        host, state = self.host, self._mark.state
        if state is None or state == shown.partition(" ")[0]:
            return bool(shown)
        if state and not shown and own in successor.serving_nodes(status):
            is_being_fenced = own in crm_mon.being_fenced(status)
            if not self._mark.may_displace(is_being_fenced=is_being_fenced):
                return False
        if host.monotonic() >= self._published_at + _REPEAT:
            host.log(f"{self.name}: EC2 reports this instance as {state or 'running'}")
            # The attribute manager ignores an unchanged value, even if the CIB has lost it.
            value = f"{state} {host.wall():.0f}" if state else None
            self._tools.run(live.publish(STOP_PENDING, value))
            self._published_at = host.monotonic()
        return bool(state)

    def _announce(self, names: str) -> None:
        """Wake PostgreSQL's primary, whose monitor does not read the CIB."""
        if names != self._announced:
            with suppress(OSError):  # its job runs every 30 s anyway
                file = self.host.paths.below(PENDING_STOPS_FILE)
                atomic_files.replace(file, names.encode(), 0o600)
                self._announced = names

    def _prefer_others(self, own: str) -> None:
        if self.host.monotonic() < self._refused_at + _REVIEW:
            return
        cib = self._tools.cib()
        if own not in (marked := last_choice.list_marked(cib)):
            return
        wanted, written = last_choice.build(cib, marked), last_choice.list_written(cib)
        if wanted.keys() == written:
            return
        scheduler = live.Tools(self.host.run, live.SIMULATION_TIMEOUT)
        if wanted and not last_choice.is_harmless(cib, wanted, marked, scheduler.pending):
            self.host.log(f"{self.name}: services stay, because their move would disturb others")
            wanted, self._refused_at = {}, self.host.monotonic()
        for name in sorted(written - wanted.keys()):
            self._tools.run(live.delete_location(name))
        for name in sorted(wanted.keys() - written):
            self._tools.run(live.create_or_modify("constraints", wanted[name]))

    def _may_have_constraints(self) -> bool:
        """Spare the usual turn a query."""
        file = self.host.paths.cib
        with suppress(FileNotFoundError):
            if (written := file.stat().st_mtime_ns) != self._clean_cib:
                if f'id="{STOP_PENDING}'.encode() in file.read_bytes():
                    return True
                self._clean_cib = written
        return False

    def _clean_up(self, seen: Observation, status: Element) -> None:
        """Delete the constraints. They favor no node by now, so that must not delay a failover."""
        if not seen.allows(Action.END_PREFERENCE, activity.of_status(status)):
            return
        cib = self._tools.cib()
        for name in () if last_choice.list_marked(cib) else sorted(last_choice.list_written(cib)):
            self._tools.run(live.delete_location(name))
