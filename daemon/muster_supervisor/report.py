"""The supervisor's report to musterd, to which the observer and the duties contribute."""

import json
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, replace
from typing import Any

from muster_common import atomic_files
from muster_common.host.paths import Paths
from muster_common.model.reports.supervision import REPORT_FILE, Repair, Supervision

_KEPT = 16  # repairs


class Report:
    """Any thread may call the methods. The file is in /run, so no disk can block them.

    Attributes:
        current: the latest state.
    """

    def __init__(self, paths: Paths, log: Callable[[str], None]) -> None:
        self.current = Supervision()
        self._file, self._log = paths.below(REPORT_FILE), log
        self._written: Supervision | None = None
        self._lock = threading.RLock()

    def update(self, **fields: Any) -> None:
        """Set fields, and write the file if it is out of date."""
        with self._lock:
            if any(getattr(self.current, name) != value for name, value in fields.items()):
                self.current = replace(self.current, **fields)
            if self.current is not self._written:
                with suppress(OSError):  # /run is full: continue recovery, and retry next time
                    content = json.dumps(asdict(self.current)).encode()
                    atomic_files.replace(self._file, content, 0o644)
                    self._written = self.current

    def record(self, repair: Repair) -> None:
        """Log a repair, and add it."""
        self._log(f"{repair.fault} ({', '.join(repair.parts)}): {repair.remedy}")
        with self._lock:
            self.update(repairs=(*self.current.repairs, repair)[-_KEPT:])

    def withdraw(self, repair: Repair) -> None:
        """Remove a repair that was not needed after all."""
        with self._lock:
            self.update(repairs=tuple(each for each in self.current.repairs if each is not repair))
