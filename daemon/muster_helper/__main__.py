"""muster-helper: reads requests on standard input and answers them on standard output.

systemd starts one for each connection to its socket (Accept=yes). It trusts no caller: the peer
must be musterd or root, the request is validated again here, and each verb checks the node itself
before it changes anything.

Each request is served by a fresh fork, because loading the program takes a third of a CPU second
and a founding sends a dozen requests per node.
"""

import fcntl
import gc
import os
import signal
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import FrameType
from typing import NoReturn

from muster_common.errors import HelperError, MusterError
from muster_common.host.paths import Paths
from muster_common.messages.host import FILE_NOT_CHANGED, HELPER_BUSY
from muster_common.messages.message import Problem
from muster_common.model.steps import Verb
from muster_helper import for_root
from muster_helper.connection import Caller
from muster_helper.dispatcher import validate
from muster_helper.system.fault_points import armed
from muster_helper.system.node import CallerGone, Host
from muster_helper.system.pcs_runner import PcsRunner

# Read-only verbs, which may run concurrently with another verb.
_READ_ONLY_VERBS = {Verb.SURVEY, Verb.PROBE_FENCING, Verb.VALIDATE}
_LOCK_PATIENCE = 300  # seconds; longer than the slowest verb
_IDLE = 60.0  # seconds without a request; the daemon disconnects earlier
_DAEMON = "musterd"
_LONGEST = 4_000  # characters per text of an error; a spec can make one long


def main() -> None:
    """Serve the caller until it disconnects or a request fails."""
    os.umask(0o077)
    caller, status = Caller(0, 1), 0
    if sys.argv[1:]:
        _exit(_answer_root(caller, Paths(), sys.argv[1:]))
    gc.freeze()  # or a fork's collector would touch, and so copy, every page of the program
    while status == 0 and caller.asks(_IDLE):
        sys.stderr.flush()
        child = os.fork()
        if child == 0:
            _exit(serve(caller, Paths(), more=True))
        _, ended = os.waitpid(child, 0)
        status = os.waitstatus_to_exitcode(ended)
    _exit(min(abs(status), 1))


def _exit(status: int) -> NoReturn:
    """Exit without freeing each object: that takes longer than most requests."""
    sys.stderr.flush()
    os._exit(status)


def serve(caller: Caller, paths: Paths, *, more: bool = False) -> int:
    """Read, validate and perform a request, then respond; return the exit status.

    Args:
        caller: the other end of the connection.
        paths: the node's paths.
        more: whether the caller may reuse the connection after a successful request.
    """
    began, label = time.monotonic(), "a request"
    try:
        caller.must_be(_DAEMON)
        request = validate(caller.request())
        label = request.verb.value
        reach = armed(paths.state)
        if request.verb in _READ_ONLY_VERBS:
            result = request.perform(Host(paths, PcsRunner(), caller.progress, reach=reach))
        else:
            with _only_one(paths.state) as lock:
                runner = PcsRunner((lock,), preloads=request.verb is Verb.APPLY)
                host = Host(paths, runner, caller.progress, reach=reach)
                result = request.perform(host)
        caller.answer({"ok": True, "result": result, "more": more})
    except CallerGone:
        print(f"{label}: the caller disconnected; stopped between two steps", file=sys.stderr)
        return 1
    except MusterError as failed:
        refused = isinstance(failed, HelperError) and failed.refused
        return _fail(caller, label, failed.problem, refused=refused)
    except OSError as failed:
        why, file = failed.strerror or failed, failed.filename or "no file"
        return _fail(caller, label, FILE_NOT_CHANGED(verb=label, file=file, why=why), refused=False)
    print(f"{label}: done in {(time.monotonic() - began) * 1000:.0f} ms", file=sys.stderr)
    return 0


def _answer_root(caller: Caller, paths: Paths, question: list[str]) -> int:
    """Serve a query from root's own client; return the exit status."""
    try:
        if for_root.needs_lock(question):
            with _only_one(paths.state) as lock:
                runner = PcsRunner((lock,), preloads=question[0] == "preview")
                result = for_root.answer(Host(paths, runner), question)
        else:
            result = for_root.answer(Host(paths, PcsRunner()), question)
        caller.answer({"ok": True, "result": result})
    except CallerGone:
        return 1
    except MusterError as failed:
        return _fail(caller, question[0], failed.problem, refused=True)
    except OSError as failed:
        why, file = failed.strerror or failed, failed.filename or "no file"
        problem = FILE_NOT_CHANGED(verb=question[0], file=file, why=why)
        return _fail(caller, question[0], problem, refused=False)
    return 0


def _fail(caller: Caller, label: str, problem: Problem, *, refused: bool) -> int:
    """Respond with the problem, if the caller is still connected; return the exit status."""
    texts = {"what": problem.what, "why": problem.why, "cure": problem.fix}
    answer = {
        "ok": False,
        "refused": refused,
        "code": problem.code,
        **{name: text[:_LONGEST] for name, text in texts.items()},
        "params": {name: text[:_LONGEST] for name, text in problem.params.items()},
    }
    try:
        caller.answer(answer)
    except CallerGone:
        print("the caller disconnected before the response", file=sys.stderr)
    print(f"{label}: {problem.sentence}", file=sys.stderr)
    return 1


@contextmanager
def _only_one(state: Path) -> Iterator[int]:
    """Hold the lock under which one mutating verb runs at a time; yield its descriptor.

    Raises:
        HelperError: another verb, or a child it left, held it all the time.
    """

    def give_up(_signal: int, _frame: FrameType | None) -> None:
        raise HelperError(HELPER_BUSY(seconds=_LOCK_PATIENCE), refused=False)

    state.mkdir(mode=0o700, exist_ok=True)
    # Open read-only: a fence must be confirmed even if the file system has become read-only.
    lock = os.open(state / "lock", os.O_RDONLY | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        before = signal.signal(signal.SIGALRM, give_up)
        signal.alarm(_LOCK_PATIENCE)
        fcntl.flock(lock, fcntl.LOCK_EX)
        signal.alarm(0)
        signal.signal(signal.SIGALRM, before)
        yield lock
    finally:
        os.close(lock)


if __name__ == "__main__":
    main()
