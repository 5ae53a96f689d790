"""The history of requested operations, and the progress of each."""

from collections import deque
from dataclasses import replace

from muster_api.models import Operation
from muster_common.model.cluster import Phase

KEPT = 64  # operations


class Operations:
    """The latest operations. One of each verb runs at a time: a repeated request returns it."""

    def __init__(self) -> None:
        self._all: deque[Operation] = deque(maxlen=KEPT)

    def running(self, verb: str, member: str = "") -> Operation | None:
        """Return the operation of this verb (for this member) that is in progress."""
        wanted = ("running", verb, member)
        return next((one for one in self._all if (one.state, one.verb, one.member) == wanted), None)

    def add(self, operation: Operation) -> Operation:
        """Record a new operation."""
        self._all.append(operation)
        return operation

    def get(self, operation_id: str) -> Operation | None:
        """Return the operation of this id, None if it is unknown or too old."""
        return next((one for one in self._all if one.id == operation_id), None)

    def reached(self, phase: Phase, reason: str) -> None:
        """End joins once the node has formed or failed."""
        joining = self.running("join")
        if joining is None or phase not in {Phase.FORMED, Phase.FAILED}:
            return
        self.advance(joining.id, "done" if phase is Phase.FORMED else "failed", reason)

    def departures(self) -> tuple[Operation, ...]:
        """Return the departures that are in progress."""
        wanted = ("running", "leave")
        return tuple(one for one in self._all if (one.state, one.verb) == wanted)

    def advance(self, operation_id: str, state: str, detail: str, code: str = "") -> None:
        """Record the progress of a running operation."""
        for number, one in enumerate(self._all):
            if one.id == operation_id and one.state == "running":
                self._all[number] = replace(one, state=state, detail=detail, code=code)
