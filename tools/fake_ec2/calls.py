"""The call log: the caller, request and outcome of each call to the region."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import asdict, dataclass
from datetime import datetime

KEPT = 50_000


@dataclass(frozen=True)
class Call:
    """One request.

    Attributes:
        at: the time of the response.
        caller: instance id, `admin`, or `unknown`.
        service: `ec2`, `imds`, `sts`, `secretsmanager`, `s3`, `iam`.
        action: API action, or method and path for IMDS.
        outcome: `ok`, an error code, an HTTP status, or a fault's effect (`hang`).
        seconds: the response time.
        detail: the call's subject: ids and addresses, never a secret.
    """

    at: datetime
    caller: str
    service: str
    action: str
    outcome: str
    seconds: float
    detail: str = ""

    def as_json(self) -> dict[str, object]:
        """Return the call with its time in ISO format, for the control socket."""
        return asdict(self) | {"at": self.at.isoformat()}


class CallLog:
    """The most recent calls in order, and their listeners."""

    def __init__(self) -> None:
        self._calls: deque[Call] = deque(maxlen=KEPT)
        self._listeners: list[Callable[[Call], None]] = []

    def add(self, call: Call) -> None:
        """Record a call."""
        self._calls.append(call)
        for listener in self._listeners:
            listener(call)

    def listen(self, listener: Callable[[Call], None]) -> None:
        """Register a listener for all future calls."""
        self._listeners.append(listener)

    def list(
        self,
        *,
        service: str | None = None,
        action: str | None = None,
        caller: str | None = None,
    ) -> list[Call]:
        """Return the calls that match the given filters, oldest first."""
        return [
            call
            for call in self._calls
            if (service is None or call.service == service)
            and (action is None or call.action == action)
            and (caller is None or call.caller == caller)
        ]

    def clear(self) -> None:
        """Forget all calls."""
        self._calls.clear()
