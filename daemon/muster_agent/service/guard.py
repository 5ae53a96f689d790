"""The conditions of a unit's start guard that concern its data."""

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from muster_agent import disabled_data, ocf
from muster_common import data_directories
from muster_common.errors import AgentError
from muster_common.host import mounts, unit_state
from muster_common.messages.message import Problem
from muster_common.messages.stores.data import UNIT_LACKS_FILES, UNIT_LACKS_MOUNT

RELEASE = 15.0  # seconds; the supervisor follows the CIB every ten
_POLL = 0.25
_AT_STOP = 2  # seconds for a look at the store
NOTE_TIME = 10.0  # seconds that `note_stop` takes at most


def await_release(unit: str, pause: Callable[[float], bool]) -> bool:
    """Wait for an unmet condition to go; return True if it has, so that systemd's copy is outdated.

    Removing one directory from `data` restarts the service before the supervisor has noticed.
    """
    for waited in range(int(RELEASE / _POLL)):
        if not (find_unmounted(unit) or find_emptied(unit)):
            return waited > 0
        if not pause(_POLL):
            break
    return False


def require_data(unit: str) -> None:
    """Raise AgentError if no node could start the unit on its data.

    The error is fatal, so that Pacemaker does not take the store's other services to each node.
    """
    if problem := find_emptied(unit) or find_unmounted(unit, unit_state.LACKS_MOUNT):
        raise AgentError(problem, ocf.ERR_CONFIGURED)
    with suppress(OSError):
        for directory in _read(unit, unit_state.IS_MOUNTED):
            disabled_data.forget(directory)


def note_stop(unit: str) -> None:
    """Note the directories in which a disabled unit has left files. It never fails or hangs."""
    with suppress(OSError):
        if directories := _read(unit, unit_state.HAS_FILES):
            from muster_agent import cluster, optional_work

            if cluster.disabled():
                optional_work.attempt(lambda: _note_files(directories), _AT_STOP)


def _note_files(directories: list[str]) -> None:
    for each in (each for each in directories if data_directories.list_entries(Path(each), 1)):
        disabled_data.note_files(each)


def find_emptied(unit: str) -> Problem | None:
    """Return the problem if a directory was emptied while the unit was disabled."""
    with suppress(OSError):
        for directory in _read(unit, unit_state.HAS_FILES):
            if disabled_data.had_files(directory) and _is_emptied(directory):
                return UNIT_LACKS_FILES(unit=unit, directory=directory)
    return None


def _is_emptied(directory: str) -> bool:
    if not data_directories.list_entries(Path(directory), 1):
        return True
    is_visible = data_directories.has_visible_entry(Path(directory))
    return not is_visible and disabled_data.had_visible_files(directory)


def find_unmounted(unit: str, key: str = unit_state.IS_MOUNTED) -> Problem | None:
    """Return the problem if systemd skips the unit's start for a missing mount."""
    with suppress(OSError):
        points = {each.point for each in mounts.parse(mounts.read())}
        for directory in _read(unit, key):
            if Path(directory).resolve() not in points:
                return UNIT_LACKS_MOUNT(unit=unit, directory=directory)
    return None


def _read(unit: str, key: str) -> list[str]:
    text = Path(unit_state.GUARDS, f"{unit}.d", unit_state.GUARD).read_text("utf-8", "replace")
    pairs = (line.partition("=") for line in text.splitlines())
    return [value for name, _, value in pairs if name == key]
