"""Derives this node's next step from its facts and the founding decision, after every change.

Every member derives its own part from the decision; no node commands another. The order on one node
is prepare, lay, start, (conductor: build, configure), trust, probe. Each step's `done` is read from
the node itself, so a restart costs only a survey.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from types import MappingProxyType

from muster_common.messages import phases
from muster_common.messages.cluster.files import CIB_FOREIGN, COROSYNC_CONF_FOREIGN
from muster_common.messages.cluster.restoring import FILES_DAMAGED
from muster_common.messages.message import Problems
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.model.reports.readiness import ClusterFile
from muster_common.model.steps import NextStep, Step, Verb
from muster_common.replicas.count import count
from muster_common.replicas.model import ReplicaState
from muster_spec.protocol.members import Member, Membership
from muster_spec.protocol.node_facts import CorosyncConfig, NodeFacts

SHOWN_WITHIN = 20.0  # seconds until a pushed configuration must show in Pacemaker's state
NO_NEEDS: Mapping[str, frozenset[str]] = MappingProxyType({})
STRAGGLER_PATIENCE = 45.0  # seconds the conductor waits for the last member before configuring


@dataclass(frozen=True)
class Founding:
    """The inputs that determine this node's next step."""

    membership: Membership | None
    own_id: str
    facts: NodeFacts | None
    peers: Mapping[str, NodeFacts]  # latest facts of the other members
    cluster: ClusterState | None
    conductor: bool
    wanted: tuple[str, ...]  # resource ids the spec asks for
    stragglers_late: bool  # the wait for the last member has timed out
    need_proof: bool  # fencing is still to be proven from here
    pushed: bool  # this node has just pushed the configuration: it may not show yet
    gone: frozenset[str] = frozenset()  # instance ids that EC2 reports as terminated
    unmade: Problems = ()  # EC2 resources still needed to build the configuration
    unseen: Problems = ()  # members that do not see a shared disk yet
    # resource id -> the resources without which it does not start
    needs: Mapping[str, frozenset[str]] = field(default_factory=dict)


def admission(facts: NodeFacts | None) -> NextStep:
    """Return the obstacle or step that precedes an election; an empty step if there is none."""
    if facts is None:
        return NextStep(waiting_for=(phases.SURVEY_AWAITED(),))
    if facts.damaged and not (facts.laid and facts.running):
        damage = FILES_DAMAGED(node=facts.name, files=", ".join(facts.damaged))
        if not set(facts.damaged) <= {ClusterFile.PCSD_TOKENS, ClusterFile.KNOWN_HOSTS}:
            return NextStep(waiting_for=(damage,))  # `trust` writes those two after the start
    if facts.corosync is CorosyncConfig.FOREIGN:
        return NextStep(blocked=(COROSYNC_CONF_FOREIGN(found=facts.corosync_detail),))
    if facts.corosync is CorosyncConfig.BROKEN:
        return NextStep(blocked=(phases.COROSYNC_CONF_UNREADABLE(why=facts.corosync_detail),))
    if facts.missing:
        return NextStep(blocked=facts.missing)
    if facts.corosync in {CorosyncConfig.STUB, CorosyncConfig.ABSENT} and facts.cib:
        return NextStep(blocked=(CIB_FOREIGN(),))
    if not facts.prepared:
        return NextStep(Step(Verb.PREPARE, phases.NOT_PREPARED()))
    return NextStep()


def after(verb: Verb, facts: NodeFacts) -> NodeFacts:
    """Return the predicted facts after a verb succeeds, valid until the next survey.

    A survey takes a third of a second on a small machine; nothing else changes between two steps.
    """
    match verb:
        case Verb.PREPARE:
            stub = facts.corosync is CorosyncConfig.STUB  # a member's own is kept
            left = CorosyncConfig.ABSENT if stub else facts.corosync
            return replace(facts, prepared=True, corosync=left)
        case Verb.LAY:
            return replace(facts, laid=True, corosync=CorosyncConfig.OURS)
        case Verb.START:
            return replace(facts, enabled=True, running=True, start_owed=False)
        case Verb.BUILD:
            return replace(facts, built=True)
        case Verb.TRUST:
            return replace(facts, trusted=True)
        case Verb.OFFER:
            return replace(facts, offered=True)
        case Verb.WITHDRAW:
            absent = CorosyncConfig.ABSENT
            return replace(facts, laid=False, offered=False, is_remote=False, corosync=absent)
        case _:
            return facts


def next_step(now: Founding) -> NextStep:
    """Return this node's next step; an empty one when its part is done and verified."""
    first = admission(now.facts)
    if first != NextStep() or now.facts is None or now.membership is None:
        return first
    facts, founded = now.facts, now.membership
    if not facts.laid:
        return NextStep(Step(Verb.LAY, phases.CLUSTER_DECIDED(uuid=founded.uuid[:8])))
    if not (facts.running and facts.enabled):
        return _start(now, founded)
    if now.conductor:
        found = _conduct(now, facts, founded)
        if found != NextStep():
            return found
    if not configured(now.cluster, now.wanted):
        waiting = NextStep(waiting_for=settled(now.cluster, now.wanted))
        # While Pacemaker elects its DC the CPUs are idle; afterwards the agents need them. The
        # conductor must build and push the configuration first.
        return waiting if now.conductor else own_rest(facts, need_proof=now.need_proof) or waiting
    return own_rest(facts, need_proof=now.need_proof) or _settled(now, founded)


def configured(cluster: ClusterState | None, wanted: tuple[str, ...]) -> bool:
    """Return True if the running cluster has every resource that the spec defines."""
    if cluster is None:
        return False
    return set(wanted) <= {resource.id for resource in cluster.resources}


def terminated(
    founded: Membership, cluster: ClusterState | None, gone: frozenset[str]
) -> tuple[Member, ...]:
    """Return the members that Pacemaker counts as offline and EC2 as terminated.

    Pacemaker starts no resource before it has fenced a member it has never seen, and an agent
    cannot fence what EC2 has terminated (fence_aws knows "running" and "stopped" only).
    """
    offline = cluster.offline if cluster is not None else ()
    return tuple(m for m in founded.members if m.instance_id in gone and m.name in offline)


def settled(
    cluster: ClusterState | None,
    wanted: tuple[str, ...],
    needs: Mapping[str, frozenset[str]] = NO_NEEDS,
    *,
    started: bool = True,
) -> Problems:
    """Return the cluster's outstanding work; empty when all wanted resources are started.

    Args:
        cluster: Pacemaker's state.
        wanted: resource ids.
        needs: resource id -> the resources without which it does not start.
        started: False where it is enough that Pacemaker has them.
    """
    if cluster is None:
        return (phases.PACEMAKER_AWAITED(),)
    if not cluster.quorate:
        missing = phases.MEMBERS_AWAITED(members=", ".join(cluster.offline))
        return (missing, phases.QUORUM_AWAITED()) if cluster.offline else (phases.QUORUM_AWAITED(),)
    if not cluster.dc:
        return (phases.DC_AWAITED(),)
    known = {resource.id for resource in cluster.resources}
    absent = [name for name in wanted if name not in known]
    if absent:
        return (phases.CONFIGURATION_AWAITED(resources=", ".join(absent)),)
    if not started:
        return ()
    down = not_running(cluster, needs)
    late = [name for name in wanted if name in down]
    return (phases.RESOURCES_AWAITED(resources=", ".join(late)),) if late else ()


def resting(cluster: ClusterState, needs: Mapping[str, frozenset[str]]) -> frozenset[str]:
    """Return the resources that are stopped on purpose, and those that depend on them.

    That includes those that wait for a promotable resource to get its data, which can take hours.
    """
    states: dict[str, set[bool]] = {}
    for one in cluster.resources:
        idle = one.is_held and one.state is ResourceState.STOPPED
        states.setdefault(one.id, set()).add(idle or cluster.maintained)
    found = {name for name, held in states.items() if held == {True}}
    awaited = _awaiting_data(cluster)
    found |= {name for name, others in needs.items() if others & awaited}
    while more := {name for name, others in needs.items() if others & found} - found:
        found |= more
    return frozenset(found)


def _awaiting_data(cluster: ClusterState) -> set[str]:
    """Return the promotable resources that are not promoted because they copy or wait for data."""
    return {
        name
        for resource in count(cluster.placement)
        if resource.nodes(ReplicaState.COPYING, ReplicaState.WAITING)
        and not resource.nodes(ReplicaState.PROMOTED, ReplicaState.READY)
        for name in resource.primitives
    }


def not_running(
    cluster: ClusterState, needs: Mapping[str, frozenset[str]]
) -> dict[str, tuple[ResourceState, ...]]:
    """Return the resources that should run but do not, with the states of their instances.

    A clone has an instance for each node, also for one that is offline, on standby, or where it
    may not run.
    """
    found: dict[str, list[ClusterResource]] = {}
    idle = resting(cluster, needs)
    for resource in cluster.resources:
        if not resource.is_held and resource.id not in idle:
            found.setdefault(resource.id, []).append(resource)
    return {
        name: tuple(instance.state for instance in instances)
        for name, instances in found.items()
        if not _runs(instances, cluster)
    }


def _runs(instances: list[ClusterResource], cluster: ClusterState) -> bool:
    states = [instance.state for instance in instances]
    up, down = states.count(ResourceState.STARTED), states.count(ResourceState.STOPPED)
    if not up or up + down < len(states):
        return False
    names = {instances[0].id, instances[0].group, instances[0].clone}
    barred = {node for resource, node in cluster.banned if resource in names}
    free = [name for name in cluster.usable if not cluster.node(name).standby]
    return not down or up >= len(set(free) - barred)


def _start(now: Founding, founded: Membership) -> NextStep:
    """Start Corosync once a majority of the founders is ready to follow."""
    laid = {now.own_id} | {
        peer for peer, facts in now.peers.items() if facts.laid and peer in founded.roster
    }
    if len(laid) * 2 <= len(founded.roster):
        names = [m.name for m in founded.members if m.instance_id not in laid]
        return NextStep(waiting_for=(phases.FILES_AWAITED(members=", ".join(names)),))
    ready = phases.FOUNDERS_READY(count=len(laid), size=len(founded.roster))
    return NextStep(Step(Verb.START, ready))


def _conduct(now: Founding, facts: NodeFacts, founded: Membership) -> NextStep:
    """Return the conductor's own step: the configuration, once all members are online."""
    if configured(now.cluster, now.wanted):
        return NextStep()
    if now.pushed:
        return NextStep(
            waiting_for=(phases.CONFIGURATION_AWAITED(resources=", ".join(now.wanted)),)
        )
    if now.unmade:
        return own_rest(facts, need_proof=now.need_proof) or NextStep(waiting_for=now.unmade)
    if not facts.built:
        return NextStep(Step(Verb.BUILD, phases.NO_RESOURCES()))
    if now.cluster is None or not now.cluster.quorate or not now.cluster.dc:
        return NextStep(waiting_for=settled(now.cluster, now.wanted))
    expected = [m.name for m in founded.members if m.instance_id not in now.gone]
    absent = [name for name in expected if name not in now.cluster.online]
    if absent and not now.stragglers_late:
        return NextStep(waiting_for=(phases.MEMBERS_AWAITED(members=", ".join(absent)),))
    if now.unseen:  # disks are attached once fencing is proven, here as everywhere
        return own_rest(facts, need_proof=now.need_proof) or NextStep(waiting_for=now.unseen)
    return NextStep(Step(Verb.CONFIGURE, phases.MEMBERS_ONLINE()))


def own_rest(facts: NodeFacts, *, need_proof: bool) -> NextStep | None:
    """Return a member's remaining step once Corosync runs, None if there is none."""
    if not facts.trusted:
        return NextStep(Step(Verb.TRUST, phases.PCS_UNAUTHENTICATED()))
    if need_proof:
        return NextStep(Step(Verb.PROBE_FENCING, phases.FENCING_TO_PROVE()))
    return None


def _settled(now: Founding, founded: Membership) -> NextStep:
    name = next((m.name for m in founded.members if m.instance_id == now.own_id), "")
    if now.cluster is not None and name not in now.cluster.online:
        return NextStep(waiting_for=(phases.MEMBERS_AWAITED(members=name),))
    # Resources that wait for the fence of a terminated founder are handled once the cluster is
    # formed.
    started = not terminated(founded, now.cluster, now.gone)
    return NextStep(waiting_for=settled(now.cluster, now.wanted, now.needs, started=started))
