"""Keeps root's commands from taking away the last current copy of a promotable resource's data.

The helper judges, from its own read of the cluster (`safety.last_copy`). It judges again before
each later step, so an administrator's override is recorded on the node.
"""

import time
from collections.abc import Callable, Sequence

from muster.cluster import cluster_change, names, root_helper
from muster.cluster.trusted import Command, Trusted
from muster.errors import ClientError
from muster_common.messages.message import Problem
from muster_common.pacemaker import attributes
from muster_common.safety import only_copy

OPTION = "--accept-data-loss"
LEAVE, STANDBY, REBOOT = Trusted("leave"), Trusted("standby"), Trusted("reboot")
FENCE_TEST, MOVE = Trusted("fence-test"), Trusted("move")

Warn = Callable[[str], object]


def check(
    request: Trusted,
    words: Sequence[Trusted],
    *,
    accepted: bool = False,
    warn: Warn = lambda _line: None,
) -> None:
    """Refuse a request that needs a copy which the cluster lacks.

    Args:
        request: the command's name.
        words: its nodes; for a move, the resource to promote and the node.
        accepted: the administrator has given `OPTION`; the refusal becomes a warning.
        warn: prints that warning.

    Raises:
        ClientError: it is refused, or the copies cannot be read.
    """
    try:
        root_helper.check_copies(request, words)
    except ClientError as error:
        _raise_or_warn(error, accepted=accepted, warn=warn)


def refuse(problem: Problem, *, accepted: bool, warn: Warn) -> None:
    """Raise ClientError for a loss that root has found itself, as `check` does."""
    error = ClientError(f"{problem.what} ({problem.code})", why=problem.why, fix=problem.fix)
    _raise_or_warn(error, accepted=accepted, warn=warn)


def _raise_or_warn(error: ClientError, *, accepted: bool, warn: Warn) -> None:
    if not accepted:
        raise error
    warn(f"muster: warning: {error.what}; continuing because of {OPTION}")


def authorize(
    request: Trusted,
    nodes: Sequence[Trusted],
    *,
    accepted: bool,
    warn: Warn = lambda _line: None,
) -> None:
    """Check a request that the conductor carries out, and record or withdraw the override.

    Raises:
        ClientError: it is refused, or a command fails.
    """
    check(request, nodes, accepted=accepted, warn=warn)
    if not accepted:
        withdraw(request, nodes)
        return
    for node in nodes:
        cluster_change.run(cluster_change.accept_loss(node, request))
    if request == LEAVE:  # the node may be stopped at once, or be gone already
        release(lambda hold: hold.node in nodes and not hold.is_lost)


def release(
    is_chosen: Callable[[only_copy.Hold], bool], show: cluster_change.Show = lambda _line: None
) -> None:
    """Let services start without the files that hold them on a node. Raises ClientError."""
    cib = names.cib()
    for words in only_copy.release(cib, filter(is_chosen, only_copy.read(cib)), time.time()):
        cluster_change.run(Command([*words]), show)


def withdraw(request: Trusted, nodes: Sequence[Trusted]) -> None:
    """Remove the override of an earlier request. Raises ClientError."""
    marked = names.with_attribute(attributes.ACCEPTS_LOSS, request)
    for node in nodes:
        if node in marked:
            cluster_change.run(cluster_change.withdraw_loss(node))
