"""Tracks whether this node has yet to install a muster.toml that root pushed to the members."""

from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState, Topic

TOPIC = Topic("take-spec")


def is_open(state: NodeState) -> bool:
    """Return True if this node has yet to take a spec that the cluster offers or has offered."""
    cluster = state.cluster
    if is_rewritten(state):
        return True
    if not state.formed or state.removed or cluster is None or not cluster.quorate:
        return False
    return is_missed(state) or cluster.spec_offer not in {"", cluster.specs.get(state.own_name)}


def is_missed(state: NodeState) -> bool:
    """Return True if this node was offline during a push."""
    return state.cluster is not None and state.own_name in state.cluster.missed_spec


def is_rewritten(state: NodeState) -> bool:
    """Return True if cloud-init has replaced the file that this node had from the cluster."""
    facts = state.facts
    return state.formed and not state.removed and facts is not None and facts.spec_rewritten


def check(state: NodeState) -> NodeState:
    """Return the state without the trouble of an offer that has ended."""
    if TOPIC not in state.troubles or is_open(state):
        return state
    left = {topic: trouble for topic, trouble in state.troubles.items() if topic != TOPIC}
    return evolve(state, troubles=left)
