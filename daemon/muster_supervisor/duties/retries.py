"""Clears the failures of resources, so that they start again. `retry.rules` decides when."""

from collections.abc import Sequence
from contextlib import suppress
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster_common import patience
from muster_common.errors import HelperError
from muster_common.model.reports import retries
from muster_common.model.reports.retries import Outlook
from muster_common.model.reports.supervision import Fault, Remedy, Repair
from muster_common.pacemaker import crm_mon, live, transition
from muster_common.pacemaker.attributes import RETRIES
from muster_common.pacemaker.failure_options import Configuration
from muster_common.safety import activity
from muster_common.safety.holds import Action
from muster_supervisor.duty import Duty
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation
from muster_supervisor.retry import cleanup, failures, objections, rules
from muster_supervisor.retry.failures import Entry, Facts, Failure

TIMEOUT = 30.0  # seconds for a tool
ROUNDS = 4  # batches that the scheduler may refuse in one step
RECHECK_PER_SECOND = 30.0  # a refusal is valid for longer where the scheduler is slow


class Retrier(Duty):
    """Clears the failures that are due, on the DC."""

    name = "retries"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._tools, self._clock = live.Tools(host.run, TIMEOUT), host.monotonic
        self._scheduler = live.Tools(host.run, live.SIMULATION_TIMEOUT)
        self._memory = rules.Memory()
        self._shown = b""  # the status that the facts were read with
        # Not in the memory: it must outlast the election that a deletion can cause.
        self._deleted: dict[retries.Key, tuple[Entry, ...]] = {}

    def is_due(self, seen: Observation) -> bool:
        """Return True on the DC, and on a former one until it has forgotten its observations."""
        return seen.status is not None and (seen.is_dc or self._memory != rules.Memory())

    def work(self, seen: Observation) -> None:
        """Take a step if this node is in charge and there is a failure."""
        status, in_charge = seen.status, seen.is_dc and seen.allows(Action.RETRY)
        if status is None:
            return
        if in_charge and (crm_mon.has_failures(status) or read_marks(status)):
            for repair in _repairs(self.step(status), self.host.wall()):
                self.host.report.record(repair)
        else:
            self._memory, self._shown = rules.Memory(), b""

    def step(self, status: Element) -> Sequence[Failure]:
        """Publish the outlook of all failures, clear at most one batch, and return that."""
        marks, before = read_marks(status), self._memory.facts
        facts = before
        if (shown := _without_time(status)) != self._shown:
            facts, self._shown = self._facts(status, self._tools.cib()), shown
        self._memory = rules.observe(self._memory, facts, marks, self._clock())
        if facts != before:
            return ()  # a write would interrupt Pacemaker's recovery
        batch = self._approve(status, marks)
        wanted = rules.counted(rules.updated(self._memory, marks, self._clock()), batch)
        # The counters come first: a retry that is not counted could repeat without a pause.
        unwritten = self._publish(marks, wanted)
        return self._clear([each for each in batch if each.node not in unwritten])

    def _approve(self, status: Element, marks: rules.Marks) -> Sequence[Failure]:
        """Return the failures that are due and that the scheduler has no objection to."""
        facts = self._memory.facts
        if not rules.due(self._memory, marks, self._clock()):
            return ()
        if (cib := self._read_unchanged(status)) is None:
            return ()
        for _ in range(ROUNDS):
            began = self._clock()
            if not (batch := rules.due(self._memory, marks, began)):
                break
            if not (found := objections.find(batch, facts, cib, self._predict)):
                return batch if self._read_unchanged(status) is not None else ()
            pause = patience.RETRY_RECHECK.seconds + RECHECK_PER_SECOND * (self._clock() - began)
            self._memory = rules.refused(self._memory, found, self._clock() + pause)
        return ()

    def _read_unchanged(self, before: Element) -> Element | None:
        """Return the CIB, if the facts still hold and the same DC has no transition under way."""
        with suppress(HelperError):
            status, cib = self._tools.status(), self._tools.cib()
            if self._facts(status, cib) == self._memory.facts:
                return cib if self._tools.is_idle(crm_mon.current_dc(before)) else None
        self._shown = b""
        return None

    def _predict(self, cib: Element) -> Sequence[transition.Action] | None:
        try:
            return self._scheduler.predict(cib)
        except HelperError:
            return None

    def _publish(self, before: rules.Marks, marks: rules.Marks) -> set[str]:
        """Write the marks that have changed, and return the nodes for which that failed."""
        unwritten = set()
        for node in sorted({node for _, node in (*before, *marks)}):
            if (value := retries.value(marks, node)) != retries.value(before, node):
                change = live.set_attribute(node, RETRIES, value or None, transient=True)
                if not self._execute(change):
                    unwritten.add(node)
        return unwritten

    def _clear(self, batch: Sequence[Failure]) -> Sequence[Failure]:
        done = []
        for failure in batch:
            if not self._may_clear():
                break
            if all(map(self._execute, cleanup.commands(failure))):
                done.append(failure)
                if not failure.needs_probe:
                    self._deleted[failure.key], self._shown = failure.entries, b""
        return done

    def _facts(self, status: Element, cib: Element) -> Facts:
        return rules.with_restored(failures.read(status, cib, Configuration(cib)), self._deleted)

    def _may_clear(self) -> bool:
        """Ask again before each failure: the scheduler and a large batch take a while."""
        try:
            return self.seen.allows(Action.RETRY, activity.of_status(self._tools.status()))
        except HelperError:
            return False

    def _execute(self, command: live.Command) -> bool:
        try:
            self._tools.run(command)
        except HelperError as error:
            self.host.log(error.problem.sentence)
            return False
        return True


def _repairs(cleared: Sequence[Failure], at: float) -> tuple[Repair, ...]:
    parts: dict[Remedy, list[str]] = {}
    for each in cleared:
        remedy = Remedy.RETRY if each.outlook is Outlook.RETRY else Remedy.CLEAR
        parts.setdefault(remedy, []).append(" on ".join(each.key))
    fault = Fault.RESOURCE_FAILED
    return tuple(Repair(at, fault, remedy, tuple(names)) for remedy, names in parts.items())


def read_marks(status: Element) -> rules.Marks:
    """Return the marks that the supervisors have published, from crm_mon's XML."""
    return retries.parse_marks(crm_mon.attribute_values(status, RETRIES))


def _without_time(status: Element) -> bytes:
    return b"".join(map(ElementTree.tostring, crm_mon.timeless_sections(status)))
