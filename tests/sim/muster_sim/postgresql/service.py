"""A second service, which Pacemaker runs on one node at a time."""

from xml.etree.ElementTree import tostring

from muster_common.safety import fence_holds
from muster_sim.postgresql.kernel import Group, ViolationError
from muster_sim.supervised.clock import EPOCH

RUNS_TWICE = "the second service runs twice"


class Service:
    def __init__(self, world):
        self._world, self._kernel = world, world.kernel
        self.running = set()  # the nodes where it really runs
        self.holder = None  # the one where Pacemaker's history has it
        self.is_moving = False
        self.holds = {}  # the constraints, by the node that they wait for
        self._heard_at = 0.0  # when the DC's controller aborts its transition for the last one

    def hold(self, node, change):
        """Apply the fence agent's write, unless the node has no quorum."""
        world, cluster = self._world, self._world.cluster
        cluster.await_token()
        if cluster.get_own_seat(node).is_lost or not cluster.is_quorate:
            return False
        [found] = fence_holds.read(change).values()
        if not self.holds:
            self._heard_at = self._kernel.now + world.random.choice((0, 0.5, 5))
        text = self.holds[found.target] = tostring(change.find(".//rsc_ticket"), "unicode")
        world.tell(node, f"holds the service for {found.target}")
        world.counts["holds"] += 1
        self._kernel.later(0, lambda: self._release(found, text))
        return True

    def notify(self, node):
        """Let a node's controller read its messages. The DC is the first member."""
        if node.name == min(self._world.cluster.list_present()):
            self._heard_at = 0.0

    def _release(self, hold, text):
        """Do what muster-late-stop does: delete the hold, some time after a proof."""
        world, name = self._world, hold.target

        def has_proof():
            seat = world.cluster.seats[name]
            is_back = seat.is_service_probed and not (seat.is_lost or seat.is_unclean)
            is_off = world.fencer.stopped_at.get(name, -1) + EPOCH >= hold.since + 1
            return is_off or (is_back and name not in world.fencer.requests)

        self._kernel.wait(has_proof)
        self._kernel.sleep(world.random.choice((0.1, 2, 10)))
        if self.holds.get(name) == text:
            del self.holds[name]
            world.tell(None, f"the hold for {name} is released")

    def take_step(self):
        """Do the controller's next action for it. Return False if there is none."""
        cluster = self._world.cluster
        if self.holder is not None:
            if is_due := self.is_moving or cluster.seats[self.holder].is_leaving:
                self.is_moving = False
                self._execute(self.holder, is_start=False)
            return is_due
        names = [
            name for name in sorted(cluster.list_present()) if not cluster.seats[name].is_leaving
        ]
        is_held = self.holds and self._kernel.now >= self._heard_at
        if is_due := bool(names and not is_held):
            self._execute(self._world.random.choice(names), is_start=True)
        return is_due

    def probe(self, name):
        if name in self.running:
            self.holder = name

    def forget(self, name):
        """Erase a node's history."""
        if self.holder == name:
            self.holder = None

    def _execute(self, name, *, is_start):
        """A node that is lost meanwhile may have started it, and recorded nothing."""
        world, node = self._world, self._world.nodes[name]
        seat = world.cluster.seats[name]

        def perform():
            node.take_step()
            world.tell(node, f"the service {'starts' if is_start else 'stops'}")
            self.running.add(name) if is_start else self.running.discard(name)
            if len(self.running) > 1:
                raise ViolationError(f"{RUNS_TWICE}: on {' and '.join(sorted(self.running))}")
            node.take_step()
            world.cluster.await_token()
            if world.cluster.seats[name] is seat and not seat.is_lost:
                self.holder = name if is_start else None

        group = Group(node, "service")
        if node.is_on:
            seat.service_action = self._kernel.start(group, perform, 0.05)
        while (group.is_alive or not node.is_on) and world.cluster.seats[name] is seat:
            if seat.is_lost:
                return
            self._kernel.sleep(0.2)
