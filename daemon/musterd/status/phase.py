"""Computes the node's phase, its reason and its start time."""

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime

from muster_api.models import Status
from muster_common.messages import phases
from muster_common.messages.cluster import membership
from muster_common.messages.cluster.remote_nodes import REMOTE_UNCONNECTED
from muster_common.messages.message import Problem, Problems
from muster_common.model.cluster import ClusterState, Phase
from muster_common.model.steps import NextStep, Step
from muster_spec.protocol.members import Member, Membership
from muster_spec.spec.schema import ReplaceMode
from musterd.election import machine
from musterd.lifecycle import bootstrap, next_step, validation
from musterd.lifecycle.completion import unverified
from musterd.lifecycle.readiness import decided_elsewhere, disagreement, formed_elsewhere
from musterd.state import cluster_peers, fencing_proofs, queries, repairs
from musterd.state.node_state import RECENT, NodeState, Outlook, Topic, Trouble
from musterd.status.problems import absence, without_quorum
from musterd.status.subjects import scaling, stack

SEEN_WITHIN = 20.0  # seconds after the daemon's start by which Pacemaker must respond
ELECTED_WITHIN = 20.0  # seconds with the token; without problems there is a leader by then
STUCK_AFTER = 5  # consecutive failures of a founding step, which take half a minute
PAIR = 2  # members


def outlook(state: NodeState) -> Outlook:
    """Return the phase and its reason: the first incomplete stage."""
    if state.formed and state.node is None and Topic("identity") not in state.troubles:
        # The record may be another instance's, until this one is known.
        return Outlook(Phase.STARTING, (phases.READING_METADATA(),))
    if state.formed:
        return _formed(state)
    if state.conflict and state.membership is None:
        return Outlook(Phase.FAILED, state.conflict)
    first = _first_trouble(state)
    if first is not None:
        return Outlook(Phase.FAILED if first.fatal else Phase.WAITING, (first.problem,))
    if state.node is None or state.settings is None:
        return Outlook(Phase.STARTING, (phases.READING_METADATA(),))
    if state.token is None:
        return Outlook(Phase.STARTING, (phases.READING_TOKEN(),))
    if state.membership is None:
        return _before_founding(state)
    return _joining(state, state.membership) if state.joining else _founding(state)


def _first_trouble(state: NodeState) -> Trouble | None:
    """Return the failure that prevents the node from reading its identity or spec."""
    kinds = ["store", "identity", "spec"]
    if state.token is None:  # otherwise a reread failed, and the known token stays in use
        kinds.append("token")
    found = (state.troubles.get(Topic(kind)) for kind in kinds)
    return next((trouble for trouble in found if trouble is not None), None)


def _joining(state: NodeState, cluster: Membership) -> Outlook:
    """Return this node's progress in joining a formed cluster."""
    ahead, gone = next_step.of(state), state.candidates.gone
    if ahead.blocked:
        return Outlook(Phase.FAILED, ahead.blocked)
    others = [member for member in cluster.members if member.instance_id != state.own_id]
    if others and all(member.instance_id in gone for member in others):
        over = membership.MEMBERS_TERMINATED(uuid=cluster.uuid[:8], members=_named(others))
        return Outlook(Phase.JOINING, (over,))
    failed = state.troubles.get(Topic("step"))
    if failed is not None:
        return Outlook(Phase.JOINING, (failed.problem,))
    step = state.step or ahead.step
    if step is not None:
        return _performing(state, Phase.JOINING, step)
    if not ahead.waiting_for:
        doing = membership.JOIN_VERIFIED()
        if state.own_id in fencing_proofs.missing(state):
            doing = phases.REAL_FENCE_AWAITED(members=state.own_name)
        return Outlook(Phase.JOINING, (doing,))
    joining = membership.JOINING(uuid=cluster.uuid[:8])
    return Outlook(Phase.JOINING, (joining, *ahead.waiting_for, *_unheard(state, cluster, others)))


def _unheard(state: NodeState, cluster: Membership, others: list[Member]) -> Problems:
    """Return a member's reason for the wait, and the members that are unlisted or unresponsive."""
    found: Problems = ()
    formed = [h.hello for h in state.hellos.values() if h.hello.phase is Phase.FORMED]
    said = max(formed, key=lambda hello: hello.conductor, default=None)
    if said is not None and state.own_id not in cluster.roster[: len(cluster.members) - 1]:
        found = (membership.MEMBER_SAYS(member=said.name, reason=said.reason),)
    gone = state.candidates.gone
    listed = {instance.instance_id for instance in state.candidates.instances} | gone
    unlisted = [m for m in cluster.members if m.instance_id not in listed]
    if unlisted and state.own_id in listed:
        found = (*found, membership.MEMBERS_UNLISTED(members=_named(unlisted)))
    # A silent member may be the conductor.
    there = [m for m in others if m not in unlisted and m.instance_id not in gone]
    return (*found, *_silent(state, there))


def _performing(state: NodeState, phase: Phase, step: Step) -> Outlook:
    return Outlook(phase, (_doing(state, step),), step.verb)


def _doing(state: NodeState, step: Step) -> Problem:
    """Return the step with the helper's latest progress on it."""
    doing = state.progress if state.step is not None else ""
    return phases.STEP_UNDER_WAY(step=step.verb, doing=doing or step.why.sentence)


def _before_founding(state: NodeState) -> Outlook:
    """Return the obstacle to an election, or its progress."""
    spec, roster = queries.spec_of(state), state.candidates.roster
    founded = formed_elsewhere(state)
    if founded is not None:
        formed = phases.FORMED_ELSEWHERE(cluster=spec.cluster.name, node=founded.name)
        return Outlook(Phase.WAITING, (formed,))
    admission = bootstrap.admission(state.facts)
    if admission.blocked:
        return Outlook(Phase.FAILED, admission.blocked)
    validated = validation.result(state)
    if validated is not None and validated.refused:
        return Outlook(Phase.FAILED, validated.problems)
    if roster and state.own_id not in roster:
        later = phases.NOT_A_FOUNDER(size=spec.cluster.size, founders=", ".join(roster))
        return Outlook(Phase.WAITING, (later,))
    decided = decided_elsewhere(state)
    if decided is not None:
        unknown = phases.DECIDED_ELSEWHERE(node=decided.name, uuid=decided.uuid)
        return Outlook(Phase.WAITING, (unknown,))
    found = disagreement(state)
    if found:
        cloud = state.troubles.get(Topic("instances"))
        return Outlook(Phase.WAITING, (cloud.problem,) if cloud and not roster else found)
    if admission != NextStep():
        step = state.step or admission.step
        if step is not None:
            return _performing(state, Phase.WAITING, step)
        return Outlook(Phase.WAITING, admission.waiting_for)
    return Outlook(Phase.ELECTING, (_electing(state),))


def _electing(state: NodeState) -> Problem:
    """Return the election's progress, or the nodes that its leader is waiting for."""
    missing = machine.unheard(state.election)
    if missing:
        return phases.ELECTION_VOICES_AWAITED(nodes=", ".join(missing))
    leader = state.hellos.get(state.election.leader)
    if leader is not None and leader.hello.phase is Phase.ELECTING and leader.hello.unheard:
        return phases.LEADER_WAITS(node=leader.hello.name, reason=leader.hello.reason)
    if state.token is not None and state.moment.passed(state.token.read_at, ELECTED_WITHIN):
        # Only some founders read the address holders, and each knows only its own EC2 limits.
        for peer in state.candidates.roster:
            hello = state.recent(peer)
            if hello is not None and hello.phase is Phase.WAITING:
                return phases.FOUNDER_WAITS(node=hello.name, reason=hello.reason)
    return phases.ELECTING(count=len(state.candidates.roster))


def _founding(state: NodeState) -> Outlook:
    """Return this node's progress in founding the cluster."""
    ahead = next_step.of(state)
    if ahead.blocked:
        return Outlook(Phase.FAILED, _for_good(state, ahead.blocked))
    troubles = (state.troubles.get(Topic(kind)) for kind in ("step", "fence", "fenced"))
    failed = next((trouble for trouble in troubles if trouble is not None), None)
    if failed is not None and not ahead.waiting_for:  # otherwise it is not the current blocker
        found: Problems = (failed.problem,)
        attempt = state.attempts.get(Topic("step"))
        lasts = failed.fatal or (attempt is not None and attempt.failures >= STUCK_AFTER)
        return Outlook(Phase.FOUNDING, _for_good(state, found) if lasts else found)
    step = state.step or ahead.step
    if step is not None:
        return _performing(state, Phase.FOUNDING, step)
    waiting = ahead.waiting_for or unverified(state) or (phases.VERIFYING(),)
    return Outlook(Phase.FOUNDING, (*waiting, *_silent(state, state.members)))


def _for_good(state: NodeState, problems: Problems) -> Problems:
    """Return the obstacles to a decided founding, with the recovery if they cannot be fixed."""
    uuid = state.membership.uuid[:8] if state.membership is not None else ""
    instances = " ".join(member.instance_id for member in state.members)
    final = phases.FOUNDING_FINAL(uuid=uuid, instances=instances)
    first, *others = problems
    return (replace(first, fix="; ".join(filter(None, (first.fix, final.fix)))), *others, final)


def _silent(state: NodeState, members: Iterable[Member]) -> Problems:
    """Name the members whose daemon has sent no recent hello, once all have had time to."""
    if not state.moment.passed(state.started, RECENT):
        return ()
    others = (member for member in members if member.instance_id != state.own_id)
    silent = ", ".join(m.name for m in others if state.recent(m.instance_id) is None)
    return (phases.MEMBERS_SILENT(members=silent),) if silent else ()


# --- a formed cluster -------------------------------------------------------------------------


def _formed(state: NodeState) -> Outlook:
    name = state.settings.spec.cluster.name if state.settings is not None else "the cluster"
    if state.removed:
        return Outlook(Phase.LEAVING, (membership.REMOVED(cluster=name),))
    starting = state.cluster is None and not state.moment.passed(state.started, SEEN_WITHIN)
    if not starting and cluster_peers.is_removed_while_away(state):
        return Outlook(Phase.LEAVING, (membership.REMOVED_WHILE_AWAY(cluster=name),))
    if starting:
        found: Problems = (phases.PACEMAKER_READ(),)
    elif state.cluster is not None:
        found = (*stack.hung_peers(state), *_of_cluster(state, state.cluster))
        found = (*stack.outdated_view(state), *found)
    elif state.facts is not None and state.facts.start_owed:
        found = (phases.RESTARTING(),)
    elif cluster_peers.is_remote(state):
        found = (REMOTE_UNCONNECTED(),)
    else:
        found = (stack.no_view(state),)
    if not found:
        return Outlook(Phase.FORMED, (phases.HEALTHY(cluster=name),))
    return Outlook(Phase.FORMED, (phases.IS_FORMED(cluster=name), *found))


def _of_cluster(state: NodeState, cluster: ClusterState) -> Problems:
    """Return a formed cluster's deficiencies and pending changes; empty when it is healthy."""
    if not cluster.quorate:
        return _without_quorum(state, cluster)
    change = _change(state)
    if change:
        return change
    offline = _offline(state, cluster)
    if offline:
        return offline
    dc = next((member for member in state.members if member.name == cluster.dc), None)
    if dc is not None and Topic("greet", dc.instance_id) in state.troubles:
        return (phases.CONDUCTOR_SILENT(member=dc.name, instance=dc.instance_id),)
    maintenance = (phases.MAINTENANCE_MODE(),) if cluster.maintained else ()
    return (*maintenance, *cluster.hindered, *scaling.progress(state))


def _without_quorum(state: NodeState, cluster: ClusterState) -> Problems:
    """Return what root waits for; until its first check, name the missing members.

    Of two, the one that restarts waits for the other, dead or not.

    Source: votequorum(5), two_node sets wait_for_all; pcs(8), quorum unblock.
    """
    if waiting := repairs.waiting(state):
        return (without_quorum(state), *waiting)
    lost = _terminated(state)
    if lost and len(state.members) == PAIR:
        return (phases.QUORUM_BLOCKED(members=_named(lost)),)
    return (without_quorum(state), *_offline(state, cluster))


def _offline(state: NodeState, cluster: ClusterState) -> Problems:
    """Return each offline node, terminated members first."""
    settings = state.settings
    manual = settings is not None and settings.spec.replace.mode is ReplaceMode.MANUAL
    terminated = membership.MEMBER_TERMINATED if manual else membership.MEMBER_REPLACED
    lost = _terminated(state)
    lost_sight = [
        node
        for node in cluster_peers.everybody(state)
        if node.name not in cluster.usable and node not in lost
    ]
    return (
        *(terminated(member=m.name, instance=m.instance_id) for m in lost),
        *(absence(state, member) for member in lost_sight),
    )


def _named(members: Iterable[Member]) -> str:
    return ", ".join(f"{member.name} ({member.instance_id})" for member in members)


def _terminated(state: NodeState) -> tuple[Member, ...]:
    cluster = state.membership
    return bootstrap.terminated(cluster, state.cluster, state.candidates.gone) if cluster else ()


def _change(state: NodeState) -> Problems:
    """Return the membership change in progress, or its obstacle."""
    failed = state.troubles.get(Topic("step"))
    if failed is not None:
        return (failed.problem,)
    ahead = next_step.of(state)
    if ahead.blocked or ahead.waiting_for:
        return ahead.blocked or ahead.waiting_for
    step = state.step or ahead.step
    return (_doing(state, step),) if step is not None else ()


class Since:
    """Start time of the current phase, kept across restarts of the daemon.

    A cluster stays formed while musterd is upgraded, so `since` is taken from the last written
    status. That file is in /run: a reboot starts over.
    """

    def __init__(self, before: Status | None) -> None:
        """Take the last status of the previous daemon, None when there was none."""
        self._before = before

    def entered(self, phase: Phase, wall: float) -> float:
        """Return since when the node is in the phase it enters now (seconds since 1970).

        The time of the previous daemon, if its phase is the first after `starting`: a restarted
        daemon goes through no other phase to where it was.
        """
        before, self._before = self._before, None
        if before is None or before.phase != phase:
            return wall
        try:
            then = datetime.fromisoformat(before.since).timestamp()
        except ValueError:
            return wall
        return min(then, wall)  # the clock may have been set back
