"""Findings on a cluster that lacks members, cannot take a new one, or has unknown ones."""

from collections.abc import Iterator

from muster_common.messages import phases
from muster_common.messages.cluster import health
from muster_common.messages.message import Problem, Severity
from muster_common.model.cloud import Instance, InstanceState
from muster_common.model.cluster import ClusterState, Phase
from muster_common.model.placement import NodeCondition
from musterd.lifecycle import next_step
from musterd.state import cluster_peers
from musterd.state.node_state import NodeState

JOINS_WITHIN = 300.0  # seconds from an instance's start: its boot, and the joins before its own
NAMED = 3  # instances that cannot join; the tag may be on thousands


def strangers(state: NodeState, cluster: ClusterState) -> Iterator[Problem]:
    """Yield the unclean or pending nodes that only Pacemaker knows; they block it too."""
    known = {node.name for node in cluster_peers.everybody(state)}
    for node in cluster.nodes:
        if node.name not in known and node.state is NodeCondition.UNCLEAN:
            yield health.STRANGER_UNSETTLED(node=node.name, state=node.state)
        elif node.name not in known and node.state is NodeCondition.UNSETTLED:
            yield health.STRANGER_UNSETTLED(node=node.name, state="pending").having(
                Severity.WARNING  # normal briefly for a new node
            )


def size(state: NodeState) -> Iterator[Problem]:
    """Yield a shortage of members: an error, unless an administrator has had them leave."""
    if state.settings is None:
        return
    count, wanted = len(state.members), state.settings.spec.cluster.size
    if count < wanted:
        left = sum(_phase(state, one) is Phase.LEAVING for one in _outsiders(state))
        severity = Severity.WARNING if count + left >= wanted else Severity.ERROR
        yield health.MEMBERS_TOO_FEW(count=count, size=wanted).having(severity)


def newcomers(state: NodeState, wall: float) -> Iterator[Problem]:
    """Yield the running instances with the cluster's tag that are refused, or overdue."""
    refusals = {one.params.get("instance"): one.sentence for one in next_step.of(state).blocked}
    stuck = [
        one.instance_id
        for one in _outsiders(state)
        if one.state is InstanceState.RUNNING
        and (phase := _phase(state, one)) is not Phase.LEAVING
        and (
            one.instance_id in refusals
            or phase is Phase.FAILED
            or 0 < one.started < wall - JOINS_WITHIN
        )
    ]
    for instance in stuck[:NAMED]:
        heard = state.hellos.get(instance)
        said = heard.hello.reason if heard is not None else phases.PEER_UNHEARD().sentence
        yield health.NEWCOMER_STUCK(instance=instance, reason=refusals.get(instance, said))
    if stuck[NAMED:]:
        yield health.NEWCOMERS_STUCK(count=len(stuck) - NAMED)


def _outsiders(state: NodeState) -> Iterator[Instance]:
    inside = {node.instance_id for node in cluster_peers.everybody(state)} | state.candidates.gone
    return (one for one in state.candidates.instances if one.instance_id not in inside)


def _phase(state: NodeState, instance: Instance) -> Phase | None:
    heard = state.hellos.get(instance.instance_id)
    return heard.hello.phase if heard is not None else None
