"""Events for administrators' requests."""

from collections.abc import Collection, Set
from dataclasses import dataclass, replace

from muster_spec.protocol.members import Membership
from muster_spec.spec.loader import Settings
from muster_spec.spec.schema import Tags
from musterd.events.event import Event
from musterd.events.node import with_spec
from musterd.events.work import at_once, mended
from musterd.lifecycle import follow_cluster, identity
from musterd.lifecycle.discovery import READ_EVERY
from musterd.operations import applied_spec
from musterd.state.cluster_peers import is_remote
from musterd.state.evolve import evolve
from musterd.state.node_state import ApplyRequest, FenceTest, NodeState, Topic

_INSTANCES = Topic("instances")


def may_read_instances(state: NodeState) -> bool:
    """Return True if the last read of EC2 is old enough for another one."""
    attempt = state.attempts.get(_INSTANCES)
    return attempt is not None and state.now - attempt.began >= READ_EVERY


@dataclass(frozen=True)
class InstancesWanted(Event):
    """The list of instances may be outdated."""

    def _after(self, state: NodeState) -> NodeState:
        return at_once(state, {_INSTANCES}) if may_read_instances(state) else state


@dataclass(frozen=True)
class JoinAsked(Event):
    """Retry everything immediately: an administrator may have fixed a problem."""

    def _after(self, state: NodeState) -> NodeState:
        if state.removed:
            state = follow_cluster.leave_behind(state)
        is_unsurveyed = state.facts_stale or state.surveying
        is_member = state.formed and not is_remote(state)
        is_pending = is_member and state.cluster is None and is_unsurveyed
        topics = {one for one in state.attempts if one != _INSTANCES or may_read_instances(state)}
        token = replace(state.token, doubted=True) if state.token is not None else None
        return evolve(
            mended(at_once(state, topics), {Topic("spec"), Topic("token"), Topic("step")}),
            token=token,
            node_stale=not identity.name_is_final(state),
            spec_stale=True,
            facts_stale=state.facts_stale or not state.formed or is_pending,
            join_pending=is_pending,
            # Outdated facts must not be used to found a cluster.
            facts=state.facts if state.membership is not None else None,
        )


@dataclass(frozen=True)
class FenceTestAsked(Event):
    """An administrator has requested a fence test; this clears the failure of an earlier one."""

    test: FenceTest

    def _after(self, state: NodeState) -> NodeState:
        topics = {Topic("fence"), Topic("fenced")}
        return evolve(mended(at_once(state, topics), topics), fence_test=self.test)


@dataclass(frozen=True)
class ApplyChanged(Event):
    """A plan is to be applied, or has failed and is not retried."""

    request: ApplyRequest

    def _after(self, state: NodeState) -> NodeState:
        return evolve(state, apply_request=self.request, progress="")


@dataclass(frozen=True)
class ClusterAdopted(Event):
    """A manually configured cluster was adopted.

    Attributes:
        settings: the spec that describes it.
        membership: the cluster.
        here: floating addresses of the spec that this node's kernel has.
    """

    settings: Settings
    membership: Membership
    here: Set[str]

    def _after(self, state: NodeState) -> NodeState:
        state = mended(state, {Topic("spec"), Topic("step")})
        state = follow_cluster.form(evolve(state, membership=self.membership, facts_stale=True))
        return with_spec(state, state.tags or Tags(), self.settings, self.here)


@dataclass(frozen=True)
class SpecCompared(Event):
    """The running cluster was compared with the spec on disk.

    Attributes:
        settings: that spec.
        unfollowed: its keys in which the cluster still follows an earlier one.
        here: its floating addresses that this node's kernel has.
        request: the plan that was applied beforehand, if any.
    """

    settings: Settings
    unfollowed: Collection[str]
    here: Set[str]
    request: ApplyRequest | None = None

    def _after(self, state: NodeState) -> NodeState:
        state = with_spec(state, state.tags or Tags(), self.settings, self.here)
        after = applied_spec.compared(state, self.settings, self.unfollowed)
        if self.request is None:
            return after
        return evolve(after, apply_request=self.request, progress="")
