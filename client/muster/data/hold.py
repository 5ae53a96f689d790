"""Keeps a restore and other planned work apart (ADR 66). For steps, which run on a member."""

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from muster.cli import interrupts
from muster.cluster import under_way
from muster.cluster.programs import pacemaker
from muster.errors import ClientError
from muster_api.json_fields import Document
from muster_common.pacemaker import cluster_state, crm_mon, live
from muster_common.safety import activity, fence_holds
from muster_common.safety.holds import Action
from muster_common.safety.marks import Mark

_POLL = 5.0  # seconds


def require_calm(action: Action = Action.RESTORE) -> None:
    """Raise ClientError if a restore, or its cleanup, has to wait."""
    status = pacemaker().status(fence_history=True)
    under_way.require_no_hold(action, activity.of_status(status))
    # That node may still write to a store.
    under_way.require_no_fence_hold(action, fence_holds.list_targets(crm_mon.tickets(status)))


def describe_members() -> Document:
    """Return this `node`, the members `online` and `offline`, and those that are `restoring`."""
    tools = pacemaker()
    if (cluster := cluster_state.read(tools.status())) is None:
        raise ClientError("this node is not in a running cluster", fix="muster status")
    marks = (each for each in cluster.marks if each.work == activity.Kind.RESTORE)
    return {
        "node": tools.node_name(),
        "online": [name for name in cluster.online if not cluster.node(name).is_remote],
        "offline": [*cluster.offline],
        "restoring": [each.node for each in marks if each.is_valid(time.time())],
    }


def open_mark() -> Mark:
    """Return this node's mark of a restore. Once renewed, it outlasts the step."""
    tools = pacemaker()
    return Mark(tools, activity.Kind.RESTORE, tools.node_name())


def outrank_absent_members() -> None:
    """Keep a returning member from reverting the next change of the CIB. Raises ClientError.

    Pacemaker takes the CIB with the most changes, which may be that of a node that ran alone.
    """
    tools = pacemaker()
    cluster = cluster_state.read(tools.status())
    if cluster is not None and cluster.quorate and cluster.offline:
        tools.run(live.set_admin_epoch(int(tools.cib().get("admin_epoch", "0")) + 1))


@contextmanager
def restoring() -> Iterator[None]:
    """Make other planned work wait while the block runs. Raises as `require_calm`."""
    require_calm()
    mark, has_ended = open_mark(), threading.Event()

    def renew() -> None:
        while not has_ended.wait(_POLL):
            with suppress(ClientError):
                mark.renew(time.time())

    mark.renew(time.time())
    renewer = threading.Thread(target=renew, daemon=True)
    with interrupts.postponed():  # they are for `cancellation`
        renewer.start()
    try:
        yield
    finally:
        has_ended.set()
        renewer.join()
        with suppress(ClientError):  # it expires
            mark.remove()
