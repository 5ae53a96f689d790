"""The errors of a request to musterd. Scripts import them from `muster.errors`."""

from muster_api.constants import Exit


class ClientError(Exception):
    """An error that ends a command.

    Attributes:
        what: the problem.
        why: the cause, "" if it is not known.
        fix: the command to run next, "" if no action is needed.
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
    """musterd does not respond, or the request timed out.

    Attributes:
        late: the socket accepts connections, but no response has arrived yet.
    """

    exit = Exit.UNREACHABLE

    def __init__(self, what: str, *, why: str = "", fix: str = "", late: bool = False) -> None:
        super().__init__(what, why=why, fix=fix)
        self.late = late


class TimedOutError(ClientError):
    """The timeout expired; `why` lists the unmet conditions."""

    exit = Exit.TIMED_OUT


class FailedError(ClientError):
    """This node's phase is `failed`: an administrator must act."""

    exit = Exit.FAILED


class NotAllowedError(ClientError):
    """This user may not use the socket, or not run the command."""


class RefusedError(ClientError):
    """musterd responded with a problem document.

    Attributes:
        status: the HTTP status.
        kind: the machine-readable reason, "" if none was given.
    """

    def __init__(self, what: str, *, why: str, fix: str, status: int, kind: str) -> None:
        super().__init__(what, why=why, fix=fix)
        self.status = status
        self.kind = kind


class UnintelligibleError(ClientError):
    """The response is too large, or is not valid HTTP and JSON from musterd."""
