"""The set of agents that this node's cluster has, or will be founded with."""

from muster_spec.spec import agent_sets
from musterd.state import cluster_peers
from musterd.state.node_state import NodeState


def of_cluster(state: NodeState) -> int:
    """Return the stored number: from this node's CIB, else its record, else the members."""
    if state.facts is not None and state.facts.laid and state.facts.agent_set:
        return state.facts.agent_set
    if state.formed:
        return agent_sets.of_keys(state.applied)
    speaker = cluster_peers.speaker(state)
    if speaker is not None:
        return agent_sets.of_keys(speaker.applied or speaker.spec_keys)
    return agent_sets.MUSTER
