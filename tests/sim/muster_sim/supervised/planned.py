"""Planned work: models of the steps of musterd and the client, with the real table and marks."""

from contextlib import contextmanager
from xml.etree.ElementTree import fromstring

from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.model.scaling_group import Takeover
from muster_common.model.work_mark import LIFETIME
from muster_common.pacemaker import kill_request
from muster_common.pacemaker.attributes import DRILL_KILL, REBOOTS, TAKEOVER, UNDER_WAY
from muster_common.safety import activity, holds
from muster_common.safety.activity import Activity, Kind
from muster_common.safety.holds import Action
from muster_sim.supervised.cib import GROUPS

PATIENCE = 240.0  # seconds after which a step is given up


class Planner:
    """Each public method is a thread. `running` counts them."""

    def __init__(self, world, referee):
        self._world, self._referee, self._clock = world, referee, world.clock
        self._shown, self.running = (None, ()), 0

    def start(self, work, node):
        def run():
            self.running += 1
            try:
                getattr(self, work)(node)
            finally:
                self.running -= 1

        # A drill and an apply end with their node; the others are the cluster's.
        self._clock.spawn(run, owner=node if work in {"apply", "drill"} else None)

    def _allows(self, action, *ignore):
        world = self._world
        if not world.cib.dc or not world.nodes[world.cib.dc].responds:
            return False
        key = world.version, self._clock.now // 10  # marks expire
        if key != self._shown[0]:
            self._shown = key, activity.of_status(fromstring(world.status()))
        hung = world.nodes[world.cib.dc].host.report.current.hung_peers
        activities = (*self._shown[1], *(Activity(Kind.HANG, name) for name in hung))
        return holds.reason(action, activities, ignore=[node.name for node in ignore]) is None

    def _wait(self, condition):
        return self._clock.wait(condition, PATIENCE)

    def mark(self, work, node):
        if self._world.cib.members[node.name].state == "online":
            expires = f"{self._clock.wall + LIFETIME:.0f}"
            self._world.set_attribute(node.name, UNDER_WAY + work, expires)

    @contextmanager
    def _under_way(self, work, node):
        """Be under way, and keep the mark from expiring."""
        world, owner = self._world, object()

        def renew():
            while True:
                self.mark(work, node)
                self._clock.sleep(LIFETIME / 3)

        world.tell(f"the {work} begins on {node.name}")
        world.work[work] = node
        self._clock.spawn(renew, owner=owner)
        try:
            yield
        finally:
            self._clock.kill(owner)
            world.work.pop(work, None)
            world.set_attribute(node.name, UNDER_WAY + work, None)
            world.tell(f"the {work} ends")

    def _may_begin(self, work, action, node):
        is_online = node.responds and self._world.cib.members[node.name].state == "online"
        return is_online and work not in self._world.work and self._allows(action)

    def apply(self, node):
        if self._may_begin("apply", Action.APPLY, node):
            self._referee.begins("an apply", ["drill"])
            with self._under_way("apply", node):
                for _ in range(3):
                    self._clock.sleep(self._world.chance.uniform(5, 40))
                    self._world.changed(configuration=True)

    def drill(self, node):
        world = self._world
        if not self._may_begin("drill", Action.DRILL, node):
            return
        self._referee.begins("a drill", ["apply", "roll", "maintenance"])
        with self._under_way("drill", node):
            self._clock.sleep(10)
            if holder := world.server("web"):
                request = kill_request.format_request("site", self._clock.wall)
                world.set_attribute(holder.name, DRILL_KILL, request)
            self._clock.sleep(kill_request.VALID)
            victim = world.chance.choice(
                [each for each in world.nodes.values() if each is not node]
            )
            if self._allows(Action.FENCE_TEST) and victim.is_up:
                self._referee.begins("a fence test", ["maintenance"])
                self._referee.relies_on_peers("a drill", victim)
                world.power_off(victim)
                self._wait(lambda: world.is_ready(victim))

    def reboot(self, node):
        world = self._world

        def mark(stage):
            text = stage and RebootMark(stage, int(self._clock.wall), "root").text
            world.set_attribute(node.name, REBOOTS, text, permanent=True)

        members = world.cib.members.values()
        if any(REBOOTS in each.permanent for each in members) or not self._allows(
            Action.REQUEST_REBOOT
        ):
            return
        mark(Stage.ASKED)
        if self._wait(lambda: self._allows(Action.DRAIN, node) and self._has_successor(node)):
            self._referee.begins("a drain", ["apply", "drill"])
            self._referee.relies_on_peers("a drain", node)
            world.tell(f"{node.name} is drained")
            mark(Stage.DRAINED)
            world.set_attribute(node.name, "standby", "on", permanent=True)
            self._clock.sleep(world.chance.uniform(5, 40))
            if self._wait(lambda: self._is_empty(node) and self._allows(Action.REBOOT, node)):
                mark(Stage.REBOOTING)
                self._shut_down("a reboot", node)
            world.set_attribute(node.name, "standby", None, permanent=True)
        mark(None)

    def roll(self, node):
        """Move the services off a node, and replace it; the new instance gets the same name."""
        world = self._world
        runner = next(each for each in world.nodes.values() if each is not node)
        if not self._may_begin("roll", Action.ROLL, runner):
            return
        self._referee.begins("a roll", ["apply", "drill"])
        with self._under_way("roll", runner):
            self._clock.sleep(world.chance.uniform(5, 40))
            if not self._wait(lambda: self._allows(Action.TAKE_OVER) and self._has_successor(node)):
                return
            self._referee.begins("a takeover", ["apply", "drill", "maintenance"])
            self._referee.relies_on_peers("a takeover", node)
            world.tell(f"the roll takes over from {node.name}")
            world.set_attribute(runner.name, TAKEOVER, Takeover.BEGUN, permanent=True)
            for group in GROUPS:
                world.set_location(f"takeover-{group}", group, node.name, "-INFINITY")
            self._clock.sleep(world.chance.uniform(10, 60))
            for group in GROUPS:
                world.set_location(f"takeover-{group}", group, node.name, None)
            world.set_attribute(runner.name, TAKEOVER, None, permanent=True)
            if self._wait(lambda: self._is_empty(node) and self._allows(Action.DEPART, node)):
                self._shut_down("a roll", node)

    def _has_successor(self, node):
        members = self._world.cib.members.items()
        return any(
            n != node.name and m.state == "online" and not m.is_on_standby for n, m in members
        )

    def _is_empty(self, node):
        return node.responds and not node.running and self._world.is_idle

    def _shut_down(self, work, node):
        world = self._world
        self._referee.begins(work, ["apply"])
        self._referee.relies_on_peers(work, node)
        world.power_off(node, is_clean=True)
        self._wait(lambda: world.cib.members[node.name].state == "online")
