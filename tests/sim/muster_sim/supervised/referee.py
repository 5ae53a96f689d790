"""The invariants. They read the world, and never the table of holds or a supervisor's state.

Nobody can know of a change at once, so a condition counts only when it has lasted.
"""

from contextlib import contextmanager
from copy import deepcopy
from math import inf

from muster_sim.supervised import cib as model
from muster_sim.supervised.cib import GROUP_OF, GROUPS

# The seconds after which a condition is known:
SHOWN = 3.0  # to whoever asks Pacemaker before acting
OBSERVED = 15.0  # to a working supervisor, from its next turn
ANNOUNCED = 45.0  # to a hung node, from its peers; and a hang to the peers
PROBED = 40.0  # from the peers' probes of an address
LONGEST_TURN = 45.0


class Referee:
    """`problem` is the first violation."""

    def __init__(self, world):
        self._world, self._clock = world, world.clock
        self._spans = {}  # condition -> when it began, and when it last held
        self._sampled, self._current = -inf, set()
        self.problem = ""
        world.clock.spawn(self._watch)

    def require(self, holds, problem):
        if not holds and not self.problem:
            self.problem = problem
            self._world.tell(f"VIOLATION: {problem}")

    def _conditions(self):
        world = self._world
        if world.cib.maintenance:
            yield "maintenance"
        yield from world.work
        servers = {group: world.server(group) for group in GROUPS}
        yield from (("works", group) for group, node in servers.items() if node)
        voters = set(world.ring())
        able = set(filter(world.could_serve, voters))
        for node in world.nodes.values():
            conditions = {
                "hung": node.hang,
                "stalled": node.stalled,
                "root stalled": "/" in node.stalled,
                "hides the address": node.hides_address,
                "down": not node.in_ring,
                "serves": node in servers.values(),
                "has no successor": able <= {node},
                "has the last vote": world.quorum == len(voters) > 1 and node in voters,
            }
            yield from ((name, node) for name, holds in conditions.items() if holds)

    def _sample(self):
        now = self._clock.now
        self._current = set(self._conditions())
        for condition in self._current:
            began, held = self._spans.get(condition, (now, None))
            self._spans[condition] = began if held == self._sampled else now, now
        self._sampled = now

    def _watch(self):
        while True:
            self._sample()
            for resource in GROUP_OF:
                nodes = sum(resource in node.running for node in self._world.nodes.values())
                self.require(nodes <= 1, f"{resource} runs twice")
            self._clock.sleep(1.0)

    def was(self, condition, seconds, ago=0.0):
        """Return True if a condition has held for so long, until now or until so long ago."""
        self._sample()
        began, held = self._spans.get(condition, (inf, -inf))
        return (
            condition in self._current or held > self._sampled - ago
        ) and held - began >= seconds

    def _hung(self):
        """Return the nodes whose hang the peers know of. Only the node itself can tell them."""
        return [
            node
            for node in self._world.nodes.values()
            if self.was(("hung", node), ANNOUNCED)
            and not self.was(("root stalled", node), 0, ANNOUNCED)
        ]

    def _steps(self):
        """Return Pacemaker's next actions, whose probes find what really runs."""
        world, cib = self._world, deepcopy(self._world.cib)
        probes = model.probes(cib)
        for each in probes:
            rc = model.OK if each.resource in world.nodes[each.node].running else model.NOT_RUNNING
            model.record(cib, each, rc, 2 * model.INFINITY, self._clock.wall)
        return {*probes, *model.plan(cib, self._clock.wall)}

    # --- the supervisor's actions ---

    @contextmanager
    def change(self, what, *, is_renewal=False, returning=""):
        """Judge a change of the CIB by the actions that it adds to Pacemaker's plan.

        A node that is `returning` gets back what its owner prefers there, as after any boot.
        """
        self._world.tell(what)
        before = self._steps()
        yield
        self.require(is_renewal or not self.was("maintenance", SHOWN), f"in maintenance, {what}")
        for step in sorted(self._steps() - before, key=str):
            node = self._world.nodes[step.node]
            group = GROUP_OF.get(step.resource)
            is_preferred = step.node != returning and any(
                name == returning and score > 0
                for _, name, score in self._world.cib.scores(group, self._clock.wall)
            )
            if step.action == "stop" and self.was(("works", group), PROBED) and not is_preferred:
                self.require(False, f"a working service is stopped, because {what}")
            if node in self._hung() and self.was(("serves", node), ANNOUNCED):
                self.require(False, f"a hung node that serves gets an action, because {what}")

    def signals_pacemaker(self, node, *, is_restart):
        self.require(
            self.was(("hung", node), 0, 2), f"a signal for a working Pacemaker: {node.name}"
        )
        # A node without a working peer has nobody to learn from.
        has_peer = any(
            not any(self.was((state, peer), 0, ANNOUNCED) for state in ("hung", "down", "stalled"))
            for peer in self._world.nodes.values()
        )
        if has_peer:
            self.require(not self.was("maintenance", ANNOUNCED), "a restart in maintenance")
        if is_restart and self.was(("serves", node), ANNOUNCED):
            is_alone = self.was(("has no successor", node), ANNOUNCED)
            self.require(not is_alone, f"{node.name} serves, and is restarted without a successor")
        if is_restart and any(self.was(("works", group), ANNOUNCED) for group in GROUPS):
            costs_quorum = self.was(("has the last vote", node), OBSERVED)
            self.require(not costs_quorum, f"the restart of {node.name} can cost quorum")

    def reboots(self, node):
        self.require(node.ended == "fenced", f"{node.name} is rebooted without a fence")

    def starts_stack(self, node):
        self.require(node.ended != "fenced", f"{node.name} rejoins after its fence without a boot")
        self.require(not node.lacks_memory, f"{node.name} starts without shared memory")

    def gives_up(self, node):
        self.require(
            self.was(("stalled", node), 20, 6), f"{node.name} gives up after a short stall"
        )
        self.require(not self.was("maintenance", OBSERVED), f"{node.name} gives up in maintenance")
        is_alone = node.running and self.was(("has no successor", node), ANNOUNCED)
        self.require(not is_alone, f"{node.name} gives up without a successor")
        costs_quorum = self.was(("has the last vote", node), OBSERVED)
        self.require(not costs_quorum, f"{node.name} gives up the last vote")

    def drill_kills(self, node, resource):
        self._world.tell(f"{node.name} kills {resource} for the drill")
        self.require(not self.was("maintenance", SHOWN), "a drill kills in maintenance")
        self.require(not self._hung(), "a drill kills beside a hung node")

    def probes(self, node, previous):
        if previous is not None and self._clock.now - previous > LONGEST_TURN:
            is_excused = self.was(("root stalled", node), 0, self._clock.now - previous)
            self.require(is_excused, f"the probes of {node.name} were delayed")

    # --- planned work ---

    def begins(self, work, excluded):
        """Judge a step of planned work that must not overlap with some others."""
        for other in excluded:
            self.require(not self.was(other, SHOWN), f"{work} overlaps with the {other}")

    def relies_on_peers(self, work, node):
        """Judge a step that takes a node's services or its vote away."""
        for other in self._world.nodes.values():
            if other is not node:
                is_down, is_hung = self.was(("down", other), OBSERVED), other in self._hung()
                self.require(not is_down, f"{work} goes on while {other.name} is down")
                self.require(not is_hung, f"{work} goes on while {other.name} hangs")
