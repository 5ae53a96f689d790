"""Queries and controls one systemd unit with systemctl, across reloads and re-executions."""

import time
from contextlib import suppress
from pathlib import Path

from muster_common import polling, process
from muster_common.host import unit_state
from muster_common.host.unit_state import State

POLL = 0.1  # seconds
_CALL = 10.0  # seconds for systemd to answer one query
_PROPERTIES = (
    "Id,LoadState,ActiveState,SubState,Result,Job,DropInPaths,SourcePath,UnitFileState,FreezerState"
    ",InactiveExitTimestampMonotonic,ActiveEnterTimestampMonotonic,InactiveEnterTimestampMonotonic"
    ",StateChangeTimestampMonotonic"
    ",InvocationID,MainPID,ControlPID,ExecMainCode,ExecMainStatus,KillMode,SendSIGKILL"
    ",ExecStartPre,ExecStart,ExecStartPost,ExecStop,ExecStopPost,TimeoutStartUSec,TimeoutStopUSec"
    ",Restart,TriggeredBy,Triggers,ConsistsOf,Requires,BindsTo"
)
_ORDER = "50-muster.conf"  # a start guard looks for this one
# systemd applies drop-ins in the order of their names, whatever their folder.
_NO_RESTART, _STOP_ONLY = "zzzz-muster.conf", "zzzz-stop-muster.conf"
_ALL_DROP_INS = (_ORDER, _NO_RESTART, _STOP_ONLY)
_EMPTY_START = """[Service]
Type=oneshot
RemainAfterExit=yes
ExecStartPre=
ExecStart=
ExecStartPost=
"""


class Unit:
    """One unit; no method takes longer than the deadline, a monotonic time."""

    def __init__(self, name: str, deadline: float) -> None:
        self.name, self.deadline, self.created = name, deadline, time.monotonic()
        self._folder = unit_state.RUNTIME / f"{name}.d"

    def state(self) -> State:
        """Return the state. While systemd re-executes, this waits instead of guessing.

        Raises:
            TimeoutError: systemd did not answer before the deadline.
        """
        while True:
            shown = self.systemctl("show", f"--property={_PROPERTIES}", timeout=_CALL)
            state = State(shown.stdout)
            if shown.returncode == 0 and state["ActiveState"]:
                return state
            if not self.pause():
                raise TimeoutError(shown.stderr.strip() or "timed out")

    def related(self, state: State, relation: str) -> list["Unit"]:
        """Return the units that a property names, except those that are resources themselves."""
        names = state.words(relation)
        return [Unit(n, self.deadline) for n in names if not unit_state.is_cluster_controlled(n)]

    def pause(self, seconds: float = POLL) -> bool:
        """Sleep before the next query; return False if the deadline leaves no time for it."""
        return polling.pause(seconds, self.deadline)

    def systemctl(self, *words: str, timeout: float = 86_400) -> process.Result:
        """Run systemctl on this unit. A timeout is a failure; the job continues in systemd."""
        return self._run(("systemctl", *words, "--", self.name), timeout)

    def add_drop_in(self) -> None:
        """Configure the unit as Pacemaker's own systemd class does. Raises OSError.

        At a shutdown systemd then lets Pacemaker stop it, and only Pacemaker restarts it.
        """
        from muster_common.host import mounts  # lazy import: a monitor does not need it

        (self._folder / _STOP_ONLY).unlink(missing_ok=True)
        order = "[Unit]\nBefore=pacemaker.service pacemaker_remote.service\n"
        # Pacemaker can exit and leave the unit running; EFS must stay until systemd has stopped it.
        # Not on every node: a unit that network mounts depend on would be in a cycle. So would a
        # socket, path or mount unit, which precedes basic.target.
        if self.name.endswith(".service") and mounts.of_stores(mounts.parse(mounts.read())):
            order += "After=remote-fs.target\n"
        self._write_drop_in(_ORDER, order)
        if self.name.endswith(".service"):
            self._write_drop_in(_NO_RESTART, "[Service]\nRestart=no\nRestartForceExitStatus=\n")

    def activate_without_start(self) -> State:
        """Make a stopped service active without running anything, so that a stop runs ExecStop."""
        with suppress(OSError):
            self.add_drop_in()
            self._write_drop_in(_STOP_ONLY, _EMPTY_START)
        self.reload_if_needed(self.state())
        if not self.state().commands("ExecStartPre", "ExecStart", "ExecStartPost"):
            self.systemctl("reset-failed")
            self.systemctl("start", "--job-mode=ignore-dependencies")
        return self.state()

    def _write_drop_in(self, name: str, text: str) -> None:
        self._folder.mkdir(mode=0o755, parents=True, exist_ok=True)
        (self._folder / name).write_text(text, "ascii")
        (self._folder / name).chmod(0o644)

    def remove_drop_in(self) -> None:
        """Return the unit to its own configuration."""
        with suppress(OSError):
            for name in _ALL_DROP_INS:
                (self._folder / name).unlink(missing_ok=True)
            self._folder.rmdir()

    def reload_if_needed(self, state: State) -> None:
        """Have systemd notice a drop-in or its removal; it does if the unit was not loaded."""
        loaded = {Path(path).name for path in state.words("DropInPaths")}
        if any((name in loaded) != (self._folder / name).exists() for name in _ALL_DROP_INS):
            self.reload()

    def reload(self) -> None:
        """Have systemd read all units again."""
        self._run(("systemctl", "daemon-reload"), _CALL)

    def script_reports_stopped(self, state: State) -> bool:
        """Ask the init script of a generated unit, which stays active when its daemon dies."""
        script = state["SourcePath"]
        return "/init.d/" in script and self._run((script, "status"), 86_400).returncode != 0

    def _run(self, command: tuple[str, ...], timeout: float) -> process.Result:
        limit = max(min(timeout, self.deadline - time.monotonic()), 0.5)
        try:
            return process.run(command, timeout=limit)
        except TimeoutError:
            return process.Result(command, 1, "", "")
