"""Start, stop and monitor of `ocf:muster:service`. Each raises AgentError or TimeoutError."""

import time
from contextlib import suppress

from muster_agent import ocf
from muster_agent.service import check_actions, systemd
from muster_agent.service.check import Check, Results, number
from muster_agent.service.systemd import State, Unit
from muster_common import health_checks
from muster_common.errors import AgentError
from muster_common.messages import services as messages

_STARTS = 3  # requests; a re-execution of systemd can drop one
_UPGRADE = 60.0  # seconds for a package to start its service again: Pacemaker's usual interval
_QUEUED = 1.0  # seconds after which a stop checks whether its job has begun
_KILL_TIME = 5.0  # seconds before the deadline at which a stop turns to SIGKILL


def start(unit: Unit, check: Check | None) -> None:
    """Start the unit, and wait until it passes its check."""
    Results().remove()
    with suppress(OSError):  # with a full /run, a service without it is better than none
        unit.add_drop_in()
    for _ in range(_STARTS):
        ran = unit.systemctl("start")
        state = _settled(unit)
        if state["Result"] == "start-limit-hit":  # Pacemaker has its own limits
            unit.systemctl("reset-failed")
        elif ran.returncode == 0 or state["ActiveState"] != "inactive":
            break
    if not state.is_running and state["LoadState"] != "loaded":
        problem = messages.UNIT_NOT_LOADED(unit=unit.name, state=state["LoadState"])
        raise AgentError(problem, ocf.ERR_INSTALLED)
    _require_running(unit, state)
    unit.reload_if_needed(state)
    if check is not None:
        check_actions.wait(check, unit.deadline, lambda: _require_running(unit, _settled(unit)))


def is_running(unit: Unit, check: Check | None, *, has_run: bool) -> bool:
    """Return whether the unit runs. A restart, or a stop by a package upgrade, is waited for.

    Args:
        unit: the resource's unit.
        check: its check; None without one, and in a probe.
        has_run: whether this monitor has run the check already, which failed.
    """
    state = _settled(unit)
    while ocf.seconds("interval", 0) and _awaits_upgrade(unit, state) and unit.pause(0.5):
        state = _settled(unit)
    if state.is_stopped:
        return False
    _require_running(unit, state)
    # Most scripts ask systemd themselves, so a second call rules out a re-execution.
    states = (state if first else _settled(unit) for first in (True, False))
    if ocf.parameter("init_script") and all(map(unit.script_reports_stopped, states)):
        raise AgentError(messages.UNIT_NOT_RUNNING(unit=unit.name, state="dead"), ocf.ERR_GENERIC)
    if check is None or (not has_run and check.run(unit.deadline)):
        return True
    began = state.time("ActiveEnter")
    allowed = number("start_timeout", health_checks.START_TIMEOUT)
    if check.results.passed_at < began and time.monotonic() < began + allowed:
        check.excuse()
    check_actions.require_healthy(check)
    return True


def stop(unit: Unit, check: Check | None) -> None:
    """Stop the unit. SIGKILL ends one that did not answer its check, or would outlast the action.

    A stop that fails gets the node fenced, which is worse for the service than SIGKILL.
    """
    results, state = Results(), unit.state()
    kill_at = unit.deadline - min(_KILL_TIME, (unit.deadline - time.monotonic()) / 2)
    if check is not None and check.has_failed and results.timed_out:
        kill_at = min(kill_at, time.monotonic() + number("kill_after", health_checks.KILL_AFTER))
    if state["FreezerState"] in {"frozen", "freezing"}:
        unit.systemctl("thaw", timeout=1)
    if results.failures:  # a stopped process would not react to the unit's ExecStop
        unit.systemctl("kill", "--signal=SIGCONT", timeout=1)
    cgroup, is_killed = state["ControlGroup"], False
    while not state.is_stopped or (_was_killed(state, is_killed) and systemd.has_processes(cgroup)):
        if time.monotonic() >= kill_at:
            is_killed = True
            unit.systemctl("kill", "--signal=SIGKILL", timeout=1)
        if state.is_running and state["Job"]:
            # At a system shutdown the drop-in holds the job until Pacemaker has stopped.
            unit.remove_drop_in()
            unit.reload_if_needed(state)
        limit = kill_at - time.monotonic()
        ran = unit.systemctl("stop", timeout=min(limit, _QUEUED) if state.is_running else limit)
        state = unit.state()
        if (ran.returncode != 0 or is_killed or state["Result"] == "timeout") and not unit.pause():
            problem = messages.UNIT_NOT_STOPPED(unit=unit.name, state=state)
            raise AgentError(problem, ocf.ERR_GENERIC)
    results.remove()
    unit.remove_drop_in()
    with suppress(TimeoutError):  # the unit is stopped, which is all that counts
        unit.reload_if_needed(unit.state())


def _was_killed(state: State, by_agent: bool) -> bool:
    """Return True if systemd may have given up on processes that hang in the kernel."""
    return by_agent or state["Result"] == "timeout"


def _settled(unit: Unit) -> State:
    """Return the state once the unit is up, down or crashed, or the last before the deadline."""
    while True:
        state = unit.state()
        if state.is_running or state.is_stopped or state.has_crashed or not unit.pause():
            return state


def _awaits_upgrade(unit: Unit, state: State) -> bool:
    is_clean = state.is_stopped and state["Result"] == "success"
    # systemd unloads a stopped unit, and forgets its times.
    stopped_at = state.time("InactiveEnter") or unit.created
    return is_clean and time.monotonic() < stopped_at + _UPGRADE and systemd.is_upgrading()


def _require_running(unit: Unit, state: State) -> None:
    if not state.is_running:
        raise AgentError(messages.UNIT_NOT_RUNNING(unit=unit.name, state=state), ocf.ERR_GENERIC)
