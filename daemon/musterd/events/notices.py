"""Converts EC2's scheduled events for this instance to notices."""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from muster_common.interruption import GROUP, SPOT, Interruption
from muster_common.messages.cloud import aws as messages
from muster_common.messages.message import Problem, Problems
from musterd.events.event import Event
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState


@dataclass(frozen=True)
class NoticesRead(Event):
    """The instance's scheduled events were read from the metadata service.

    Attributes:
        notices: one for each event.
        interruption: the id of the imminent event, "" for none.
    """

    notices: Problems
    interruption: str | None = ""

    def _after(self, state: NodeState) -> NodeState:
        return evolve(state, notices=self.notices, interruption=self.interruption)

    def is_news(self, before: NodeState, now: float) -> bool:
        """Return False while nothing is announced."""
        del now
        read, known = (self.notices, self.interruption), (before.notices, before.interruption)
        return not read == known == ((), "")


def notices_from(
    interruptions: Iterable[Interruption], node: str, *, automatic: bool = False
) -> Problems:
    """Return the notices for the interruptions of the named node.

    Args:
        interruptions: the events that EC2 has announced.
        node: the node's name.
        automatic: whether muster moves the resources off the node; then no command is suggested.
    """
    found = tuple(_notice(one, node) for one in interruptions)
    return tuple(replace(one, fix="") for one in found) if automatic else found


def _notice(one: Interruption, node: str) -> Problem:
    if one.kind == SPOT:
        return messages.SPOT_INTERRUPTION(action=one.what, time=one.at, node=node)
    if one.kind == GROUP:
        return messages.GROUP_TERMINATES(node=node)
    return messages.EVENT_SCHEDULED(event=one.what, time=one.at, why=one.why, node=node)
