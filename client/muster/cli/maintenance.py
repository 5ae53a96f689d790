"""Shared code of the maintenance commands: start the operation and optionally wait for it."""

import argparse
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from muster.cli.context import Context, require_root
from muster.cli.operation import follow
from muster.cli.options import seconds
from muster.cluster import cluster_change, last_copy, names, watch_file
from muster.cluster.status import idle_members, query_status
from muster.cluster.trusted import NOTHING, Trusted
from muster.errors import ClientError
from muster_api.constants import Exit, Work
from muster_api.json_fields import Document, text

TIMEOUT = 900.0  # seconds, the default of --timeout


def add_timeout(parser: argparse.ArgumentParser) -> None:
    """Declare --timeout."""
    parser.add_argument(
        "--timeout",
        type=lambda words: seconds(words, zero=True),
        default=TIMEOUT,
        metavar="S",
        help="seconds or 10m (default: 900); the work continues",
    )


def add_wait(parser: argparse.ArgumentParser) -> None:
    """Declare --wait and --timeout."""
    parser.add_argument("--wait", action="store_true", help="return when it is done")
    add_timeout(parser)


def add_override(parser: argparse._ActionsContainer) -> None:
    """Declare --accept-data-loss."""
    parser.add_argument(
        last_copy.OPTION, action="store_true", help="even if too few current copies remain"
    )


def begin(context: Context, options: argparse.Namespace, work: Work, target: Trusted) -> int:
    """Validate the operation with musterd, run the commands that start it, and optionally wait.

    Raises:
        ClientError: musterd rejects it, or a command fails.
    """
    require_root("change the cluster")
    watch_file.await_current()
    operation = context.client.maintain(work, target)
    with noting_refusal(context, operation):
        member = names.node(target) if target else NOTHING
        if work is Work.STANDBY:
            accepted = options.accept_data_loss
            last_copy.check(last_copy.STANDBY, [member], accepted=accepted, warn=context.complain)
            if accepted:
                last_copy.release(lambda hold: hold.node == member, context.say)
        for words in cluster_change.commands(work, member):
            cluster_change.run(words, context.say)
        if work is Work.STANDBY:
            _unless_another(context, member)
    if not options.wait:
        return Exit.OK
    return wait(operation, context, work, member, options.timeout)


@contextmanager
def noting_refusal(context: Context, operation: Document) -> Iterator[None]:
    """Tell the history if root's own checks refuse work that musterd has accepted."""
    try:
        yield
    except ClientError as refused:
        with suppress(ClientError):  # the refusal matters more than its entry
            context.client.note_refusal(text(operation, "id"), refused.why or refused.what)
        raise


def wait(operation: Document, context: Context, work: Work, member: str, timeout: float) -> Exit:
    """Wait until the operation finishes. The request is repeated if musterd restarts."""
    return follow(operation, context, timeout, lambda: context.client.maintain(work, member))


def _unless_another(context: Context, member: Trusted) -> None:
    """Take the standby back if another member stopped running resources at the same moment.

    musterd checks before, and somebody on another member may ask at the same time. Pacemaker's
    configuration has one order for all members, so the later of two commands sees both.

    Raises:
        ClientError: another member is away.
    """
    away = [name for name in idle_members(query_status()) if name != member]
    if away:
        cluster_change.run(cluster_change.take_back_standby(member), context.say)
        raise ClientError(
            f"standby {member} must wait",
            why=f"{', '.join(away)} became unavailable at the same time",
            fix=f"muster status, then sudo muster standby {member} again",
        )
