"""Checks which node may change the running cluster, and with which spec."""

import time
from collections.abc import Callable

from muster_common.errors import HelperError
from muster_common.messages.cluster.running import NOT_DC
from muster_common.messages.message import Problem
from muster_common.pacemaker import cluster_state
from muster_common.pacemaker.crm_mon import current_dc
from muster_common.safety import activity, holds
from muster_common.safety.activity import Activities, Activity, Kind
from muster_common.safety.holds import Action
from muster_helper.checks.guards import if_found, own_spec, unless_of_cluster, unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_spec.protocol.helper_protocol import AddRemoteParams, AdmitParams, ExpelParams
from muster_spec.spec.schema import Spec
from muster_spec.tables.fencing import stonith

_VOTES = {Kind.NO_QUORUM: "quorum", Kind.LAST_VOTE: "the vote of the quorum device"}


def acting(found: Snapshot, params: AdmitParams | AddRemoteParams | ExpelParams) -> Spec:
    """Return the root-owned spec, if this node may use it to change the membership.

    Raises:
        HelperError: the cluster does not run here, the cluster or the spec does not match, or this
            node is not the DC.
    """
    unless_of_cluster(found, params.identity)
    unless_running(found)
    spec = own_spec(found.host, params.identity, params.tags, params.spec_digest)
    if_found(stonith.validate(spec))
    unless_dc(found)
    return spec


def unless_dc(found: Snapshot) -> None:
    """Refuse unless this node is Pacemaker's DC: only one member may change the cluster.

    Raises:
        HelperError: another node is the DC, or none is.
    """
    dc = current_dc(found.cluster)
    if dc != found.host.name:
        raise HelperError(NOT_DC(dc=dc or "not elected yet"), refused=False)


def activities(found: Snapshot, node: str = "") -> Activities:
    """Return what is under way, by root's own reads.

    Args:
        found: a snapshot of this node.
        node: the node that is to be taken offline, if any. Its own drain does not count.
    """
    cluster = cluster_state.read_nodes(found.cluster)
    if cluster is None:
        return (Activity(Kind.NO_QUORUM),)
    own = {Activity(kind, node) for kind in (Kind.STANDBY, Kind.REBOOT, Kind.EVENT)}
    # Only musterd knows which remote nodes are expected to run.
    shown = activity.of_cluster(cluster, time.time())
    seen = [one for one in shown if one not in own and one.kind is not Kind.REMOTE_AWAY]
    if cluster.node(found.host.name).is_remote:  # it has no corosync.conf, and no vote to lose
        return tuple(seen)
    just_added = found.nodes.keys() - {*cluster.online, *cluster.offline}
    seen += [Activity(Kind.OFFLINE, name) for name in just_added]
    if not (cluster.node(node).is_remote or found.device.lets_one_go(len(found.nodes))):
        seen.append(Activity(Kind.LAST_VOTE))
    return tuple(seen)


def missing(reasons: Activities) -> str:
    """Return the absent nodes among an action's holds, or else the missing votes; "" for none."""
    votes = (_VOTES[one.kind] for one in reasons if one.kind in _VOTES)
    return ", ".join(holds.absent_nodes(reasons)) or next(votes, "")


def require_no_hold(
    found: Snapshot, action: Action, unsafe: Callable[[str], Problem], node: str = ""
) -> None:
    """Hold a step back while the table of holds says so.

    Args:
        found: a snapshot of a member.
        action: the step.
        unsafe: returns the error for the result of `missing`.
        node: as for `activities`.

    Raises:
        HelperError: it must wait. musterd repeats the step.
    """
    if reasons := holds.reasons(action, activities(found, node)):
        absent = missing(reasons)
        problem = unsafe(absent) if absent else holds.refusal(action, reasons[0])
        raise HelperError(problem, refused=False)
