"""The systemd interface: named sockets, readiness notification, watchdog and journal.

python3-systemd is the distribution's own binding and has no wheel, so it is imported only when
systemd requires it; the daemon also runs without systemd. It is the only library that musterd loads
from the distribution's directories, which are not on its path.
"""

import os
import site
import socket
import sys
from collections.abc import Callable, Mapping
from importlib import import_module
from importlib.machinery import PathFinder
from importlib.util import module_from_spec
from types import ModuleType

from muster_common.errors import MusterError
from muster_common.messages.phases import SYSTEMD_BINDING_MISSING


def listeners() -> dict[str, socket.socket]:
    """Return the sockets systemd passed, by FileDescriptorName; none when it passed none.

    Call it once: the variables are unset, so that no child process claims the sockets.

    Raises:
        MusterError: there are sockets, but python3-systemd is missing.
    """
    if os.environ.get("LISTEN_PID") != str(os.getpid()):
        return {}
    named: Mapping[int, str] = _daemon().listen_fds_with_names(unset_environment=True)
    found = {name: socket.socket(fileno=descriptor) for descriptor, name in named.items()}
    for each in found.values():
        each.setblocking(False)
    return found


def notify(state: str) -> None:
    """Notify systemd, if it listens: "READY=1", "STATUS=...", "WATCHDOG=1", "STOPPING=1".

    Raises:
        MusterError: it listens, but python3-systemd is missing.
    """
    if os.environ.get("NOTIFY_SOCKET"):
        _daemon().notify(state)


def watchdog_interval() -> float | None:
    """Return how often to send "WATCHDOG=1": a third of WatchdogSec, in seconds; None if unset."""
    wanted = os.environ.get("WATCHDOG_USEC", "")
    process = os.environ.get("WATCHDOG_PID", str(os.getpid()))
    if not wanted.isdecimal() or int(wanted) == 0 or process != str(os.getpid()):
        return None
    return int(wanted) / 1e6 / 3


def journal() -> Callable[..., object] | None:
    """Return the function that writes a journal entry; None if not started by systemd."""
    if not os.environ.get("JOURNAL_STREAM"):
        return None
    try:
        send: Callable[..., object] = _binding("systemd.journal").send
    except ImportError:  # the entries go to standard error, without fields
        return None
    return send


def _daemon() -> ModuleType:
    try:
        return _binding("systemd.daemon")
    except ImportError as error:
        raise MusterError(SYSTEMD_BINDING_MISSING()) from error


def _binding(module: str) -> ModuleType:
    """Import a module of python3-systemd.

    Raises:
        ImportError: it is not installed.
    """
    if "systemd" not in sys.modules:
        found = PathFinder.find_spec("systemd", [*sys.path, *site.getsitepackages()])
        if found is None or found.loader is None:
            raise ImportError(module)
        sys.modules["systemd"] = package = module_from_spec(found)
        found.loader.exec_module(package)
    return import_module(module)
