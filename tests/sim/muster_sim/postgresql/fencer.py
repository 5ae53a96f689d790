"""Pacemaker's fencer and EC2's stops, around the real fence agent's search for its proof."""

from functools import partial
from types import SimpleNamespace
from xml.etree.ElementTree import XML

from greenlet import getcurrent

from muster_agent.fence import commits
from muster_agent.postgresql.election import refusal
from muster_agent.postgresql.programs import StepError
from muster_common.host.runner import RunResult
from muster_common.model.fence_exchange import Request
from muster_common.safety import commit_fence
from muster_sim.postgresql import documents
from muster_sim.postgresql.kernel import Group

_TIMEOUT = 90.0  # seconds for one request
_TRIES = 2  # on each member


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

        for name in (each for each in peers for _ in range(_TRIES)):
            agent = Agent(self._world, self._world.nodes[name], target)
            is_proven = agent.run(lambda: is_off() or self._kernel.now > began + _TIMEOUT)
            if is_off():
                cluster.note_fence(target)
            elif is_proven:
                cluster.cast_out(target)
            elif self._kernel.now <= began + _TIMEOUT:
                self._kernel.sleep(1)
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
    """One run of the fence agent. This is its runner, and its channel to the supervisors."""

    own_id = 1

    def __init__(self, world, node, target):
        self._world, self._kernel, self._cluster = world, world.kernel, world.cluster
        self._node, self._target, self._inbox = node, target, []

    def run(self, is_over):
        """Return True if the agent has its proof, and the fencer gets that result."""
        node, outcomes, seat = self._node, [], self._cluster.seats[self._node.name]

        def seek():
            fence = commits.CommitFence(self._target.name, self, self)
            outcomes.append(fence._prove(SimpleNamespace(wait=self._kernel.sleep)))

        def is_lost():
            return seat.is_lost or self._cluster.seats[node.name] is not seat

        if not node.is_on or is_lost():
            return False
        group = self._kernel.start(Group(node, "fence"), seek, self._world.random.uniform(0.1, 0.3))
        while outcomes != [True] and not is_over() and not is_lost():
            self._kernel.sleep(0.2)
        self._kernel.end(group)
        return outcomes == [True] and not is_lost()

    def __call__(self, argv, **_):
        self._kernel.sleep(self._world.random.uniform(0.01, 0.05))
        if argv[0] == "cibadmin":
            return RunResult(0, documents.format_cib(self._world, self._node), "")
        request = Request.decode(" ".join(argv[-5:]).encode())
        return RunResult(0 if confirm(self._world, request) else 1, "", "")

    @property
    def members(self):
        return {documents.get_id(name) for name in self._cluster.list_ring(self._node)}

    def send(self, message):
        world, request = self._world, Request.decode(message)

        def answer(node):
            self._cluster.await_token()
            reply = request.encode_reply(is_confirmed=confirm(world, request))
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


def confirm(world, request):
    """Return True if the caller's node confirms."""
    node = getcurrent().node
    try:
        if obstacles := commit_fence.obstacles(XML(documents.format_cib(world, node))):
            raise StepError("; ".join(obstacles))
        refusal.confirm(node.create_server(), request)
    except (StepError, OSError) as declined:
        world.tell(node, f"declines: {declined}")
        return False
    return True


PATCHES = (
    (commits, "time", SimpleNamespace(monotonic=lambda: getcurrent().node.world.kernel.now)),
    (commits.cluster, "membership", documents.read_membership),
)
