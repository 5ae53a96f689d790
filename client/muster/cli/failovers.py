"""Begins a planned move or a fence test, for the commands of these names and for a drill."""

from collections.abc import Iterator
from contextlib import contextmanager

from muster.cli.context import Context
from muster.cluster import cluster_change, last_copy, moves, names, root_helper, watch_file
from muster.cluster.cluster_change import Show
from muster.cluster.moves import Move
from muster.cluster.trusted import Trusted
from muster_api.constants import Work
from muster_api.json_fields import Document


def check_move(context: Context, resource: Trusted, to: Trusted, *, accepted: bool = False) -> Move:
    """Return a move that works, and loses no data unless that is `accepted`.

    Raises:
        ClientError: it is refused.
    """
    move = moves.prepare(resource, to, context.wall(), context.complain)
    if move.left_behind is not None:
        last_copy.refuse(move.left_behind, accepted=accepted, warn=context.complain)
    for promotion in move.promotions:
        last_copy.check(last_copy.MOVE, promotion, accepted=accepted, warn=context.complain)
    return move


@contextmanager
def moving(move: Move, show: Show = lambda _line: None) -> Iterator[None]:
    """Keep the constraint of a move while the block runs. Raises ClientError."""
    try:
        commands = cluster_change.commands(
            Work.MOVE, move.resource, move.to, promoted=move.promoted
        )
        for words in commands:
            cluster_change.run(words, show)
        if move.holds:
            last_copy.release(move.holds.__contains__, show)
        yield
    finally:
        cluster_change.run(cluster_change.clear_move(move.constraint), show)


def release(context: Context, move: Move, timeout: float, *, accepted: bool) -> None:
    """Start a service that waits for the node with its files without them. musterd has no part.

    Raises:
        ClientError: the loss is not `accepted`, or the service does not start.
    """
    if move.left_behind is not None:
        last_copy.refuse(move.left_behind, accepted=accepted, warn=context.complain)
    if move.to:
        with moving(move, context.say):
            node = moves.await_start(move, timeout)
    else:
        last_copy.release(move.holds.__contains__, context.say)
        node = moves.await_start(move, timeout)
    context.say(f"{move.resource} runs on {node}")


def fence_test(context: Context, node: Trusted, *, accepted: bool = False) -> Document:
    """Begin to fence a node ("" for each in turn); return the operation.

    Raises:
        ClientError: its data is needed and the loss is not `accepted`, or musterd refuses.
    """
    if root_helper.is_installed():  # otherwise there is no musterd either, as the request reports
        nodes = [names.node(node)] if node else names.online()
        last_copy.authorize(last_copy.FENCE_TEST, nodes, accepted=accepted, warn=context.complain)
    watch_file.await_current()
    return context.client.fence_test(node)
