"""Start guards: drop-ins with which systemd starts a unit only where Pacemaker has started it.

Their condition is the runtime drop-in that exists from Pacemaker's start to its stop. So no start
depends on the supervisor, and after a boot the condition is false.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path

from muster_common import atomic_files
from muster_common.host import unit_state

FOLDER, NAME = unit_state.GUARDS, unit_state.GUARD
_TEXT = """\
# Pacemaker decides where this unit runs. muster removes this file once the unit is disabled or is
# no resource any more. Without the cluster, delete it and run `systemctl daemon-reload`.
[Unit]
ConditionPathExistsGlob={runtime}/{folders}/{{{names}}}
"""
_MOUNTED = """\
# This unit's data follows it from node to node. The files that are here without the mount are
# outdated. muster removes this condition once the resource has no `data` any more.
[Unit]
"""


def render_mounts(
    directories: Iterable[str], filled: Iterable[str] = (), abandoned: Iterable[str] = ()
) -> str:
    """Return a guard that allows a start while these directories are mounted; "" for none."""
    lines = "".join(f"{unit_state.IS_MOUNTED}={each}\n" for each in directories)
    lines += "".join(f"{unit_state.HAS_FILES}={each}\n" for each in filled)
    lines += "".join(f"{unit_state.LACKS_MOUNT}={each}\n" for each in abandoned)
    return lines and _MOUNTED + lines


def render(units: Iterable[str]) -> str:
    """Return a guard that allows a start while Pacemaker runs one of these units on the node."""
    patterns = sorted(set(map(unit_state.drop_in_pattern, units)))
    folders = patterns[0] if len(patterns) == 1 else "{" + ",".join(patterns) + "}"
    return _TEXT.format(
        runtime=unit_state.RUNTIME, folders=folders, names=",".join(unit_state.CLUSTER_DROP_INS)
    )


def read(folder: Path) -> dict[str, str]:
    """Return unit -> its guard. Raises OSError."""
    paths = folder.glob(f"*.d/{NAME}")
    return {path.parent.stem: path.read_text("utf-8", "replace") for path in paths}


def write(folder: Path, wanted: Mapping[str, str]) -> None:
    """Leave exactly these guards, durably: a watchdog's reset syncs nothing. Raises OSError."""
    present = read(folder)
    for unit in present.keys() - wanted.keys():
        atomic_files.remove(folder / f"{unit}.d" / NAME)
        with suppress(OSError):
            (folder / f"{unit}.d").rmdir()
    for unit, text in wanted.items() - present.items():
        drop_ins = folder / f"{unit}.d"
        if not drop_ins.exists():
            drop_ins.mkdir()
            drop_ins.chmod(0o755)
            atomic_files.sync_folder(folder)
        atomic_files.replace(drop_ins / NAME, text.encode(), 0o644)


@cache
def pacemaker_writes_drop_in(usr: Path) -> bool:
    """Return True if Pacemaker's own class marks the units that it starts. Raises OSError."""
    libraries = (*usr.glob("lib*/libcrmservice.so.*"), *usr.glob("lib/*/libcrmservice.so.*"))
    return bool(libraries) and all(b"50-pacemaker.conf" in each.read_bytes() for each in libraries)
