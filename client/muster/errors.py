"""The client's exception hierarchy.

    ClientError                what, why, fix, and the exit code
    ├── UnreachableError       musterd does not respond (5)
    ├── NotAllowedError        this user may not use the socket (1)
    ├── RefusedError           musterd rejected the request (1)
    ├── UsageError             mutually exclusive options (2)
    ├── TimedOutError          the timeout expired (3)
    ├── FailedError            this node's phase is `failed` (4)
    ├── UnintelligibleError    the response is not HTTP, or not JSON of musterd (1)
    └── SpecConflictError      the spec file contradicts the options (1)

Each is printed as three lines: the problem, its cause and the fix.
"""

from muster_api.constants import Exit
from muster_api.errors import (
    ClientError,
    FailedError,
    NotAllowedError,
    RefusedError,
    TimedOutError,
    UnintelligibleError,
    UnreachableError,
)

__all__ = [
    "ClientError",
    "FailedError",
    "Interrupted",
    "NotAllowedError",
    "RefusedError",
    "SpecConflictError",
    "TimedOutError",
    "UnintelligibleError",
    "UnreachableError",
    "UsageError",
]


class UsageError(ClientError):
    """The options are mutually exclusive."""

    exit = Exit.USAGE


class SpecConflictError(ClientError):
    """The existing spec contradicts the options of `muster join`."""


class Interrupted(KeyboardInterrupt):
    """Ctrl-C, with a `report` of what has ended and what goes on."""

    def __init__(self, what: str, *, why: str = "", fix: str = "") -> None:
        super().__init__(what)
        self.report = ClientError(what, why=why, fix=fix)
