"""Flushes the cluster files that pcsd or an administrator has written without fsync.

A change of Corosync's key or configuration can itself get this node fenced within seconds. Without
the new file, it could not join again.
"""

from contextlib import suppress
from pathlib import Path

from muster_common import atomic_files, patience
from muster_common.model.reports.readiness import ClusterFile
from muster_supervisor.duty import Duty
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation
from muster_supervisor.readiness.stamps import Stamp, read_stamp


class FileFlush(Duty):
    """Corosync's files are flushed at once, and the others within a turn."""

    name = "flush"
    starts_at_once = True

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._watch, self._is_watched = host.file_watch(host.paths.corosync_key), False
        self._flushed: dict[Path, Stamp] = {}

    def pause(self, seconds: float) -> None:
        """Wait, but only until a file in Corosync's directory changes."""
        if self._watch is not None and self._is_watched:
            self._watch.wait(seconds)
        else:
            self.host.sleep(seconds)

    def work(self, seen: Observation) -> float:  # noqa: ARG002 - it needs no working cluster
        """Flush each file that has changed."""
        self._is_watched = self._watch is not None and self._watch.arm()
        for path in map(self.host.paths.below, ClusterFile):
            if (stamp := read_stamp(path)) != self._flushed.get(path):
                self._flushed[path] = stamp
                with suppress(OSError):  # a failing disk has a report of its own
                    atomic_files.sync_file(path)
                    atomic_files.sync_folder(path.parent)
        return patience.SUPERVISOR_TURN.seconds
