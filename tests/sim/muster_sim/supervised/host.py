"""A supervisor's process: the real loop and duties, on a host that the world answers."""

import signal
from functools import partial

from muster_common.host.systemd import COROSYNC, PACEMAKER
from muster_common.model.cloud import Contact
from muster_common.model.reports.disks import Filesystem
from muster_sim.supervised.clock import Event
from muster_sim.supervised.disks import Channel, Prober
from muster_sim.supervised.formats import ADDRESS
from muster_sim.supervised.tools import Tools
from muster_supervisor.host import Host
from muster_supervisor.liveness import Process
from muster_supervisor.loop import DUTIES, Loop

WATCHDOG = 60.0  # seconds; the unit's WatchdogSec
# These nodes lack the files that some duties look at, and their Pacemaker always saves the CIB.
# Nobody asks them for a log, and their Pacemaker never loses its status. Their stops are prompt.
_OMITTED = {
    "readiness",
    "data",
    "CIB file",
    "space",
    "logs",
    "records",
    "placeholders",
    "flush",
    "packages",
    "pending stop",
}
_POLLS = {"address watch": 2.5, "backup": 30.0}  # seconds; their own would dominate a life's cost


def supervise(world, referee, node):
    """Start a node's supervisor anew, and restart it as systemd's watchdog would."""
    clock = world.clock

    def run():
        clock.wait(lambda: "/" not in node.stalled)
        host.feed_watchdog()
        clock.spawn(watch, owner=host)
        duties = (each for each in DUTIES if each.name not in _OMITTED)
        Loop(host, [partial(_create, each) for each in duties]).run()

    def watch():
        while (left := host.fed_at + WATCHDOG - clock.now) > 0:
            clock.sleep(left)
        referee.require(referee.was(("root stalled", node), 0, 10), "the loop has blocked")
        world.tell(f"systemd restarts the supervisor of {node.name}")
        clock.spawn(supervise, world, referee, node, owner=node)

    if node.host:
        clock.kill(node.host)
    host = node.host = SimHost(world, referee, node)
    clock.spawn(run, owner=host, delay=world.chance.uniform(0.5, 2.0))


def _create(create, host):
    duty = create(host)
    if duty.name in _POLLS:
        work = duty.work
        duty.work = lambda seen: work(seen) and _POLLS[duty.name]
    return duty


class _Announcer:
    is_joined = False  # it tells only of changes of the ring

    def __init__(self, clock):
        self.group, self.changed, self.changed_at = "", Event(clock), clock.now


class SimHost(Host):
    def __init__(self, world, referee, node):
        self._world, self._referee, self._node, self._clock = world, referee, node, world.clock
        self.announcers, self.fed_at, self._probed_at = [], 0.0, None
        self.channels, self.has_reached_address = [], False
        super().__init__(node.paths, Tools(world, referee, node))

    def notice_change(self):
        for each in self.announcers:
            each.changed_at = self._clock.now
            each.changed.set()

    def monotonic(self):
        return self._clock.now

    def wall(self):
        return self._clock.wall

    def sleep(self, seconds):
        self._clock.sleep(seconds)

    def spawn(self, function):
        self._clock.spawn(function, owner=self)

    def log(self, line):
        self._world.tell(f"{self._node.name} logs: {line}")
        self._referee.require("internal error" not in line, line)

    def feed_watchdog(self):
        self.fed_at = self._clock.now

    def announcer(self):
        self.announcers.append(_Announcer(self._clock))
        return self.announcers[-1]

    def channel(self, _group):
        self.channels.append(Channel(self._world, self._node))
        return self.channels[-1]

    def file_watch(self, *_files):
        return None

    def prober(self):
        return Prober(self._clock, self._node)

    def hostname(self):
        return self._node.name

    def usage(self, directory):
        return Filesystem(directory, 2**30, 0 if self._node.lacks_memory else 2**30)

    def unresponsive(self, servers, seconds):
        node = self._node
        self._referee.probes(node, self._probed_at)
        self._probed_at = self._clock.now

        def silent():
            is_down = node.ended and not node.in_ring
            is_silent = {True: node.corosync_stopped or is_down, False: node.hang or node.ended}
            return tuple(name for name in servers if is_silent[name == "corosync"])

        self._clock.wait(lambda: node.ended or not silent(), seconds)
        return silent()

    def processes(self, unit, _programs):
        suspended = {
            PACEMAKER: self._node.hang == "suspended",
            COROSYNC: self._node.corosync_stopped,
        }
        return [Process(7, suspended.get(unit, False), 0)]

    def signal(self, unit, programs, number):
        world, node = self._world, self._node
        world.tell(f"{node.name} sends {signal.Signals(number).name} to {programs[0]}")
        if unit == PACEMAKER:
            is_restart = number == signal.SIGKILL and len(programs) > 1
            self._referee.signals_pacemaker(node, is_restart=is_restart)
            if is_restart:
                self._clock.spawn(world.kill_pacemaker, node, owner=node)
            elif number == signal.SIGCONT and node.hang == "suspended":
                node.hang = ""
                world.changed()
        elif unit == COROSYNC and number == signal.SIGSTOP:
            self._referee.gives_up(node)
            node.corosync_stopped = True
            world.leave_ring(node)
        elif unit == COROSYNC:  # its peers have long given the node up, and wait for its fence
            node.corosync_stopped = number == signal.SIGKILL
        else:  # muster-watch starts again
            world.changed()

    def probe(self, targets, seconds, source=""):
        found = {target: self._contact(target[0], source) for target in targets}
        if Contact.SILENT in found.values():
            self._clock.sleep(seconds)
        return found

    def _contact(self, address, source):
        nodes = self._world.nodes.values()
        if source:
            is_open = not self._node.drops_address
        elif address == ADDRESS:
            holders = (node for node in nodes if "vip" in node.running)
            is_open = any(not (node.drops_address or node.hides_address) for node in holders)
            self.has_reached_address |= is_open
        else:
            is_open = any(node.is_up for node in nodes if node.address == address)
        return Contact.OPEN if is_open else Contact.SILENT
