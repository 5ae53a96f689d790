"""The definition of an action type: when it is due, how it runs and how it is reported."""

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
    """The prerequisites of an action; each level includes the preceding ones."""

    NOTHING = 0
    NODE = 1
    SPEC = 2
    CLUSTER = 3  # the token, or a formed cluster: calls to root and EC2 need no token
    TOKEN = 4  # to call other nodes

    @staticmethod
    def met_by(state: NodeState) -> "Needs":
        """Return the highest level that the state satisfies."""
        if state.node is None:
            return Needs.NOTHING
        if state.settings is None:
            return Needs.NODE
        if state.token is not None:
            return Needs.TOKEN
        return Needs.CLUSTER if state.formed else Needs.SPEC


@dataclass(frozen=True, eq=False)
class ActionSpec:
    """An action type.

    Attributes:
        kind: its name in events and troubles.
        when_due: yields each current target ("" for an action without one), with the seconds
            between two attempts.
        run: performs it on one target and returns the resulting event; raises MusterError.
        needs: its prerequisites.
        exclusive: muster-helper performs it, which runs one verb at a time.
        done: the event log message on success; it receives `action` and `seconds`.
        reports: how many of its successes are logged since the daemon's start, None for all.
            Repetitions while a node waits would displace other events.
        from_end: the interval counts from its end, so that a slow one is not repeated at once.
        on_start: the state change when it starts.
        on_failure: the state change when it fails.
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
    """A pending action: its type, its target, and the retry interval in seconds."""

    spec: ActionSpec
    topic: Topic  # the key for its attempts and troubles
    every: float

    @property
    def target(self) -> str:
        """Return the target, "" for an action without one."""
        return self.topic.target
