"""Start and monitor of `ocf:muster:service`. Each raises AgentError or TimeoutError."""

import math
import time
from contextlib import suppress

from muster_agent import ocf, role_access
from muster_agent.service import check_actions, guard, restarts
from muster_agent.service.check import Check, Results, number
from muster_agent.service.record import record_path
from muster_agent.service.systemd import Unit
from muster_common.errors import AgentError
from muster_common.health.checks import START_TIMEOUT, UNIT_TIMEOUT
from muster_common.host import launchers, package_locks
from muster_common.host.unit_state import State
from muster_common.host.unit_work import Work
from muster_common.messages import services as messages

_STARTS = 3  # requests; a re-execution of systemd can drop one
_UPGRADE = 60.0  # seconds for a package to start its service again: Pacemaker's usual interval


def start(unit: Unit, check: Check | None) -> None:
    """Start the unit, and wait until it passes its check."""
    if guard.await_release(unit.name, unit.pause):
        unit.reload()
    guard.require_data(unit.name)
    role_access.update_guard()
    Results().remove()
    restarts.end()
    with suppress(OSError):  # with a full /run, a service without it is better than none
        unit.add_drop_in()
    state = unit.state()
    # A reload prolongs the outage, so it comes first only if the start depends on the drop-ins.
    if state["Restart"] != "no" or not state["ExecStart"]:
        unit.reload_if_needed(state)
    for trigger in unit.related(state, "TriggeredBy"):
        if trigger.state().is_enabled:  # the last stop has stopped it
            trigger.systemctl("reset-failed")
            trigger.systemctl("start")
    for _ in range(_STARTS):
        if state.time("StateChange"):  # else systemd has just loaded it
            unit.systemctl("reset-failed")  # and its start limit: Pacemaker has its own limits
        ran = unit.systemctl("start")
        state = _settled(unit)
        if ran.returncode == 0 or state["ActiveState"] != "inactive":
            break
    if not state.is_running and state["LoadState"] != "loaded":
        problem = messages.UNIT_NOT_LOADED(unit=unit.name, state=state["LoadState"])
        raise AgentError(problem, ocf.ERR_INSTALLED)
    if state["ActiveState"] == "inactive" and (unmet := guard.find_unmounted(unit.name)):
        raise AgentError(unmet, ocf.ERR_GENERIC)
    _require_running(unit, state)
    unit.reload_if_needed(state)
    work = Work(record_path(), is_new=True)
    work.start_timeout = ocf.seconds("timeout", START_TIMEOUT)
    if check is not None:
        deadline = min(unit.deadline, time.monotonic() + _time_to_pass(work))
        check_actions.wait(check, deadline, lambda: _require_running(unit, _settled(unit)))
    work.ready = time.monotonic()
    work.survey(state, check.target.port if check is not None else 0)
    work.save()


def is_running(unit: Unit, check: Check | None, *, has_run: bool) -> bool:
    """Return whether the unit runs. A restart, or a stop by a package upgrade, is waited for.

    Args:
        unit: the resource's unit.
        check: its check; None without one, and in a probe.
        has_run: whether this monitor has run the check already, which failed.
    """
    is_probe, work = not ocf.seconds("interval", 0), Work(record_path())
    state = _settled(unit) if is_probe else unit.state()
    while not is_probe and _awaits_upgrade(unit, state) and unit.pause(0.5):
        state = unit.state()
    if state.is_stopped and not (is_probe and _may_have_left_work(state, work)):
        return False
    if _is_restarting(state, work):
        if check is not None:
            check.excuse()
        return True
    _require_running(unit, state)
    # Most scripts ask systemd themselves, so a second call rules out a re-execution.
    states = (state if first else _settled(unit) for first in (True, False))
    if ocf.parameter("init_script") and all(map(unit.script_reports_stopped, states)):
        raise AgentError(messages.UNIT_NOT_RUNNING(unit=unit.name, state="dead"), ocf.ERR_GENERIC)
    if is_probe:
        return True
    if not record_path().exists():  # it was running before this agent took it over
        _take_control(unit, state, work)
    began = state.time("ActiveEnter")
    if check is None or (not has_run and check.run(unit.deadline)):
        if restarts.end():
            _take_control(unit, state, work)
    elif check.results.passed_at < began and restarts.allows("check", began, _time_to_pass(work)):
        if check.has_failed:  # not before: a busy service passes only the patient check
            check.excuse()
    else:
        check_actions.require_healthy(check)
    return True


def _take_control(unit: Unit, state: State, work: Work) -> None:
    with suppress(OSError):
        unit.add_drop_in()
    unit.reload_if_needed(state)
    work.survey(state)
    work.save()


def _time_to_pass(work: Work) -> float:
    """Return the seconds in which an active unit must pass its check."""
    # That timeout leaves the start to the unit's own, which says nothing about the check.
    is_chosen = work.start_timeout not in {0, UNIT_TIMEOUT}
    return number("start_timeout", math.ceil(work.start_timeout) if is_chosen else START_TIMEOUT)


def _is_restarting(state: State, work: Work) -> bool:
    """Return True while a stop or start that Pacemaker did not request is within its time."""
    if state.is_running or state.is_stopped or state.has_crashed:
        return False
    action = "stop" if state["ActiveState"] == "deactivating" else "start"
    allowed = state.timeout(action) if math.isfinite(state.timeout(action)) else UNIT_TIMEOUT
    began = state.time("StateChange") or time.monotonic()
    return restarts.allows(action, began, max(allowed, work.start_timeout, _time_to_pass(work)))


def _may_have_left_work(state: State, work: Work) -> bool:
    """Return True if only a stop can tell. After "not running", Pacemaker would request none."""
    if state["ActiveState"] != "failed" or not record_path().exists():
        return False
    if state["ExecStop"] and state.has_died and not work.listens:
        return True  # it may be a client, and systemd has skipped its ExecStop
    return state["Result"] == "timeout" or bool(work.servers or launchers.used_by(state))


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
    return is_clean and time.monotonic() < stopped_at + _UPGRADE and package_locks.is_upgrading()


def _require_running(unit: Unit, state: State) -> None:
    if not state.is_running:
        raise AgentError(messages.UNIT_NOT_RUNNING(unit=unit.name, state=state), ocf.ERR_GENERIC)
