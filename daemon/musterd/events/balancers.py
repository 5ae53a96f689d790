"""The event of a read of a target group."""

from dataclasses import dataclass, replace

from muster_common.messages.message import Problems
from muster_common.model.balancer import Target, TargetGroup
from muster_spec.spec.sections.addresses import Balancer
from musterd.events.event import Event
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState


@dataclass(frozen=True)
class BalancerRead(Event):
    """An address's target group was read; `group` is None if it does not exist."""

    address: Balancer
    began: float  # monotonic seconds
    group: TargetGroup | None
    group_read_at: float
    targets: tuple[Target, ...] = ()
    refusals: Problems = ()

    def _after(self, state: NodeState) -> NodeState:
        view = state.balancers.get(self.address.label)
        if view is None or view.address != self.address:
            return state  # the result is for an outdated spec
        view = replace(view, group=self.group, group_read_at=self.group_read_at)
        view = replace(view, read_at=self.began, targets=self.targets, refusals=self.refusals)
        return evolve(state, balancers={**state.balancers, self.address.label: view})
