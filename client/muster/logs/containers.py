"""The output of containers, where their engine keeps it outside the journal."""

import os
import re
from collections.abc import Iterator
from datetime import datetime
from typing import NamedTuple

from muster.logs import tail
from muster.logs.entries import LONGEST, LogEntry
from muster.logs.subject import ENGINES
from muster_common.host.unit_state import State

UNIT_PROPERTIES = "--property=ExecStart,WorkingDirectory"
_STAMPED = re.compile(
    r"(?:(\S+) +\| )?(\d{4}-\d\d-\d\dT[\d:]{8}(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)) ?(.*)", re.S
)


class EngineLog(NamedTuple):
    """The command `PROGRAM logs NAME`, and its working directory; Compose takes no name."""

    program: tuple[str, ...]
    name: str = ""
    folder: str = "/"


def find_detached(unit: State) -> Iterator[EngineLog]:
    """Yield the logs of the containers that a unit starts without attaching to their output."""
    for command in unit.commands("ExecStart"):
        words = command.split() or [""]
        engine, _, compose = os.path.basename(words[0]).partition("-")
        is_detached = not {"-d", "--detach", "-dit", "-itd", "--wait"}.isdisjoint(words)
        if engine not in ENGINES:
            continue
        if (compose or "compose" in words) and "up" in words and is_detached:
            folder = unit["WorkingDirectory"].lstrip("!-") or "/"
            yield EngineLog(tuple(words[: words.index("up")]), folder=folder)
        elif "run" in words and is_detached and (name := re.search(r" --name[= ](\S+)", command)):
            yield EngineLog((words[0],), name[1])
        elif "start" in words and {"-a", "--attach"}.isdisjoint(words):
            names = (each for each in words[words.index("start") + 1 :] if each[0] != "-")
            yield from (EngineLog((words[0],), each) for each in names)


def read(log: EngineLog, count: int, since: int) -> list[LogEntry]:
    """Return the newest entries, newest first. Raises OSError."""
    command = (*log.program, "logs", "--timestamps", f"--tail={count}", log.name or "--no-color")
    entries: list[LogEntry] = []
    for line in tail.read_lines(command, log.folder):
        if stamped := _STAMPED.fullmatch(line[: 2 * LONGEST].decode(errors="backslashreplace")):
            moment = datetime.fromisoformat(stamped[2]).timestamp()
            if moment >= since:
                entries.append(LogEntry(moment, stamped[1] or log.name, stamped[3]))
    return entries[::-1]
