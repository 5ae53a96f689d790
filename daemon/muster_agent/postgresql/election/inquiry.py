"""Positions of servers that cannot be queried, exchanged through node attributes (ADR 78).

A published position may be outdated, so it only makes a node a candidate. A promotion asks a
question, and counts only the positions that were read after it and repeat it.
"""

from contextlib import suppress

from muster_agent.postgresql.pacemaker import REPLICA, Pacemaker, View
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Position, Record
from muster_common.messages.stores import postgresql as messages
from muster_common.pacemaker.attributes import WAL_END, WAL_QUESTION

REPLAYING = "copying;progress;it replays its WAL"


class Question:
    """One promotion's request for positions. No other has the same `text`."""

    def __init__(self, pacemaker: Pacemaker, text: str) -> None:
        self._pacemaker, self._is_asked = pacemaker, False
        self.text = text

    def ask(self) -> None:
        """Publish it, once. Raises StepError."""
        if not self._is_asked:
            self._pacemaker.publish(WAL_QUESTION, self.text)
            self._is_asked = True

    def close(self) -> None:
        """Delete it; one that is left does no harm."""
        if self._is_asked:
            with suppress(StepError):
                self._pacemaker.publish(WAL_QUESTION, None)


def publish(pacemaker: Pacemaker, view: View, record: Record, position: Position) -> None:
    """Publish this node's position, which must have been read after the view."""
    questions = filter(
        None, (pacemaker.attribute(view, each, WAL_QUESTION) for each in view.online)
    )
    value = " ".join([record.system_id, *map(str, position), *questions])
    if pacemaker.attribute(view, pacemaker.node, WAL_END) != value:
        pacemaker.publish(WAL_END, value)


def withdraw(pacemaker: Pacemaker, view: View) -> None:
    """Delete this node's position and question, if the view has them."""
    for name in (WAL_END, WAL_QUESTION):
        if pacemaker.attribute(view, pacemaker.node, name):
            pacemaker.publish(name, None)


def read_positions(
    pacemaker: Pacemaker, view: View, record: Record, question: str | None = None
) -> dict[str, Position]:
    """Return what the other holders have published; with a question, only their answers to it."""
    positions = {}
    for name in record.holders - {pacemaker.node}:
        with suppress(ValueError):
            text = pacemaker.attribute(view, name, WAL_END) or ""
            system_id, timeline, lsn, *answered = text.split()
            if system_id == record.system_id and question in {None, *answered}:
                positions[name] = Position(int(timeline), int(lsn))
    return positions


def is_closed(pacemaker: Pacemaker, view: View, node: str) -> bool:
    """Return True if a member reports that its server runs, but admits no session."""
    reported = pacemaker.attribute(view, node, REPLICA) or ""
    return reported == REPLAYING or f";{messages.AWAITS_TRANSACTION.code};" in reported
