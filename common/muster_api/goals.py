"""Waits until a cluster is formed or healthy."""

import time
from math import inf

from muster_api.constants import ERROR
from muster_api.errors import FailedError, TimedOutError, UnreachableError
from muster_api.event_follower import Follower
from muster_api.json_fields import Document, flag, rows, text
from muster_api.transport import Transport

TYPE_CHECKING = False  # typing's own constant costs 4 ms of import
if TYPE_CHECKING:
    from typing import Protocol

    class Watcher(Protocol):
        """Receives progress updates during a wait."""

        def status(self, document: Document, /) -> None:
            """Receive a new status."""

        def events(self, events: list[Document], /) -> None:
            """Receive new events, or none after an idle second."""


GOALS = ("formed", "healthy")
RECHECK = 5.0  # seconds; a cluster can become healthy (a resource starts) without an event
LAST_LOOK = 1.0  # seconds that the last request may exceed the time limit by
TICK = 1.0  # seconds between calls of a watcher


def missing(goal: str, document: Document) -> list[str]:
    """Return a message for each unmet condition of a goal; none once it is reached.

    Args:
        goal: "formed": this node is a member; "healthy": and musterd finds no error, no files
            would stay behind, and no replica or load balancer lags or settles.
        document: the status.
    """
    phase = text(document, "phase")
    found = [] if phase == "formed" else [f"this node is {phase}: {text(document, 'reason')}"]
    if goal == "healthy":
        problems = rows(document, "findings")
        found += [text(each, "what") for each in problems if is_unhealthy(each)]
        found += [
            f"the replica of {text(each, 'resource')} on {text(each, 'node')} is "
            + (text(each, "state") if is_lagging(each) else "not confirmed yet")
            for each in rows(document, "replicas")
            if is_lagging(each) or flag(each, "settling")
        ]
        found += [
            f"the target group {text(each, 'target_group')} has not caught up with the cluster"
            for each in rows(document, "balancers")
            if flag(each, "settling")
        ]
    return found


def is_unhealthy(finding: Document) -> bool:
    """Return True for an error, and for the question that holds planned work until its answer."""
    return text(finding, "severity") == ERROR or text(finding, "code") == "data-stays-behind"


def is_lagging(replica: Document) -> bool:
    """Return True for a replica that should have a current copy, and is known to have none."""
    state = text(replica, "state")
    return state in {"copying", "waiting"} or (state == "behind" and not flag(replica, "settling"))


def wait_for(
    client: Transport,
    goal: str,
    timeout: float | None,
    watcher: "Watcher | None" = None,
    grace: float = 0.0,
) -> Document:
    """Wait for a goal and return the status.

    Args:
        client: musterd.
        goal: one of GOALS.
        timeout: seconds, None for no limit.
        watcher: receives progress updates.
        grace: seconds in which the phase `failed` does not end the wait, as it may be outdated.

    Raises:
        TimedOutError: the goal was not reached in time.
        FailedError: this node's phase is `failed`.
        UnreachableError: musterd does not respond.
    """
    began = time.monotonic()
    deadline, settled = began + (inf if timeout is None else timeout), began + grace
    document: Document = {}
    with Follower(client, polls=True) as follower:
        while True:
            latest = follower.status(max(_left(deadline), LAST_LOOK))
            if latest is not None:
                document = latest
                if watcher is not None:
                    watcher.status(document)
                if not missing(goal, document):
                    return document
                if text(document, "phase") == "failed" and _left(settled) <= 0:
                    reason, following = text(document, "reason"), text(document, "next")
                    raise FailedError("this node failed", why=reason, fix=following)
            recheck = time.monotonic() + RECHECK if goal == "healthy" else inf
            if _left(settled) > 0:
                recheck = settled
            if not _changed(follower, deadline, recheck, watcher):
                raise _late(goal, timeout or 0.0, {} if follower.away else document)


def _changed(
    follower: Follower, deadline: float, recheck: float, watcher: "Watcher | None"
) -> bool:
    """Wait until the status may have changed; return False on timeout."""
    while _left(deadline) > 0:
        limit = min(_left(deadline), _left(recheck), inf if watcher is None else TICK)
        events = follower.take(None if limit == inf else max(limit, 0.0))
        if watcher is not None:
            watcher.events(events)
        if events or follower.interrupted or _left(recheck) <= 0:
            return True
    return False


def _left(moment: float) -> float:
    return moment - time.monotonic()


def _late(goal: str, timeout: float, document: Document) -> TimedOutError | UnreachableError:
    what = f"not {goal} after {timeout:g} s"
    if not document:
        return UnreachableError(what, why="musterd does not answer", fix="systemctl status musterd")
    why = "; ".join(missing(goal, document))
    return TimedOutError(what, why=why, fix=text(document, "next") or "muster status")
