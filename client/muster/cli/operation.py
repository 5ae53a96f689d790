"""Prints the progress of an operation until it ends."""

import time
from collections.abc import Callable

from muster.cli.context import Context
from muster.display.humanize import span
from muster.errors import RefusedError, UnreachableError
from muster_api.constants import Exit
from muster_api.json_fields import Document, text

POLL = 1.0  # seconds between progress requests
NOT_FOUND = 404  # returned if musterd has restarted meanwhile

Again = Callable[[], Document]


def follow(
    operation: Document, context: Context, timeout: float, again: Again | None = None
) -> Exit:
    """Print each new progress message; return the exit code.

    Args:
        operation: as returned by musterd.
        context: the output.
        timeout: in seconds; the operation itself continues after the timeout.
        again: reconstructs the operation from the cluster state, for work that continues without
            musterd; None if a restart of musterd ends it.
    """
    printed, deadline = "", time.monotonic() + timeout
    while True:
        state, detail = text(operation, "state"), text(operation, "detail")
        if detail != printed:
            (context.complain if state == "failed" else context.say)(detail)
            printed = detail
        if state != "running":
            return Exit.OK if state == "done" else Exit.FAILED
        if time.monotonic() >= deadline:
            verb = text(operation, "verb")
            context.complain(
                f"muster: not finished after {span(timeout)}; {verb} continues",
                "  next: muster events --follow",
            )
            return Exit.TIMED_OUT
        time.sleep(POLL)
        operation = _now(operation, context, again)


def _now(operation: Document, context: Context, again: Again | None) -> Document:
    """Return the operation as it is now; as it was, while musterd restarts."""
    try:
        return context.client.operation(text(operation, "id"))
    except (UnreachableError, RefusedError) as error:
        forgotten = isinstance(error, UnreachableError) or error.status == NOT_FOUND
        if again is None or not forgotten:
            raise
    try:
        return again()
    except (UnreachableError, RefusedError):  # it has not read the cluster's state yet
        return operation
