"""Pacemaker's fencer and EC2's stops, around the real fence agent's search for its proof."""

from functools import partial
from types import SimpleNamespace
from xml.etree.ElementTree import XML

from greenlet import getcurrent

from muster_agent.fence import commits, demand, proof
from muster_agent.postgresql.election import fence_commands
from muster_agent.postgresql.programs import StepError
from muster_common.host.runner import RunResult
from muster_common.model.fence_exchange import Request
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import FENCE_WAITS
from muster_common.safety import commit_fence
from muster_sim.postgresql import documents
from muster_sim.postgresql.kernel import Group

_TIMEOUT = 90.0  # seconds for one request


class Fencer:
    def __init__(self, world):
        self._world, self._kernel, self._random = world, world.kernel, world.random
        self.holds_stops = False
        self.requests = set()  # the targets of the controller's pending requests
        self.stopping = set()  # the nodes that EC2 shows so
        self.stopped_at = {}

    def fence(self, names):
        """Request the fences side by side, and return once each has succeeded or failed."""
        self.requests.update(names)
        for name in names:
            self._kernel.later(0, partial(self._serve, self._world.nodes[name]))
        while self.requests:
            self._kernel.sleep(0.2)

    def land_stops(self):
        self.holds_stops = False
        for name in sorted(self.stopping):
            self._kernel.later(self._random.uniform(0, 5), partial(self._land, name))

    def _serve(self, target):
        cluster, began = self._world.cluster, self._kernel.now
        self._send_stop(target.name)
        peers = sorted(cluster.list_present() - {target.name})
        self._random.shuffle(peers)

        def is_off():
            return self.stopped_at.get(target.name, -1) >= began

        for name in peers:
            agent = Agent(self._world, self._world.nodes[name], target)
            is_proven = agent.run(lambda: is_off() or self._kernel.now > began + _TIMEOUT)
            if is_off():
                cluster.note_fence(target)
            elif is_proven:
                heal = partial(cluster.heal, target, cluster.seats[target.name])
                cluster.cast_out(target)
                self._kernel.later(self._random.choice((0.5, 3, 15, 60)), heal)
            elif self._kernel.now <= began + _TIMEOUT:
                self._kernel.sleep(0.5)
                continue
            break
        else:
            self._world.tell(target, "its fence has failed")
        self.requests.remove(target.name)

    def _send_stop(self, name):
        if name not in self.stopping:
            self.stopping.add(name)
            seconds = self._random.uniform(2, 12) * self._random.choice((1, 8, 8))
            self._kernel.later(seconds, lambda: self.holds_stops or self._land(name))

    def _land(self, name):
        if name in self.stopping:
            world, node = self._world, self._world.nodes[name]
            world.tell(node, "EC2's stop lands")
            self.stopping.remove(name)
            self.stopped_at[name] = self._kernel.now
            node.power_off()
            world.cluster.lose(node)
            world.restart_later(node)


class Agent:
    """One run of the fence agent. This is its channel to the supervisors."""

    own_id = 1

    def __init__(self, world, node, target):
        self._world, self._kernel, self._cluster = world, world.kernel, world.cluster
        self._node, self._target, self._inbox = node, target, []

    def run(self, is_over):
        """Return True if the agent has its proof, and the fencer gets that result."""
        node, outcomes, seat = self._node, [], self._cluster.seats[self._node.name]
        kernel = self._kernel

        def seek():
            fence = commits.CommitFence(self._target.name, run_program, self)
            kernel.start(group, watch, is_leader=False)
            if fence.search.run(kernel.sleep):
                fence.conclude(is_proven=True)
                outcomes.append(True)

        def watch():
            """Do what the agent does between two reads of EC2."""
            try:
                while True:
                    demand.require(run_program, self._target.name)
                    kernel.sleep(1.5)
            except demand.WithdrawnError as withdrawn:
                self._world.tell(node, withdrawn.sentence)
                outcomes.append(False)

        def is_lost():
            return seat.is_lost or self._cluster.seats[node.name] is not seat

        if not node.is_on or is_lost():
            return False
        group = kernel.start(Group(node, "fence"), seek, self._world.random.uniform(0.1, 0.3))
        while not outcomes and not is_over() and not is_lost():
            kernel.sleep(0.2)
        kernel.end(group)
        return outcomes[:1] == [True] and not is_lost()

    @property
    def members(self):
        return {documents.get_id(name) for name in self._cluster.list_ring(self._node)}

    def send(self, message):
        world, request = self._world, Request.decode(message)

        def answer(node):
            self._cluster.await_token()
            reply = request.encode_reply(is_confirmed=confirm(request))
            self._cluster.await_token()
            if node.name in self._cluster.list_ring(self._node):
                self._inbox.append((documents.get_id(node.name), reply))

        for name in sorted(self._cluster.list_ring(self._node) - {self._node.name}):
            if (node := world.nodes[name]).is_on:
                delay = world.random.uniform(0.05, 0.5)
                self._kernel.start(Group(node, "refuse"), partial(answer, node), delay)
        return True

    def receive(self, wait):
        until = self._kernel.now + wait
        while not self._inbox and self._kernel.now < until:
            self._kernel.sleep(0.1)
        received, self._inbox = self._inbox, []
        return received


def confirm(request):
    """Return True if the caller's node confirms."""
    try:
        fence_commands.answer(live.Tools(run_program, 10), getcurrent().node.name, request)
    except (StepError, OSError):
        return False
    return True


def run_program(argv, **_):
    """Run one of the programs that a fence needs, on the caller's node."""
    node = getcurrent().node
    world, printed = node.world, ""
    world.kernel.sleep(world.random.uniform(0.01, 0.05))
    match argv:
        case ["cibadmin", "--query", *_]:
            printed = documents.format_cib(world, node)
        case ["cibadmin", "--modify", *_, change]:
            if not world.service.hold(node, XML(change)):
                return RunResult(1, "", "No such device or address")
        case ["crm_mon", *_]:
            printed = documents.format_status(world)
        case ["crmadmin", *_]:
            world.service.notify(node)
        case ["corosync-cfgtool", "-k", number]:
            world.cluster.expel(next(x for x in world.nodes if documents.get_id(x) == int(number)))
        case ["attrd_updater", name, change] if FENCE_WAITS in name:
            world.tell(node, f"{name} {change}")
        case ["systemd-run", *_, "refuse", _, _, _, _]:
            return RunResult(int(not confirm(Request.decode(" ".join(argv[-5:]).encode()))), "", "")
        case ["attrd_updater" | "crm_ticket" | "systemd-run", *_]:
            pass
        case _:
            raise NotImplementedError(f"{__file__} has no {argv}")
    return RunResult(0, printed, "")


def _find_server(cib, _node):
    if obstacles := commit_fence.obstacles(cib):
        raise StepError("; ".join(obstacles))
    return getcurrent().node.create_server()


_TIME = SimpleNamespace(
    monotonic=lambda: getcurrent().node.world.kernel.now,
    time=lambda: getcurrent().node.world.kernel.wall,
)
PATCHES = (
    *((module, "time", _TIME) for module in (commits, demand, proof)),
    (proof, "_token", lambda: getcurrent().node.runtime.create_token(8)),
    (proof.cluster, "membership", documents.read_membership),
    (fence_commands, "_find_server", _find_server),
)
