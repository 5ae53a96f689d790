"""Corosync's votes and Pacemaker's fences, for lives in which a cluster loses its majority.

`FakeCluster` computes a view from the running nodes. This model is stateful, like the real
programs: numbered rings, wait_for_all, unclean nodes, a fence history, and one service that may be
promotable.
"""

import asyncio
from dataclasses import dataclass, field, replace

from fake_cluster import ELECTION, MEMBERSHIP, PAIR, FakeCluster
from muster_common.errors import HelperError
from muster_common.messages.message import Problem
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterNode, ClusterResource, NodeCondition, ResourceState
from muster_sim.watch import Watch
from muster_sim.world import LAUNCHES

TICK = 1.0  # seconds
FENCE = 6.0  # seconds from the loss of a node until its fence is done
FENCE_DELAY = 10.0  # seconds more for the half of a pair that does not hold the service


@dataclass(eq=False)
class Stack:
    """Corosync and Pacemaker on one host, from one start until they stop."""

    host: object
    started: float
    waits_for_all: bool
    ring: tuple = ()  # of stacks, the oldest first
    ring_since: float = 0.0
    unclean: dict = field(default_factory=dict)  # instance id -> since when
    fenced: dict = field(default_factory=dict)  # name -> when (EC2's clock)
    fenced_off: dict = field(default_factory=dict)  # the same, for `off` and confirmations
    histories: dict = field(default_factory=dict)  # name -> the service's last operation there
    holds: bool = False
    left_cleanly: bool = False


class VotingCluster(FakeCluster):
    """Call `run` once. Broken invariants are appended to `violations`."""

    def __init__(self, region, *, promotable=False, agent_knows_terminated=True):
        super().__init__(region.now, region.cluster.wanted)
        self.connected, self.terminated = region.cluster.connected, region.cluster.terminated
        self.region = region
        self.promotable = promotable
        self.agent_knows_terminated = agent_knows_terminated
        self.maintained = False
        self.is_plain = True  # False: there is a quorum device or a tie breaker
        self.unfenced = False  # stonith-enabled is false
        self.ignores_quorum = False  # by the configuration; the model still requires it
        self.promotes = True  # False: the agent promotes no other node than the last one
        self.retiring = set()  # names
        self.stacks = {}  # by instance id
        self.ring_numbers = {}  # by instance id; on disk
        self.last_holder = ""  # instance id
        self.last_quorate = set()  # instance ids
        self.violations = []
        self._shown, self._changed, self._operations = {}, {}, 0

    async def run(self):
        """Advance the model over time, until cancelled."""
        while True:
            self.step()
            await asyncio.sleep(TICK)

    def step(self):
        """Form rings, fence, place the service, check the invariants, and notify the watchers."""
        self._follow_hosts()
        rings = self._rings()
        for ring in rings:
            if any(stack.ring != ring for stack in ring):
                self._form(ring)
        for ring in rings:
            if all(stack.host.started_at is not None for stack in ring):
                self._schedule(ring)
        self._check(rings)
        for host in self.hosts:
            shown = self._view(host)
            if shown != self._shown.get(host.instance_id):
                self._shown[host.instance_id] = shown
                self._event(host).set()

    # --- Corosync -----------------------------------------------------------------------------

    def _follow_hosts(self):
        for host in self.hosts:
            own, stack = host.instance_id, self.stacks.get(host.instance_id)
            if stack is not None and stack.started != host.started_at:
                stack.left_cleanly |= host.is_on and host.started_at is None
                del self.stacks[own]
            if own not in self.stacks and host.started_at is not None:
                waits = len(host.disk.members) == PAIR
                unseen = dict.fromkeys(set(host.disk.members) - {own}, self.now())
                self.stacks[own] = Stack(host, host.started_at, waits, unclean=unseen)
                self.ring_numbers[own] = self.ring_numbers.get(own, 0) + 1

    def _rings(self):
        rings = []
        for stack in sorted(self.stacks.values(), key=lambda one: one.started):
            ring = next((r for r in rings if all(self._hear(stack, o) for o in r)), None)
            rings.append([stack]) if ring is None else ring.append(stack)
        return [tuple(ring) for ring in rings]

    def _hear(self, one, other):
        a, b = one.host, other.host
        return (
            self.now() - max(one.started, other.started) >= MEMBERSHIP
            and a.instance_id in b.disk.members
            and b.instance_id in a.disk.members
            and a.disk.uuid == b.disk.uuid
            and self.connected(a.instance_id, b.instance_id)
        )

    def _form(self, ring):
        """A new membership; its status section is that of the former DC, if that had quorum."""
        ids = {stack.host.instance_id for stack in ring}
        number = max(self.ring_numbers[one] for one in ids) + 4
        source = next((stack for stack in ring if self._has_quorum(stack)), ring[0])
        lost = (one for stack in ring for one in stack.ring if one not in ring)
        crashed = {one.host.instance_id: self.now() for one in lost if not one.left_cleanly}
        unclean = {one: at for one, at in (crashed | source.unclean).items() if one not in ids}
        fenced = {name: at for stack in ring for name, at in stack.fenced.items()}
        fenced_off = {name: at for stack in ring for name, at in stack.fenced_off.items()}
        histories = dict(source.histories)
        for stack in ring:
            own = stack.histories.get(stack.host.name) or self._operation("start")
            histories[stack.host.name] = own
        for stack in ring:
            self.ring_numbers[stack.host.instance_id] = number
            stack.ring, stack.ring_since = ring, self.now()
            stack.unclean, stack.fenced, stack.histories = unclean, fenced, histories
            stack.fenced_off = fenced_off

    def _has_quorum(self, stack):
        listed = len(stack.host.disk.members)
        if listed != PAIR or len(stack.ring) == PAIR:
            stack.waits_for_all = False
            return len(stack.ring) * 2 > listed
        return bool(stack.ring) and not stack.waits_for_all

    def quorate(self, host):
        stack = self.stack(host)
        return stack is not None and self._has_quorum(stack)

    def partition_of(self, host):
        stack = self.stack(host)
        return [one.host for one in stack.ring] if stack is not None else []

    def stack(self, host):
        """Return the stack that runs on a host, or None if it is not running."""
        stack = self.stacks.get(host.instance_id)
        return stack if stack is not None and stack.started == host.started_at else None

    def shut_down(self, host):
        """Stop the service and leave the ring, as a clean shutdown does."""
        if (stack := self.stack(host)) is not None:
            stack.left_cleanly, stack.holds = True, False
            stack.histories[host.name] = self._operation("stop")

    def cancel_wait_for_all(self, host):
        self.stack(host).waits_for_all = False
        self.step()

    def remove(self, host, instance_ids):
        """`pcs cluster node remove`: a new list on every member of the ring."""
        listed = tuple(one for one in host.disk.members if one not in instance_ids)
        for one in instance_ids:
            self.stack(host).unclean.pop(one, None)
            self.retiring.discard(self.host(one).name)
            self.marked.discard(one)
        for member in self.partition_of(host):
            member.disk.members = listed
        self.step()

    # --- Pacemaker ----------------------------------------------------------------------------

    def confirm(self, host, instance_id):
        """`stonith_admin --confirm`."""
        stack, name = self.stack(host), self.host(instance_id).name
        stack.unclean.pop(instance_id, None)
        stack.histories.pop(name, None)
        stack.fenced.pop(name, None)  # the latest action is `off` now
        stack.fenced_off[name] = LAUNCHES + self.now()

    def expel(self, host, params):
        self.unless_quorate(host)
        if params.leaving in self.stack(host).unclean:
            if not self.terminated(params.leaving):
                raise HelperError(Problem("made-up", "it is not fenced"), refused=True)
            self.confirm(host, params.leaving)
        if not params.stays:
            super().expel(host, params)
        self.step()

    def _schedule(self, ring):
        dc, now = ring[0], self.now()
        if self.maintained or now - dc.ring_since < ELECTION:
            return
        if not self._has_quorum(dc):
            for stack in ring:
                if stack.holds:
                    stack.holds, stack.histories[stack.host.name] = False, self._operation("stop")
            return
        holds = any(stack.holds for stack in ring)
        wait = FENCE + (0.0 if holds or len(dc.host.disk.members) != PAIR else FENCE_DELAY)
        for one, since in list(dc.unclean.items()):
            if one not in dc.host.disk.members:
                del dc.unclean[one]
            elif now - max(since, dc.ring_since) >= wait:
                self.fence(dc.host, one)
        if dc.unclean or dc.host.disk.uuid not in self.configured_at:
            return
        self.last_quorate = {stack.host.instance_id for stack in ring}
        if not holds:
            was = (stack for stack in ring if stack.host.instance_id == self.last_holder)
            if chosen := next(was, ring[-1] if self.promotes else None):
                self.promote(chosen)

    def fence(self, host, instance_id):
        """Fence a node from a host's ring, which needs no quorum; return True on success."""
        stack, name = self.stack(host), self.host(instance_id).name
        if stack is None or not self._fence(stack.ring, instance_id):
            return False
        stack.unclean.pop(instance_id, None)
        stack.fenced[name] = LAUNCHES + self.now()
        stack.histories.pop(name, None)
        return True

    def promote(self, stack):
        """Move the service to a node of the ring."""
        for other in stack.ring:
            if other.holds:
                other.holds, stack.histories[other.host.name] = False, self._operation("demote")
        stack.holds, self.last_holder = True, stack.host.instance_id
        stack.histories[stack.host.name] = self._operation("promote")

    def _fence(self, ring, instance_id):
        if all(stack.host.instance_id in self.region.ec2.errors for stack in ring):
            return False
        if self.terminated(instance_id):
            return self.agent_knows_terminated
        return self.region.fence(instance_id)

    def _operation(self, name):
        self._operations += 1
        return f"{name}:{self._operations}"

    # --- views and invariants -----------------------------------------------------------------

    def _check(self, rings):
        live = [r for r in rings if all(self.stack(one.host) is one for one in r)]
        quorate = [ring[0] for ring in live if self._has_quorum(ring[0])]
        if len(quorate) > 1 and not _is_split_pair(quorate):
            names = " and ".join(stack.host.name for stack in quorate)
            self.violations.append(f"two partitions have quorum: those of {names}")
        if sum(stack.holds for ring in live for stack in ring) > 1:
            self.violations.append("two nodes hold the service")

    def state_of(self, host):
        return self._shown.get(host.instance_id) if self.stack(host) is not None else None

    async def changed(self, host, told):
        """Return once crm_mon's view on a host has changed."""
        while self.state_of(host) == told:
            self._event(host).clear()
            await self._event(host).wait()

    def _event(self, host):
        return self._changed.setdefault(host.instance_id, asyncio.Event())

    def _view(self, host):
        stack = self.stack(host)
        if stack is None or not stack.ring:
            return None
        inside = {one.host.instance_id for one in stack.ring}
        nodes = tuple(
            ClusterNode(self.host(one).name, _condition(one in inside, one in stack.unclean))
            for one in sorted(host.disk.members)
        )
        has_dc = self.now() - stack.ring[0].started >= MEMBERSHIP + ELECTION
        return ClusterState(
            dc=stack.ring[0].host.name if has_dc else "",
            quorate=has_dc and self._has_quorum(stack),
            online=tuple(one.name for one in nodes if one.state is NodeCondition.ONLINE),
            offline=tuple(one.name for one in nodes if one.state is not NodeCondition.ONLINE),
            resources=self._service(stack) if host.disk.uuid in self.configured_at else (),
            failures=(),
            maintained=self.maintained,
            unfenced=self.unfenced,
            leaving=tuple(o.host.name for o in stack.ring if o.host.instance_id in self.marked),
            nodes=nodes,
            fenced={n: at for n, at in stack.fenced.items() if at > stack.fenced_off.get(n, 0)},
            fenced_off=dict(stack.fenced_off),
        )

    def _service(self, stack):
        holder = next((one.host.name for one in stack.ring if one.holds), "")
        state = ResourceState.STARTED if holder else ResourceState.STOPPED
        plain = tuple(ClusterResource(name, "agent", "", state, holder) for name in self.wanted)
        if not self.promotable:
            return plain
        role = "Promoted" if holder else "Stopped"
        return (*plain, replace(plain[0], id="db", role=role, clone="db-clone", promotable=True))


class VotingWatch(Watch):
    """Wakes when the cluster's view changes, without polling."""

    async def changed(self):
        await self._node.region.cluster.changed(self._node.host, self._told)


def _condition(is_online, is_unclean):
    if is_online:
        return NodeCondition.ONLINE
    return NodeCondition.UNCLEAN if is_unclean else NodeCondition.OFFLINE


def _is_split_pair(stacks):
    """Both halves of a pair have quorum by two_node, and act only after a fence of the other."""
    if len(stacks) != PAIR:
        return False
    one, other = stacks
    return other.host.instance_id in one.unclean and one.host.instance_id in other.unclean
