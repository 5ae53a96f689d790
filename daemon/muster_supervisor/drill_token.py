"""Writes, reads and removes a drill's token in a service's data (ADR 62).

This is `muster-supervisor --drill-data`, in a transient unit. The supervisor's sandbox hides some
directories and cannot change its user, and an unmount would kill it for an open file.
"""

import errno
import os
import re
import stat
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from pathlib import Path
from typing import Protocol
from xml.etree.ElementTree import Element

from muster_common import process
from muster_common.host import mounts
from muster_common.host.paths import Paths
from muster_common.host.runner import ENVIRONMENT, HardenedRunner
from muster_common.pacemaker import data_request, live
from muster_common.pacemaker.attributes import DRILL_REPLY
from muster_common.pacemaker.data_request import FILE, NO_DRILL, Answer, Reply, Request, Store, Verb
from muster_common.postgresql import options as postgresql_options
from muster_supervisor import drill_files
from muster_supervisor.data.inspection import Inspector

_PREFIX = "muster drill "
_OWN = re.compile(f"({_PREFIX}{data_request.TOKEN})?")  # a power cut may leave the file empty
_DENIALS = {errno.EACCES, errno.EEXIST, errno.EPERM, errno.EROFS}
_QUERY = data_request.PATIENCE / 2  # seconds
# These outrank the settings of roles and databases.
_SESSION = (
    "-c default_transaction_read_only=off -c role=none -c search_path=pg_catalog"
    " -c statement_timeout=0"
)


class _Slot(Protocol):
    """The one place for a token in a store. The methods raise OSError."""

    def get(self) -> str: ...

    def put(self, text: str) -> None: ...

    def delete(self) -> None: ...


class _File:
    """A file in an open directory. No link is followed, and no existing file is written."""

    def __init__(self, folder: int) -> None:
        self._folder = folder

    def get(self) -> str:
        try:
            if not stat.S_ISREG(os.lstat(FILE, dir_fd=self._folder).st_mode):
                return "no regular file"
            file = os.open(FILE, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=self._folder)
        except FileNotFoundError:
            return ""
        with open(file, "rb", buffering=0) as opened:
            return (opened.read(100) or b"").strip(b"\0\n").decode(errors="replace")

    def put(self, text: str) -> None:
        self.delete()
        file = os.open(FILE, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644, dir_fd=self._folder)
        with open(file, "wb") as opened:
            opened.write(f"{text}\n".encode())
            opened.flush()
            os.fchmod(file, 0o644)  # the service may read all its files, whoever owns the directory
            os.fsync(file)
        os.fsync(self._folder)

    def delete(self) -> None:
        with suppress(FileNotFoundError):
            os.lstat(FILE, dir_fd=self._folder)  # on a read-only mount, unlink fails regardless
            os.unlink(FILE, dir_fd=self._folder)
            os.fsync(self._folder)


class _Comment:
    """The comment on muster's role: a row that replicates like any other, but is in no schema."""

    def __init__(self, port: str) -> None:
        self._port = port

    def get(self) -> str:
        comment = f"shobj_description(to_regrole('{postgresql_options.ROLE}'), 'pg_authid')"
        is_standby, _, text = self._run(f"SELECT pg_is_in_recovery(), {comment}").partition("|")
        if is_standby != "f":
            raise OSError("the server is not the primary")
        return text

    def put(self, text: str) -> None:
        self._run(f"COMMENT ON ROLE {postgresql_options.ROLE} IS '{text}'")

    def delete(self) -> None:
        if self.get():
            self._run(f"COMMENT ON ROLE {postgresql_options.ROLE} IS NULL")

    def _run(self, sql: str) -> str:
        server = (f"--host={postgresql_options.SOCKETS}", f"--port={self._port}")
        words = ("psql", "-XqAtw", *server, "--dbname=postgres", f"--command={sql}")
        environment = {"PATH": ENVIRONMENT["PATH"], "LC_ALL": "C", "PGOPTIONS": _SESSION}
        try:
            ran = process.run(words, timeout=_QUERY, env=environment, cwd="/", user="postgres")
        except FileNotFoundError:
            raise PermissionError(errno.EACCES, "psql is not installed") from None
        if ran.returncode:
            is_refused = ran.stderr.startswith("psql: error:") and "FATAL:" in ran.stderr
            why = " ".join(process.describe_failure(ran).split())
            raise OSError(errno.EACCES if is_refused else errno.EIO, why)
        return ran.stdout.strip()


def main(tools: live.Tools, value: str) -> int:
    """Perform a request and publish the reply; return the exit status. Raises HelperError."""
    request = Request.parse(value, time.time())
    if request is None:
        return 1
    cib = tools.cib(local=True)
    if request.verb is Verb.LOOK:
        reply = drill_files.look(request, cib, Inspector(Paths(), HardenedRunner(), request.node))
    else:
        reply = perform(request, cib, tools.status())
    if reply.answer is not Answer.DONE:
        print(f"{request.verb}: {reply.answer}: {reply.detail}")
    if request.token == NO_DRILL:
        return int(reply.answer is Answer.FAILED)
    tools.run(live.publish(DRILL_REPLY, reply.format(value), private=True))
    return 0


def perform(request: Request, cib: Element, status: Element) -> Reply:
    """Work on each store that the request names; return the worst reply."""
    here, replies = data_request.held(status, request.node), [Reply(Answer.DONE)]
    known = {store.resource: store for store in data_request.stores(cib)}
    for name in request.resources:
        if name in known and name in here:
            replies.append(_perform(request, known[name]))
        elif request.token != NO_DRILL:
            replies.append(Reply(Answer.FAILED, f"{name} does not run there"))
    order = (Answer.MISSING, Answer.FAILED, Answer.DENIED, Answer.DONE)
    return min(replies, key=lambda reply: order.index(reply.answer))


def _perform(request: Request, store: Store) -> Reply:
    text = _PREFIX + request.token
    try:
        with _open(store) as slot:
            found = slot.get()
            if request.verb is Verb.READ:
                return Reply(Answer.DONE) if found == text else Reply(Answer.MISSING, store.place)
            if request.verb is Verb.WRITE and _OWN.fullmatch(found):
                slot.put(text)
            elif request.verb is Verb.WRITE:
                raise FileExistsError(errno.EEXIST, "the token's place holds something else")
            elif _OWN.fullmatch(found):
                slot.delete()
    except OSError as error:
        answer = Answer.DENIED if error.errno in _DENIALS else Answer.FAILED
        return Reply(answer, f"{store.place}: {error.strerror or error}")
    return Reply(Answer.DONE)


def _open(store: Store) -> AbstractContextManager[_Slot]:
    return _mounted(store.directory) if store.directory else nullcontext(_Comment(store.port))


@contextmanager
def _mounted(directory: str) -> Iterator[_Slot]:
    """Open a mount point, and act as its owner, who could otherwise mislead root."""
    folder = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        points = {mount.point for mount in mounts.parse(mounts.read())} - {Path("/")}
        if Path(f"/proc/self/fd/{folder}").readlink() not in points:
            raise OSError("nothing is mounted there")
        owner, (user, group) = os.fstat(folder), (os.geteuid(), os.getegid())
        try:
            os.setegid(owner.st_gid)
            os.seteuid(owner.st_uid)
            yield _File(folder)
        finally:
            os.seteuid(user)
            os.setegid(group)
    finally:
        os.close(folder)
