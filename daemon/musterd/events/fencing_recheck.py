"""The results of the daily check that EC2 would still stop and start the nodes."""

from dataclasses import dataclass, replace

from musterd.events.event import Event
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState


@dataclass(frozen=True)
class FencingRechecked(Event):
    """EC2 would stop and start these instances; `at` is in seconds since 1970."""

    instances: frozenset[str]
    at: float

    def _after(self, state: NodeState) -> NodeState:
        proofs = {
            one: replace(proof, rehearsed_at=self.at, shared=False)
            if one in self.instances and proof.rehearsed_at is not None
            else proof
            for one, proof in state.proofs.items()
        }
        return evolve(state, proofs=proofs, rechecked_at=state.now, recheck_refused=False)


@dataclass(frozen=True)
class FencingInDoubt(Event):
    """EC2 did not respond, or has refused for the first time."""

    refused: bool

    def _after(self, state: NodeState) -> NodeState:
        return evolve(state, recheck_refused=state.recheck_refused or self.refused)
