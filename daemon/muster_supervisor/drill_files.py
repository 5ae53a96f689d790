"""Tells a drill which files a service uses (ADR 62). It runs in the unit of `drill_token`."""

import ctypes
import os
import struct
import time
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.pacemaker import data_request
from muster_common.pacemaker.data_request import Answer, Reply, Request
from muster_common.pacemaker.file_usage import FileUsage, FileUse
from muster_supervisor.data import names
from muster_supervisor.data.inspection import Inspector, identify
from muster_supervisor.data.layout import read_layout

_APART = 1.0  # seconds between the two looks; what only one of them shows is temporary
_SAMPLE = 48  # files of each directory; all of them travel in one attribute
# From statx(2), which Python does not offer.
_AT_FDCWD, _AT_SYMLINK_NOFOLLOW, _STATX_BTIME = -100, 0x100, 0x800
_STATX = struct.Struct("=I76xqI164x")  # stx_mask, and the two parts of stx_btime


def look(request: Request, cib: Element, inspector: Inspector) -> Reply:
    """Return the `FileUsage` of the service whose primitives a request names."""
    stores = (store for store in data_request.stores(cib) if store.resource in request.resources)
    directories, layout = [store.directory for store in stores if store.directory], read_layout(cib)
    try:
        first = inspector.inspect(layout, request.resources)
        time.sleep(_APART)
        second = inspector.inspect(layout, request.resources)
        steady = {path for usage in first for path in usage.on_store}
        steady &= {path for usage in second for path in usage.on_store}
        started = min((usage.began for usage in second), default=0.0)
        files = describe(_unresolve(steady, directories), directories, request.paths, started)
    except (OSError, HelperError) as error:
        return Reply(Answer.FAILED, str(error))
    known = {identify(finding) for usage in first for finding in usage.findings}
    findings = (each for usage in second for each in usage.findings if identify(each) in known)
    files = files._replace(unconfirmed=tuple(x.unconfirmed for x in second if x.unconfirmed))
    return Reply(Answer.DONE, files._replace(findings=tuple(findings)).format())


def describe(
    opened: Collection[str], directories: Iterable[str], earlier: Sequence[str], started: float
) -> FileUsage:
    """Return the usage of a service that has these files open, and has run since `started`.

    Raises:
        OSError: the storage fails.
    """
    sample = (path for directory in directories for path in _choose(opened, directory))
    return FileUsage(
        time.time(),
        _read_identities(),
        {path: _read_creation(path) for path in sample},
        {
            path: FileUse.OPEN if path in opened else _judge_closed(path, started)
            for path in earlier
        },
    )


def _unresolve(paths: Collection[str], directories: Iterable[str]) -> set[str]:
    """Return paths below the directories as the CIB names them, which may be through a link."""
    resolved = {os.path.realpath(directory): directory.rstrip("/") for directory in directories}
    return {
        directory + path.removeprefix(top)
        for top, directory in resolved.items()
        for path in paths
        if names.is_below(path, top)
    }


def _choose(paths: Iterable[str], directory: str) -> list[str]:
    """Return the files nearest to the top, where a database has those that it always needs."""
    below = (path for path in paths if names.is_below(path, directory.rstrip("/")))
    return sorted(below, key=lambda path: (path.count("/"), path))[:_SAMPLE]


def _judge_closed(path: str, started: float) -> FileUse:
    try:
        status = os.lstat(path)
    except (FileNotFoundError, NotADirectoryError):
        return FileUse.GONE
    # Even with relatime, the first read after a write sets the access time.
    return FileUse.TOUCHED if max(status.st_mtime, status.st_atime) >= started else FileUse.IDLE


def _read_creation(path: str) -> float:
    buffer = ctypes.create_string_buffer(_STATX.size)
    arguments = (_AT_FDCWD, os.fsencode(path), _AT_SYMLINK_NOFOLLOW, _STATX_BTIME, buffer)
    if ctypes.CDLL(None).statx(*arguments):
        return 0.0
    mask, seconds, nanoseconds = _STATX.unpack(buffer.raw)
    return float(seconds + nanoseconds / 1e9) if mask & _STATX_BTIME else 0.0


def _read_identities() -> tuple[str, ...]:
    identities = [os.uname().nodename.partition(".")[0]]
    with suppress(OSError):
        identities += Path("/etc/machine-id").read_text("ascii", "replace").split()
    return tuple(identities)
