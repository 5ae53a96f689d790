"""Stale nodes: Pacemaker's controllers still know them, and corosync.conf does not list them.

The next node that is added gets the lowest free Corosync id. A controller that has another name for
that id writes the old name into the CIB again, and never lets the new node in ("share the same
cluster nodeid", Pacemaker 2.1.5, in the lab).
"""

import sys
from collections.abc import Collection, Iterator
from pathlib import Path

from muster_common.errors import HelperError
from muster_common.host.runner import require_success
from muster_common.messages.cluster.membership import STALE_NODE_NOT_REMOVED, STALE_NODES_LEFT
from muster_common.pacemaker import live
from muster_helper.system.node import Host

_TIMEOUT = 30.0  # seconds; typically 50 ms
_ATTEMPTS = 5  # the request is repeated if a controller does not reply within five seconds
_PROGRAM = Path(__file__).with_name("forget_peer.py")


def forget(host: Host, listed: Collection[str]) -> Iterator[str]:
    """Purge every stale node from Pacemaker; yield each purge.

    The controllers are purged first, because any that knows the node may write it back to the CIB.
    crm_node then removes it from the CIB and the other daemons.

    Args:
        host: the node.
        listed: the names in corosync.conf.

    Raises:
        HelperError: the controller still counts a stale node as a member.
    """
    before = left = _cached_stale_nodes(host, listed)
    for _ in range(_ATTEMPTS):
        if not left:
            break
        for name in left:
            # If this fails, crm_node's own request may still arrive.
            host.run([sys.executable, "-IS", str(_PROGRAM), name], timeout=_TIMEOUT)
            require_success(
                host.run(live.forget_node(name), timeout=_TIMEOUT),
                STALE_NODE_NOT_REMOVED(node=name),
            )
        left = _cached_stale_nodes(host, listed)
    if left:
        raise HelperError(STALE_NODES_LEFT(nodes=", ".join(left)), refused=False)
    for name in before:
        yield f"Pacemaker no longer knows {name}"


def _cached_stale_nodes(host: Host, listed: Collection[str]) -> tuple[str, ...]:
    """Return the stale nodes that this node's controller knows."""
    return tuple(sorted(live.Tools(host.run, _TIMEOUT).known_nodes() - set(listed)))
