"""The supervisor's memory on disk.

One file outlasts a restart of the supervisor, which every restart of Pacemaker causes. A second one
outlasts a boot, because a remedy may end in a fence or a reboot, and the pauses must still grow.
"""

import json
import threading
from contextlib import suppress
from dataclasses import asdict
from typing import Any

from muster_common import atomic_files
from muster_common.host.paths import Paths
from muster_common.model.reports.supervision import Fault, Remedy, Repair
from muster_supervisor import rules
from muster_supervisor.rules import Memory, Pause, Standing

MEMORY_FILE = "/run/muster-supervisor/memory.json"
RESTARTS_FILE = "/var/lib/muster-supervisor/restarts.json"
_DISK = 2.0  # seconds; a hung disk must not hold a remedy back
_BROKEN = (OSError, ValueError, KeyError, TypeError, AttributeError)


class Store:
    """Saves the memory whenever it has changed. A failed write is retried at the next call."""

    def __init__(self, paths: Paths) -> None:
        self._paths = paths
        self._saved: dict[str, bytes] = {}
        self._writer: threading.Thread | None = None

    def load(self, now: float) -> tuple[Memory, tuple[Repair, ...]]:
        """Return the state of this boot, or else what the previous boot has left."""
        with suppress(*_BROKEN):
            kept = json.loads(self._paths.below(MEMORY_FILE).read_bytes())
            attempts, not_before, restarted = kept["pauses"]
            memory = Memory(
                since=now,
                attempts=attempts,
                not_before=not_before,
                restarted=restarted,
                pauses={name: Pause(**one) for name, one in kept.get("others", {}).items()},
                standing=Standing(**kept.get("standing", {})),
            )
            return memory, _repairs(kept)
        with suppress(*_BROKEN):
            kept = json.loads(self._paths.below(RESTARTS_FILE).read_bytes())
            return rules.after_boot(kept["attempts"], kept["reboots"], now), _repairs(kept)
        return Memory(since=now), ()

    def save(self, memory: Memory, repairs: tuple[Repair, ...]) -> None:
        """Write both files."""
        this_boot = {
            "pauses": (memory.attempts, memory.not_before, memory.restarted),
            "others": {name: asdict(pause) for name, pause in memory.pauses.items()},
            "standing": asdict(memory.standing),
            "repairs": [asdict(repair) for repair in repairs],
        }
        self._write({MEMORY_FILE: json.dumps(this_boot).encode()})
        reboots = memory.pauses.get(rules.REBOOT, Pause()).attempts
        # A reboot or a fence loses the journal's last lines, so musterd logs these again.
        counts = {
            Remedy.REBOOT: reboots,
            Remedy.KILL: memory.attempts,
            Remedy.START: memory.attempts,
        }
        latest = {one.remedy: one for one in repairs if one.fault is not Fault.VIEW_STALE}
        unlogged = [asdict(one) for one in latest.values() if counts.get(one.remedy)]
        lasting = {"attempts": memory.attempts, "reboots": reboots, "repairs": unlogged}
        delay = rules.rejoin_delay(memory)
        files = {
            RESTARTS_FILE: json.dumps(lasting).encode(),
            Paths().rejoin_delay.as_posix(): f"{delay:.0f}\n".encode(),
        }
        is_idle = self._writer is None or not self._writer.is_alive()
        if is_idle and not files.items() <= self._saved.items():
            self._writer = threading.Thread(target=self._write, args=(files,), daemon=True)
            self._writer.start()
            self._writer.join(_DISK)

    def _write(self, files: dict[str, bytes]) -> None:
        for name, content in files.items():
            if self._saved.get(name) != content:
                with suppress(OSError):
                    atomic_files.replace(self._paths.below(name), content, 0o644)
                    self._saved[name] = content


def _repairs(kept: dict[str, Any]) -> tuple[Repair, ...]:
    return tuple(
        Repair(
            one["at"],
            Fault(one["fault"]),
            Remedy(one["remedy"]),
            tuple(one["parts"]),
            one.get("lacked_memory", False),
        )
        for one in kept["repairs"]
    )
