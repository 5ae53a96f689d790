"""One life: a founding, overlapping faults, and then calm, in which the database must return."""

from dataclasses import replace

from muster_agent.postgresql.pacemaker import OVERRIDE
from muster_sim.postgresql import availability, faults
from muster_sim.postgresql.cluster import PROMOTED
from muster_sim.postgresql.database import SIZE
from muster_sim.postgresql.kernel import Group, ViolationError
from muster_sim.postgresql.node import patched
from muster_sim.postgresql.restores import restore_data
from muster_sim.postgresql.reversions import REVERSIONS, restore_unmigrated_configuration
from muster_sim.postgresql.service import Service
from muster_sim.postgresql.world import World
from muster_sim.run import Verdict

NO_PRIMARY = "no primary acknowledges commits"
NO_STANDBY = "a standby does not vote"
NO_SERVICE = "the second service does not run"
_PATIENCE = 500.0  # seconds of calm; the longest pause between two copies is 300
# By seed: the size, `is_migrated`, and whether EC2 holds back every stop while the faults last.
_CLUSTERS = (
    *((3, False, False), (3, True, False), (3, True, False), (5, True, False)),
    *((3, True, True), (3, True, True), (5, True, True), (5, True, True)),
)
_BLOCK = 2 * len(_CLUSTERS)  # successive seeds: each cluster with and without a second service
_UNMIGRATED = 0.15  # the share of low marks that never rise
_WAITING = 60.0  # seconds without a primary after which an administrator looks at it


def live(seed, *, transcript=False):
    """Run the seed's life."""
    size, is_migrated, holds_stops = _CLUSTERS[seed % len(_CLUSTERS)]
    world = World(seed, transcript=transcript, size=size, is_migrated=is_migrated)
    life = Life(world)
    world.service = Service(world) if seed // len(_CLUSTERS) % 2 else None
    if holds_stops and seed // _BLOCK % 4 == 3:
        life.opening = faults.AIMED[seed // (4 * _BLOCK) % len(faults.AIMED)]
    world.kernel.later(0, life.run_without_stops if holds_stops else life.run)
    problem = ""
    with patched():
        try:
            world.kernel.run(lambda: life.recovered_at is not None)
        except ViolationError as violation:
            problem = str(violation)
        finally:
            lines = tuple(world.transcript or ())
            world.kernel.close()
    recovered_at, now = life.recovered_at, world.kernel.now
    verdict = Verdict(seed, size, size, problem, recovered_at, life.calm_at, True, now, 0, 0, lines)
    return replace(verdict, events=tuple(world.counts.elements()))


class Life:
    def __init__(self, world):
        self._world, self._kernel, self._random = world, world.kernel, world.random
        self.calm_at, self.recovered_at = 0.0, None
        self.opening = None  # the first fault, which strikes a standby

    def found(self, *, waits=True):
        world = self._world
        for node in world.nodes.values():
            self._kernel.later(self._random.uniform(0, 1), lambda node=node: world.boot(node))
        client = self._kernel.start(Group(None, "client"), world.run_client)
        if waits:
            self.await_health()
        return client

    def run(self):
        self._world.min_copies = self._random.choice((2, 2, 2, 1))
        for node in self._world.nodes.values():
            node.clock_error = self._random.uniform(-1, 1)
        migrates = self._random.random() > _UNMIGRATED and not self._world.is_migrated
        self.found(waits=self._random.random() < 0.9)
        self._disturb([faults.migrate, restore_unmigrated_configuration] * migrates)
        self._calm_down()
        self.await_health()
        self.recovered_at = self._kernel.now

    def run_without_stops(self):
        """Commits must resume all the same. The stops land only at the end, for a full recovery."""
        world, random = self._world, self._random
        for node in world.nodes.values():
            node.clock_error = random.uniform(-1, 1)
        self.found()
        world.fencer.holds_stops = True
        if self.opening:
            standbys = [x for x in world.nodes.values() if x is not world.find_primary().node]
            faults.inflict(world, self.opening, random.choice(standbys))
            self._kernel.sleep(random.uniform(5, 20))
        watcher = self._kernel.start(Group(None, "watcher"), lambda: availability.watch(world))
        kinds = [*random.sample(faults.HOST_FAULTS, 3), *random.sample(faults.SURVIVALS, 2)]
        kinds += [random.choice(faults.FAILOVERS), random.choice(faults.NUISANCES), faults.ambush]
        self._inflict(random.choices(kinds, k=random.randint(3, 8)), (0.3, 2, 6, 15, 40))
        self._kernel.sleep(2 * availability.LIMIT)
        self._calm_down()
        self._kernel.end(watcher)
        world.fencer.land_stops()
        self.await_health()
        self.recovered_at = self._kernel.now

    def _disturb(self, migrations):
        """Each life draws from a few kinds of faults, so that these meet each other often."""
        world, random = self._world, self._random
        kinds = [*random.sample(faults.FAILOVERS, 2), *random.sample(faults.NUISANCES, 3)]
        kinds += random.sample(faults.SURVIVALS, 2)
        kinds += [faults.ambush] * random.randint(0, 3)
        plan = random.choices(kinds, k=random.randint(4, 12))
        added = random.choices(REVERSIONS, k=random.randint(1, 3)) + migrations
        for fault in added + [restore_data] * (random.random() < 0.4):
            plan.insert(random.randrange(len(plan)), fault)
        if world.commits and world.min_copies == 2 and random.random() < 0.25:
            plan.insert(random.randrange(len(plan)), random.choice(faults.LOSSES))
        self._inflict(plan, (0.3, 2, 6, 15))

    def _inflict(self, plan, pauses):
        world, random = self._world, self._random
        for fault in plan:
            primary = world.find_primary()
            is_aimed = primary is not None and fault is not faults.move and random.random() < 0.4
            node = primary.node if is_aimed else random.choice([*world.nodes.values()])
            faults.inflict(world, fault, node)
            if fault is not faults.ambush:
                self._kernel.sleep(random.choice(pauses) * random.uniform(0.5, 1.5))

    def _calm_down(self):
        world = self._world
        self._kernel.sleep(10)
        world.traps.clear()
        world.commit_traps.clear()
        world.cluster.failure_timeout = 15.0
        self.calm_at = self._kernel.now
        world.tell(None, "calm")
        for node in world.nodes.values():  # nobody stops a failed host without quorum
            world.restart_later(node)

    def await_health(self):
        world, began = self._world, self._kernel.now
        served_at, commits = began, len(world.commits)
        while problem := self._find_problem(commits):
            self._kernel.sleep(1)
            now = self._kernel.now
            served_at = now if world.find_primary() else served_at
            if now > served_at + _WAITING and self._may_wait():
                self._accept_loss()
                served_at, commits = now, len(world.commits)
            if now > began + _PATIENCE / 2:  # as status advises
                for node in world.nodes.values():
                    node.capacity = 10 * SIZE
            if now > began + _PATIENCE:
                self._describe()
                raise ViolationError(problem)

    def _describe(self):
        world = self._world
        for name, node in world.nodes.items():
            world.tell(node, f"{[*world.cluster.cib.transient.get(name, {}).values()]}")
            if (server := node.postmaster) is not None:
                position, source = tuple(server.position), server.source
                world.tell(node, f"{server.condition.name} at {position}, towards {server.target}")
                world.tell(node, f"streams from {source}: {server.is_streaming}")

    def _find_problem(self, commits):
        world = self._world
        primary, record = world.find_primary(), world.cluster.cib.record
        if primary is None or record is None or len(world.commits) <= commits:
            return NO_PRIMARY
        if world.cluster.seats[primary.node.name].role != PROMOTED:
            return NO_PRIMARY
        for name in sorted(world.nodes.keys() - world.gone - {primary.node.name}):
            server = world.nodes[name].postmaster
            is_streaming = server is not None and server.receiver in primary.senders
            if not is_streaming or server.is_frozen or name not in record.voters.names:
                return f"{NO_STANDBY}: {name}"
        return NO_SERVICE if world.service and not world.service.running else ""

    def _may_wait(self):
        """Return True if data is destroyed, and the rest cannot show that it has every commit."""
        world = self._world
        if not world.has_lost_volume or (record := world.cluster.cib.record) is None:
            return False
        intact = {
            name: data for name, data in self._list_intact().items() if name in record.holders
        }
        is_heard = record.primary in intact or set(record.voters.names) <= intact.keys()
        return (
            not intact or not is_heard or max(data.end for data in intact.values()) < record.floor
        )

    def _list_intact(self):
        held = {name: node.database for name, node in self._world.nodes.items()}
        return {
            name: data
            for name, data in held.items()
            if data and data.is_consistent and not data.is_damaged and data.has_checkpoint
        }

    def _accept_loss(self):
        """Force the promotion of any node with data, as the manual allows."""
        world, intact = self._world, self._list_intact()
        if not intact:
            world.counts["total losses"] += 1
            self.recovered_at = self._kernel.now
            return
        node = world.nodes[self._random.choice(sorted(intact))]
        world.counts["overrides"] += 1
        world.tell(node, "an administrator accepts the loss of data")
        world.commits = []
        publish = lambda: world.cluster.publish(f"{OVERRIDE}db", "true")  # noqa: E731
        self._kernel.start(Group(node, "attrd_updater"), publish)
