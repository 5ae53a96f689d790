"""What is under way, as this daemon sees it: Pacemaker's status, the peers and the group."""

from collections.abc import Iterator

from muster_common.model.cluster import ClusterState, Phase
from muster_common.replicas.model import ReplicaState
from muster_common.safety import activity
from muster_common.safety.activity import Activities, Activity, Kind
from muster_spec.spec.schema import ReplaceMode
from musterd.state import cluster_peers, replicas
from musterd.state.node_state import NodeState, once

# These count only for the cluster's own nodes. Pacemaker may also list a removed or foreign one.
_OF_OWN_NODES = frozenset({Kind.OFFLINE, Kind.START_OR_STOP, Kind.STANDBY, Kind.REMOTE_AWAY})


@once
def of(state: NodeState) -> Activities:
    """Return the activities; without a view of the cluster, it has no quorum."""
    found = [Activity(Kind.NO_QUORUM)]
    if state.cluster is not None:
        found = [*_of_cluster(state, state.cluster), *_of_peers(state), *_of_replicas(state)]
    if state.supervision is not None:
        found += [Activity(Kind.HANG, name) for name in state.supervision.hung_peers]
    if state.settings is not None and state.settings.spec.replace.mode is ReplaceMode.MANUAL:
        found.append(Activity(Kind.MANUAL_MODE))
    if state.apply_request is not None and state.apply_request.state == "running":
        found.append(Activity(Kind.APPLY, state.own_name))
    if state.scaling.group is not None and state.scaling.group.is_rolling:
        found.append(Activity(Kind.ROLL))
    return tuple(dict.fromkeys(found))


def _of_cluster(state: NodeState, cluster: ClusterState) -> Iterator[Activity]:
    for mark in cluster.marks:  # wake up when it expires
        state.moment.passed(mark.expires - state.clock_offset, 0.0)
    nodes = cluster_peers.everybody(state)
    names = {node.name for node in nodes}
    for one in activity.of_cluster(cluster, state.now + state.clock_offset):
        if one.kind not in _OF_OWN_NODES or one.node in names:
            yield one
    listed = {*cluster.online, *cluster.offline, *(node.name for node in cluster.nodes)}
    for node in nodes:
        if node.name not in listed:
            yield Activity(Kind.REMOTE_AWAY if node in state.remotes else Kind.OFFLINE, node.name)


def _of_peers(state: NodeState) -> Iterator[Activity]:
    for node in cluster_peers.everybody(state):
        heard = state.hellos.get(node.instance_id)
        phase = heard.hello.phase if heard is not None else None
        if node.instance_id != state.own_id and phase is not Phase.FORMED:
            yield Activity(Kind.JOIN if phase is Phase.JOINING else Kind.UNHEARD, node.name)


def _of_replicas(state: NodeState) -> Iterator[Activity]:
    for resource in replicas.replica_sets(state):
        if not resource.nodes(ReplicaState.PROMOTED):
            yield Activity(Kind.UNPROMOTED, resource.resource)
