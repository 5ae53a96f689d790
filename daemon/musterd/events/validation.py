"""The result of the helper's trial build of the spec."""

from dataclasses import dataclass

from musterd.events.event import Event
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState, Validation


@dataclass(frozen=True)
class SpecValidated(Event):
    """The helper has validated a spec, or failed to."""

    validation: Validation

    def _after(self, state: NodeState) -> NodeState:
        return evolve(state, validation=self.validation)
