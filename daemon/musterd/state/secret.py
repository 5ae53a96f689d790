"""The state of the token's source, and which member may store the token again."""

from muster_common.messages.cloud import aws as messages
from muster_common.messages.message import Problem
from muster_common.model.cloud import InstanceState
from muster_spec.spec.schema import ReplaceMode
from musterd.state import cluster_peers, queries
from musterd.state.node_state import NodeState, Topic

TOPIC = Topic("token")
# No node can get the token until somebody acts. Other failures of a read may pass.
_LOST = frozenset(
    message.code
    for message in (
        messages.SECRET_GONE,
        messages.SECRET_NOT_CREATED,
        messages.SECRET_DELETED,
        messages.SECRET_WITHOUT_VALUE,
        messages.SECRET_KEY_UNUSABLE,
        messages.TOKEN_MALFORMED,
        messages.TOKENS_MALFORMED,
        messages.TOKEN_FILE_MISSING,
    )
)


def loss(state: NodeState) -> Problem | None:
    """Return why the source no longer has the token, None if it has or that is unknown."""
    trouble = state.troubles.get(TOPIC)
    return trouble.problem if trouble is not None and trouble.problem.code in _LOST else None


def waiting(state: NodeState) -> frozenset[str]:
    """Return the instances that may lack the token: they run, and their musterd is silent."""
    names = {node.instance_id: node.name for node in cluster_peers.everybody(state)}
    online = state.cluster.usable if state.cluster is not None else frozenset()
    listed = state.candidates.instances
    running = {one.instance_id for one in listed if one.state is InstanceState.RUNNING}
    ungreeted = {topic.target for topic in state.troubles if topic.kind == "greet"}
    newcomers = running - names.keys() - (state.hellos.keys() - ungreeted)
    silent = {one for one in names if names[one] in online and one in ungreeted}
    return frozenset(newcomers | silent)


def why_not_restore(state: NodeState) -> str:
    """Return why this node does not store its token in a new secret now, "" if it does.

    The deletion may be deliberate, as in a teardown, so a secret that no node needs stays deleted.
    """
    token, cluster, needy = state.token, state.cluster, waiting(state)
    if token is None or cluster is None or not state.formed or state.removed:
        return "only a running member restores it"
    if queries.spec_of(state).replace.mode is not ReplaceMode.AUTO:
        return 'with `[replace] mode = "manual"` muster does not restore it'
    online = {node.instance_id for node in state.members if node.name in cluster.online}
    others = {state.hellos[one].hello.tokens for one in online - needy if one in state.hellos}
    if len(token.names) > 1 or others - {(), token.names}:
        return "muster does not restore it during a rotation of the token"
    if not needy or loss(state) is None:  # a second read: somebody may be recreating it
        return "muster tries to restore it once a node needs the token"
    dc = next((node.instance_id for node in state.members if node.name == cluster.dc), "")
    if cluster_peers.is_remote(state) or dc not in {state.own_id, *needy}:
        return "the DC tries to restore it"
    return ""
