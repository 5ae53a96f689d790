"""Tracks whether pcs accepts the spec. This is checked before the founding, which is final."""

from muster_common.messages.check import VALIDATION_AWAITED
from muster_common.messages.message import Problems
from muster_spec.spec import agent_sets
from muster_spec.spec.loader import Settings
from muster_spec.spec.sections.fencing import Fencing
from musterd.state.node_state import NodeState, Validation

# Keys that pcs never sees, or whose values the spec's own rules determine completely.
_WITHOUT_PCS = (
    *("cluster.", "discovery.", "secret.", "corosync.", "quorum.", "founding.", "replace."),
    *("remote.", "scheduled-events.", "monitoring.", "backup.", "fencing.prove."),
    *("address.", "shared_disk.", "auto-scaling.", "instance-role."),
)


_AGENT = agent_sets.FENCING_AGENT


def subject(settings: Settings) -> str:
    """Return what a validation applies to; "" for a spec that needs none, to save the time."""
    free = any(not f"{key}.".startswith(_WITHOUT_PCS) for key in settings.keys if key != _AGENT)
    foreign = settings.spec.fencing.agent not in {Fencing.agent, agent_sets.FENCE_AGENT}
    return f"{settings.digest}:{settings.keys.get(agent_sets.KEY, '')}" if free or foreign else ""


def result(state: NodeState) -> Validation | None:
    """Return the result for the current spec, None until there is one.

    Only the first founder validates: the decision needs every founder.
    """
    wanted = subject(state.settings) if state.settings is not None else ""
    if not wanted or state.own_id not in state.candidates.roster[:1]:
        return Validation()
    return state.validation if state.validation.subject == wanted else None


def obstacle(state: NodeState) -> Problems:
    """Return why this node cannot vote for the spec yet; empty when it can."""
    found = result(state)
    return (VALIDATION_AWAITED(),) if found is None else found.problems
