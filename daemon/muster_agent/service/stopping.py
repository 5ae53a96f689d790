"""The stop of `ocf:muster:service`, which succeeds only if the unit's work has ended (ADR 63)."""

import math
import signal
import time
from contextlib import suppress

from muster_agent import ocf
from muster_agent.service import guard, restarts
from muster_agent.service.check import Check, Results, number
from muster_agent.service.record import record_path
from muster_agent.service.systemd import Unit
from muster_common import polling
from muster_common.errors import AgentError
from muster_common.health import checks as health_checks
from muster_common.host import launchers, processes, unit_state
from muster_common.host.processes import Process
from muster_common.host.unit_state import State
from muster_common.host.unit_work import Work
from muster_common.messages import services as messages
from muster_common.messages.units import STOP_UNPROVEN
from muster_common.model.reports.kill_causes import Kill

_QUEUED = 1.0  # seconds after which a stop checks whether its job has begun
_KILL_TIME = 5.0  # seconds before the deadline at which a stop turns to SIGKILL
_SURVIVAL = 90.0  # seconds for processes to end after SIGKILL, and for suspects to end
_FLUSH = 1 << 18  # bytes written within `kill_after`; a log grows more slowly
_SIGKILLED = {("2", "9"), ("1", "137")}  # ExecMainCode and -Status; the second is a container's


def stop(unit: Unit, check: Check | None) -> None:
    """Stop the unit, what would start it again, and what it has started.

    Raises:
        AgentError, TimeoutError: some of its work may be running, so Pacemaker must fence the node.
    """
    state = unit.state()
    main = _Stop(unit, state, Work(record_path()), check)
    # The service of a socket or timer, and those that an umbrella unit or a target stands for.
    parts = (*unit.related(state, "Triggers"), *unit.related(state, "ConsistsOf"))
    states = [(part, part.state()) for part in parts]
    others = [
        _Stop(part, now, Work(record_path(), is_new=True), None)
        for part, now in states
        if not now.is_stopped
    ]
    for trigger in unit.related(state, "TriggeredBy"):
        trigger.systemctl("stop", "--no-block")
        others.append(_Stop(trigger, trigger.state(), Work(record_path(), is_new=True), None))
    try:
        for each in (main, *others):
            each.run()
    finally:  # also after a failure: a cleanup is then the administrator's word that it has ended
        unit.remove_drop_in()
        Results().remove()
        restarts.end()
        with suppress(OSError):
            record_path().unlink()
    with suppress(TimeoutError):  # the unit is stopped, which is all that counts
        unit.reload_if_needed(unit.state())
    if time.monotonic() + guard.NOTE_TIME < unit.deadline:
        guard.note_stop(unit.name)


class _Stop:
    """The stop of one unit. Creating it surveys the unit, and resumes it if it is suspended."""

    def __init__(self, unit: Unit, state: State, work: Work, check: Check | None) -> None:
        self._unit, self._before, self._work, self._check = unit, state, work, check
        self._kill_at = unit.deadline - min(_KILL_TIME, (unit.deadline - time.monotonic()) / 2)
        self._early_kill_at, self._written = math.inf, 0
        self._killed: set[str] = set()
        self._gone_by, self._has_reported = math.inf, False
        # On a standby, an old crash must not run an ExecStop that may reach the service elsewhere.
        self._was_started_here = unit_state.is_cluster_controlled(unit.name)
        own = work.survey(state)
        self._launchers = launchers.used_by(state)
        if work.servers:
            self._launchers |= {launchers.SESSION, launchers.ENGINE, launchers.MANAGER}
        self._is_ordinary = work.listens and not self._launchers
        was_suspended = self._resume(own)
        is_unresponsive = check is not None and check.has_failed and check.results.timed_out
        # Killing the client of a container would not end its work.
        is_client = self._launchers and not work.listens
        if is_unresponsive and not is_client and (ocf.parameter("kill_after") or not was_suspended):
            self._schedule_early_kill(own)

    def run(self) -> None:
        """Stop the unit, and require evidence if its own stop did not finish."""
        before, state = self._before, self._stop_unit(self._before)
        if not self._unit.name.endswith(".service"):
            return
        has_failed = state["ActiveState"] == "failed"
        has_started = before.has_started
        was_interrupted = bool(self._killed) or _was_interrupted(state)
        is_cut_short = was_interrupted and has_started
        self._report_other_kills(state, has_started=has_started)
        # A client that exits by itself has seen its container end. One that was killed has not.
        is_detached = before.is_running and before["MainPID"] == "0"
        is_orphaned = has_failed and (state.has_died_of_signal or is_detached)
        is_aborted = not has_started and not before.is_stopped
        is_in_doubt = was_interrupted or is_orphaned or is_aborted
        needs_proof = is_cut_short or (is_in_doubt and bool(self._launchers))
        if (has_failed or is_in_doubt) and self._repeat_own_stop(state, is_cut_short=is_cut_short):
            needs_proof = False
        # With these modes a daemon such as sshd or libvirtd leaves its children on purpose.
        if (
            was_interrupted
            or before["KillMode"] not in {"process", "none"}
            or (self._launchers and has_failed)
        ):
            self._end_leftovers()
        if needs_proof:
            self._require_no_suspects(is_cut_short=is_cut_short)
        if has_failed and (was_interrupted or self._launchers):
            self._unit.systemctl("reset-failed")  # a later stop must not judge this one again

    def _resume(self, own: list[Process]) -> bool:
        """Resume the unit, so that it can react to its ExecStop. Return True if that was needed."""
        is_frozen = self._before["FreezerState"] in {"frozen", "freezing"}
        if is_frozen:
            self._unit.systemctl("thaw", timeout=1)
        suspended = [each for each in own if each.is_suspended]
        processes.send(suspended, signal.SIGCONT)
        return is_frozen or bool(suspended)

    def _stop_unit(self, state: State) -> State:
        unit = self._unit
        while not state.is_stopped:
            self._kill_if_due(state)
            if state["ActiveState"] != "deactivating" and state["Job"]:
                # At a system shutdown the drop-in holds the job until Pacemaker has stopped.
                unit.remove_drop_in()
                unit.reload_if_needed(state)
            limit = min(self._kill_at, self._early_kill_at, self._gone_by) - time.monotonic()
            has_begun = state["ActiveState"] == "deactivating"
            unit.systemctl("stop", timeout=limit if has_begun else min(limit, _QUEUED))
            state = unit.state()
            if not state.is_stopped and not unit.pause():
                problem = messages.UNIT_NOT_STOPPED(unit=unit.name, state=state)
                raise AgentError(problem, ocf.ERR_GENERIC)
        return state

    def _schedule_early_kill(self, own: list[Process]) -> None:
        self._early_kill_at = time.monotonic() + number("kill_after", health_checks.KILL_AFTER)
        self._written = sum(each.bytes_written() for each in own)

    def _kill_if_due(self, state: State) -> None:
        now = time.monotonic()
        if now >= self._gone_by:  # a process that hangs in the kernel must not delay the fence
            self._gone_by = math.inf
            if survivors := [each for each in self._work.own() if each.key in self._killed]:
                raise self._unproven(f"{processes.describe(survivors[0])} has survived SIGKILL")
        if now >= self._kill_at:
            own, is_late = self._work.own(), now >= (self._kill_at + self._unit.deadline) / 2
            self._kill(own if is_late else self._without_launchers(own), Kill.OPERATION_TIMEOUT)
        elif now >= self._early_kill_at:
            live = processes.table()
            own, written = self._work.own(live), self._written
            self._schedule_early_kill(own)
            if self._written - written >= _FLUSH and not ocf.parameter("kill_after"):
                return
            self._early_kill_at = math.inf
            # ExecStop may be ending work elsewhere, and ExecStopPost cleans up.
            is_spared = not self._is_ordinary or state["SubState"] == "stop-post"
            spared = live.get(int(state["ControlPID"] or 0)) if is_spared else None
            targets = [each for each in own if spared not in processes.lineage(each, live)]
            self._kill(self._without_launchers(targets), Kill.UNRESPONSIVE)

    def _without_launchers(self, own: list[Process]) -> list[Process]:
        """Spare a container's monitor: if it is killed, podman cannot start the container again."""
        if launchers.ENGINE not in self._launchers:
            return own
        return [each for each in own if each.unit != self._before["Id"]]

    def _kill(self, targets: list[Process], cause: Kill) -> None:
        if targets:
            self._killed |= {each.key for each in targets}
            self._gone_by = min(self._gone_by, time.monotonic() + _SURVIVAL)
            processes.send(targets, signal.SIGKILL)
            self._report(cause)

    def _report(self, cause: Kill) -> None:
        if not self._has_reported:
            from muster_agent.service import kills  # lazy import: most stops kill nothing

            kills.report(self._unit.name, cause)
        self._has_reported = True

    def _report_other_kills(self, state: State, *, has_started: bool) -> None:
        is_killed = (state["ExecMainCode"], state["ExecMainStatus"]) in _SIGKILLED
        if state["Result"] == "timeout" and state["SendSIGKILL"] != "no":
            if has_started or is_killed:
                self._report(Kill.UNIT_TIMEOUT)
        elif is_killed and self._before.is_running:
            self._report(Kill.OWN_STOP)

    def _repeat_own_stop(self, state: State, *, is_cut_short: bool) -> bool:
        """Run ExecStop again if work may be left; systemd skips it after a crash or a failed start.

        Returns:
            True if a container engine has confirmed the stop.
        """
        if self._is_ordinary or not state["ExecStop"]:
            return False
        is_required = is_cut_short and not _has_finished(state) and not self._work.listens
        if self._launchers:
            may_remain = bool(self._work.own() or self._suspects(is_cut_short=is_cut_short))
        else:  # it listened on nothing, so it may be the client of a daemon that muster cannot see
            had_ended = self._before.is_stopped or self._before.has_crashed
            may_remain = self._was_started_here and had_ended and state.has_died
        if not is_required and not may_remain:
            return False
        has_finished = has_succeeded = False
        has_time = time.monotonic() < self._kill_at
        if has_time and (state := self._unit.activate_without_start()).is_running:
            state = self._stop_unit(state)
            has_finished = not _was_interrupted(state) and time.monotonic() < self._kill_at
            has_succeeded = has_finished and state["Result"] == "success"
        # ExecStop may fail for lack of a main process. Without one, it is all that ends the work.
        if is_required and not (has_succeeded or (has_finished and self._before["MainPID"] != "0")):
            raise self._unproven("its ExecStop did not finish")
        return has_succeeded and launchers.engine_confirms_stop(state)

    def _end_leftovers(self) -> None:
        """End the unit's processes that systemd has left, or never knew."""
        left = self._work.own()
        processes.send([each for each in left if each.unit != self._before["Id"]], signal.SIGTERM)
        kill_at = min(self._kill_at, self._early_kill_at)
        if self._before["SendSIGKILL"] != "no":
            kill_at = min(kill_at, time.monotonic() + self._before.timeout("stop"))
        while left:
            if time.monotonic() >= kill_at:
                self._kill(left, Kill.OWN_STOP)
            if not polling.pause(0.2, min(self._unit.deadline, kill_at + _SURVIVAL)):
                raise self._unproven(f"{processes.describe(left[0])} has survived SIGKILL")
            left = self._work.own()

    def _suspects(self, *, is_cut_short: bool) -> list[Process]:
        work, scopes = self._work, {launchers.SESSION, launchers.ENGINE}
        if self._is_ordinary:
            return (
                work.suspects(scopes, work.launched, work.ready) if self._before["ExecStop"] else []
            )
        if not is_cut_short or work.listens:
            return work.suspects(self._launchers, work.began, math.inf)
        # A client can attach to a container that is older than the unit.
        since = 0.0 if launchers.ENGINE in self._launchers else work.began
        return work.suspects({*scopes, launchers.MANAGER}, since, math.inf)

    def _require_no_suspects(self, *, is_cut_short: bool) -> None:
        """Wait for the processes that may be the unit's. They get no signal: they may not be."""
        deadline, why = min(self._unit.deadline, time.monotonic() + _SURVIVAL), ""
        for _ in polling.attempts(deadline, 0.5):
            if suspects := self._suspects(is_cut_short=is_cut_short):
                why = f"{processes.describe(suspects[0])} may be its work"
            elif (
                is_cut_short
                and not self._work.listens
                and self._check
                and self._check.run(deadline)
            ):
                why = "it still passes its health check"
            else:
                return
        raise self._unproven(why)

    def _unproven(self, why: str) -> AgentError:
        return AgentError(STOP_UNPROVEN(unit=self._unit.name, why=why), ocf.ERR_GENERIC)


def _was_interrupted(state: State) -> bool:
    """Return True if a timeout or a signal ended the stop. `Result` has only the first failure."""
    commands = state["ExecStop"] + state["ExecStopPost"]
    return state["ActiveState"] == "failed" and (
        state["Result"] == "timeout" or "code=killed" in commands
    )


def _has_finished(state: State) -> bool:
    """Return True if every ExecStop has exited by itself."""
    return all("code=exited" in line for line in state["ExecStop"].splitlines())
