"""Seeded hard lives: any number of members stop, hang, terminate or fail to start, at any time.

Meanwhile EC2's responses are slow, stale or missing, disks fill up, and the network splits. Then
the faults end, and the cluster must recover with no more help than its status asks for.

Most clusters of three or more have the watchdog fallback. Their lives also lose zones, and meet an
EC2 whose stops fail or land late.
"""

import asyncio
import random
from functools import partial

from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cloud.fallback import FENCE_ASSUMED
from muster_common.messages.cluster import repairs as messages
from muster_common.messages.message import Problem
from muster_common.messages.phases import AWAITED_STOPPED, MEMBER_OFFLINE
from muster_common.model.cloud import InstanceState
from muster_sim.bad_region import BadRegion
from muster_sim.run import Verdict
from muster_sim.stage import play
from muster_sim.watchers import ViolationError
from muster_sim.zone_days import BACK
from muster_sim.zoned_region import READS, STOPS, ZonedRegion
from muster_spec.spec.schema import Replace

SIZES = (2, 2, 2, 3, 3, 3, 3, 4)
EVENTS = 6
WAIT = 120  # `[replace] start_timeout_s`
LONGEST_LAG = 100.0  # seconds; below `rules.LISTED_WITHIN`
CALM = 900.0  # seconds until the cluster must be whole
PAUSES = (0.0, 3.0, 30.0, 60.0)  # seconds after an event, at most
LOSSES = ("terminate", "majority", "stop", "stop_then_crash", "crash", "capacity", "retire", "hang")
NOISE = ("start", "launch", "kill", "cut", "lag", "stale", "unreachable", "full", "blip")
WITH_FALLBACK = 0.8  # of the clusters that can have it
ZONE_LOSSES = ("zone", "zone", "zone", "isolate", "one_way", "stall", "failed_stop")
ZONE_NOISE = ("bad_stops", "unarm", "restart_feeder", "unarm_all")


def live(seed, *, transcript=False):
    """Run the seed's life."""

    async def story():
        chance = random.Random(f"hard/{seed}")
        size = chance.choice(SIZES)
        has_fallback = size > 2 and random.Random(f"fallback/{seed}").random() < WITH_FALLBACK
        life = (_ZonedLife if has_fallback else _Life)(seed, chance, size, transcript=transcript)
        try:
            return await life.whole()
        finally:
            await life.region.end()

    return play(story())


class _Life:
    region_model, kinds = BadRegion, (LOSSES, NOISE)

    def __init__(self, seed, chance, size, *, transcript):
        self._seed, self._chance = seed, chance
        self.region = self.region_model(
            seed,
            size,
            policy=Replace(start_timeout_s=WAIT, accept_data_loss=chance.random() < 0.1),
            promotable=chance.random() < 0.4,
            agent_knows_terminated=chance.random() < 0.5,
        )
        self.region.transcript = [f"hard life {seed}"] if transcript else None

    async def whole(self):
        region, problem, calm_at, whole_at = self.region, "", 0.0, None
        try:
            await region.found()
            for _ in range(EVENTS):
                kind = self._chance.choice(self._chance.choice(self.kinds))
                if running := region.running():
                    node = self._chance.choice(running)
                    region.tell(f"event: {kind} {node.short}")
                    await getattr(self, f"_{kind}")(node)
                await region.within(self._chance.choice(PAUSES) * self._chance.random())
            calm_at = region.now()
            await self._recover()
            whole_at = region.now()
        except ViolationError as wrong:
            problem = str(wrong).partition("\n")[0]
            region.tell(str(wrong))
        return Verdict(
            seed=self._seed,
            size=region.size,
            nodes=len(region.nodes),
            problem=problem,
            formed_at=whole_at,
            calm_at=calm_at,
            troubled=True,
            seconds=region.now(),
            hellos=sum(node.counts.hellos for node in region.nodes),
            messages=sum(node.counts.messages for node in region.nodes),
            transcript=tuple(region.transcript or ()),
            repairs=tuple(region.repairs),
            assumed=self._assumed(),
        )

    def _assumed(self):
        return None

    # --- losses -------------------------------------------------------------------------------

    def _members(self):
        return [node for node in self.region.running() if node.host.disk.cib]

    async def _terminate(self, node):
        """Never the last member: that begins another cluster, which `bad_days` has."""
        formed = [one for one in self._members() if one.record and one.record.formed]
        if any(one is not node and one.instance_id not in self.region.removed for one in formed):
            self.region.terminate(node)
            if self._chance.random() < 0.7:
                self.region.add()

    async def _majority(self, survivor):
        for node in self._members():
            if node is not survivor:
                await self._terminate(node)

    async def _stop(self, node):
        self.region.stop(node)

    async def _stop_then_crash(self, node):
        """If nothing else is wrong, the last of a pair must serve again in time."""
        region = self.region
        is_promised = region.is_whole() and len(region.running()) == 2 and self._is_calm()
        region.stop(node)
        await region.within(25)
        for other in self._members()[:1]:
            region.crash(other)
        if is_promised:
            await region.must(180, region.holder, "the last of the pair serves")

    async def _crash(self, node):
        self.region.crash(node, self._chance.choice((10.0, 60.0)))

    async def _capacity(self, node):
        self.region.no_capacity.add(node.instance_id)
        self.region.crash(node, down=None)
        self.region.add()
        await self.region.within(self._chance.choice((0.0, 1.0, 1.0)) * (WAIT + 40))

    async def _retire(self, node):
        self.region.stop(node, by_ec2=True)

    async def _hang(self, node):
        """Any number of kernels hang at once, but not all: nobody would be left to act."""
        others = [one for one in self._members() if one is not node]
        for one in self._chance.sample(
            others, self._chance.randint(min(1, len(others)), len(others))
        ):
            if one.instance_id not in self.region.hung:
                self.region.hang(one)

    # --- noise --------------------------------------------------------------------------------

    async def _start(self, _node):
        """The owner starts an instance, which may have been removed meanwhile."""
        stopped = [one for one in self.region.nodes if one.state is InstanceState.STOPPED]
        if stopped:
            self.region.start(self._chance.choice(stopped).instance_id)

    async def _launch(self, _node):
        if len(self.region.running()) <= self.region.size:
            self.region.add()

    async def _kill(self, node):
        node.kill()
        self._after(120, lambda: node.host.is_on and self.region.revive(node))

    async def _cut(self, node):
        self.region.cut(*self._chance.choice(([node], self.region.running())))
        self._after(180, self.region.faults.cut.clear)

    async def _lag(self, _node):
        lag = self.region.ec2.lag
        lag.update({one.instance_id: LONGEST_LAG for one in self.region.nodes})
        self._after(240, lag.clear)

    async def _stale(self, node):
        self.region.ec2.stale[node.instance_id] = self.region.now()
        self._after(LONGEST_LAG, self.region.ec2.stale.clear)

    async def _unreachable(self, node):
        problem = Problem("made-up", "EC2 does not answer")
        self.region.ec2.errors[node.instance_id] = CloudError(CloudErrorKind.UNREACHABLE, problem)
        self._after(120, self.region.ec2.errors.clear)

    async def _blip(self, _node):
        """All status checks fail for less time than the rule waits, although the guests work."""
        for node in self.region.running():
            if node.instance_id not in self.region.hung:
                self.region.failed_checks.setdefault(node.instance_id, []).append(
                    [self.region.now(), self.region.now() + 15]
                )

    async def _full(self, node):
        self.region.full.add(node.instance_id)
        self._after(180, self.region.full.clear)

    def _after(self, longest, call):
        asyncio.get_running_loop().call_later(longest * self._chance.random(), call)

    def _troubles(self):
        region, ec2 = self.region, self.region.ec2
        return region.faults.cut, region.full, ec2.lag, ec2.stale, ec2.errors

    def _is_calm(self):
        return not any(self._troubles())

    # --- recovery -----------------------------------------------------------------------------

    async def _recover(self):
        """The owner undoes their own stops, and otherwise does only what status asks for."""
        region, end = self.region, self.region.now() + CALM
        region.tell("calm")
        for trouble in self._troubles():
            trouble.clear()
        while not await region.within(10, region.is_whole) and region.now() < end:
            self._help()
        await region.must(0, region.is_whole, "the cluster is whole")

    def _help(self):
        region = self.region
        listed = {one for node in region.nodes for one in node.host.disk.members}
        for node in region.nodes:
            if node.instance_id in region.hung:
                self._fence_if_advised(node) if self._will_restart() else region.thaw(node)
            region.revive(node)
            is_idle = node.state is InstanceState.STOPPED and node.instance_id not in listed
            is_former = is_idle or node.instance_id in region.removed
            if is_former and node.state in {InstanceState.RUNNING, InstanceState.STOPPED}:
                region.terminate(node)
            elif node.instance_id in region.owner_stopped or self._rests(node):
                region.start(node.instance_id)
        for message in (messages.MAJORITY_AWAITED, messages.PEER_AWAITED, AWAITED_STOPPED):
            if region.says(message) and not self._will_restart():  # it names instances to start
                region.no_capacity.clear()
                for node in region.nodes:
                    region.start(node.instance_id)
        if region.says(messages.REPLACEMENT_NEEDS_MEMBERS):
            region.no_capacity.clear()
        for node in region.running():
            findings = node.engine.status().findings if node.engine is not None else ()
            is_behind = any(one.code == messages.REPLICA_MAY_BE_BEHIND.code for one in findings)
            if is_behind and region.cluster.stack(node.host) and self._is_alone(node):
                region.force_quorum(node)
        has_spare = any(not node.host.disk.uuid for node in region.running())
        needs_spare = region.says(messages.SPARE_AWAITED) and not has_spare
        if len(region.running()) < region.size or needs_spare:
            region.add()

    def _fence_if_advised(self, hung):
        """With quorum muster restarts no offline member: it may be in the middle of an upgrade."""
        advice = {MEMBER_OFFLINE.code, FENCE_ASSUMED.code}
        for node in self._members():
            findings = node.engine.status().findings if node.engine is not None else ()
            is_advised = any(one.code in advice and hung.host.name in one.cure for one in findings)
            if is_advised and self.region.cluster.quorate(node.host):
                self.region.cluster.fence(node.host, hung.instance_id)
                return

    def _will_restart(self):
        """Return True if a member works while others hang: the owner leaves that to muster."""
        region = self.region
        is_hung = [node.instance_id in region.hung for node in self._members()]
        return any(is_hung) and not all(is_hung)

    def _rests(self, node):
        """Status then says that the member is stopped, and how to start it."""
        return any(node.instance_id in one.resting for one in self.region.memories.values())

    def _is_alone(self, node):
        inside = self.region.cluster.partition_of(node.host)
        is_all = all(one.host in inside for one in self._members())
        return is_all and not self.region.cluster.quorate(node.host)


class _ZonedLife(_Life):
    region_model, kinds = ZonedRegion, (LOSSES, NOISE, ZONE_LOSSES, ZONE_LOSSES, ZONE_NOISE)

    def __init__(self, seed, chance, size, *, transcript):
        size += size == 4 and chance.random() < 0.5
        super().__init__(seed, chance, size, transcript=transcript)
        cluster = self.region.cluster
        cluster.stops_hang = chance.random() < 0.7
        if chance.random() < 0.15:
            cluster.older.add(chance.choice(self.region.nodes).instance_id)

    def _assumed(self):
        return len(self.region.cluster.assumed)

    def _holder_or(self, node):
        return self._chance.choice((self.region.holder() or node, node))

    async def _zone(self, node):
        """If nothing else is wrong and the others are a majority, they must serve in time."""
        region, chance = self.region, self._chance
        if region.lost:
            return
        zone = region.zones[self._holder_or(node).instance_id]
        lost, members = region.in_zone(zone), region.running()
        is_armed = all(region.cluster.is_armed(one.host) for one in members)
        is_promised = is_armed and region.is_whole() and self._is_calm() and not region.pending
        is_promised = is_promised and len(lost) * 2 < len(members) and self._is_undisturbed()
        stops, reads = chance.choice([*STOPS]), chance.choice(READS)
        region.lose_zone(zone, is_dead=chance.random() < 0.5, stops=stops, reads=reads)
        if is_promised:
            await region.must(BACK, region.holder, "the other zones serve")
        self._after(240, lambda: self._restore(zone))

    def _is_undisturbed(self):
        cluster = self.region.cluster
        return not any(one.doomed or one.excuses for one in cluster.feeders.values())

    def _restore(self, zone):
        if zone in self.region.lost:
            self.region.restore_zone(zone)
            self._land_later(self.region.in_zone(zone))

    def _land_later(self, nodes):
        for node in nodes:
            self._after(self._chance.choice((0, 200)), partial(self.region.land, node))

    def _spoil_stops(self, nodes):
        region, stops = self.region, self._chance.choice([*STOPS])
        region.stops.update({one.instance_id: stops for one in nodes})

        def end():
            for one in nodes:
                if region.zones[one.instance_id] not in region.lost:
                    region.stops.pop(one.instance_id, None)
                    self._land_later([one])

        self._after(240, end)

    async def _bad_stops(self, _node):
        self._spoil_stops(self.region.running())

    async def _isolate(self, node):
        node = self._holder_or(node)
        self._spoil_stops([node])
        self.region.cut(node)
        self._after(self._chance.choice((20, 120)), self.region.faults.cut.clear)

    async def _one_way(self, node):
        """One direction fails, towards one other node or all."""
        node, others = self._holder_or(node), self.region.running()
        self._spoil_stops(others)
        chosen = self._chance.choice((others, [self._chance.choice(others)]))
        direction = self._chance.choice((1, -1))
        pairs = ((node.instance_id, one.instance_id) for one in chosen if one is not node)
        self.region.faults.cut |= {pair[::direction] for pair in pairs}
        self._after(self._chance.choice((20, 120)), self.region.faults.cut.clear)

    async def _stall(self, node):
        node = self._holder_or(node)
        self._spoil_stops([node])
        self.region.cluster.stalled.add(node.instance_id)
        self._after(60, self.region.cluster.stalled.clear)

    async def _failed_stop(self, node):
        """Pacemaker fences a member of its own ring."""
        cluster = self.region.cluster
        self._spoil_stops([node])
        if cluster.quorate(node.host) and not cluster.is_stalled(node.host):
            others = [host for host in cluster.partition_of(node.host) if host is not node.host]
            if len(others) > 1 and not cluster.maintained:
                cluster.fence(others[0], node.instance_id)

    async def _unarm(self, node):
        self.region.cluster.unarmed.add(node.instance_id)
        self._after(180, self.region.cluster.unarmed.clear)

    async def _restart_feeder(self, node):
        self.region.cluster.restart_feeder(node.host)

    async def _unarm_all(self, _node):
        """All members disarm at once, as in maintenance mode."""
        self.region.cluster.unarmed.update(one.instance_id for one in self.region.running())
        self._after(60, self.region.cluster.unarmed.clear)

    def _troubles(self):
        region = self.region
        return *super()._troubles(), region.stops, region.cluster.stalled, region.cluster.unarmed

    async def _recover(self):
        region = self.region
        for zone in list(region.lost):
            region.restore_zone(zone)
        for node in region.nodes:
            self._after(30, partial(region.land, node))
        await super()._recover()
        if region.pending:
            await region.within(32)
            await super()._recover()
