"""Whether the record is the newest, and whether a write of it will last (ADR 90).

A write counts once a majority has stored it. An ordinary promotion does not wait for that, because
a standby stores the record before it streams from its primary. So whoever has one of the new
commits has the record too, and an election only has to ask them.
"""

from collections.abc import Collection

from muster_agent.postgresql.pacemaker import HOLDING, Pacemaker, View
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import Server
from muster_common.records.keeper import PATIENCE


def list_unconfirmed(
    pacemaker: Pacemaker, view: View, record: Record, following: Collection[str], question: str
) -> frozenset[str]:
    """Return the members that may have a newer record; none if an election may use this one.

    Args:
        pacemaker: the candidate's.
        view: the read that has the record.
        record: the one in question.
        following: the holders whose servers have just named its primary as theirs.
        question: the election's. An announcement without it may be from before a promotion.
    """
    silent = record.holders - {pacemaker.node, *following} - view.copies.list_answering(question)
    doubtful = silent & view.copies.online if len(silent) > 1 else frozenset()  # two would know
    return view.copies.list_unheard(pacemaker.node) | doubtful


def list_possible_successors(
    pacemaker: Pacemaker, view: View, record: Record, answering: Collection[str]
) -> set[str]:
    """Return the offline holders, if they are a majority together with those that lost their data.

    Such a holder may also have lost a newer record, whose primary's commits it had acknowledged.
    """
    silent = record.holders.difference(answering)
    held = {name: pacemaker.attribute(view, name, HOLDING) for name in silent & {*view.online}}
    emptied = {name for name, each in held.items() if each != record.system_id}
    offline = view.members.keys() - view.online
    is_majority = 2 * len(emptied | offline) > len(view.members)
    if emptied and is_majority and not record.is_new:
        return offline & silent
    return set()


def is_carried_by_commits(pacemaker: Pacemaker, view: View, promoted: Record) -> bool:
    """Return True if no commit can be acknowledged before a standby has stored this record."""
    former, keeping = view.record, _list_keeping(pacemaker, view)
    if former is None or former.generation != promoted.generation or not promoted.voters.acks:
        return False
    # A voter that is still set to stream from this node would need no record for that.
    is_new_source = former.primary != promoted.primary and keeping >= set(promoted.voters.names)
    return is_new_source and pacemaker.node in keeping and view.copies.is_enough(keeping)


def await_copies(server: Server, record: Record) -> View | None:
    """Return the state once enough members keep this record; None if they do not, or it is gone."""
    pacemaker = server.pacemaker
    for _ in server.runtime.attempts(server.runtime.monotonic() + PATIENCE, 0.25):
        if (view := pacemaker.read()).record != record:
            break
        if view.copies.is_enough(_list_keeping(pacemaker, view)):
            return view
    return None


def _list_keeping(pacemaker: Pacemaker, view: View) -> set[str]:
    return view.copies.list_keeping(pacemaker.record_name)
