"""The running cluster, read from the file that crm_mon keeps (muster-watch.service).

crm_mon writes only on a change, so the file of a hung Pacemaker looks like that of a quiet cluster.
The supervisor's report distinguishes them, and its stamp shows that it still compares the two.
"""

import asyncio
import errno
import socket
import time
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

from pydantic import ValidationError
from typing_extensions import override

from muster_common import paths
from muster_common.host.file_watch import FileWatch
from muster_common.model.cluster import ClusterState
from muster_common.model.reports.supervision import (
    REPORT_FILE,
    VERIFIED_FILE,
    VERIFIED_WITHIN,
    Supervision,
)
from muster_common.pacemaker.cluster_state import read
from muster_spec.shapes import adapter
from musterd.interfaces.ports import Cluster

CRM_MON_FILE = Path(paths.CRM_MON_FILE)
_LOOK_EVERY = 0.5  # seconds, while the files cannot be watched
_WRITING = 0.03  # seconds from the truncation of the file to its new content
_RECHECK = 10.0  # seconds between two looks, while they are watched


class CrmMonFile(Cluster):
    """The latest state. crm_mon rewrites its file in place, so a reader may see half of it."""

    def __init__(self, path: Path = CRM_MON_FILE, report: Path = Path(REPORT_FILE)) -> None:
        self._path, self._report = path, report
        self._supervision = Supervision(running=False)
        self._read: object = None  # the files' signature when `state` last read them
        self._latest: ClusterState | None = None
        self._verified = report.with_name(Path(VERIFIED_FILE).name)
        self._current_at = self._read_at = 0.0  # monotonic seconds
        self._watch = FileWatch(path, report)

    @override
    def state(self) -> ClusterState | None:
        self._read, self._read_at = self._stamp(), time.monotonic()
        try:
            self._supervision = adapter(Supervision).validate_json(self._report.read_bytes())
        except (OSError, ValidationError):
            self._supervision = Supervision(running=False)
        if self._supervision.running and self._is_outdated():
            self._supervision = replace(self._supervision, is_view_outdated=True)
        if self._supervision.fault is not None:
            self._latest = None
            return None
        try:
            document = self._path.read_bytes()
        except OSError:
            # The directory exists only while Pacemaker runs, and is briefly unreadable at first.
            # Any other error also means that nothing is known.
            self._latest = None
            return None
        try:
            # The user hacluster writes it, and controls the cluster anyway.
            root = ElementTree.fromstring(document)  # noqa: S314
        except ElementTree.ParseError:
            return self._latest  # being rewritten; completion triggers another read
        self._latest = read(root)
        return self._latest

    @override
    def supervision(self) -> Supervision:
        return self._supervision

    @override
    async def changed(self) -> None:
        # At most as often as polling: a large cluster's file is slow to parse.
        await asyncio.sleep(max(self._read_at + _LOOK_EVERY - time.monotonic(), 0.0))
        while True:
            is_watched = self._watch.arm()
            if self._stamp() != self._read:
                return
            await (self._await_event() if is_watched else asyncio.sleep(_LOOK_EVERY))

    async def _await_event(self) -> None:
        loop, readable = asyncio.get_running_loop(), asyncio.Event()
        loop.add_reader(self._watch.descriptor, readable.set)
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(self._find_recheck()):
                    await readable.wait()
        finally:
            loop.remove_reader(self._watch.descriptor)
        await asyncio.sleep(_WRITING)

    def _find_recheck(self) -> float:
        """Return the seconds until the view may become outdated, or current again."""
        left = self._current_at + VERIFIED_WITHIN - time.monotonic()
        return min(max(left, _LOOK_EVERY), _RECHECK)

    def _stamp(self) -> object:
        view, report = _stamp(self._path), _stamp(self._report)
        if view is None:  # a new crm_mon begins with the current state
            self._current_at = time.monotonic()
        return view, report, self._is_outdated()

    def _is_outdated(self) -> bool:
        now = time.monotonic()
        if now - self._current_at > VERIFIED_WITHIN:
            try:
                self._current_at = max(self._current_at, self._verified.stat().st_mtime)
            except OSError:  # no supervisor has verified a view here, as on a remote node
                self._current_at = now
        return now - self._current_at > VERIFIED_WITHIN

    @override
    def holds(self, address: str) -> bool:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_CLOEXEC) as probe:
            try:
                probe.bind((address, 0))
            except OSError as error:
                if error.errno == errno.EADDRNOTAVAIL:
                    return False
                raise
        return True


def _stamp(path: Path) -> object:
    try:
        found = path.stat()
    except OSError:
        return None
    return found.st_ino, found.st_size, found.st_mtime_ns
