"""What the modelled Pacemaker knows, and what its scheduler makes of it.

The scheduler has stickiness, preferences, bans, standby, fail counts, quorum, fencing and the
cluster's maintenance mode. It has no clones. tests/lab/scheduler runs the real one.
"""

from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import NamedTuple

from muster_common.pacemaker.transition import Action

GROUPS = {"web": ("vip", "site"), "data": ("db",)}  # a member needs the one before it
GROUP_OF = {member: group for group, members in GROUPS.items() for member in members}
THRESHOLD, INFINITY, STICKINESS = 3, 1_000_000, 100
MONITOR = 10_000  # milliseconds
OK, ERROR, NOT_RUNNING = 0, 1, 7


class Operation(NamedTuple):
    task: str
    interval: int
    call: int
    rc: int
    at: int


@dataclass
class History:
    """A resource on a node: its last start, stop or probe, and its last failure."""

    last: Operation | None = None
    failure: Operation | None = None
    pending: str = ""

    @property
    def is_failed(self):
        return bool(self.failure) and (not self.last or self.failure.call >= self.last.call)

    @property
    def is_active(self):
        last = self.last
        return self.is_failed or bool(last and last.task != "stop" and last.rc != NOT_RUNNING)


@dataclass
class Member:
    """`state` is online, offline, unclean, pending or shutdown."""

    state: str = "offline"
    permanent: dict = field(default_factory=dict)
    transient: dict = field(default_factory=dict)
    histories: dict = field(default_factory=dict)

    @property
    def is_on_standby(self):
        return "on" in {self.permanent.get("standby"), self.transient.get("standby")}

    def fail_count(self, resource):
        prefix = f"fail-count-{resource}#"
        return sum(int(value) for name, value in self.transient.items() if name.startswith(prefix))


@dataclass
class Cib:
    members: dict
    constraints: list = field(default_factory=list)  # of elements
    dc: str = ""
    quorate: bool = True
    maintenance: bool = False
    failure_timeout: int = 0  # of db, in seconds
    epoch: int = 1

    def active(self, resource):
        found = ((name, member.histories.get(resource)) for name, member in self.members.items())
        return [name for name, history in found if history and history.is_active]

    def scores(self, group, wall):
        """Yield the id, the node and the score of each location constraint in force."""
        for each in self.constraints:
            if each.get("rsc") != group:
                continue
            if each.get("node"):
                score = each.get("score").replace("INFINITY", str(INFINITY))
                yield each.get("id"), each.get("node"), int(score)
                continue
            now = datetime.fromtimestamp(wall, UTC).strftime("%Y-%m-%d %H:%M:%SZ")
            if now < each.find("rule/date_expression").get("end"):
                allowed = {term.get("value") for term in each.iter("expression")}
                yield from (
                    (each.get("id"), n, -INFINITY) for n in self.members if n not in allowed
                )


def placement(cib, wall):
    """Return resource -> the node on which it should run, "" for none."""
    found = {}
    for group, resources in GROUPS.items():
        scores = {
            name: sum(STICKINESS for each in resources if name in cib.active(each))
            for name, member in cib.members.items()
            if member.state == "online" and not member.is_on_standby and cib.quorate
        }
        for _, node, score in cib.scores(group, wall):
            if node in scores:
                scores[node] += score

        def startable(node, resources=resources):
            counts = (cib.members[node].fail_count(each) for each in resources)
            return next((at for at, n in enumerate(counts) if n >= THRESHOLD), len(resources))

        nodes = (name for name, score in scores.items() if score >= 0)
        best = max(nodes, key=lambda name: (startable(name), scores[name]), default="")
        count = startable(best) if best else 0
        found |= {each: best if at < count else "" for at, each in enumerate(resources)}
    return found


def plan(cib, wall):
    """Return the fences, stops and starts of the next transition, in their order."""
    if cib.maintenance:
        return []
    unclean = [name for name, member in cib.members.items() if member.state == "unclean"]
    fences = [Action("fence", "", name) for name in unclean if cib.quorate]
    wanted, stops, starts = placement(cib, wall), [], []
    for resources in GROUPS.values():
        is_restarted = False
        for each in resources:
            active, target = cib.active(each), wanted[each]
            is_sound = active == [target] and not cib.members[target].histories[each].is_failed
            is_restarted |= not is_sound
            if is_restarted:
                stoppable = (node for node in active if cib.quorate or node not in unclean)
                stops[:0] = [Action("stop", each, node) for node in stoppable]
                starts += [Action("start", each, target)] if target else []
    return [*fences, *stops, *starts]


def probes(cib):
    """Return the probes that are due, which come before any other action."""
    return [
        Action("monitor", resource, name)
        for name, member in cib.members.items()
        for resource in GROUP_OF
        if member.state == "online" and resource not in member.histories
    ]


def record(cib, action, rc, call, wall):
    """Enter the result of an action, or with the task "recurring" that of a failed monitor."""
    member = cib.members[action.node]
    if action.action == "fence":
        member.state, member.transient, member.histories = "offline", {}, {}
        return
    history = member.histories.setdefault(action.resource, History())
    task, interval = ("monitor", MONITOR) if action.action == "recurring" else (action.action, 0)
    operation, history.pending = Operation(task, interval, call, rc, int(wall)), ""
    if not interval:
        history.last = operation
    if rc != OK and action.action != "monitor":
        history.failure, key = operation, f"{action.resource}#{task}_{interval}"
        count = int(member.transient.get(f"fail-count-{key}", 0)) + 1 if interval else INFINITY
        member.transient |= {f"fail-count-{key}": str(count), f"last-failure-{key}": f"{wall:.0f}"}


def forget(member, resource):
    """Remove a resource's fail counts."""
    prefixes = (f"fail-count-{resource}#", f"last-failure-{resource}#")
    member.transient = {k: v for k, v in member.transient.items() if not k.startswith(prefixes)}
