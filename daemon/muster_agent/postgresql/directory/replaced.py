"""Data that was moved aside: `replaced-TIME` beside the data, and in each of its tablespaces."""

import calendar
import os
import pwd
import shutil
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path

from muster_agent.postgresql import programs
from muster_agent.postgresql.directory import tablespaces
from muster_agent.postgresql.pacemaker import report
from muster_agent.postgresql.programs import log
from muster_agent.postgresql.server import Server
from muster_common import atomic_files
from muster_common.messages.stores import postgresql as messages

_PREFIX = "replaced-"
_NAME = f"{_PREFIX}%Y%m%dT%H%M%SZ"
_FOR_ROOM = "to make room; the primary has all of its acknowledged commits"
_NOTICEABLE = 0.1  # the share of the volume from which it is a warning


def new_path(server: Server) -> Path:
    """Return an unused path."""
    while True:
        moment = time.gmtime(server.runtime.wall())
        path = server.directory / time.strftime(_NAME, moment)
        if not path.exists() and not _label(path).exists():
            return path
        server.runtime.sleep(0.2)


def create(server: Server) -> Path:
    """Return a new directory for user postgres. What it holds is deleted only on request."""
    path = new_path(server)
    path.mkdir(0o700)
    os.chown(path, *pwd.getpwnam(programs.USER)[2:4])
    return path


def set_aside(server: Server, generation: str) -> Path:
    """Move the stopped server's data, which is of this generation. It can be started there."""
    # An interrupted call may have moved tablespaces under the name that it has labelled.
    labelled = (server.directory / label.name for label in server.directory.glob("generations/*"))
    pending = (path for path in labelled if path.name.startswith(_PREFIX) and not path.exists())
    aside = max(pending, default=None) or new_path(server)
    log(f"keeping the former data in {aside}")
    _label(aside).parent.mkdir(exist_ok=True)
    atomic_files.replace(_label(aside), generation.encode(), 0o644)
    for oid, location in tablespaces.of_directory(server.data).items():
        if location.is_relative_to(server.data):
            tablespaces.link(server.data, oid, aside / location.relative_to(server.data))
        elif not location.name.startswith(_PREFIX) and location.exists():
            tablespaces.move(tablespaces.contents(server.data, location), location / aside.name)
            tablespaces.link(server.data, oid, location / aside.name)
    server.data.rename(aside)
    atomic_files.sync_folder(server.directory)
    return aside


def generations(server: Server) -> dict[Path, str]:
    """Return the replaced databases of a known generation that nobody runs, oldest first."""
    return {
        each: _label(each).read_text("ascii", "replace")
        for each in list_directories(server)
        if _label(each).exists() and not _is_running(each)
    }


def delete(aside: Path, why: str = _FOR_ROOM) -> None:
    """Delete a replaced database. The caller has the proof. Raises StepError or OSError."""
    log(f"deleting {aside} {why}")
    # A copy that was made by hand keeps its links to these tablespaces.
    others = (each.parent for each in aside.parent.glob("*/pg_tblspc") if each.parent != aside)
    shared = {location for each in others for location in _locations(each)}
    for location in _locations(aside):
        if location not in shared:
            tablespaces.run("rm", "-rf", "--one-file-system", "--", location)
    shutil.rmtree(aside)
    _label(aside).unlink(missing_ok=True)


def usage(data: Path) -> Counter[int]:
    """Return the bytes that a database takes with its tablespaces, by device."""
    roots = [data]
    for location in tablespaces.of_directory(data).values():
        if location.name.startswith(_PREFIX):
            roots.append(location)
        elif not data.name.startswith(_PREFIX) and not location.is_relative_to(data):
            roots += tablespaces.contents(data, location)
    used: Counter[int] = Counter()
    for folder, _, names in (each for root in roots for each in os.walk(root)):
        for name in names:
            with suppress(OSError):
                status = Path(folder, name).lstat()
                used[status.st_dev] += status.st_blocks * 512
    return used


def describe(server: Server) -> str | None:
    """Return the report on the space that replaced data takes."""
    if not (found := list_directories(server)):
        return None
    # Walking a large database takes long, and these do not change.
    key = " ".join(f"{each.name}:{each.lstat().st_mtime_ns}" for each in found)
    cache = server.run / "replaced"
    known, _, text = cache.read_text("utf-8").partition("\n") if cache.exists() else ("", "", "")
    if known != key or not text:
        size = sum(usage(each).total() for each in found)
        detail = f"{format_size(size)} in {server.directory}/{_PREFIX}*"
        is_large = size >= shutil.disk_usage(server.directory).total * _NOTICEABLE
        text = report("current", messages.REPLACED_DATA, detail) if is_large else ""
        text = text or f"current;;{format_size(size)} in {_PREFIX}*"
        cache.write_text(f"{key}\n{text}", "utf-8")
    return text


def format_size(size: float) -> str:
    """Return a number of bytes for people."""
    return f"{size / 2**30:.1f} GiB" if size >= 2**30 else f"{size / 2**20:.0f} MiB"


def read_time(aside: Path) -> float:
    """Return when data was moved aside."""
    with suppress(ValueError):
        return calendar.timegm(time.strptime(aside.name, _NAME))
    return aside.lstat().st_mtime


def find_use(server: Server, aside: Path) -> str:
    """Return how somebody has put replaced data to use; "" if nobody has."""
    if _is_running(aside):
        return "a server runs on it"
    live = (server.data, server.data / "pg_wal", *tablespaces.of_directory(server.data).values())
    parts = [each.resolve() for each in (aside, *_locations(aside))]
    if any(each.resolve().is_relative_to(part) for each in live for part in parts):
        return "the database has a link to it"
    return ""


def list_directories(server: Server) -> list[Path]:
    """Return the replaced data, oldest first."""
    found = server.directory.glob(f"{_PREFIX}*")
    return sorted(each for each in found if each.is_dir() and not each.is_symlink())


def _label(aside: Path) -> Path:
    return aside.with_name("generations") / aside.name


def _locations(aside: Path) -> list[Path]:
    # Other links lead into the directory itself, or to the tablespaces of the running server.
    found = tablespaces.of_directory(aside).values()
    return [each for each in found if each.name.startswith(_PREFIX)]


def _is_running(data: Path) -> bool:
    with suppress(OSError, ValueError):
        pid = int((data / "postmaster.pid").read_bytes().partition(b"\n")[0])
        return Path(f"/proc/{pid}/cwd").samefile(data)
    return False
