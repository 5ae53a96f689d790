"""A region of three zones that can be lost, with a cluster that has the watchdog fallback."""

import asyncio
from collections import Counter
from dataclasses import replace

from muster_common import lease
from muster_common.aws import aws_errors
from muster_common.errors import HelperError
from muster_common.messages.host import EC2_NOT_ANSWERING
from muster_common.model.cloud import InstanceState
from muster_common.model.repair import RepairResult
from muster_sim.bad_region import BY_USER, BadRegion
from muster_sim.voting import FENCE
from muster_sim.watchdogs import DETECTION, WatchdogCluster
from muster_spec.spec.sections.fencing import Fallback, Fencing
from muster_spec.tables.fencing.fence_agents import OWN_AGENT

ZONES = "abc"
# What EC2 does with a stop -> seconds until level 1 fails.
REFUSED, SILENT, HELD, HIDDEN = "refused", "silent", "held", "hidden"
STOPS = {REFUSED: 3.0, SILENT: 12.0, HELD: lease.STOP_TIMEOUT, HIDDEN: lease.STOP_TIMEOUT}
ANSWER, FAIL, HANG = READS = ("answer", "fail", "hang")  # calls that name an instance
HANGS, ROOT_HANGS = 17.0, 33.0  # seconds until musterd and root give up a call


class ZonedRegion(BadRegion):
    """A `HELD` stop shows as `stopping`, a `HIDDEN` one as `running`; both may land later."""

    cluster_model = WatchdogCluster

    def __init__(self, seed, size, **settings):
        self.zones = {}  # instance id -> zone
        self.lost = {}  # zone -> what happens to its reads
        self.stops = {}  # instance id -> a key of `STOPS`; others work
        self.pending = set()  # instance ids whose stop is accepted and has not landed
        self.powerless = set()  # instance ids
        self.root_hung_for = 0.0  # seconds, all nodes together
        self._crashed = set()  # instance ids whose last boot did not end cleanly
        self._rejoins = {}  # instance id -> the task that delays its Corosync
        super().__init__(seed, size, **settings)
        self.spec_changes["fencing"] = Fencing(OWN_AGENT, fallback=Fallback.WATCHDOG)
        self.cluster.wanted += ("fence-web-watchdog",)
        reaches = self.cluster.connected
        self.cluster.connected = lambda a, b: reaches(a, b) and not self._is_apart(a, b)

    async def end(self):
        for task in (*self.cluster.fencing.values(), *self._rejoins.values()):
            task.cancel()
        await super().end()

    def _adopt(self, node):
        super()._adopt(node)
        own, host = node.instance_id, node.host
        alive = Counter(zone for one, zone in self.zones.items() if not self.node(one).terminated)
        self.zones[own] = min(
            (zone for zone in ZONES if zone not in self.lost), key=alive.__getitem__
        )
        start, power_off = host.start_cluster, host.power_off

        def start_armed():
            if own not in self.cluster.promises or host.started_at is not None:
                start()
            elif own not in self._rejoins:
                self.cluster.arm(host, self.cluster.promises[own])
                self._rejoins[own] = asyncio.create_task(self._rejoin(node, start))

        def lose_power():
            stack = self.cluster.stack(host)
            if stack is not None and not stack.left_cleanly:
                self._crashed.add(own)
            self.cluster.feeders.pop(own, None)
            self.cluster.stalled.discard(own)
            if own in self._rejoins:
                self._rejoins.pop(own).cancel()
            power_off()

        host.start_cluster, host.power_off = start_armed, lose_power
        node.described, node.may_fence = self._zonal(node.described), self._zonal(node.may_fence)
        rehearse, describe = node.rehearse, node._as_instance

        async def rehearse_unless_lost(action, about, *others, **named):
            await self._fail_if_lost(one for one in about.split() if one in self.zones)
            await rehearse(action, about, *others, **named)

        node.rehearse = rehearse_unless_lost
        node._as_instance = lambda: replace(
            describe(), zone=self.zones[own], subnet_id=f"subnet-{self.zones[own]}"
        )
        node.becomes()

    async def _rejoin(self, node, start):
        own = node.instance_id
        if own in self._crashed:
            await asyncio.sleep(lease.rejoin_delay(DETECTION, self.cluster.promises[own].timeout))
        while node.state is InstanceState.STOPPING and own not in self.ec2.errors:  # noqa: ASYNC110
            await asyncio.sleep(5.0)
        self._crashed.discard(own)
        del self._rejoins[own]
        start()

    # --- zones --------------------------------------------------------------------------------

    def in_zone(self, zone):
        return [
            one for one in self.nodes if self.zones[one.instance_id] == zone and not one.terminated
        ]

    def lose_zone(self, zone, *, is_dead=True, stops=HELD, reads=ANSWER):
        self.tell(f"zone {zone} is lost: dead={is_dead} {stops=} {reads=}")
        self.lost[zone] = reads
        for node in self.in_zone(zone):
            own = node.instance_id
            self.stops[own] = stops
            self.ec2.errors[own] = aws_errors.unanswered("ec2:DescribeInstances", "no route")
            if is_dead:
                self.powerless.add(own)
                self.crash(node, down=None)

    def restore_zone(self, zone):
        """End the outage. Stops that EC2 has accepted stay pending until they `land`."""
        self.tell(f"zone {zone} is back")
        self.lost.pop(zone, None)
        for node in self.in_zone(zone):
            self.stops.pop(node.instance_id, None)
            self.ec2.errors.pop(node.instance_id, None)
            self.powerless.discard(node.instance_id)
            self.boot_later(node)

    def land(self, node):
        """Carry out a pending stop."""
        if node.instance_id not in self.pending:
            return
        self.pending.remove(node.instance_id)
        self.stuck.discard(node.instance_id)
        if node.state in {InstanceState.RUNNING, InstanceState.STOPPING}:
            self.tell(f"the old stop of {node.short} lands")
            self._power_off(node, BY_USER)
            node.becomes(InstanceState.STOPPED)

    def _is_apart(self, one, other):
        zones = {self.zones[one], self.zones[other]}
        return len(zones) > 1 and not zones.isdisjoint(self.lost)

    async def reach(self, sender, address):
        peer = self._at.get(address)
        is_apart = peer is not None and self._is_apart(sender.instance_id, peer.instance_id)
        return await super().reach(sender, "nowhere" if is_apart else address)

    # --- EC2 ----------------------------------------------------------------------------------

    def stop_fails_after(self, instance_id):
        """Return the seconds for which level 1 goes on after its first `FENCE` seconds."""
        return max(0.0, STOPS[self.stops.get(instance_id, SILENT)] - FENCE)

    def fence(self, instance_id):
        node, stops = self.node(instance_id), self.stops.get(instance_id)
        if stops is None:
            self.land(node)
        elif stops in {HELD, HIDDEN} and node.state is InstanceState.RUNNING:
            self.pending.add(instance_id)
            self.stuck.add(instance_id)
            if stops == HELD:
                self._reasons.setdefault(instance_id, {})[node.launched] = BY_USER
                node.becomes(InstanceState.STOPPING)
        is_answered = stops is None or (stops == HELD and node.state is InstanceState.STOPPED)
        return is_answered and super().fence(instance_id)

    def stop(self, node, *, by_ec2=False):
        self._forget_stop(node)
        super().stop(node, by_ec2=by_ec2)

    def terminate(self, node):
        self._forget_stop(node)
        super().terminate(node)

    def _forget_stop(self, node):
        self.pending.discard(node.instance_id)
        self.stuck.discard(node.instance_id)

    def revive(self, node):
        own = node.instance_id
        if own in self.powerless or self._ticks.cancelling():
            return
        is_powered = node.state is InstanceState.STOPPING and own in self.pending
        if is_powered and node.engine is None and own not in self.hung:
            node.boot()
        super().revive(node)

    def start(self, instance_id):
        if self.zones[instance_id] not in self.lost:
            super().start(instance_id)

    def _start_by_muster(self, instance_id):
        if self.zones[instance_id] in self.lost:
            raise aws_errors.refused("ec2:StartInstances", "InsufficientInstanceCapacity", "", 500)
        super()._start_by_muster(instance_id)

    def _reads(self, instance_ids):
        found = {self.lost.get(self.zones[one], ANSWER) for one in instance_ids}
        return max(found, key=READS.index, default=ANSWER)

    async def _fail_if_lost(self, instance_ids):
        action, reads = "ec2:DescribeInstances", self._reads(instance_ids)
        if reads == HANG:
            await asyncio.sleep(HANGS)
            raise aws_errors.unanswered(action, "read timeout")
        if reads == FAIL:
            raise aws_errors.refused(action, "Unavailable", "", 503)

    def _zonal(self, call):
        async def unless_lost(instance_ids):
            await self._fail_if_lost(instance_ids)
            return await call(instance_ids)

        return unless_lost

    # --- root ---------------------------------------------------------------------------------

    async def _repair(self, node, params):
        present = {host.instance_id for host in self.cluster.partition_of(node.host)}
        reads = self._reads(set(node.host.disk.members) - present)
        if reads == HANG:
            self.root_hung_for += ROOT_HANGS
            await asyncio.sleep(ROOT_HANGS)
        if reads != ANSWER:
            raise HelperError(EC2_NOT_ANSWERING(what="instances", why=reads), refused=False)
        if self.cluster.is_stalled(node.host):
            return RepairResult()
        return await super()._repair(node, params)

    def _perform(self, node, decision):
        if self.cluster.is_stalled(node.host):
            raise HelperError(EC2_NOT_ANSWERING(what="the ring", why="stalled"), refused=False)
        is_start = decision.action in {"start", "retire"}
        lost = {
            one.instance_id for one in decision.targets if self.zones[one.instance_id] in self.lost
        }
        added = lost - self.no_capacity if is_start else set()
        self.no_capacity |= added
        try:
            return super()._perform(node, decision)
        finally:
            self.no_capacity -= added

    # --- watching -----------------------------------------------------------------------------

    def holder(self):
        """Return the node that runs the service outside the lost zones, or None."""
        holder = super().holder()
        return (
            holder
            if holder is not None and self.zones[holder.instance_id] not in self.lost
            else None
        )

    def is_whole(self):
        """Return True if, besides, every member that can be armed is."""
        cluster, hosts = self.cluster, [node.host for node in self.running()]
        if cluster.fencing or any(map(cluster.is_stalled, hosts)):
            return False
        return super().is_whole() and all(
            map(cluster.is_armed, filter(cluster.is_to_be_armed, hosts))
        )
