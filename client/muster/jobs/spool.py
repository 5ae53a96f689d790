"""A node's jobs: one private directory each, with the job's key, request and output."""

import fcntl
import json
import os
import shutil
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from muster.jobs import protocol
from muster.jobs.protocol import Request
from muster_common import atomic_files, polling

PATIENCE = 8.0  # seconds for which a read waits for output, or for the job's end
_GATHER = 1.0  # seconds for more output to follow; each page costs a Run Command
_POLL = 0.1  # seconds
_KEPT = 3600.0  # seconds after a job's last output
_PAGE_BYTES = 512 * 1024  # before compression

Runner = Callable[[Request, Path, Path], None]
"""Runs a request in a working directory, and appends its output to a file."""


class Job:
    """One job. Its steps raise OSError or ValueError.

    Args:
        spool: the directory of all jobs.
        name: hexadecimal digits.
    """

    def __init__(self, spool: Path, name: str) -> None:
        self._name, self._folder = name, spool / name
        self._output = self._folder / "output"

    def open(self, theirs: str) -> str:
        """Agree on a key; return this side's public key."""
        own = protocol.KeyPair()
        keys = {"public": own.public, "key": own.derive_key(theirs, self._name).hex()}
        self._folder.parent.mkdir(mode=0o700, exist_ok=True)
        self._remove_expired()
        self._folder.mkdir(mode=0o700, exist_ok=True)
        with suppress(FileExistsError):
            atomic_files.create(self._folder / "keys", json.dumps(keys).encode(), 0o600)
        return self._keys()["public"]

    def receive(self, offset: int, part: str) -> None:
        """Store a part of the request."""
        self._keys()
        with open(os.open(self._folder / "request", os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
            file.seek(offset)
            file.write(part.encode())

    def start(self, run: Runner) -> None:
        """Run the request in a process that outlives this one, unless it was started before."""
        sealed = (self._folder / "request").read_text(encoding="ascii")
        request = Request.unpack(protocol.decrypt(self._key(), sealed))
        with (self._folder / "lock").open("a") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)  # the child keeps it
                self._output.touch(0o600, exist_ok=False)
            except (BlockingIOError, FileExistsError):
                return
            if os.fork() == 0:
                try:
                    _detach()
                    run(request, self._folder / "work", self._output)
                finally:
                    os._exit(0)

    def read(self, offset: int) -> str:
        """Return the encrypted page of output at an offset; it is empty while nothing is new."""
        key, deadline = self._key(), time.monotonic() + PATIENCE
        while (is_running := self._is_running()) and polling.pause(_POLL, deadline):
            with suppress(FileNotFoundError):
                if self._output.stat().st_size > offset:
                    deadline = min(deadline, time.monotonic() + _GATHER)
        content = b""
        with suppress(FileNotFoundError), self._output.open("rb") as file:
            file.seek(offset)
            content = file.read(_PAGE_BYTES)
        if not content and not is_running:
            raise ValueError("the command was killed")
        while len(page := protocol.encrypt(key, content, offset)) > protocol.PAGE:
            content = content[: len(content) * 3 // 4]
        return page

    def _keys(self) -> dict[str, str]:
        try:
            return dict(json.loads((self._folder / "keys").read_bytes()))
        except FileNotFoundError:
            raise ValueError("the node no longer knows the command; it may have rebooted") from None

    def _key(self) -> bytes:
        return bytes.fromhex(self._keys()["key"])

    def _is_running(self) -> bool:
        try:
            with (self._folder / "lock").open() as lock:
                fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
        except FileNotFoundError:
            pass
        return False

    def _remove_expired(self) -> None:
        for folder in self._folder.parent.iterdir():
            with suppress(FileNotFoundError):  # another step has removed it
                changed = max(each.stat().st_mtime for each in (folder, *folder.iterdir()))
                is_old = time.time() - changed > _KEPT
                if is_old and not Job(folder.parent, folder.name)._is_running():
                    shutil.rmtree(folder)


def _detach() -> None:
    """Leave Run Command's process group and pipes, so that it neither waits for nor kills this."""
    os.setsid()
    nothing = os.open(os.devnull, os.O_RDWR)
    for descriptor in range(3):
        os.dup2(nothing, descriptor)
