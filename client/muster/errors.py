"""The errors of the client, drawn.

    ClientError                what, why, fix, and the exit code
    ├── UnreachableError       musterd does not answer (5)
    ├── NotAllowedError        the socket is not for this user (1)
    ├── RefusedError           musterd refused the request (1)
    ├── UsageError             options that exclude each other (2)
    ├── TimedOutError          the time limit was reached (3)
    ├── FailedError            this node's phase is `failed` (4)
    ├── UnintelligibleError    the answer is not HTTP, or not JSON of musterd (1)
    └── SpecConflictError      the spec file contradicts the options (1)

Each is printed as three lines: what happened, why, and what to type next.
"""

from muster_api.constants import Exit


class ClientError(Exception):
    """An error that ends a command.

    Attributes:
        what: what happened.
        why: the cause, "" if it is not known.
        fix: what to type next, "" if there is nothing to do.
    """

    exit = Exit.ERROR

    def __init__(self, what: str, *, why: str = "", fix: str = "") -> None:
        super().__init__(what)
        self.what = what
        self.why = why
        self.fix = fix

    @property
    def cure(self) -> str:
        """Return `fix`, for programs that use its former name."""
        return self.fix

    def lines(self) -> list[str]:
        """Return the lines to print."""
        lines = [f"muster: {self.what}"]
        if self.why:
            lines.append(f"  why:  {self.why}")
        if self.fix:
            lines.append(f"  next: {self.fix}")
        return lines


class UnreachableError(ClientError):
    """musterd does not answer, or not in time.

    Attributes:
        late: the socket accepts connections, but no answer came yet.
    """

    exit = Exit.UNREACHABLE

    def __init__(self, what: str, *, why: str = "", fix: str = "", late: bool = False) -> None:
        super().__init__(what, why=why, fix=fix)
        self.late = late


class UsageError(ClientError):
    """The options exclude each other."""

    exit = Exit.USAGE


class TimedOutError(ClientError):
    """The time limit was reached; `why` names what is missing."""

    exit = Exit.TIMED_OUT


class FailedError(ClientError):
    """This node's phase is `failed`: an administrator must act."""

    exit = Exit.FAILED


class NotAllowedError(ClientError):
    """This user may not use the socket, or not run the command."""


class RefusedError(ClientError):
    """musterd answered with a problem document.

    Attributes:
        status: the HTTP status.
        kind: the machine-readable reason, "" if none was given.
    """

    def __init__(self, what: str, *, why: str, fix: str, status: int, kind: str) -> None:
        super().__init__(what, why=why, fix=fix)
        self.status = status
        self.kind = kind


class UnintelligibleError(ClientError):
    """The answer is too large, or is not the HTTP and JSON of musterd."""


class SpecConflictError(ClientError):
    """The existing spec file contradicts the options of `muster join`."""
