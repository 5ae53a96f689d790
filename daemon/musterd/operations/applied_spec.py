"""Tracks which spec the cluster follows, and when a member rereads its own spec.

Cluster and spec differ between an edit of the spec and `muster apply`, and after a manual change.
What was applied distinguishes the two cases (ADR 17): a short hash for each dotted key, in every
member's record. The conductor compares, and every other member trusts only the conductor.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace

from muster_common.model.cluster import Phase
from muster_spec.spec import agent_sets
from muster_spec.spec.loader import Settings
from muster_spec.spec.schema import ROLE_USERS_KEY
from musterd.state import agent_set, cluster_peers
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState

_DEVICE = ("fencing.agent", "fencing.options", "fencing.level", "stonith")
# The survey reports the health checks, the resources with `data`, and the agents. On a remote node
# it also updates the metadata guard.
_SURVEYED = {"resource", agent_sets.KEY, ROLE_USERS_KEY}


def follow(state: NodeState) -> NodeState:
    """Return the state that knows which spec the cluster follows.

    The node's own spec is read again when it may be outdated.
    """
    state = _with_agents(state)
    settings = state.settings
    if not state.formed or settings is None:
        return state
    conducts = cluster_peers.conducts(state)
    if conducts != state.was_conductor:
        # A new conductor must read its spec again: from now on it decides.
        state = evolve(state, was_conductor=conducts, spec_stale=state.spec_stale or conducts)
    hello = cluster_peers.dc_hello(state)
    keys = (hello.applied or hello.spec_keys) if hello is not None else state.applied
    if keys != state.applied:  # it may already be on disk
        state = replace(_with_applied(state, keys), spec_stale=keys != settings.keys)
    if not state.applied:
        return _with_applied(state, settings.keys)
    return _follow_number(state, settings) if conducts else state


def _follow_number(state: NodeState, settings: Settings) -> NodeState:
    """Count another number of the agents as applied if it leaves nothing to apply.

    The migration and a restored backup change the CIB's number, which an unnamed one follows.
    """
    key, applied = agent_sets.KEY, state.applied
    is_unnamed = key not in settings.origins
    if applied.get(key) == settings.keys.get(key) or agent_sets.differ_in_agents(
        applied, settings.keys, ignore_number=is_unnamed
    ):
        return state
    others = {name: value for name, value in applied.items() if name != key}
    return _with_applied(state, others | {k: v for k, v in settings.keys.items() if k == key})


def _with_agents(state: NodeState) -> NodeState:
    """Return the state whose spec has the cluster's agents."""
    if state.settings is None or (state.formed and not state.applied):
        return state  # a node that has just formed or joined is about to store its own
    settings = state.settings.for_cluster(agent_set.of_cluster(state))
    if settings is state.settings:
        return state
    return evolve(state, settings=settings, spec_stale=True, facts_stale=True)


def compared(state: NodeState, settings: Settings, unfollowed: Collection[str]) -> NodeState:
    """Return the conductor's state after comparing the cluster with a spec.

    Args:
        state: the node's state.
        settings: the spec that the cluster was compared with.
        unfollowed: the keys in which the cluster still follows an earlier spec.
    """
    if not cluster_peers.conducts(state):
        return state
    keys = {key: value for key, value in settings.keys.items() if key not in unfollowed}
    keys |= {key: state.applied[key] for key in unfollowed if key in state.applied}
    return _with_applied(state, keys)


def may_be_outdated(state: NodeState) -> bool:
    """Return True if a node that requests to join has a different spec than the conductor.

    To let the cluster grow, an administrator writes the new spec on every node and has nothing to
    apply.
    """
    if not state.formed or state.settings is None or not cluster_peers.conducts(state):
        return False
    hellos = (state.recent(peer) for peer in cluster_peers.callers(state))
    return any(
        hello.spec_digest != state.settings.digest
        or hello.spec_sources not in {"", state.settings.sources}
        for hello in hellos
        if hello is not None and hello.phase is Phase.JOINING
    )


def _with_applied(state: NodeState, keys: Mapping[str, str]) -> NodeState:
    """Return the state with another applied spec; another fencing device is not proven yet."""
    changed = {key for key, _ in state.applied.items() ^ keys.items()}
    if not changed:
        return state
    agents = {agent_sets.has_own_fence_agent(each) for each in (state.applied, keys)}
    is_swapped = len(agents) > 1 and agent_sets.FENCING_AGENT not in keys
    device = bool(state.applied) and (is_swapped or any(k.startswith(_DEVICE) for k in changed))
    state = evolve(state, applied=dict(keys), proofs={} if device else state.proofs)
    return evolve(state, facts_stale=True) if changed & _SURVEYED else state
