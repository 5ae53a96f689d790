"""Starts the process for a node's step in a switchover before the pause begins.

At the first notification, packaging/ocf/postgresql runs `serve` as a job. It loads the modules,
changes nothing, and waits for one action, which it performs with that action's environment. It dies
with the process that Pacemaker has started, so timeouts work as usual. Without it, that process
does the work itself.

`delegate` runs inside the pause, so this module imports nothing slow.
"""

import _socket  # `socket` takes as long to load as Python takes to start
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from socket import socket

RUN_ROOT = "/run/muster-postgresql"
LOCK, _SOCKET = "prepared.lock", "prepared.socket"
_WAIT = 90.0  # seconds for the action to come; a checkpoint or a fence precedes it
_ACCEPT = 5.0  # seconds for the job to take it
_LONGEST = 1 << 18  # bytes of a message
_BEGUN = b"begun"


def delegate(resource: str, action: str) -> int | None:
    """Have the job perform an action. Return its exit status, or None if it has not begun."""
    job = _socket.socket(_socket.AF_UNIX, _socket.SOCK_SEQPACKET)
    try:
        variables = (b"%s=%s" % each for each in os.environb.items())
        try:
            job.settimeout(_ACCEPT)
            job.connect(f"{RUN_ROOT}/{resource}/{_SOCKET}")
            job.send(b"\0".join((action.encode(), *variables)))
            if job.recv(_LONGEST) != _BEGUN:
                return None
        except OSError:
            return None
        job.settimeout(None)
        status, _, errors = (job.recv(_LONGEST) or b"1 its process was killed\n").partition(b" ")
        sys.stderr.write(errors.decode())
        return int(status)
    finally:
        job.close()


def serve(resource: str, load: "Callable[[], object]", perform: "Callable[[str], int]") -> None:
    """Call `load`, then `perform` for the first action that comes. Raises OSError."""
    import socket
    from contextlib import suppress

    path = f"{RUN_ROOT}/{resource}/{_SOCKET}"
    with suppress(FileNotFoundError):  # of a job that was killed
        os.unlink(path)
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        listener.bind(path)
        os.chmod(path, 0o600)
        listener.listen()  # first: an early action is quicker if it waits for the rest of `load`
        load()
        listener.settimeout(_WAIT)
        try:
            caller = listener.accept()[0]
        except TimeoutError:
            return
    with caller:
        action, *variables = caller.recv(_LONGEST).split(b"\0")
        if action:  # or else the caller has ended
            os.environb.clear()
            os.environb.update(each.partition(b"=")[::2] for each in variables)
            # The action stops all jobs, so this must no longer be one.
            os.unlink(f"{RUN_ROOT}/{resource}/{LOCK}")
            _perform_for(caller, action.decode(), perform)


def _perform_for(caller: "socket", action: str, perform: "Callable[[str], int]") -> None:
    import fcntl
    import io
    import signal
    import traceback
    from contextlib import redirect_stderr

    # The caller sends nothing more, so the next event on the socket is its end. The kernel then
    # kills this process group, before Pacemaker can learn of that end.
    fcntl.fcntl(caller, fcntl.F_SETOWN, -os.getpid())
    fcntl.fcntl(caller, fcntl.F_SETSIG, signal.SIGKILL)
    fcntl.fcntl(caller, fcntl.F_SETFL, os.O_ASYNC)
    os.register_at_fork(after_in_child=caller.close)
    caller.send(_BEGUN)  # it fails if the caller has ended already
    with redirect_stderr(io.StringIO()) as errors:
        try:
            status = perform(action)
        except Exception:  # noqa: BLE001 - as Python would report it in the caller
            traceback.print_exc()
            status = 1
    caller.send(f"{status} {errors.getvalue()[-8192:]}".encode(errors="replace"))
