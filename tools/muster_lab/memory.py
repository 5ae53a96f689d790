"""Reads from the kernel's log which processes of a lab were killed for lack of memory."""

import contextlib
import os
import re

NODE_MEMORY = 2 * 2**30  # a t3.small


def oom_kill(record: str, prefix: str) -> str | None:
    """Return a description if the record is an OOM kill in a machine whose name has this prefix."""
    machine = rf"/{re.escape(prefix)}(i-[0-9a-f]+)"
    kill = re.search(rf"oom-kill:.*task_memcg=[^,]*?{machine}([^,]*),task=([^,]*)", record)
    return kill and f"{kill[1]}: {kill[3]} in {kill[2] or '/'}"


class OomKills:
    """The kills since its creation. Without access to the kernel's log it knows of none."""

    def __init__(self, prefix: str) -> None:
        self._prefix = prefix
        self._kills: list[str] = []
        self._log: int | None = None
        with contextlib.suppress(OSError):
            self._log = os.open("/dev/kmsg", os.O_RDONLY | os.O_NONBLOCK)
            os.lseek(self._log, 0, os.SEEK_END)

    def read(self) -> list[str]:
        """Return all kills so far."""
        while self._log is not None:
            try:
                record = os.read(self._log, 8192).decode(errors="replace")
            except BrokenPipeError:  # older records were overwritten
                continue
            except BlockingIOError:
                break
            if not record:
                break
            if kill := oom_kill(record, self._prefix):
                self._kills.append(kill)
        return list(self._kills)
