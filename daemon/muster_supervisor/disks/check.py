"""Probes this node's disks, and keeps their history."""

import json
from contextlib import suppress

from muster_common import atomic_files
from muster_common.host import mounts
from muster_common.model.reports.disks import Alarm, Trouble
from muster_supervisor.disks import health, selection
from muster_supervisor.disks.health import Health
from muster_supervisor.disks.notes import Request
from muster_supervisor.disks.selection import Disk, Use
from muster_supervisor.host import Host

WORKED_FILE = "/run/muster-supervisor/disks.json"  # those that have completed a write in this boot


class Check:
    """No method waits for a disk.

    Attributes:
        uses: the directories to check; any thread may replace them.
    """

    def __init__(self, host: Host) -> None:
        self.uses: frozenset[Use] = frozenset(selection.ALWAYS)
        self._prober, self._file = host.prober(), host.paths.below(WORKED_FILE)
        self._selected_from: tuple[frozenset[Use], str] | None = None
        self._disks: dict[str, Disk] = {}
        self._health: dict[str, Health] = {}
        self._worked: set[str] = set()
        with suppress(OSError, ValueError, TypeError):
            self._worked = set(json.loads(self._file.read_bytes()))

    def turn(self, now: float) -> bool:
        """Read the probes and start new ones; return True if the mounts have changed."""
        before, self._selected_from = self._selected_from, (self.uses, self._prober.mount_table())
        if before != self._selected_from:
            self._select(*self._selected_from)
        for device, disk in self._disks.items():
            known = self._health.get(device) or Health(now, now)
            known = self._health[device] = health.updated(known, self._prober.read(device), now)
            if known.is_working and disk.name not in self._worked:
                self._worked.add(disk.name)
                with suppress(OSError):
                    atomic_files.replace(self._file, json.dumps([*self._worked]).encode(), 0o600)
            if health.is_probe_due(known, now):
                self._prober.start(disk)
        return before is not None and before[1] != self._selected_from[1]

    def alarms(self) -> tuple[Alarm, ...]:
        """Return the troubles of all disks."""
        return tuple(alarm for pair in self._pairs() for alarm in health.alarms(*pair))

    def in_doubt(self) -> list[Disk]:
        """Return the disks whose writes are overdue."""
        return [disk for disk, known in self._pairs() if known.waited >= health.DOUBT]

    def is_steady(self, now: float) -> bool:
        """Return True if all disks are proven to work."""
        pairs = self._pairs()
        return bool(pairs) and all(known.is_steady(now) for _, known in pairs)

    def request(self, *, lost: bool = False) -> Request | None:
        """Return the request for the bad disks, or only for those that have been bad for long."""
        bad = [disk for disk, known in self._pairs() if (known.is_lost if lost else known.is_bad)]
        worked = [disk for disk in bad if disk.name in self._worked]
        users = {user for disk in worked or bad for user in disk.users}
        troubles = {known.trouble for disk, known in self._pairs() if disk in worked}
        needs_mount = bool(troubles - {Trouble.STALLED})
        return Request(tuple(sorted(users)), bool(worked), needs_mount) if bad else None

    def _pairs(self) -> list[tuple[Disk, Health]]:
        return [(disk, self._health[device]) for device, disk in self._disks.items()]

    def _select(self, uses: frozenset[Use], table: str) -> None:
        found = selection.disks(sorted(uses, key=lambda use: use[:2]), mounts.parse(table))
        self._disks = {
            device: disk
            for device, disk in found.items()
            if disk.mount.is_writable or not disk.may_be_read_only or disk.name in self._worked
        }
        for device in self._disks.keys() - self._health.keys():
            self._prober.read(device)  # a result from an earlier mount
        self._health = {key: one for key, one in self._health.items() if key in self._disks}
