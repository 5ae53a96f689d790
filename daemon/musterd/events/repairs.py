"""An automatic repair, recorded as a public event and as a line of `muster history`."""

from dataclasses import dataclass

from muster_common.messages.message import Problem
from muster_common.model.repair import RepairResult
from musterd.events.event import Event
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState

KIND = "repair"  # of the public event


@dataclass(frozen=True)
class Repaired(Event):
    """An action has repaired something. The action returns this around its usual result.

    Attributes:
        repair: `what` describes the repair, `why` gives the reason.
        node: the name of the node that it concerns, "" for the whole cluster.
        result: the action's usual result, if it has one.
    """

    repair: Problem
    node: str = ""
    result: Event | None = None

    def _after(self, state: NodeState) -> NodeState:
        return state if self.result is None else self.result.reduce(state, state.now)

    @property
    def fields(self) -> dict[str, str]:
        """Return the fields of the public event."""
        return {"node": self.node, "what": self.repair.what, "why": self.repair.why}


@dataclass(frozen=True)
class RepairsChecked(Event):
    """Root has applied the repair rules.

    Attributes:
        result: the helper's result.
        situation: `state.repairs.situation` at the time of the request.
    """

    result: RepairResult
    situation: tuple[object, ...]

    def _after(self, state: NodeState) -> NodeState:
        return evolve(
            state,
            repair=self.result,
            repair_asked=self.situation,
            progress="",
            facts_stale=state.facts_stale or self.result.repair is not None,
        )
