"""The report of a run: counts per outcome, failures, and memory usage."""

import ctypes
import gc
import logging
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

from musterd import logging_setup
from musterd.api.server import calm_aiohttp

MIB = 1024 * 1024
GROWTH = 8.0  # MiB a target may grow by after its first inputs


@dataclass
class Report:
    """One target's run.

    Attributes:
        target: its name.
        how: how the inputs reached it.
        inputs: the number of inputs.
        outcomes: outcome, such as an HTTP status -> count.
        complaints: server errors, tracebacks and malformed responses; must be empty.
        before: MiB resident after the first tenth of the inputs.
        after: MiB resident at the end.
        seconds: wall time.
    """

    target: str
    how: str
    inputs: int = 0
    outcomes: Counter[str] = field(default_factory=Counter)
    complaints: list[str] = field(default_factory=list)
    before: float = 0.0
    after: float = 0.0
    seconds: float = 0.0

    @property
    def growth(self) -> float:
        """The memory growth in MiB."""
        return self.after - self.before

    def problems(self) -> list[str]:
        """Return the reasons why this run failed; empty if it passed."""
        found = self.complaints[:10]
        if self.growth > GROWTH:
            found.append(f"{self.target} grew by {self.growth:.1f} MiB")
        return found


class Tracebacks(logging.Handler):
    """Collects log entries that must not occur: errors, and anything with a traceback.

    Attributes:
        found: those entries, as text.
        written: bytes written to the journal.
    """

    def __init__(self) -> None:
        super().__init__()
        self.found: list[str] = []
        self.written = 0

    def send(self, line: str, **fields: object) -> None:
        """Count a journal entry without storing it, which would look like memory growth."""
        self.written += len(line.encode())
        self.written += sum(len(f"{name}={value}".encode()) for name, value in fields.items())

    def emit(self, record: logging.LogRecord) -> None:
        if record.levelno >= logging.ERROR or record.exc_info:
            where = logging.Formatter().formatException(record.exc_info) if record.exc_info else ""
            self.found.append(f"log: {record.getMessage()[:300]} {where[-1500:]}".rstrip())


def listen_to_log() -> Tracebacks:
    """Set up the daemon's logging with its output discarded; return the collector."""
    watching = Tracebacks()
    logging_setup.configure(debug=True, send=watching.send)
    for handler in logging.getLogger().handlers:
        handler.setLevel(logging.INFO)  # as on a node; lower records are still created
    calm_aiohttp()
    logging.getLogger().addHandler(watching)
    return watching


def resident() -> float:
    """Return this process's resident memory in MiB, after releasing garbage."""
    gc.collect()
    ctypes.CDLL(None).malloc_trim(0)
    return pages_of("self")


def pages_of(process: int | str) -> float:
    """Return a process's resident memory in MiB."""
    pages = int(Path(f"/proc/{process}/statm").read_text(encoding="ascii").split()[1])
    return pages * 4096 / MIB
