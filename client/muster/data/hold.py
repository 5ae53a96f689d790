"""Keeps a restore and other planned work apart (ADR 66). For steps, which run on a member."""

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from muster.cluster import under_way
from muster.cluster.programs import pacemaker
from muster.errors import ClientError
from muster_common.safety import activity
from muster_common.safety.holds import Action
from muster_common.safety.marks import Mark

_POLL = 5.0  # seconds


def require_calm() -> None:
    """Raise ClientError if a restore has to wait."""
    status = pacemaker().status(fence_history=True)
    under_way.require_no_hold(Action.RESTORE, activity.of_status(status))


@contextmanager
def restoring() -> Iterator[None]:
    """Make other planned work wait while the block runs. Raises as `require_calm`."""
    require_calm()
    tools, has_ended = pacemaker(), threading.Event()
    mark = Mark(tools, activity.Kind.RESTORE, tools.node_name())

    def renew() -> None:
        while not has_ended.wait(_POLL):
            with suppress(ClientError):
                mark.renew(time.time())

    mark.renew(time.time())
    renewer = threading.Thread(target=renew, daemon=True)
    renewer.start()
    try:
        yield
    finally:
        has_ended.set()
        renewer.join()
        with suppress(ClientError):  # it expires
            mark.remove()
