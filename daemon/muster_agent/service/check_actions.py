"""The actions of `ocf:muster:health`, which `ocf:muster:service` uses too."""

import signal
import time
from collections.abc import Callable

from muster_agent import ocf
from muster_agent.service.check import Check, Results
from muster_common.errors import AgentError
from muster_common.host import processes
from muster_common.messages import services as messages

_FIRST_PAUSE, _LONGEST_PAUSE = 0.02, 1.0  # seconds between the checks of a start


def perform(action: str, check: Check | None, deadline: float) -> None:
    """Perform a start, a stop, or the rest of a monitor whose check failed. Raises AgentError."""
    if action == "stop":
        # The checked resource is stopped next, and its agent expects a process that reacts.
        if check is not None and check.results.timed_out and check.target.port and _is_managed():
            suspended = [each for each in processes.table().values() if each.is_suspended]
            processes.send(processes.listeners(suspended, check.target.port), signal.SIGCONT)
        Results().remove()
    elif check is None:
        Results().save()
    elif _is_managed() is False:
        check.excuse()
    elif action == "start":
        wait(check, deadline)
    else:
        require_healthy(check)


def _is_managed() -> bool | None:
    """Return whether Pacemaker manages the checked resource; None if it does not say."""
    from muster_agent import cluster  # lazy import: the start of a unit does not need it

    checked = ocf.parameter("CRM_meta_container")
    return cluster.is_managed(checked) if checked else True


def wait(check: Check, deadline: float, require_running: Callable[[], None] = lambda: None) -> None:
    """Repeat the check until it passes, however many failures a slow start takes.

    Raises:
        AgentError: it has not passed by the deadline, or `require_running` has raised it.
    """
    began, pause = time.monotonic(), _FIRST_PAUSE
    while not check.run(deadline):
        if time.monotonic() + pause >= deadline:
            seconds = round(time.monotonic() - began)
            problem = messages.HEALTH_NEVER_PASSED(
                resource=ocf.resource(), seconds=seconds, why=check.why
            )
            raise AgentError(problem, ocf.ERR_GENERIC)
        require_running()
        time.sleep(pause)
        pause = min(pause * 1.3, _LONGEST_PAUSE)


def require_healthy(check: Check) -> None:
    """Raise AgentError if the check has failed often enough in a row."""
    if check.has_failed:
        problem = messages.HEALTH_FAILED(
            resource=ocf.resource(), count=check.results.failures, why=check.why
        )
        raise AgentError(problem, ocf.ERR_GENERIC)
