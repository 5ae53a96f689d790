"""Makes and withdraws this node's promise, and keeps it across Pacemaker's starts and stops.

The order is always: arm, store the promise, record it in the CIB; and the reverse to withdraw it.
While the promise is stored, Pacemaker starts only on an armed node. So a record is true however old
it is, and a node that has stopped all resources can disarm without asking anybody.
"""

import re
import time
from collections.abc import Callable
from contextlib import suppress
from xml.etree.ElementTree import Element

from muster_agent.watchdog import stop_rules
from muster_agent.watchdog.corosync import Connection
from muster_agent.watchdog.files import Files, Report
from muster_agent.watchdog.planned_stop import PlannedStop, save_cib
from muster_common import atomic_files, lease, polling
from muster_common.corosync import corosync_conf, timeouts
from muster_common.errors import AgentError, HelperError, MusterError
from muster_common.host.runner import Runner, require_success
from muster_common.host.systemd import PACEMAKER, WATCHDOG
from muster_common.lease import Disarming, Probe, Terms
from muster_common.messages.cloud import fallback as messages
from muster_common.messages.cluster.running import COMMAND_FAILED
from muster_common.pacemaker import fallback, live
from muster_common.pacemaker.attributes import ARMED, UNARMED

# All in seconds.
_FEEDER = 20.0  # for the feeder to follow its file
_WITHDRAWAL = 30.0  # for which a stop tries to withdraw the promise
_CONNECTS = 5.0  # for a feeder to connect to Corosync
_SAVED = 0.5  # for the other members to write their CIB
_REJOIN = 3600.0  # for the feeder's start; systemd's limit for Pacemaker's ends before
_TOOL = 10.0
_PAUSE = 0.2
# Signs that Pacemaker has ended with resources active, or without its controller (2.0 to 3.0).
_ABANDONED = re.compile(
    r"active at shutdown$|pacemaker-(controld|execd)\[\d+\] (terminated with|exited with)", re.M
)


class Promise:
    """This node's promise. Methods raise MusterError, and OSError or ValueError for a file."""

    def __init__(self, files: Files, corosync: Connection, run: Runner) -> None:
        self._files, self._corosync, self._run = files, corosync, run
        self._tools = live.Tools(run, _TOOL)
        self._stop = PlannedStop(files, corosync, run)

    def reconcile(self) -> bool:
        """Bring the promise in line with the CIB and corosync.conf; False if nothing needs it."""
        is_active = self._is_pacemaker_active()
        if not (is_active or self._files.stopping.exists()):
            return True
        cib, conf = self._tools.cib(), self._files.read_conf()
        ring = self._require_majority(cib).ring
        if is_active:
            cib = self._stop.clear(cib)
        if self._stop.observe(cib).end_majority:
            self._suspend(cib)
            # No file changes when enough members are back, so the feeder must try again.
            raise AgentError(messages.RECORD_AWAITS_MAJORITY(), 1)
        if not is_active:
            return True
        own, promised = self._corosync.own_id, self._files.read_promise()
        obstacles = fallback.obstacles(cib, conf)
        wanted = None if obstacles else _terms(conf)
        recorded = fallback.record(cib, own)
        is_kept = promised is not None and promised == wanted
        if recorded not in {None, promised} or (self._is_bound() and not is_kept):
            self._withdraw()
            promised = recorded = None
        if wanted is None:
            self._explain(cib, "; ".join(obstacles) if fallback.is_enabled(cib) else "")
            return fallback.is_enabled(cib)
        if recorded is None:
            self._make(cib, wanted)
        else:
            self._explain(cib, "")
        self._remove_false_records(cib, ring.members - {own})
        return True

    def before_start(self) -> None:
        """Return once Pacemaker may start: the node is armed, or has promised nothing."""
        files = self._files
        if files.read_promise() is None:
            return
        self._call("systemctl", "start", WATCHDOG, timeout=_REJOIN)
        with files.locked():
            files.stopping.unlink(missing_ok=True)
            if (promised := files.read_promise()) is None:
                return
            members = frozenset(corosync_conf.names_by_id(files.read_conf()))
            if not lease.is_majority(members, promised.members):
                self.release()  # a repair has removed the majority that could rely on it
                return
            if files.terms.exists():
                files.inherited.touch()
            if why := self._arm(promised):
                if not files.inherited.exists():
                    files.disarm()
                raise AgentError(messages.START_UNARMED(why=why), 1)

    def before_stop(self) -> None:
        """Prepare a requested stop, so that it resets neither this node nor another."""
        if self._files.terms.exists():
            self._prepare_own_stop()
        if armed := self._stop.wait(self._suspend):
            names = ", ".join(map(self._name, sorted(armed)))
            raise AgentError(messages.MEMBERS_STILL_ARMED(nodes=names), 1)

    def after_stop(self, *, succeeded: bool) -> None:
        """Disarm if no resource can be running.

        Args:
            succeeded: pacemakerd has exited with status 0.
        """
        files = self._files
        if not files.terms.exists():
            return
        began = files.stopping.read_text(encoding="ascii") if files.stopping.exists() else ""
        files.stopping.unlink(missing_ok=True)
        is_idle = (succeeded and bool(began) and not self._has_abandoned(began)) or (
            not (self._await(lambda _: True) or Report(exposed=True)).exposed
        )
        if lease.unmet(lease.DISARM, Disarming(idle=is_idle, withdrawn=False)):
            raise AgentError(messages.STOP_STILL_ARMED(), 1)
        self._disarm()

    def release(self) -> None:
        """Drop the promise on an administrator's word. The record follows once there is quorum."""
        atomic_files.remove(self._files.promise)
        self._files.disarm()

    def _prepare_own_stop(self) -> None:
        """Withdraw the promise if the stop may leave a resource running."""
        try:
            status = self._tools.status()
        except MusterError:
            status = Element("unknown")
        name = self._own_name()
        if stop_rules.stops_everything(status, name, inherited=self._files.inherited.exists()):
            self._files.stopping.write_text(f"{time.time():.0f}", encoding="ascii")
            if not stop_rules.has_unmanaged(status, name):
                return
        for _ in polling.attempts(time.monotonic() + _WITHDRAWAL, lease.INTERVAL):
            with suppress(MusterError, ConnectionError):
                self._suspend(self._tools.cib(), stop_rules.UNMANAGED)
                return

    def _suspend(self, cib: Element, why: str = stop_rules.NO_MAJORITY) -> None:
        """Withdraw any promise, and confirm that to the members that wait with their stop."""
        if self._is_bound() or fallback.record(cib, self._corosync.own_id) is not None:
            self._withdraw()
        self._explain(cib, why)

    def _make(self, cib: Element, terms: Terms) -> None:
        if why := self._arm(terms):
            if self._files.read_promise() is None:
                self._files.disarm()
            self._explain(cib, why)
            raise AgentError(messages.DEVICE_UNUSABLE(why=why), 1)
        try:
            # A member that has begun its stop since `cib` was read has taken this one for disarmed.
            self._explain(cib, "")
            if not self._stop.observe(self._tools.cib()).leave_majority:
                raise AgentError(messages.RECORD_AWAITS_MAJORITY(), 1)
            self._files.write_promise(terms)
        finally:
            if self._files.read_promise() is None:
                self._disarm()
        self._change_record(self._corosync.own_id, fallback.format_terms(terms))

    def _withdraw(self) -> None:
        """Remove the record from the CIB of a majority, and only then disarm."""
        before = self._require_majority(self._tools.cib())
        self._change_record(self._corosync.own_id, None)
        # An absent member may return with the record, in a CIB that has had more changes.
        # Others may be raising the epoch too, so only a value from after the deletion will do.
        epoch = int(self._tools.cib().get("admin_epoch", "0")) + 1
        self._tools.run(live.set_admin_epoch(epoch))
        save_cib(self._tools, self._own_name())
        time.sleep(_SAVED)
        cib = self._tools.cib()
        is_gone = fallback.record(cib, self._corosync.own_id) is None
        withdrawn = is_gone and self._require_majority(cib).ring == before.ring
        if lease.unmet(lease.DISARM, Disarming(idle=False, withdrawn=withdrawn)):
            raise AgentError(messages.RECORD_AWAITS_MAJORITY(), 1)
        atomic_files.remove(self._files.promise)
        self._disarm()

    def _remove_false_records(self, cib: Element, peers: frozenset[int]) -> None:
        """Remove the records of peers that run no feeder, as after a downgrade.

        That is always safe: a member that is armed records it again.
        """
        suspects = {node for node in peers if fallback.record(cib, node) is not None}
        for _ in polling.attempts(time.monotonic() + _CONNECTS, lease.INTERVAL):
            suspects -= self._corosync.feeders()
            if not suspects:
                return
        for node in suspects:
            self._change_record(node, None)

    def _require_majority(self, cib: Element) -> Probe:
        """Return a probe of a ring in which a majority shares this CIB."""
        probe, joined = self._corosync.probe(), fallback.joined(cib)
        members = frozenset(corosync_conf.names_by_id(self._files.read_conf()))
        if (
            probe is None
            or not (probe.ring.quorate and self._corosync.own_id in joined)
            # The CIB lists a DC that has stopped until the next one is elected.
            or not lease.is_majority(
                probe.ring.members & joined & self._corosync.controllers(), members
            )
        ):
            raise AgentError(messages.RECORD_AWAITS_MAJORITY(), 1)
        return probe

    def _arm(self, terms: Terms) -> str:
        """Return "" once the feeder keeps these terms and watches Corosync, or else why not."""
        text = fallback.format_terms(terms)
        self._files.arm(terms)
        report = self._await(lambda each: bool(each.error or (each.armed == text and each.ring)))
        if report is None:
            return f"{WATCHDOG} does not feed it"
        with suppress(FileNotFoundError):
            return report.error and self._files.load_error.read_text(encoding="utf-8")
        return report.error

    def _disarm(self) -> None:
        self._files.disarm()
        self._await(lambda each: not each.armed)

    def _await(self, holds: Callable[[Report], bool]) -> Report | None:
        """Return the first such report of a turn that begins after now; None on timeout."""
        asked = time.monotonic()
        for _ in polling.attempts(asked + _FEEDER, _PAUSE):
            report = self._files.read_report()
            if report.at >= asked and holds(report):
                return report
        return None

    def _is_bound(self) -> bool:
        return self._files.promise.exists() or self._files.terms.exists()

    def _is_pacemaker_active(self) -> bool:
        return self._run(("systemctl", "--quiet", "is-active", PACEMAKER), timeout=10).code == 0

    def _has_abandoned(self, since: str) -> bool:
        """Return True if Pacemaker has logged that its stop was incomplete."""
        try:
            self._call("journalctl", "--sync")
            log = self._call(
                *("journalctl", "--no-pager", "--quiet", "--output=cat", "--priority=warning"),
                *(f"--since=@{int(since) - 1}", f"--unit={PACEMAKER}"),
            )
        except HelperError:
            return True
        return _ABANDONED.search(log) is not None

    def _call(self, *argv: str, timeout: float = _TOOL) -> str:
        ran = self._run(argv, timeout=timeout)
        return require_success(ran, COMMAND_FAILED(command=argv[0])).out

    def _own_name(self) -> str:
        if not self._corosync.own_id:
            self._corosync.probe()
        return self._name(self._corosync.own_id)

    def _name(self, node: int) -> str:
        return corosync_conf.names_by_id(self._files.read_conf()).get(node, "")

    def _change_record(self, node: int, terms: str | None) -> None:
        self._tools.run(live.set_attribute(self._name(node), ARMED, terms))

    def _explain(self, cib: Element, why: str) -> None:
        """Tell status why this node is not armed; "" withdraws the reason."""
        if fallback.transient(cib, self._corosync.own_id).get(UNARMED, "") != why:
            self._tools.run(live.publish(UNARMED, why or None))


def _terms(conf: corosync_conf.Section) -> Terms:
    members = frozenset(corosync_conf.names_by_id(conf))
    return Terms(lease.timeout_for(timeouts.detection(conf)), members)
