"""A life of a supervised cluster: faults and planned work overlap, and then it must recover."""

import random
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock

from muster_common.model.reports.supervision import Hold
from muster_common.model.work_mark import LIFETIME, WORKS
from muster_common.pacemaker.attributes import DISK_STANDBY
from muster_sim.run import Verdict
from muster_sim.supervised.cib import GROUPS, placement
from muster_sim.supervised.disks import MOUNTS
from muster_sim.supervised.host import supervise
from muster_sim.supervised.planned import Planner
from muster_sim.supervised.referee import Referee
from muster_sim.supervised.world import World

EVENTS = 8
RECOVERY = 1800.0  # seconds; the pause between two series of address moves is 600
SIZES = (2, 3, 3, 3)
PLANNED = ("apply", "drill", "reboot", "roll")
FAULTS = (
    *("crash_service", "crash_service", "refuse_starts", "hang", "hang", "crash_node"),
    *("drop_address", "hide_address", "maintain", "stand_by", "hang_scheduler"),
    *("stall_disk", "stall_disk", "freeze_disk", "stall_all_disks"),
    *("fill_memory", "fill_all_memory", "hang_all", "crash_all_services", "hide_all_addresses"),
)
_MEMORY = Path("/dev/shm")


class Life:
    """A cluster and the things that can happen to it. `play` runs a script as a thread."""

    def __init__(self, root, seed=0, size=3):
        self.chance = random.Random(f"supervised/{seed}")
        self.world = World(root, "abcde"[:size], self.chance, self._supervise)
        self.clock, self.nodes = self.world.clock, list(self.world.nodes.values())
        self.referee = Referee(self.world)
        self.planner = Planner(self.world, self.referee)
        self.calm_at = self.recovered_at = None
        self.patience, self._temporary = RECOVERY, 0

    def _supervise(self, node):
        supervise(self.world, self.referee, node)

    def play(self, script):
        """Found the cluster, run the script, and await the recovery; return the first violation."""

        def run():
            for node in self.nodes:
                self.world.boot(node)
            self.clock.wait(self._serves)
            self.clock.sleep(15)
            script(self)
            self._recover()

        self.clock.spawn(run)
        try:
            self.clock.run(lambda: self.referee.problem or self.recovered_at)
        finally:
            self.clock.kill()
        return self.referee.problem

    def _serves(self):
        return all(map(self.world.server, GROUPS))

    def _recover(self):
        """Lasting faults stay. So do the marks of all planned work, which must delay nothing."""
        clock, world = self.clock, self.world
        clock.wait(lambda: not self._temporary and not self.planner.running)
        self.calm_at = clock.now
        world.tell("calm")
        for node in self.nodes:
            clock.spawn(self._keep_marks, node)
        clock.sleep(1)
        if not clock.wait(self._has_recovered, self.patience):
            for node in self.nodes:
                report = node.host.report.current
                world.tell(
                    f"{node.name} waits: {report.hold} {report.disks} {report.addresses.held}"
                )
            self.referee.require(False, "no recovery")
        self.recovered_at = clock.now

    def _keep_marks(self, node):
        while True:
            for work in WORKS:
                self.planner.mark(work, node)
            self.clock.sleep(LIFETIME / 3)

    def _has_recovered(self):
        """Where the manual says that muster waits, the fault ends by other means."""
        for node in self.nodes:
            if node.ended and node.host.report.current.hold is Hold.MAINTENANCE:
                self.world.start_corosync(node)
                self.world.restart_pacemaker(node)
            peers = (each.host for each in self.nodes if each is not node)
            node.drops_address &= any(host.has_reached_address for host in peers)
            is_spared = (
                DISK_STANDBY in self.world.cib.members[node.name].transient and self._serves()
            )
            is_spared |= bool(node.hang) and self.referee.was(("has the last vote", node), 120)
            if (node.hang or node.stalled) and (is_spared or self._is_irreplaceable(node)):
                node.hang, node.stalled = "", set()
                self.world.changed()
        return self._serves() and all(map(self.world.is_ready, self.nodes))

    def _is_irreplaceable(self, node):
        """Return True if constraints, fail counts or disks keep a service off all other nodes."""
        cib = self.world.cib
        members = {name: replace(each, state="online") for name, each in cib.members.items()}
        for each in self.nodes:
            if each is node or (each.stalled and node.hang):
                members[each.name].state = "offline"
        wanted = placement(replace(cib, members=members, quorate=True), self.clock.wall)
        return any(not target and node.name in cib.active(each) for each, target in wanted.items())

    def _for(self, seconds, change):
        """Call `change(True)` now, and `change(False)` later."""

        def end():
            change(False)
            self._temporary -= 1
            self.world.changed()

        self._temporary += 1
        change(True)
        self.clock.spawn(end, delay=seconds)

    # --- faults: each takes a node, and a time that only a temporary one uses ---

    def crash_service(self, node, _seconds=0):
        node.running -= {self.chance.choice(sorted(node.running - {"vip"}) or [""])}

    def refuse_starts(self, _node, seconds, resource="site"):
        unstartable = self.world.unstartable
        self._for(seconds, lambda on: (unstartable.add if on else unstartable.discard)(resource))
        for each in self.nodes:
            each.running.discard(resource)

    def hang(self, node, _seconds=0, kind=""):
        if (
            node.is_up
            and not node.ended
            and sum(bool(each.hang) for each in self.nodes) + 1 < len(self.nodes)
        ):
            node.hang = kind or self.chance.choice(("suspended", "stuck"))

    def hang_all(self, _node, seconds, kind=""):
        kind = kind or self.chance.choice(("suspended", "stuck"))

        def change(on):
            for each in self.nodes:
                each.hang = kind if on and each.is_up and not each.ended else ""

        self._for(seconds, change)

    def fill_memory(self, node, seconds):
        """Pacemaker ends without room in /dev/shm. Space returns after a time, or with a boot."""
        if node.in_ring and not node.ended:
            self._for(seconds, partial(setattr, node, "lacks_memory"))
            self.world.end_stack(node)

    def fill_all_memory(self, _node, seconds):
        for each in self.nodes:
            self.fill_memory(each, seconds * self.chance.uniform(1.0, 1.5))

    def crash_all_services(self, _node, _seconds=0):
        for each in self.nodes:
            each.running &= {"vip"}

    def hide_all_addresses(self, _node, seconds):
        for each in self.nodes:
            self.hide_address(each, seconds)

    def crash_node(self, node, _seconds=0):
        if node.is_up:
            self.world.power_off(node)

    def drop_address(self, node, _seconds=0):
        # A documented limit: served clients discredit the probes until one succeeds.
        if not self.referee.was(("hides the address", node), 0, 30):
            for each in self.nodes:
                each.drops_address = each is node

    def stall_disk(self, node, _seconds=0, mount=""):
        if node.is_up and not any(each.stalled for each in self.nodes):
            node.stalled.add(mount or self.chance.choice(list(MOUNTS)))
            self.world.tell(f"{node.stalled} stalls on {node.name}")

    def freeze_disk(self, node, seconds):
        self.stall_all_disks(node, min(seconds, 15), [node])

    def stall_all_disks(self, _node, seconds, nodes=()):
        mount = self.chance.choice(list(MOUNTS))

        def change(on):
            self.world.tell(f"{mount} stalls: {on}")
            for each in nodes or self.nodes:
                (each.stalled.add if on and each.is_up else each.stalled.discard)(mount)

        self._for(seconds, change)

    def hide_address(self, node, seconds):
        self._for(seconds, partial(setattr, node, "hides_address"))

    def hang_scheduler(self, node, seconds):
        self._for(seconds, partial(setattr, node, "scheduler_hangs"))

    def maintain(self, _node, seconds):
        def change(on):
            self.world.tell(f"maintenance: {on}")
            self.world.cib.maintenance = on
            self.world.changed(configuration=True)

        self._for(seconds, change)

    def stand_by(self, node, seconds):
        def change(on):
            self.world.set_attribute(node.name, "standby", "on" if on else None, permanent=True)

        self._for(seconds, change)


def _random_events(life):
    chance, world = life.chance, life.world
    if chance.random() < 0.3:
        world.set_location("preference", "web", chance.choice(life.nodes).name, "500")
    if chance.random() < 0.3:
        world.cib.failure_timeout, world.slow_start = 30, 50.0
        world.changed(configuration=True)
    for _ in range(EVENTS):
        serving = [node for node in life.nodes if node.running]
        node = chance.choice(life.nodes + serving)
        kind = chance.choice(PLANNED if chance.random() < 0.4 else FAULTS)
        seconds = chance.choice((10, 60, 200)) * chance.uniform(0.5, 1.0)
        world.tell(f"event: {kind} {node.name} {seconds:.0f}")
        life.planner.start(kind, node) if kind in PLANNED else getattr(life, kind)(node, seconds)
        life.clock.sleep(chance.choice((5, 30, 120)) * chance.random())


@contextmanager
def new_life(seed=0, size=3):
    folder = _MEMORY if _MEMORY.is_dir() else None
    with TemporaryDirectory(dir=folder) as root, mock.patch("tempfile.tempdir", root):
        yield Life(Path(root), seed, size)


def live(seed, *, transcript=False):
    """Run the life of a seed."""
    size = SIZES[seed % len(SIZES)]
    with new_life(seed, size) as life:
        problem = life.play(_random_events)
    logged = (line.partition(" logs: ")[2].split() for line in life.world.transcript)
    return Verdict(
        seed=seed,
        size=size,
        nodes=size,
        problem=problem,
        formed_at=life.recovered_at,
        calm_at=life.calm_at or 0.0,
        troubled=True,
        seconds=life.clock.now,
        hellos=0,
        messages=0,
        transcript=tuple(life.world.transcript) if transcript else (),
        repairs=tuple(words[-1] for words in logged if words[1:] and words[-2].endswith("):")),
    )
