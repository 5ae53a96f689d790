"""The conductor asks root to migrate the CIB, until it is done. Root decides when that is safe."""

from collections.abc import Iterator

from muster_common.errors import MusterError
from muster_common.messages.migration import MIGRATION_PENDING
from muster_common.model.steps import Verb
from muster_common.safety import holds
from muster_spec.protocol.helper_protocol import ConfigureParams
from muster_spec.spec.schema import Tags
from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.tools import Tools
from musterd.events import work
from musterd.events.event import Event
from musterd.state import activities, cluster_peers, queries, required
from musterd.state.node_state import NodeState, Topic

TOPIC = Topic("migrate")
_EVERY = 30.0  # seconds


def _is_wanted(state: NodeState) -> bool:
    is_outdated = state.facts is not None and state.facts.needs_migration
    return is_outdated and state.formed and cluster_peers.conducts(state)


def _due(state: NodeState) -> Iterator[tuple[str, float]]:
    if _is_wanted(state):
        yield "", _EVERY
    elif TOPIC in state.troubles:  # a run without work ends the trouble
        yield "", 0.0


async def _migrate(tools: Tools, state: NodeState, _target: str, progress: Progress) -> Event:
    if not _is_wanted(state):
        return work.NothingDone()
    if reason := holds.reason(holds.Action.MIGRATE, activities.of(state)):  # root sees no hang
        raise MusterError(MIGRATION_PENDING(why=reason.description))
    tags, digest = state.tags or Tags(), queries.digest_of(state)
    params = ConfigureParams(required.identity(state), tags, digest)
    await tools.ports.helper.change(Verb.MIGRATE, params, progress)
    return work.SpecTaken()  # the spec's agents and the facts follow the CIB


MIGRATE = ActionSpec(TOPIC.kind, _due, _migrate, exclusive=True)
