"""What happens before the feeder starts, and so before Corosync does at boot."""

import time
from collections.abc import Callable

from muster_agent.watchdog import device
from muster_agent.watchdog.files import Files
from muster_common import atomic_files, lease
from muster_common.corosync import timeouts

_ENDING = frozenset({"stopping", "shutting-down"})
_PAUSE = 10.0  # seconds


def provide_device(files: Files) -> None:
    """Load softdog. A failure is kept for status: the feeder is useful without a device too."""
    try:
        device.provide(files.paths)
    except OSError as failed:
        files.load_error.write_text(f"softdog cannot be loaded: {failed}", encoding="utf-8")
    else:
        files.load_error.unlink(missing_ok=True)


def await_fence(files: Files, read_state: Callable[[], str]) -> None:
    """After a reset or a crash, return once the fence of this node has ended.

    A node that rejoins earlier would be reset again. A stop that EC2 has accepted may take effect
    hours later. If EC2 does not answer, the node rejoins, and such a stop is an ordinary failure.

    Args:
        files: of this node.
        read_state: returns the state of its instance, "" if EC2 does not answer.
    """
    if files.terms.exists() or not files.in_use.exists():
        return
    if (promised := files.read_promise()) is not None:
        delay = lease.rejoin_delay(timeouts.detection(files.read_conf()), promised.timeout)
        print(f"waiting {delay:.0f} s, until the other nodes have fenced this one", flush=True)
        time.sleep(delay)
        if (state := read_state()) in _ENDING:
            print(f"waiting, because EC2 reports this instance as {state}", flush=True)
            while files.promise.exists() and read_state() in {"", *_ENDING}:
                time.sleep(_PAUSE)
    atomic_files.remove(files.in_use)
