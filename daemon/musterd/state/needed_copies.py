"""The planned steps that wait for a current copy of the data. Root checks each again itself."""

from collections.abc import Iterator
from dataclasses import replace

from muster_common.messages.message import Problem, Severity
from muster_common.model.reboot_mark import Stage
from muster_common.model.reports.local_data import LocalData, parse_attributes
from muster_common.replicas.model import Replica, ReplicaSet, ReplicaState
from muster_common.safety import last_copy, local_data
from muster_common.safety.last_copy import Request
from musterd.state import replicas
from musterd.state.node_state import NodeState, once


def objection(state: NodeState, node: str, request: Request) -> Problem | None:
    """Return why a request must wait before it takes an online node away."""
    cluster = state.cluster
    if cluster is None or node not in cluster.usable or cluster.accepts_loss.get(node) == request:
        return None
    return _as_warning(judge(state, node, request))


def drain_objection(state: NodeState, node: str) -> Problem | None:
    """Return why a node that is marked for a reboot or an EC2 event is not drained yet."""
    cluster = state.cluster
    if cluster is None or (mark := cluster.reboots.get(node)) is None:
        return None
    if mark.stage is not Stage.ASKED:
        return None
    is_event, accepted = bool(mark.event), cluster.accepts_loss.get(node, "")
    held = last_copy.drain_request(node, is_event=is_event, accepted=accepted)
    return _as_warning(judge(state, node, *held, is_event=is_event)) if held else None


def judge(
    state: NodeState, node: str, request: Request, command: str = "", *, is_event: bool = False
) -> Problem | None:
    """Return why a node's replica or its own files are needed, whatever has been overridden."""
    problem, cluster = last_copy.objection(confirmed(state), node, request, command), state.cluster
    if problem is not None or cluster is None:
        return problem
    marks = local_data.for_drain(list_local_data(state), is_event=is_event)
    return local_data.objection(marks, cluster.resources, node, request, command)


def list_local_data(state: NodeState) -> tuple[LocalData, ...]:
    """Return the reports about files on single nodes; those of offline nodes are the survey's."""
    if (cluster := state.cluster) is None:
        return ()
    if (facts := state.facts) is None:
        return cluster.local_data
    surveyed = parse_attributes(facts.local_data)
    return (*cluster.local_data, *(mark for mark in surveyed if mark.node in cluster.offline))


def held_drains(state: NodeState) -> Iterator[Problem]:
    """Yield why no marked node is drained, unless one is on its way."""
    marks = state.cluster.reboots if state.cluster is not None else {}
    held = [drain_objection(state, node) for node in sorted(marks)]
    if all(held):
        yield from filter(None, held)


@once
def confirmed(state: NodeState) -> tuple[ReplicaSet, ...]:
    """Return the resources; a replica whose score may predate its last start is unknown."""
    return tuple(
        replace(
            resource,
            replicas=tuple(
                Replica(one.node, ReplicaState.UNKNOWN)
                if one.is_current and replicas.is_settling(state, resource, one)
                else one
                for one in resource.replicas
            ),
        )
        for resource in replicas.replica_sets(state)
    )


def _as_warning(problem: Problem | None) -> Problem | None:
    """A step that waits harms nothing; the replica has a finding of its own."""
    return problem.having(Severity.WARNING) if problem is not None else None
