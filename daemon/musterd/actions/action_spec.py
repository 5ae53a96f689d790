"""The one record of a kind of action: when it is due, what it does, what is reported of it."""

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from enum import IntEnum
from typing import NamedTuple

from muster_common.messages.message import Message
from muster_common.messages.phases import ACTION_DONE
from musterd.actions.tools import Tools
from musterd.events.event import Event
from musterd.state.node_state import NodeState, Topic

Progress = Callable[[str], None]
Change = Callable[[NodeState], NodeState]


class Needs(IntEnum):
    """What must be known before an action can be due; each includes those before it."""

    NOTHING = 0
    NODE = 1
    SPEC = 2
    CLUSTER = 3  # the token, or a formed cluster: its root and EC2 need no token
    TOKEN = 4  # to call other nodes

    @staticmethod
    def met_by(state: NodeState) -> "Needs":
        """Return how much the node knows."""
        if state.node is None:
            return Needs.NOTHING
        if state.settings is None:
            return Needs.NODE
        if state.token is not None:
            return Needs.TOKEN
        return Needs.CLUSTER if state.formed else Needs.SPEC


@dataclass(frozen=True, eq=False)
class ActionSpec:
    """A kind of action.

    Attributes:
        kind: its name in events and troubles.
        when_due: yields each target there is now ("" for an action without one), with the seconds
            between two attempts.
        run: performs it on one target and returns what happened; raises MusterError.
        needs: what must be known before.
        exclusive: muster-helper performs it, which does one thing at a time.
        done: what the event log says when it has succeeded; it is given `action` and `seconds`.
        reports: how many of its successes are logged since the daemon's start, None for all.
            Repetitions while a node waits would crowd out the rest.
        from_end: the interval counts from its end, so that a slow one is not repeated at once.
        on_start: what is known from its start on.
        on_failure: what is known after it has failed.
    """

    kind: str
    when_due: Callable[[NodeState], Iterable[tuple[str, float]]]
    run: Callable[[Tools, NodeState, str, Progress], Awaitable[Event]]
    needs: Needs = Needs.CLUSTER
    exclusive: bool = False
    done: Message = ACTION_DONE
    reports: int | None = 0
    from_end: bool = False
    on_start: Change = lambda state: state
    on_failure: Change = lambda state: state


class Action(NamedTuple):
    """Something there is to do: its kind, its target, and the seconds between two attempts."""

    spec: ActionSpec
    topic: Topic  # what its attempts and troubles are kept under
    every: float

    @property
    def target(self) -> str:
        """Return what it is done to, "" for an action without a target."""
        return self.topic.target
