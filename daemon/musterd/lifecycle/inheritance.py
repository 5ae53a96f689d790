"""Determines whether a joining node has the members' spec, and where it gets it (ADR 41)."""

from muster_common.messages.cluster.membership import JOINS_WITH_OTHER_SPEC
from muster_common.messages.cluster.spreading import SPEC_INHERITING
from muster_common.messages.message import Problems
from muster_spec.spec.digest import differing
from musterd.interfaces.peer_protocol import Hello
from musterd.state import cluster_peers
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState, Topic

TOPIC = Topic("inherit-spec")
ATTEMPTS = 10  # about two minutes; then a node with an equivalent spec joins with its own files


def source(state: NodeState) -> Hello | None:
    """Return the hello of the conductor, if this node must fetch its spec before it joins.

    This also applies if only the files differ: the next `muster spec push` requires them to be
    equal.
    """
    hello = cluster_peers.speaker(state)
    if not _is_outside(state) or state.settings is None or hello is None or not hello.conductor:
        return None
    return hello if hello.spec_sources != state.settings.sources else None


def differing_keys(state: NodeState) -> tuple[str, ...]:
    """Return the keys in which this node's spec differs from the members'."""
    hello, settings = cluster_peers.speaker(state), state.settings
    if hello is None or settings is None or hello.spec_sources == settings.sources:
        return ()
    return differing(settings.keys, hello.spec_keys)


def obstacle(state: NodeState) -> Problems:
    """Return why this node cannot join with its current spec; empty if it can."""
    if not _is_outside(state):
        return ()
    keys, giver, failed = differing_keys(state), source(state), state.troubles.get(TOPIC)
    attempt = state.attempts.get(TOPIC)
    lasts = failed is not None and (failed.fatal or (attempt and attempt.failures >= ATTEMPTS))
    if giver is not None and not lasts:
        return (SPEC_INHERITING(member=giver.name),)
    # Without quorum no node shares a spec or adds a node, and a survivor may need this one's offer.
    laid = state.facts is not None and state.facts.laid
    if not (keys or _digests_differ(state)) or not (laid or cluster_peers.conductor_hello(state)):
        return ()
    differs = JOINS_WITH_OTHER_SPEC(keys=", ".join(keys))
    return (differs,) if failed is None else (differs, failed.problem)


def check(state: NodeState) -> NodeState:
    """Return the state without the trouble of a spec that is not needed any more."""
    if TOPIC not in state.troubles or source(state) is not None:
        return state
    left = {topic: trouble for topic, trouble in state.troubles.items() if topic != TOPIC}
    return evolve(state, troubles=left)


def _digests_differ(state: NodeState) -> bool:
    hello, settings = cluster_peers.speaker(state), state.settings
    return hello is not None and settings is not None and hello.spec_digest != settings.digest


def _is_outside(state: NodeState) -> bool:
    """Return True until the cluster has run here; from then on `muster spec push` reaches it."""
    facts = state.facts
    inside = facts is None or facts.running or facts.is_remote or (facts.laid and facts.cib)
    return state.joining and not inside
