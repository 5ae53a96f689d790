"""Turns administrators' requests into operations that the engine performs."""

from collections.abc import Callable
from dataclasses import replace

from muster_api.constants import Work
from muster_api.models import Operation
from muster_common.errors import MusterError
from muster_common.messages.cluster.running import NOT_DC, PLAN_APPLYING, PLAN_UNDER_WAY
from muster_common.messages.message import Problem, sentence
from muster_common.safety import holds
from muster_common.safety.holds import Action
from musterd.interfaces.ports import Random
from musterd.lifecycle import membership_inputs, next_step
from musterd.operations import fence_verification, maintenance
from musterd.operations.history import Operations
from musterd.state import activities
from musterd.state.node_state import ApplyRequest, FenceTest, NodeState


class Requests:
    """Accepts requests and tracks their progress.

    Args:
        random: generates operation ids.
        stamp: returns the current time in the events' format.
    """

    def __init__(self, random: Random, stamp: Callable[[], str]) -> None:
        self._random = random
        self._stamp = stamp
        self.operations = Operations()
        self._maintenance: dict[str, maintenance.Request] = {}  # by operation id, under way

    def join(self, state: NodeState, asked_by: str) -> Operation:
        """Return the join operation, new or in progress."""
        is_member = state.formed and not (state.removed or state.join_pending)
        begins = "done" if is_member else "running"
        return self.operations.running("join") or self._new("join", asked_by, begins)

    def leave(self, state: NodeState, asked_by: str, name: str) -> Operation:
        """Return the operation that tracks a departure. Raises MusterError."""
        member = membership_inputs.leaver(state, name)
        running = self.operations.running("leave", member.name)
        # The operation outlives a removal that was cancelled, or that the client then refused.
        # So do the survey's marks. A DC is always checked, because the client stops it.
        marked = {*state.cluster.leaving} - {state.cluster.dc} if state.cluster else set()
        if running is None or member.name not in marked:
            maintenance.unless_drainable(state, member.name, f"remove {member.name}")
        _, waiting = maintenance.departure(state, member.name)
        detail = sentence(waiting)
        return running or self._new("leave", asked_by, "running", detail, member.name)

    def fence_test(
        self, state: NodeState, asked_by: str, node: str, wall: float
    ) -> tuple[Operation, FenceTest | None]:
        """Return the operation, and the test unless one is in progress. Raises MusterError."""
        running = self.operations.running("fence-test")
        if running is not None:
            return running, None
        test = fence_verification.begin(state, node, wall)
        operation = self._new("fence-test", asked_by, "running")
        return operation, replace(test, operation=operation.id)

    def apply(
        self, state: NodeState, asked_by: str, plan: str, *, restart: bool
    ) -> tuple[Operation, ApplyRequest]:
        """Return the operation that applies exactly this plan, and its request.

        Raises:
            MusterError: another apply or a drill is in progress, or another node is the conductor.
        """
        if self.operations.running("apply") is not None:
            raise MusterError(PLAN_UNDER_WAY())
        if not next_step.conductor(state):
            dc = state.cluster.dc if state.cluster is not None else ""
            raise MusterError(NOT_DC(dc=dc or "not known here"))
        if reason := holds.reason(Action.APPLY, activities.of(state)):
            raise MusterError(holds.refusal(Action.APPLY, reason))
        doing = PLAN_APPLYING(plan=plan[:12]).sentence
        operation = self._new("apply", asked_by, "running", doing)
        return operation, ApplyRequest(operation.id, plan, restart)

    def adopted(self, asked_by: str, done: Problem) -> Operation:
        """Return the operation that records an adoption."""
        return self._new("adopt", asked_by, "done", done.sentence)

    def maintain(self, state: NodeState, asked_by: str, request: maintenance.Request) -> Operation:
        """Return the operation that tracks a change which root makes in the cluster.

        Raises:
            MusterError: it is not safe now.
        """
        request = maintenance.checked(state, request)
        running = self.operations.running(request.work, request.target)
        if running is not None:
            if request.work is Work.MOVE:  # root may have refused the earlier destination
                self._maintenance[running.id] = request
            return running
        operation = self._new(request.work, asked_by, "running", member=request.target)
        self._maintenance[operation.id] = request
        return operation

    def settle(self, state: NodeState) -> None:
        """Update the progress of each operation."""
        if not state.join_pending:
            self.operations.reached(state.outlook.phase, state.outlook.reason)
        for leaving in self.operations.departures():
            stands, problems = maintenance.departure(state, leaving.member)
            self.operations.advance(leaving.id, stands, sentence(problems))
        if state.fence_test is not None:
            stands, problems = fence_verification.progress(state, state.fence_test)
            self.operations.advance(state.fence_test.operation, stands, sentence(problems))
        applying = state.apply_request
        if applying is not None and applying.result is not None:
            result = applying.result
            detail = f"{result.sentence}; {result.fix}" if result.fix else result.sentence
            self.operations.advance(applying.operation, applying.state, detail, result.code)
        elif applying is not None and state.progress:
            self.operations.advance(applying.operation, applying.state, state.progress)
        for operation, asked in tuple(self._maintenance.items()):
            request = self._maintenance[operation] = maintenance.noticed(state, asked)
            stands, problems = maintenance.progress(state, request)
            self.operations.advance(operation, stands, sentence(problems))
            if stands != "running":
                del self._maintenance[operation]

    def _new(
        self, verb: str, asked_by: str, state: str, detail: str = "", member: str = ""
    ) -> Operation:
        name, at = self._random.hexadecimal(16), self._stamp()
        return self.operations.add(Operation(name, verb, state, asked_by, at, detail, member))
