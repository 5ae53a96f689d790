"""`VotingCluster` with the watchdog fallback: the real rules of `lease`, and real times.

A ring that loses a member stalls before the next one forms, and each side notices at its own time.
Each member has a feeder and a copy of the CIB, and a fence has two levels.
"""

import asyncio
import math
from dataclasses import dataclass, field, replace

from muster_common import lease
from muster_common.errors import HelperError
from muster_common.messages.message import Problem
from muster_sim.voting import VotingCluster
from muster_sim.world import LAUNCHES

DETECTION = 6.6  # seconds; token and consensus by default
WRITE = 2.0  # seconds for a change of the CIB
LATE = 2.0  # seconds by which a slow node's reset lags behind its timer
AGENT_LIMIT = 60.0  # seconds after which level 2 gives up


@dataclass
class Feeder:
    """One node's feeder and its watchdog, from arming until disarming or the end of the boot."""

    terms: lease.Terms
    fed: float
    is_slow: bool  # it feeds and resets as late as the rules allow
    exposed: bool = False
    restarted: bool = False
    exposed_in: int = 0  # the number of a ring; it outlives a restart, in a file
    doomed: bool = False
    probe: lease.Probe | None = None
    watched: tuple = (0, 0.0)  # the number of the ring, and since when
    changing: float | None = None  # since when it changes its record
    excuses: list = field(default_factory=list)  # stalls and minorities since the last feed


@dataclass(frozen=True)
class Cib:
    """The members' records; of two CIBs, that with the greater version wins."""

    version: tuple = (0, 0)  # admin_epoch, epoch
    records: dict = field(default_factory=dict)  # instance id -> terms


class WatchdogCluster(VotingCluster):
    """Sets and mappings are by instance id."""

    def __init__(self, region, **settings):
        super().__init__(region, **settings)
        self.feeders, self.cibs = {}, {}
        self.promises = {}  # terms on disk
        self.unarmed = set()  # they have no device, or are about to give it up
        self.older = set()  # of a release without feeder and agent
        self.stalled = set()  # Corosync and Pacemaker stand still there; the service does not
        self.paused = set()  # stalled too, and their watchdog's clock stands still
        self.expected_votes = {}  # as an administrator has set them
        self.stops_hang = True  # a holder that loses quorum goes on serving
        self.agent_pause = 0.0  # seconds between the agent's probe and its decision
        self.detections = (1.0, DETECTION / 2, DETECTION, DETECTION)
        self.resets, self.assumed = [], []  # (time, instance id)
        self.fencing = {}  # (ring's DC, target) -> the task of that fence
        self._broken = {}  # stack -> when it will notice that its ring has lost a member
        self._had_quorum = set()  # stacks
        self._fenced_before = {}  # target -> the ring number that an agent has announced
        self._condemned = set()  # stacks that ran when it did
        self._assumed_at = set()  # times in the history of fences
        self._ticked = -math.inf

    # --- Corosync -----------------------------------------------------------------------------

    def _hear(self, one, other):
        is_stalled = self.stalled & {one.host.instance_id, other.host.instance_id}
        return not is_stalled and super()._hear(one, other)

    def _rings(self):
        """Return the rings that have formed, or can form now."""
        ready, broken = [], {}
        for ring in super()._rings():
            notices = self.now() + self.region.chance.choice(self.detections)
            for stack in ring:
                has_lost = any(one not in ring and not one.left_cleanly for one in stack.ring)
                if has_lost or stack.host.instance_id in self.stalled:
                    broken[stack] = self._broken.get(stack, notices)
            is_stalled = ring[0].host.instance_id in self.stalled
            if not is_stalled and all(broken.get(one, 0.0) <= self.now() for one in ring):
                ready.append(ring)
                broken = {stack: at for stack, at in broken.items() if stack not in ring}
        for stack in broken.keys() - self._broken.keys():
            if feeder := self.feeders.get(stack.host.instance_id):
                feeder.excuses.append("stall")
        self._broken = broken
        return ready

    def _form(self, ring):
        super()._form(ring)
        ids = [stack.host.instance_id for stack in ring]
        newest = max((self.cibs.get(one, Cib()) for one in ids), key=lambda cib: cib.version)
        self.cibs.update(dict.fromkeys(ids, newest))

    def _has_quorum(self, stack):
        if expected := self.expected_votes.get(stack.host.instance_id):
            return len(stack.ring) * 2 > expected
        return super()._has_quorum(stack)

    def is_stalled(self, host):
        """Return True while no message passes through the host's ring."""
        stack = self.stack(host)
        return stack is None or not stack.ring or stack in self._broken

    def unless_quorate(self, host):
        if self.is_stalled(host):
            raise HelperError(Problem("made-up", "the ring is stalled"), refused=False)
        super().unless_quorate(host)

    def _probe(self, host):
        if self.is_stalled(host):
            return None
        stack = self.stack(host)
        members = frozenset(self._id(one.host.instance_id) for one in stack.ring)
        number = self.ring_numbers[host.instance_id]
        return lease.Probe(lease.Ring(number, members, self._has_quorum(stack)), self.now())

    def _id(self, instance_id):
        return self.region.node(instance_id).number

    # --- the feeders --------------------------------------------------------------------------

    def step(self):
        super().step()
        self._had_quorum |= {one for one in self.stacks.values() if self._has_quorum(one)}
        if self.now() - self._ticked < lease.INTERVAL:
            return
        self._ticked = self.now()
        for host in self.hosts:
            if host.is_on and host.instance_id not in self.older:
                self._follow_terms(host)
                self._feed(host)

    def arm(self, host, terms):
        is_slow = self.region.chance.random() < 0.5
        self.feeders[host.instance_id] = Feeder(terms, self.now(), is_slow)
        self.promises[host.instance_id] = terms

    def restart_feeder(self, host):
        """Kill the feeder; its successor inherits the device, and nothing else."""
        if feeder := self.feeders.get(host.instance_id):
            feeder.exposed, feeder.restarted, feeder.probe = False, True, None

    def is_armed(self, host):
        """Return True if a member is armed and recorded for the present members."""
        own = host.instance_id
        terms = self.feeders[own].terms if own in self.feeders else None
        return terms is not None and terms == self._wanted(host) == self._record(host, own)

    def is_to_be_armed(self, host):
        return self._wanted(host) is not None

    def _wanted(self, host):
        members = frozenset(map(self._id, host.disk.members))
        is_able = host.instance_id not in {*self.unarmed, *self.older} and not self.maintained
        if not is_able or len(members) < lease.MIN_MEMBERS:
            return None
        return lease.Terms(lease.timeout_for(DETECTION), members)

    def _record(self, host, instance_id):
        return self.cibs.get(host.instance_id, Cib()).records.get(instance_id)

    def _follow_terms(self, host):
        """Arm, then record; withdraw the record, then disarm."""
        own, wanted = host.instance_id, self._wanted(host)
        feeder = self.feeders.get(own)
        if feeder is None:
            if wanted is not None and self.quorate(host) and not self.is_stalled(host):
                self.arm(host, wanted)
            return
        is_idle = host.started_at is None and not host.disk.enabled
        if feeder.terms == wanted == self._record(host, own) and not is_idle:
            feeder.changing = None
            return
        feeder.changing = feeder.changing or self.now()
        is_kept = feeder.terms == wanted
        is_written = self.now() - feeder.changing >= WRITE and self._write(host, is_kept and wanted)
        facts = lease.Disarming(idle=is_idle, withdrawn=is_written and not is_kept)
        if (is_idle or not is_kept) and not lease.unmet(lease.DISARM, facts):
            self.region.tell(f"{host.name} disarms")
            del self.feeders[own], self.promises[own]

    def _write(self, host, terms):
        """Set or withdraw the host's record; return False unless a majority has the change."""
        ring = self.partition_of(host)
        if self.is_stalled(host) or len(ring) * 2 <= len(host.disk.members):
            return False
        cib = self.cibs[host.instance_id]
        records = {one: each for one, each in cib.records.items() if one != host.instance_id}
        admin_epoch, epoch = cib.version
        if terms:
            cib = Cib((admin_epoch, epoch + 1), {**records, host.instance_id: terms})
        else:
            cib = Cib((admin_epoch + 1, epoch), records)
        self.cibs.update({one.instance_id: cib for one in ring})
        return True

    def _feed(self, host):
        if (feeder := self.feeders.get(host.instance_id)) is None:
            return
        now, probe = self.now(), self._probe(host)
        if host.instance_id in self.paused:
            feeder.fed += lease.INTERVAL
            return
        if now - feeder.fed >= feeder.terms.timeout + LATE * feeder.is_slow:
            self._reset(host, feeder)
            return
        feeder.exposed = lease.is_exposed(
            was_exposed=feeder.exposed, saw_quorum=self.quorate(host), restarted=feeder.restarted
        )
        if feeder.exposed and not feeder.exposed_in and self.quorate(host):
            feeder.exposed_in = self.ring_numbers[host.instance_id]
        if probe is not None and len(probe.ring.members) > 1:  # the others repeat it
            fenced_before = self._fenced_before.get(host.instance_id, 0)
            feeder.doomed |= lease.is_doomed(feeder.exposed_in, fenced_before)
        feeder.probe = probe or (feeder.probe if feeder.is_slow else None)
        if probe is not None and probe.ring.number != feeder.watched[0]:
            feeder.watched = (probe.ring.number, now)
        facts = lease.Feeding(feeder.terms, feeder.exposed, feeder.probe, feeder.doomed, now)
        if not lease.unmet(lease.FEED, facts):
            feeder.fed = now
            feeder.excuses = feeder.excuses if probe is None else []
        elif self._is_out(host):
            feeder.excuses.append("out")

    def _is_out(self, host):
        if self.stack(host) in self._condemned or host.instance_id in self.stalled:
            return True
        return len(self.partition_of(host)) * 2 <= len(host.disk.members)

    def _reset(self, host, feeder):
        self.region.tell(f"{host.name} resets")
        self.resets.append((self.now(), host.instance_id))
        if feeder.excuses in ([], ["stall"]):
            self.violations.append("a member of the majority has reset")
        self.region.crash(self.region.node(host.instance_id))

    # --- Pacemaker ----------------------------------------------------------------------------

    def _schedule(self, ring):
        if self._has_quorum(ring[0]) or not self.stops_hang:
            super()._schedule(ring)

    def _check(self, rings):
        super()._check([] if self.expected_votes else rings)
        if sum(one.holds for one in self.stacks.values() if self.stack(one.host) is one) > 1:
            self.violations.append("two nodes hold the service")

    def _view(self, host):
        if (shown := super()._view(host)) is None:
            return None
        recorded = (one for one in self.partition_of(host) if self._record(host, one.instance_id))
        assumed = (name for name, at in shown.fenced.items() if at in self._assumed_at)
        return replace(
            shown, armed=frozenset(one.name for one in recorded), assumed=frozenset(assumed)
        )

    def fence(self, host, instance_id):
        """Try EC2 at once; if that fails, go on in the background and return False."""
        key = (self.stack(host), instance_id)
        if key[0] is None or key in self.fencing:
            return False
        if super().fence(host, instance_id):
            return True
        self.fencing[key] = task = asyncio.create_task(self._fall_back(*key))
        task.add_done_callback(lambda _: self.fencing.pop(key))
        return False

    async def _fall_back(self, requester, target):
        await asyncio.sleep(self.region.stop_fails_after(target))
        able = (one for one in requester.ring if one.host.instance_id not in {target, *self.older})
        if (stack := next(able, None)) is None or not await self._has_reset(stack, target):
            return
        self._judge(stack, target)
        self.region.tell(f"{stack.host.name} assumes that {self.host(target).name} has reset")
        self.assumed.append((self.now(), target))
        self.region.fenced_at.setdefault(target, self.now())
        name = self.host(target).name
        stack.unclean.pop(target, None)
        stack.fenced[name] = LAUNCHES + self.now()
        self._assumed_at.add(stack.fenced[name])
        stack.histories.pop(name, None)

    async def _has_reset(self, stack, target):
        """Run the agent of level 2 on one node."""
        host, until = stack.host, self.now() + AGENT_LIMIT
        feeder = self.feeders.get(host.instance_id)
        watched, since = feeder.watched if feeder is not None else (0, 0.0)
        while self.stack(host) is stack and self.now() < until:
            if (probe := self._probe(host)) is not None:
                await asyncio.sleep(self.agent_pause)
                hazards = ("no-quorum-policy",) if self.ignores_quorum else ()
                record, now = self._record(host, target), self.now()
                facts = lease.Fence(self._id(target), record, hazards, probe, watched, since, now)
                if self.stack(host) is not stack or lease.unmet(lease.ELIGIBLE, facts):
                    return False
                if not lease.unmet(lease.ASSUME, facts):
                    self._announce(target, probe.ring.number)
                    return True
                if probe.ring.number != watched:
                    watched, since = probe.ring.number, now
                if facts.target in probe.ring.members:
                    self._announce(target, probe.ring.number + 1)
            await asyncio.sleep(lease.INTERVAL)
        return False

    def _announce(self, target, before):
        self._fenced_before[target] = max(before, self._fenced_before.get(target, 0))
        if (stack := self.stack(self.host(target))) in self._had_quorum:
            self._condemned.add(stack)

    def _judge(self, stack, target):
        """Record the promises that an assumption breaks, judged by how things really are."""
        is_covered = target not in self.paused  # a pause is the known price
        if is_covered and self.stack(self.host(target)) in self._had_quorum:
            self.violations.append("assumed the reset of a node that may run resources")
        if not self._has_quorum(stack):
            self.violations.append("assumed a reset without quorum")
        if self.ignores_quorum:
            self.violations.append("assumed a reset, although resources start without quorum")
