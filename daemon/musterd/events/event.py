"""The base class of events."""

from abc import ABC, abstractmethod

from musterd.state.node_state import NodeState


class Event(ABC):
    """An immutable event. Events are the only way to change the state."""

    def reduce(self, state: NodeState, now: float) -> NodeState:
        """Return the state after this event, which came at `now` (monotonic seconds)."""
        return self._after(state.at(now))

    @abstractmethod
    def _after(self, state: NodeState) -> NodeState:
        """Return the state after this event; `state.now` is its arrival time."""

    def is_news(self, before: NodeState, now: float) -> bool:
        """Return False if this event cannot trigger any action."""
        del before, now
        return True
