"""The properties of a resource's systemd unit, and the runtime files that belong to it."""

import math
import re
from pathlib import Path

from muster_common.text import durations

# muster's agent and Pacemaker's class keep a drop-in here from a unit's start to its stop.
RUNTIME = Path("/run/systemd/system")
CLUSTER_DROP_INS = ("50-muster.conf", "50-pacemaker.conf")
# The supervisor's start guard, and its conditions for a directory of `data`.
GUARDS, GUARD = "/etc/systemd/system", "muster-start-guard.conf"
IS_MOUNTED = "ConditionPathIsMountPoint"
# For muster's agent: it must not be emptied while the unit is disabled; no resource mounts it.
HAS_FILES, LACKS_MOUNT = "X-MusterHasFiles", "X-MusterLacksMount"
# Exists while a resource is restarted outside the cluster; its folder is that of all agents' state.
RESTART_FILE = "/run/resource-agents/muster-{resource}.restart"
KILLS_FILE = "/var/lib/muster-supervisor/kills"  # the value of `attributes.KILLS`
STOP_RESERVE = 8.0  # seconds of a stop operation that the agent keeps for SIGKILL and its proof


def split_list(shown: str) -> list[str]:
    """Return units or paths. systemctl quotes those with a backslash, but not in version 239."""
    return [word.strip('"').replace("\\\\", "\\") for word in shown.split()]


class State:
    """A unit's properties at one moment, from its block in the output of `systemctl show`."""

    def __init__(self, shown: str) -> None:
        self._properties: dict[str, list[str]] = {}
        for line in shown.splitlines():
            name, _, value = line.partition("=")
            self._properties.setdefault(name, []).append(value)

    def __getitem__(self, name: str) -> str:
        """Return a property, "" if this systemd lacks it. `Exec*` have a line for each command."""
        return "\n".join(self._properties.get(name, ()))

    def words(self, *names: str) -> list[str]:
        """Return the units or paths of list properties."""
        return [word for name in names for word in split_list(self[name])]

    def commands(self, *names: str) -> list[str]:
        """Return the command lines of `Exec*` properties."""
        pattern = r"argv\[\]=(.*?) ; ignore_errors="
        return [line for name in names for line in re.findall(pattern, self[name])]

    def time(self, name: str) -> float:
        """Return a monotonic timestamp in seconds."""
        return int(self[f"{name}TimestampMonotonic"] or 0) / 1e6

    def timeout(self, action: str) -> float:
        """Return the seconds for a service's `start` or `stop`; 0 for another kind of unit."""
        shown = self[f"Timeout{action.title()}USec"]
        return (durations.milliseconds(shown) or math.inf) / 1000 if shown else 0.0

    @property
    def is_enabled(self) -> bool:
        """Whether `systemctl enable` has been run for the unit."""
        return self["UnitFileState"].startswith("enabled")

    @property
    def is_running(self) -> bool:
        """Whether the unit is up; it may be reloading its configuration."""
        return self["ActiveState"] in {"active", "reloading", "refreshing"}

    @property
    def is_stopped(self) -> bool:
        """Whether the unit is down, and no job is about to change that."""
        return self["ActiveState"] in {"inactive", "failed"} and not self["Job"]

    @property
    def has_crashed(self) -> bool:
        """Whether the unit has failed, and systemd is still cleaning up or about to restart it."""
        cleaning = self["ActiveState"] == "deactivating" and self["Result"] != "success"
        return (cleaning and not self["Job"]) or self["SubState"].startswith("auto-restart")

    @property
    def has_died_of_signal(self) -> bool:
        """Whether a signal has ended the main process."""
        return self["ExecMainCode"] in {"2", "3"}  # CLD_KILLED, CLD_DUMPED

    @property
    def has_died(self) -> bool:
        """Whether a signal, or an error after the start, has ended the main process."""
        has_erred = self["ExecMainStatus"] not in {"", "0"}
        return self.has_died_of_signal or (has_erred and self.has_started)

    @property
    def has_started(self) -> bool:
        """Whether the unit's last start was completed."""
        return 0 < self.time("ActiveEnter") >= self.time("InactiveExit")

    def __str__(self) -> str:
        return f"{self['ActiveState']} ({self['SubState']}, result {self['Result']})"


def drop_in_pattern(unit: str) -> str:
    """Return a glob for the names of a unit's drop-in folders.

    Pacemaker 2 appends `.service` even to a name that has a suffix.
    """
    return unit.replace("\\", "?") + "*.d"


def is_cluster_controlled(unit: str) -> bool:
    """Return True if Pacemaker has started a unit on this node, and has not stopped it since."""
    return any(each.name in CLUSTER_DROP_INS for each in RUNTIME.glob(f"{drop_in_pattern(unit)}/*"))


def read_restart(path: Path) -> dict[str, float]:
    """Return phase -> its monotonic beginning from a `RESTART_FILE`, which has a line for each."""
    try:
        lines = path.read_text("ascii").splitlines()
        return {phase: float(began) for phase, began in map(str.split, lines)}
    except (OSError, ValueError):
        return {}


def read_kills(path: Path) -> str:
    """Return the contents of a `KILLS_FILE`; "" if it is missing, or a power cut has damaged it."""
    try:
        text = path.read_text("utf-8")
    except (OSError, ValueError):
        return ""
    return text if text.isprintable() else ""
