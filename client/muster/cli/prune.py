"""Deletes objects that exist only in the cluster, usually after their removal from the spec."""

import time
from collections.abc import Collection, Sequence

from muster.cli.context import Context
from muster.cluster import cluster_change, root_helper
from muster.cluster.trusted import Command, Trusted
from muster_api.constants import Exit
from muster_common import patience
from muster_common.data_directories import COPY_SUFFIX
from muster_common.health.checks import STOP_WAIT

_RELOAD = 3.0  # seconds for a supervisor to rewrite a guard


def run(names: Collection[str], context: Context) -> int:
    """Delete the named objects, or without names those the user confirms; return the exit code.

    Root compares the cluster with the spec directly, so no daemon can cause a deletion.

    Raises:
        ClientError: the comparison or pcs fails.
    """
    surplus, has_data = root_helper.surplus()
    found: dict[str, Command] = {
        name: command for kind, name in surplus if (command := cluster_change.deletion(kind, name))
    }
    unknown = [name for name in names if name not in found]
    if unknown:
        context.complain(
            f"muster apply: nothing was deleted: {', '.join(unknown)} is not in the cluster,"
            " or the spec has it",
            "  next: muster plan",
        )
        return Exit.ERROR
    if not found:
        context.say("the cluster has nothing that the spec does not name")
    if found and not names and not context.asks:
        context.complain(
            "muster apply: --prune without an ID needs a terminal for confirmation",
            f"  next: sudo muster apply --prune {' '.join(found)}",
        )
        return Exit.USAGE
    chosen = names or [each for each in found if _agreed(found[each], context)]
    if has_data and chosen:
        _release([name for _, name in surplus if name in chosen])
    # A mount that outlived its agent would start again, and its service with it.
    agents = {name + COPY_SUFFIX for name in chosen} if has_data else set()
    for name in sorted(chosen, key=agents.__contains__):
        cluster_change.run(found[name], context.say)
    return Exit.OK


def _release(names: Sequence[Trusted]) -> None:
    """Let a first copy end, and the start guards forget the directories that are given up."""
    cluster_change.run(cluster_change.await_idle(STOP_WAIT))
    if root_helper.release(names):
        time.sleep(patience.SUPERVISOR_TURN.seconds + _RELOAD)


def _agreed(command: list[str], context: Context) -> bool:
    what = " ".join(word for word in command[1:] if word != "delete")
    return context.ask(f"delete {what}, which the spec does not name? [y/N] ") == "y"
