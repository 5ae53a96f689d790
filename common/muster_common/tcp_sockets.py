"""This node's TCP sockets and their processes, from /proc (proc_net_tcp(5))."""

import os
import signal
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

_LISTEN = "0A"


def is_unaccepted(port: int, client_port: int) -> bool:
    """Return True if a connection to this node still waits in the listener's backlog."""
    return any(row[:2] == (port, client_port) and row[3] == "0" for row in _rows())


def resume_listeners(port: int) -> None:
    """Send SIGCONT to each stopped process that listens on a port."""
    listeners = {f"socket:[{row[3]}]" for row in _rows() if (row[0], row[2]) == (port, _LISTEN)}
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            state = (process / "stat").read_bytes().rpartition(b")")[2].split()[0]
            files = (str(each.readlink()) for each in (process / "fd").iterdir())
            if state == b"T" and not listeners.isdisjoint(files):
                os.kill(int(process.name), signal.SIGCONT)


def _rows() -> Iterator[tuple[int, int, str, str]]:
    """Yield local port, remote port, state and inode. A socket gets its inode from accept(2)."""
    for name in ("tcp", "tcp6"):
        with suppress(FileNotFoundError), open(f"/proc/net/{name}", encoding="ascii") as table:
            next(table)
            for line in table:
                _, local, remote, state, *rest = line.split()
                yield int(local[-4:], 16), int(remote[-4:], 16), state, rest[5]
