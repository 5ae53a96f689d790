"""The action that reads a target group and corrects its targets. No failover depends on it."""

from collections.abc import Iterator

from muster_common import patience
from muster_common.errors import CloudError
from muster_common.messages.cloud.balancers import TARGET_DEREGISTERED, TARGET_REGISTERED
from muster_common.messages.message import Severity
from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.tools import Tools
from musterd.events.balancers import BalancerRead
from musterd.state import balancers, queries, required
from musterd.state.node_state import BalancerView, NodeState
from musterd.status.subjects import balancers as shown

# All in seconds.
READ_DOUBTED = 10.0  # while the balancer differs from the cluster, or was not read
SETTINGS_EVERY = 600.0  # a group's settings take up to four calls


def _due(state: NodeState) -> Iterator[tuple[str, float]]:
    for label, view in state.balancers.items():
        if state.membership is not None or state.joining or state.own_id in state.candidates.roster:
            every = READ_DOUBTED if _is_doubted(state, view) else patience.BALANCERS_READ.seconds
            yield label, every * queries.sharing(state)


def _is_doubted(state: NodeState, view: BalancerView) -> bool:
    if view.group is None or not balancers.is_known(state, view):
        return True
    port = view.address.redirected_port
    changes = (balancers.to_register, balancers.to_deregister)
    if any(any(each(state, view.group, port, view.targets)) for each in changes):
        return True
    return any(shown.differences(state, view))


async def _read(tools: Tools, state: NodeState, label: str, progress: Progress) -> BalancerRead:
    api, view = tools.ports.target_groups(required.node(state)), state.balancers[label]
    group, read_at, began = view.group, view.group_read_at, tools.ports.clock.monotonic()
    is_current = balancers.is_known(state, view) and began - read_at < SETTINGS_EVERY
    if group is None or not group.balancers or not is_current:
        group, read_at = await api.describe(balancers.group_name(state, view)), began
    if group is None:
        return BalancerRead(view.address, began, None, read_at)
    targets, refusals = await api.targets(group), []
    for rule, call, message in (
        (balancers.to_register, api.register, TARGET_REGISTERED),
        (balancers.to_deregister, api.deregister, TARGET_DEREGISTERED),
    ):
        for each in rule(state, group, view.address.redirected_port, targets):
            try:
                await call(group, each)
            except CloudError as error:  # the read is still good
                refusals.append(error.problem.having(Severity.WARNING))
            else:
                progress(message(target=f"{each.id}:{each.port}", group=group.name).sentence)
    return BalancerRead(view.address, began, group, read_at, targets, tuple(refusals))


BALANCERS = ActionSpec(balancers.READ, _due, _read, from_end=True)
