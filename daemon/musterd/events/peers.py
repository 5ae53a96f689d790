"""Events from peers and from the running cluster."""

from collections.abc import Mapping, Set
from dataclasses import dataclass, replace
from typing import TypeVar

from muster_common.model.cluster import ClusterState, PastFence
from muster_common.model.reports.readiness import Lack
from muster_common.model.reports.supervision import Supervision
from musterd.events import outages
from musterd.events.event import Event
from musterd.interfaces.peer_protocol import Hello, differ
from musterd.state import cluster_peers, fence_causes, fences, queries, replicas, unrecorded_starts
from musterd.state.evolve import evolve
from musterd.state.node_state import (
    RECENT,
    STRANGER_FOR,
    Moving,
    NodeState,
    ReceivedHello,
)

SAME_READ = 1.0  # seconds by which a hello's latency may shift the time of the read it reports
STRANGERS_KEPT = 16

Followed = TypeVar("Followed", bound=Moving)


@dataclass(frozen=True)
class HelloReceived(Event):
    """A peer has reported its progress; its certificate proves who it is."""

    peer: str  # instance id
    hello: Hello

    def _after(self, state: NodeState) -> NodeState:
        last = state.hellos.get(self.peer)
        if last is not None and self.hello.precedes(last.hello):  # a request crossed a response
            return state
        received, token = ReceivedHello(self.hello, state.now), state.token
        if token is not None and self.hello.tokens not in {(), token.names}:
            # A token rotation is in progress: reread the token if this node is behind.
            state = evolve(state, token=replace(token, doubted=True))
        state = evolve(state, hellos={**state.hellos, self.peer: received})
        if self.hello.starting:
            state = unrecorded_starts.restore(state, state)
        return fence_causes.learn(state, self.hello.fence_causes)

    def is_news(self, before: NodeState, now: float) -> bool:
        """Return False for a timely repeat of the last hello, from the same read of EC2."""
        last, received = before.hellos.get(self.peer), ReceivedHello(self.hello, now)
        if last is None or received.at - last.at > RECENT:
            return True
        if abs(received.read_at - last.read_at) > SAME_READ:
            return True
        return differ(last.hello, self.hello, but=("roster_age",))


@dataclass(frozen=True)
class AddressReached(HelloReceived):
    """The node that Pacemaker names has responded at a floating address."""

    address: str
    node: str

    def _after(self, state: NodeState) -> NodeState:
        state = super()._after(state)
        known = state.floating_ips.get(self.address)
        if known is None or queries.floating_node(state, self.address) != self.node:
            return state  # it has moved since
        reached = {self.address: replace(known, reached=True, unreachable=False)}
        return evolve(state, floating_ips={**state.floating_ips, **reached})


@dataclass(frozen=True)
class AddressMissed(Event):
    """A floating address is unreachable.

    Attributes:
        address: the floating address.
        node: where Pacemaker runs it.
        node_answers: whether it responds at its own address. If not, only its musterd may be down.
    """

    address: str
    node: str
    node_answers: bool

    def _after(self, state: NodeState) -> NodeState:
        known = state.floating_ips.get(self.address)
        if known is None or queries.floating_node(state, self.address) != self.node:
            return state
        missed = {self.address: replace(known, unreachable=self.node_answers)}
        return evolve(state, floating_ips={**state.floating_ips, **missed})


@dataclass(frozen=True)
class StrangerCalled(Event):
    """An instance that EC2 does not list for this node has connected with the cluster token."""

    instance_id: str

    def _after(self, state: NodeState) -> NodeState:
        others = {one: at for one, at in state.strangers.items() if one != self.instance_id}
        latest = [*others.items(), (self.instance_id, state.now)][-STRANGERS_KEPT:]
        return evolve(state, strangers=dict(latest))

    def is_news(self, before: NodeState, now: float) -> bool:
        """Return False if it has also called very recently."""
        last = before.strangers.get(self.instance_id)
        return last is None or now - last > STRANGER_FOR


@dataclass(frozen=True)
class ClusterSeen(Event):
    """The running cluster has changed; `here` are the floating addresses that the kernel has."""

    cluster: ClusterState | None
    here: Set[str]
    supervision: Supervision | None = None
    clock_offset: float = 0.0

    def _after(self, state: NodeState) -> NodeState:
        held, was_held = queries.held(self.cluster), queries.held(state.cluster)
        causes = {each for each in held - was_held if each[0] in {"standby", "move"}}
        if state.formed and state.move_seen is None and (causes or self._was_moved(state)):
            state = evolve(state, move_seen=state.now)
        if self.cluster and state.cluster and self.cluster.changed_at != state.cluster.changed_at:
            state = evolve(state, change_seen=state.now)
        after = evolve(
            state,
            cluster=self.cluster,
            clock_offset=self.clock_offset,
            supervision=self.supervision,
            # Survey again if the membership changed, the cluster stopped, or a temporary state was
            # set (to learn by whom).
            facts_stale=state.facts_stale
            or (
                state.formed
                and (
                    self._differs_from(state)
                    or _damaged_files(self.cluster, state) != _damaged_files(state.cluster, state)
                    or held - causes != was_held
                    or self._has_other_reports(state)
                )
            ),
            quorate_since=self._quorate_since(state),
            lost=self._lost(state),
            past_failures=self._past_failures(state),
        )
        after = unrecorded_starts.restore(state, after)
        floating_ips = {}
        for address, known in state.floating_ips.items():
            moved = queries.floating_node(after, address) != queries.floating_node(state, address)
            known = (
                replace(known, reached=False, unreachable=False, holder=None) if moved else known
            )
            followed = self._followed(after, address, known)
            floating_ips[address] = replace(followed, here=address in self.here)
        names = {name: self._followed(after, name, one) for name, one in state.dns_names.items()}
        ports = {name: self._followed(after, name, one) for name, one in state.balancers.items()}
        after = evolve(after, floating_ips=floating_ips, dns_names=names, balancers=ports)
        after = fence_causes.follow_view(state, replicas.followed(state, after))
        return fences.noted(outages.followed(state, after), state.cluster)

    def _followed(self, after: NodeState, address: str, known: Followed) -> Followed:
        """Return an address or name with the node where it runs, or since when it does not."""
        if self.cluster is None:
            return known
        node = queries.started_on(after, address)
        if node in self.cluster.usable:
            since = known.runs_since if node == known.runs_on else after.now
            known = replace(known, runs_on=node, runs_since=since)
            return replace(known, down_since=None, is_deserted=False)
        if not known.runs_on:
            return known
        deserted = known.is_deserted or known.runs_on not in self.cluster.usable
        since = after.now if known.down_since is None else known.down_since
        return replace(known, down_since=since, is_deserted=deserted)

    def _past_failures(self, state: NodeState) -> Mapping[str, PastFence]:
        if self.cluster is None:
            return state.past_failures
        failed, unclean = self.cluster.failed_fences, self.cluster.unclean
        kept = {name: one for name, one in state.past_failures.items() if name in unclean}
        return kept | {name: one for name, one in failed.items() if name not in unclean}

    def _lost(self, state: NodeState) -> frozenset[str]:
        if self.cluster is None:
            return state.lost
        usable = state.cluster.usable if state.cluster is not None else frozenset()
        away = {node.name for node in self.cluster.remotes} | set(self.cluster.offline)
        return (state.lost | usable) & (away - self.cluster.usable)

    def _differs_from(self, state: NodeState) -> bool:
        if state.membership is None or cluster_peers.is_remote(state):
            return False  # a remote node has nothing to survey for it
        shown, remotes = set(), set()
        if self.cluster is not None:
            shown = {*self.cluster.online, *self.cluster.offline}
            remotes = {node.name for node in self.cluster.remotes}
        known = {node.name for node in state.facts.remotes} if state.facts is not None else set()
        return shown != set(queries.names(state)) or remotes != known

    def _has_other_reports(self, state: NodeState) -> bool:
        """The severity of a report about files depends on what the survey reads in the CIB."""
        new, old = self.cluster, state.cluster
        return new is not None and old is not None and not {*new.local_data} <= {*old.local_data}

    def _was_moved(self, state: NodeState) -> bool:
        """Return True if a resource left a node that is still online, e.g. due to a constraint."""
        if self.cluster is None or state.cluster is None:
            return False
        before = {one.id: one.node for one in state.cluster.resources if not one.clone}
        return any(
            one.node and before.get(one.id, one.node) in self.cluster.usable - {one.node}
            for one in self.cluster.resources
        )

    def _quorate_since(self, state: NodeState) -> float | None:
        if self.cluster is None or not (self.cluster.quorate and self.cluster.dc):
            return None
        return state.quorate_since if state.quorate_since is not None else state.now


def _damaged_files(cluster: ClusterState | None, state: NodeState) -> set[str]:
    """Return the files that this node's supervisor reports; the next survey has them restored."""
    lacks = cluster.lacks if cluster is not None else ()
    return {
        one.detail for one in lacks if (one.kind, one.node) == (Lack.CLUSTER_FILE, state.own_name)
    }
