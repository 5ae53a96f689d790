"""What is under way in a cluster, derived from what Pacemaker shows (ADR 66).

A caller adds the kinds that only it can see, such as `Activity(Kind.HANG, node)`.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum
from xml.etree.ElementTree import Element

from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterNode, NodeCondition
from muster_common.model.reboot_mark import Stage
from muster_common.model.scaling_group import Takeover
from muster_common.model.work_mark import WORKS
from muster_common.pacemaker import cib_reader, cluster_state, crm_mon
from muster_common.pacemaker.values import is_true


class Kind(StrEnum):
    """Work that is under way, or a condition that lasts. The values appear in status."""

    NO_QUORUM = "no-quorum"
    MAINTENANCE = "maintenance"  # of the cluster, or of a node
    FENCING_OFF = "fencing-off"
    FENCE = "fence"  # the node is unclean, or its fence is pending
    OFFLINE = "offline"  # a member
    START_OR_STOP = "start-or-stop"  # of Pacemaker on a member
    STANDBY = "standby"  # an online member
    REMOTE_AWAY = "remote-away"  # a remote node runs no resources
    STOP_PENDING = "stop-pending"  # EC2 is stopping an online member
    LEAVE = "leave"
    REBOOT = "reboot"  # from the drain on
    EVENT = "event"  # the node is drained before EC2 interrupts it
    ROLL = "roll"
    DRILL = "drill"
    APPLY = "apply"
    RESTORE = "restore"  # of a store's data
    # Pacemaker's status does not show the following ones.
    MANUAL_MODE = "manual-mode"
    JOIN = "join"
    UNHEARD = "unheard"  # its musterd has not reported that it is formed
    LAST_VOTE = "last-vote"  # without the quorum device's vote, no member can be spared
    UNPROMOTED = "unpromoted"  # the subject is a promotable resource
    LAUNCH_PAUSE = "launch-pause"
    HANG = "hang"  # of Pacemaker or Corosync
    TRANSITION = "transition"  # Pacemaker runs an action, or has one to run


MARKED = frozenset(map(Kind, WORKS))
"""The planned work that announces itself with a `WorkMark`."""

_DESCRIPTIONS = {
    Kind.NO_QUORUM: "the cluster has no quorum",
    Kind.MAINTENANCE: "{node} is in maintenance mode",
    Kind.FENCING_OFF: "fencing is disabled",
    Kind.FENCE: "{node} is being fenced",
    Kind.OFFLINE: "{node} is offline",
    Kind.START_OR_STOP: "Pacemaker is starting or stopping on {node}",
    Kind.STANDBY: "{node} is on standby",
    Kind.REMOTE_AWAY: "the remote node {node} is offline or on standby",
    Kind.STOP_PENDING: "EC2 is stopping {node}",
    Kind.LEAVE: "{node} is leaving",
    Kind.REBOOT: "{node} is drained for its reboot",
    Kind.EVENT: "{node} is drained for an EC2 event",
    Kind.ROLL: "a roll is replacing the nodes",
    Kind.DRILL: "a drill is running on {node}",
    Kind.APPLY: "a plan is being applied on {node}",
    Kind.RESTORE: "data is being restored by {node}",
    Kind.MANUAL_MODE: '[replace] mode is "manual"',
    Kind.JOIN: "{node} is joining",
    Kind.UNHEARD: "musterd on {node} is not ready",
    Kind.LAST_VOTE: "the quorum device does not vote",
    Kind.UNPROMOTED: "{node} is not promoted anywhere",
    Kind.LAUNCH_PAUSE: "the pause after failed launches has not ended",
    Kind.HANG: "Pacemaker or Corosync hangs on {node}",
    Kind.TRANSITION: "Pacemaker has actions to finish",
}


@dataclass(frozen=True, order=True)
class Activity:
    """One thing that is under way; `node` is "" if it concerns the whole cluster."""

    kind: Kind
    node: str = ""

    @property
    def description(self) -> str:
        """Return it as a clause, such as "db1 is on standby"."""
        return _DESCRIPTIONS[self.kind].format(node=self.node or "the cluster")


Activities = tuple[Activity, ...]


def of_cluster(cluster: ClusterState, now: float) -> Activities:
    """Return what is under way; `now` is in seconds since 1970."""
    marks = (Activity(Kind(one.work), one.node) for one in cluster.marks if one.is_valid(now))
    return tuple(dict.fromkeys((*_of_options(cluster), *_of_nodes(cluster), *marks)))


def of_status(status: Element) -> Activities:
    """Return what is under way, from a fresh output of crm_mon. It parses no resources."""
    cluster = cluster_state.read_nodes(status)
    if cluster is None:
        return (Activity(Kind.NO_QUORUM),)
    return of_cluster(cluster, crm_mon.last_update(status))


def maintenance(cib: Element) -> Activities:
    """Return the maintenance of the cluster and its nodes, for a caller that has only a CIB."""
    found = [Activity(Kind.MAINTENANCE)] if cib_reader.may_be_in_maintenance(cib) else []
    for node in cib.iterfind("configuration/nodes/node"):
        if any(
            map(is_true, cib_reader.possible_values(node, "instance_attributes", "maintenance"))
        ):
            found.append(Activity(Kind.MAINTENANCE, node.get("uname", "")))
    return tuple(found)


def _of_options(cluster: ClusterState) -> Iterator[Activity]:
    if not cluster.quorate:
        yield Activity(Kind.NO_QUORUM)
    if cluster.maintained:
        yield Activity(Kind.MAINTENANCE)
    if cluster.unfenced:
        yield Activity(Kind.FENCING_OFF)


def _of_nodes(cluster: ClusterState) -> Iterator[Activity]:
    unlisted = {*cluster.offline} - {node.name for node in cluster.nodes}
    for node in (*cluster.nodes, *map(cluster.node, sorted(unlisted))):
        yield from (Activity(kind, node.name) for kind in _conditions(node))
    yield from (Activity(Kind.FENCE, name) for name in sorted(cluster.being_fenced))
    yield from (Activity(Kind.STOP_PENDING, name) for name in cluster.stopping)
    yield from (Activity(Kind.LEAVE, name) for name in cluster.leaving)
    for name, mark in cluster.reboots.items():
        if mark.stage is not Stage.ASKED:
            yield Activity(Kind.EVENT if mark.event else Kind.REBOOT, name)
    for name, takeover in cluster.takeovers.items():
        if takeover is Takeover.BEGUN:
            yield Activity(Kind.ROLL, name)


def _conditions(node: ClusterNode) -> Iterator[Kind]:
    if node.maintenance:
        yield Kind.MAINTENANCE
    if node.state is NodeCondition.UNCLEAN:
        yield Kind.FENCE
    elif node.is_remote:
        if node.standby or node.state is not NodeCondition.ONLINE:
            yield Kind.REMOTE_AWAY
    elif node.state is NodeCondition.OFFLINE:
        yield Kind.OFFLINE
    elif node.state is NodeCondition.UNSETTLED:  # Pacemaker shows it on standby while it joins
        yield Kind.START_OR_STOP
    elif node.standby:
        yield Kind.STANDBY
