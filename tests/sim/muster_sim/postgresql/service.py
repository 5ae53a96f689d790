"""A second service, which Pacemaker runs on one node at a time."""

from muster_sim.postgresql.kernel import Group, ViolationError

RUNS_TWICE = "the second service runs twice"


class Service:
    def __init__(self, world):
        self._world, self._kernel = world, world.kernel
        self.running = set()  # the nodes where it really runs
        self.holder = None  # the one where Pacemaker's history has it
        self.is_moving = False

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
        if names:
            self._execute(self._world.random.choice(names), is_start=True)
        return bool(names)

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
