"""Events about this node: identity, spec, token and survey."""

from collections.abc import Set
from dataclasses import dataclass, field, replace

from muster_common.model.cloud import Node
from muster_common.model.cluster import Candidates
from muster_spec.protocol.disk_space import DiskAlarm
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.spec.loader import Settings
from muster_spec.spec.schema import Spec, Tags
from muster_spec.spec.sections.addresses import Balancer, DnsName
from musterd.events.event import Event
from musterd.events.work import mended
from musterd.lifecycle import damaged_files, identity, next_step, readiness
from musterd.preflight.observations import Check
from musterd.state import agent_set, fences, queries
from musterd.state.evolve import evolve
from musterd.state.node_state import (
    BalancerView,
    FloatingIp,
    Limits,
    NameRecord,
    NodeState,
    SharedDisks,
    Token,
    Topic,
)


@dataclass(frozen=True)
class IdentityRead(Event):
    """The node's identity was read from the metadata service."""

    node: Node

    def _after(self, state: NodeState) -> NodeState:
        renamed = state.facts is not None and state.facts.name != self.node.name
        settings = state.settings
        return evolve(
            state,
            node=self.node,
            node_stale=False,
            facts_stale=state.facts_stale or renamed,
            conflict=readiness.conflict(settings.spec, self.node) if settings is not None else (),
        )


@dataclass(frozen=True)
class SpecRead(Event):
    """The sources of the spec were read; `here` are its addresses that the kernel has."""

    tags: Tags
    settings: Settings
    here: Set[str]

    def _after(self, state: NodeState) -> NodeState:
        return with_spec(state, self.tags, self.settings, self.here)


def with_spec(state: NodeState, tags: Tags, settings: Settings, here: Set[str]) -> NodeState:
    """Return the state with this spec; `here` as in `SpecRead`."""
    settings = settings.for_cluster(agent_set.of_cluster(state))
    spec, before = settings.spec, state.settings.spec if state.settings else None
    if before is not None and _discovers_otherwise(before, spec):
        # Discovery has changed; keep only the instances that EC2 reported as terminated.
        state = evolve(state, candidates=Candidates(gone=state.candidates.gone), reads=())
    same_disks = before is not None and before.shared_disk == spec.shared_disk
    return evolve(
        mended(state, _needless(state, before, spec)),
        tags=tags,
        settings=settings,
        spec_stale=False,
        conflict=readiness.conflict(spec, state.node) if state.node is not None else (),
        floating_ips=_floating_ips(state, spec, here),
        dns_names={each.name: _known_name(state, each) for each in spec.dns_names},
        balancers={each.label: _known_balancer(state, each) for each in spec.balancers},
        disks=state.disks if same_disks else SharedDisks(),
        limits=state.limits if before == spec else Limits(),
    )


def _discovers_otherwise(before: Spec, after: Spec) -> bool:
    return (before.discovery, before.cluster.name) != (after.discovery, after.cluster.name)


def _floating_ips(state: NodeState, spec: Spec, here: Set[str]) -> dict[str, FloatingIp]:
    found = {}
    for address in spec.floating_ips:
        text = str(address.private_ip)
        known = state.floating_ips.get(text)
        same = known is not None and known.address == address
        found[text] = replace(
            known if known and same else FloatingIp.of(address), here=text in here
        )
    return found


def _known_name(state: NodeState, name: DnsName) -> NameRecord:
    known = state.dns_names.get(name.name)
    return known if known is not None and known.name == name else NameRecord(name)


def _known_balancer(state: NodeState, address: Balancer) -> BalancerView:
    known = state.balancers.get(address.label)
    return known if known is not None and known.address == address else BalancerView(address)


def _needless(state: NodeState, before: Spec | None, spec: Spec) -> set[Topic]:
    """Return the topics of troubles that this spec has made irrelevant."""
    old = set()
    if before is None or before.shared_disk != spec.shared_disk:
        old |= {Topic("disks"), Topic("snapshots")}
    if before is None or before.address != spec.floating_ips:
        old |= {Topic("elastics"), Topic("names")}
    old |= {
        Topic("balancer", label)
        for label, one in state.balancers.items()
        if one.address not in spec.balancers
    }
    wanted = {Topic("allocation", str(address.elastic_ip)) for address in spec.floating_ips}
    return old | {topic for topic in state.troubles if topic.kind == "allocation"} - wanted


@dataclass(frozen=True)
class SurveyDone(Event):
    """The helper has surveyed this node."""

    facts: NodeFacts

    def _after(self, state: NodeState) -> NodeState:
        # The token of an offer that an earlier daemon made is lost.
        offered = self.facts.offered and bool(state.offer)
        facts = replace(self.facts, instance_id=state.own_id, offered=offered)
        state = _with_remotes(evolve(state, facts=facts, surveying=False))
        state = damaged_files.follow(state)
        state = identity.follow_name(_with_terminated(state, facts), facts.name)
        if Topic("step") not in state.troubles or state.settings is None:
            return state
        if next_step.of(state).step is not None:
            return state
        return mended(state, {Topic("step")})  # it failed late: the survey shows it done


def _with_terminated(state: NodeState, facts: NodeFacts) -> NodeState:
    """Return the state with the terminations that root has recorded and EC2 may no longer list."""
    known = state.candidates
    if known.gone.issuperset(facts.terminated):
        return state
    gone = known.gone.union(facts.terminated)
    alive = tuple(one for one in known.instances if one.instance_id not in gone)
    return evolve(state, candidates=replace(known, instances=alive, gone=gone))


def _with_remotes(state: NodeState) -> NodeState:
    """Return the state with the remote nodes that the running cluster has, if that was seen."""
    if state.facts is None or not state.facts.members:
        return state
    remotes = tuple(node for node in state.facts.remotes if node.instance_id)
    if remotes == state.remotes:
        return state
    return fences.noted(evolve(state, remotes=remotes), state.cluster)


@dataclass(frozen=True)
class FactsOutdated(Event):
    """An administrator has requested a fresh survey of this node."""

    def _after(self, state: NodeState) -> NodeState:
        return evolve(state, facts_stale=True)


@dataclass(frozen=True)
class TokenRead(Event):
    """The token was read from its source, and the peer port is open."""

    text: str = field(repr=False)
    names: tuple[str, ...] = ()  # of all trusted tokens, this one's first

    def _after(self, state: NodeState) -> NodeState:
        before = state.token
        if before is not None and queries.founding(state):
            # The cluster's keys are being derived from the one that was read first.
            return evolve(state, token=replace(before, read_at=state.now, doubted=False))
        return evolve(state, token=Token(self.text, state.now, names=self.names))


@dataclass(frozen=True)
class TokenDoubted(Event):
    """A peer's certificate authority is unknown here, or ours there."""

    def _after(self, state: NodeState) -> NodeState:
        if state.token is None:
            return state
        return evolve(state, token=replace(state.token, doubted=True))


@dataclass(frozen=True)
class DiskSpaceRead(Event):
    """The usage of this node's file systems was read."""

    alarms: tuple[DiskAlarm, ...]

    def _after(self, state: NodeState) -> NodeState:
        return evolve(state, disk_alarms=self.alarms)

    def is_news(self, before: NodeState, now: float) -> bool:
        """Return False if the alarms are the same."""
        del now
        return self.alarms != before.disk_alarms


@dataclass(frozen=True)
class PreflightDone(Event):
    """The preflight checks for a founding have completed."""

    checks: tuple[Check, ...]

    def _after(self, state: NodeState) -> NodeState:
        return evolve(state, preflight=self.checks)
