"""Takes the steps of a drill, and restores the cluster. All I/O goes through `Cluster`.

An interrupt never cuts a step short: it only keeps the next from beginning.
"""

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, field
from enum import StrEnum
from typing import NamedTuple, Protocol

from muster.cluster.trusted import NOTHING, Trusted
from muster.display.humanize import span
from muster.drill import data, health, outages, services
from muster.drill.data import Fate, Finding
from muster.drill.outages import Outage, Sample
from muster.drill.plan import TESTS, Action, Plan, Step
from muster.errors import ClientError
from muster_common.messages import drill as messages
from muster_common.messages.message import Problem, Problems, sentence
from muster_common.model.cluster import ClusterState
from muster_common.pacemaker import kill_request

POLL = 1.0  # seconds, as are the following
STEADY = 3.0  # in which nothing may change, between two actions of one recovery
ANSWERING = 5.0  # without a failed request; longer than `outages.QUIET`
UNANSWERED = 120.0  # for a client to follow a recovered cluster, through DNS or a load balancer


class Cluster(data.Members, Protocol):
    """The cluster, the client and the clock. What reads or changes raises ClientError."""

    def is_interrupted(self) -> bool:
        """Return True once the user has asked the drill to stop."""

    def samples(self) -> Sequence[Sample]:
        """Return the client's results so far."""

    def snapshot(self, state: ClusterState) -> health.Snapshot:
        """Return `health.snapshot` with the present configuration."""

    def objections(self) -> Problems:
        """Return musterd's errors, and why the data would not survive the loss of any one node."""

    def moving(self, resource: Trusted, node: Trusted) -> AbstractContextManager[None]:
        """Keep the constraint of a move while the block runs."""

    def killing(self, resource: Trusted, node: Trusted) -> AbstractContextManager[None]:
        """Keep a request to kill a resource while the block runs."""

    def kill_reply(self, node: Trusted) -> str:
        """Return the reply to that request, "" while there is none."""

    def begin_crash(self, node: Trusted) -> None:
        """Begin the fence test."""

    def crash_progress(self) -> Problems:
        """Return what the fence test waits for; nothing once the node is back."""

    def clear_failures(self, resource: Trusted, node: Trusted) -> None:
        """Clear a resource's failures on a node."""


class Result(StrEnum):
    """How a step ended."""

    PASSED = "passed"
    FAILED = "failed"
    SKIPPED = "skipped"
    NOT_RUN = "not-run"


@dataclass(frozen=True)
class Outcome:
    """A step that has ended.

    Attributes:
        holder: where the service ran afterwards.
        outages: None if they were not measured.
        data: what became of the data; None if the token was not read.
    """

    step: Step
    result: Result
    problem: Problem | None = None
    began: float | None = None
    ended: float | None = None
    holder: str = ""
    outages: tuple[Outage, ...] | None = None
    data: Fate | None = None


class Moment(NamedTuple):
    """A change of the service's node, or of the nodes that are not online."""

    at: float
    holder: str
    offline: tuple[str, ...]


@dataclass
class Record:
    """What a drill has done and seen.

    Attributes:
        cleared: the failed actions that it has cleared, as Pacemaker described them.
        after: None until it has tried to restore the cluster, or if that cannot be read.
        leftovers: how the cluster then differed; None until then.
        data: what it has shown about the service's data.
    """

    began: float
    outcomes: list[Outcome] = field(default_factory=list)
    moments: list[Moment] = field(default_factory=list)
    cleared: list[str] = field(default_factory=list)
    after: health.Snapshot | None = None
    leftovers: Problems | None = None
    data: Finding = field(default_factory=Finding)


class Listener(Protocol):
    """Follows a drill."""

    def begins(self, step: Step) -> None:
        """A step begins."""

    def waits(self, problem: Problem) -> None:
        """The drill waits for something; called at every look."""

    def ends(self, outcome: Outcome, record: Record) -> None:
        """A step has ended."""


class FenceTestError(ClientError):
    """The fence test has failed, or musterd has forgotten it."""


class _StepError(Exception):
    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.code)
        self.problem = problem


class Drill:
    """One run of a plan; `timeout` is the seconds for each wait."""

    def __init__(self, plan: Plan, cluster: Cluster, listener: Listener, timeout: float) -> None:
        self._plan, self._cluster, self._listener, self._timeout = plan, cluster, listener, timeout
        self.record = Record(cluster.now())
        self._proof = data.Proof(
            plan.service, plan.primitives, plan.stores, cluster, listener.waits
        )
        self._placement = plan.before.placement
        self._is_stopped = False
        self._has_acted = False

    def run(self) -> Record:
        """Take the steps until one fails or the user interrupts; then restore the cluster."""
        try:
            for step in self._plan.steps:
                self._attempt(step)
        finally:
            self._restore()
        return self.record

    def _attempt(self, step: Step) -> None:
        if step.skipped:
            self._end(Outcome(step, Result.SKIPPED, step.skipped))
            return
        service = self._plan.service
        if step.action is not Action.MOVE and service and self._holder != step.node:
            preparation = Step(Action.PREPARE, service, step.node)
            if self._may_begin(preparation):
                self._perform(preparation)
        if self._may_begin(step):
            self._perform(step)
        elif all(each.step != step for each in self.record.outcomes):
            self._end(Outcome(step, Result.NOT_RUN))

    def _may_begin(self, step: Step) -> bool:
        """Wait until the cluster is healthy, and write the token; False if the drill is over."""

        def pending(state: ClusterState) -> Problems:
            if self._cluster.is_interrupted():
                return ()
            if problem := self._proof.review(state.local_data):
                raise _StepError(problem)
            problems = health.unhealthy(state, self._plan.before) or self._silence()
            return problems or self._objections()

        if not self._is_stopped:
            try:
                self._await(pending)
                if not self._cluster.is_interrupted() and self._proof.write():
                    self._await(pending)  # time has passed
            except (_StepError, data.DataError) as error:
                self._end(Outcome(step, Result.FAILED, error.problem))
        return not (self._is_stopped or self._cluster.is_interrupted())

    def _perform(self, step: Step) -> None:
        self._listener.begins(step)
        began, problem, self._has_acted = self._cluster.now(), None, True
        try:
            {Action.KILL: self._kill, Action.CRASH: self._crash}.get(step.action, self._move)(step)
            self._recover(needs_answers=step.action is not Action.RESTORE)
        except _StepError as error:
            problem = error.problem
        except ClientError as error:
            problem = _of_error(error)
        ended, found, target = self._cluster.now(), None, self._plan.target
        unseen = {services.NONE, *([services.ADDRESS] if step.action is Action.KILL else [])}
        if self._plan.probe.kind not in unseen:
            found = tuple(outages.find(self._cluster.samples(), began, ended))
        seconds, fate = total(found or ()), None
        if problem is None:
            fate, problem = self._proof.read()
        self.record.data = self._proof.finding
        if problem is None and step.action in TESTS and target is not None and seconds > target:
            problem = messages.DRILL_OVER_TARGET(seconds=seconds, target=f"{target:g}")
        result = Result.FAILED if problem else Result.PASSED
        self._end(Outcome(step, result, problem, began, ended, self._holder, found, fate))

    def _end(self, outcome: Outcome) -> None:
        self._is_stopped |= outcome.result is Result.FAILED
        self.record.outcomes.append(outcome)
        self._listener.ends(outcome, self.record)

    def _move(self, step: Step) -> None:
        def pending(state: ClusterState) -> Problems:
            if any(node == step.node for _, node in health.failures(state)):
                why = "; ".join(state.failures)
                failed = messages.DRILL_MOVE_FAILED(service=step.resource, node=step.node, why=why)
                raise _StepError(failed)
            if self._placement.get(step.resource) != step.node:
                return _waiting(f"{step.resource} is moving")
            return health.unsettled(state, self._plan.before)

        with self._cluster.moving(step.resource, step.node):
            self._await(pending)

    def _kill(self, step: Step) -> None:
        cluster, reply = self._cluster, ""
        deadline = cluster.now() + kill_request.VALID + ANSWERING

        def unanswered(_: ClusterState) -> Problems:
            nonlocal reply
            reply = cluster.kill_reply(step.node)
            is_over = reply or cluster.now() > deadline
            return () if is_over else _waiting(f"waiting for the supervisor on {step.node}")

        def unnoticed(state: ClusterState) -> Problems:
            # Something else may restart the service before a monitor runs.
            is_over = health.failures(state) or cluster.now() > deadline
            return () if is_over else _waiting("killed; waiting for Pacemaker to notice")

        with cluster.killing(step.resource, step.node):
            self._await(unanswered)
        if reply != kill_request.KILLED:
            why = "it has no process there" if reply else "the supervisor did not answer"
            failed = messages.DRILL_NOT_KILLED(resource=step.resource, node=step.node, why=why)
            raise _StepError(failed)
        deadline = cluster.now() + self._plan.noticing
        self._await(unnoticed)

    def _crash(self, step: Step) -> None:
        if self._plan.service and self._holder != step.node:
            raise _StepError(messages.DRILL_PLAN_CHANGED())
        self._cluster.begin_crash(step.node)
        self._await(lambda _: self._cluster.crash_progress())

    def _recover(self, *, needs_answers: bool, timeout: float | None = None) -> None:
        """Wait until the cluster is healthy. Once everything runs, clear each failure once."""
        cluster, cleared = self._cluster, set()
        changed = cluster.now()

        def pending(state: ClusterState) -> Problems:
            nonlocal changed
            if problems := health.unsettled(state, self._plan.before):
                changed = cluster.now()
                return problems
            if cluster.now() - changed < STEADY:
                return _waiting("everything runs; waiting for the cluster to settle")
            if new := [each for each in health.failures(state) if each not in cleared]:
                self.record.cleared += state.failures
                for resource, node in new:
                    cleared.add((resource, node))
                    cluster.clear_failures(resource, node)
                changed = cluster.now()
                return _waiting("clearing the failures that the drill has caused")
            silence = self._silence() if needs_answers else ()
            if silence and cluster.now() - changed > max(UNANSWERED, self._plan.target or 0):
                why = outages.silence(cluster.samples(), cluster.now(), ANSWERING)
                raise _StepError(messages.DRILL_NO_ANSWER(why=why))
            problem = self._proof.review(state.local_data)
            if problem and not self._is_stopped:
                raise _StepError(problem)
            return health.unhealthy(state, self._plan.before) or silence or self._objections()

        self._await(pending, timeout)

    def _restore(self) -> None:
        """Move back what has moved, but only in a healthy cluster; then compare."""
        plan, problems = self._plan, [each.problem for each in self.record.outcomes]
        has_waited = any(one and one.code == messages.DRILL_TIMED_OUT.code for one in problems)
        with suppress(_StepError):  # the comparison shows what is left
            if self._has_acted and self._is_stopped:
                self._recover(needs_answers=False, timeout=UNANSWERED if has_waited else None)
            for name in dict.fromkeys((*plan.leaders, *plan.before.placement)):
                node = plan.before.placement[name]
                if self._has_acted and self._placement.get(name, node) != node:
                    self._await(self._unfit, UNANSWERED)
                    self._perform(Step(Action.RESTORE, name, node))
        left = self._proof.remove()
        self.record.data = self._proof.finding
        try:
            state = self._observe()
            self.record.after = self._cluster.snapshot(state)
            self.record.leftovers = (
                *health.leftovers(state, self.record.after, plan.before),
                *left,
            )
        except ClientError as error:
            self.record.leftovers = (_of_error(error), *left)

    def _unfit(self, state: ClusterState) -> Problems:
        return health.unhealthy(state, self._plan.before) or self._objections()

    def _objections(self) -> Problems:
        """Misplaced data stays an error, but must not keep the service from returning to it.

        A move that would take it away from that data is refused by itself.
        """
        return () if self._proof.is_misplaced else self._cluster.objections()

    def _await(
        self, pending: Callable[[ClusterState], Problems], timeout: float | None = None
    ) -> None:
        """Wait until nothing is pending. Raises _StepError."""
        timeout = min(timeout or self._timeout, self._timeout)
        deadline = self._cluster.now() + timeout
        while True:
            try:
                state = self._observe()
                if health.is_taken_over(state):
                    raise _StepError(messages.DRILL_TAKEN_OVER())
                problems = pending(state)
            except FenceTestError as error:
                raise _StepError(_of_error(error)) from error
            except ClientError as error:  # Pacemaker's tools fail while it elects a DC
                problems = (_of_error(error),)
            if not problems:
                return
            if self._cluster.now() >= deadline:
                why = sentence(problems)
                raise _StepError(messages.DRILL_TIMED_OUT(time=span(timeout), why=why))
            self._listener.waits(problems[0])
            self._cluster.sleep(POLL)

    def _observe(self) -> ClusterState:
        state = self._cluster.state()
        self._placement = services.locate(state)
        offline = tuple(node.name for node in state.nodes if node.name not in state.usable)
        holder = "" if self._holder in offline else self._holder
        if [each[1:] for each in self.record.moments[-1:]] != [(holder, offline)]:
            self.record.moments.append(Moment(self._cluster.now(), holder, offline))
        return state

    @property
    def _holder(self) -> Trusted:
        return self._placement.get(self._plan.service, NOTHING)

    def _silence(self) -> Problems:
        if self._plan.probe.kind == services.NONE:
            return ()
        why = outages.silence(self._cluster.samples(), self._cluster.now(), ANSWERING)
        return _waiting("waiting for the client to get steady answers") if why else ()


def total(found: Sequence[Outage]) -> float:
    """Return the seconds of a step's outages, rounded as the report shows and judges them."""
    return round(sum(each.seconds for each in found), 1)


def _waiting(activity: str) -> Problems:
    return (messages.DRILL_WAITING(activity=activity),)


def _of_error(error: ClientError) -> Problem:
    return messages.DRILL_ACTION_FAILED(problem=error.what, why=error.why, fix=error.fix)
