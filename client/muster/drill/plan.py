"""Decides the steps of a drill. The node that runs it is never killed or crashed."""

import hashlib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from xml.etree.ElementTree import Element

from muster.cluster.trusted import NOTHING, Trusted
from muster.drill import elsewhere, health, services
from muster.drill.services import Probe, Service
from muster.errors import ClientError
from muster_common.health import commands as health_commands
from muster_common.health.checks import COMMAND, TCP, Target
from muster_common.messages import drill as messages
from muster_common.messages.message import Problem, Problems
from muster_common.model.cluster import ClusterState
from muster_common.pacemaker.data_request import Store, stores
from muster_common.pacemaker.failure_options import Configuration

_RESTARTS = {"restart", "restart-container", "demote"}  # values of on-fail


class Action(StrEnum):
    """What a step does. The last two are moves that only serve the drill, and are not judged."""

    MOVE = "move"
    KILL = "kill"
    CRASH = "crash"
    PREPARE = "prepare"
    RESTORE = "restore"


TESTS = (Action.MOVE, Action.KILL, Action.CRASH)


@dataclass(frozen=True)
class Step:
    """One step.

    Attributes:
        resource: what is moved or killed.
        node: the destination of a move, or where the fault happens.
        skipped: why the step does not apply to this cluster.
    """

    action: Action
    resource: Trusted = NOTHING
    node: Trusted = NOTHING
    skipped: Problem | None = None


@dataclass(frozen=True)
class Request:
    """The user's options.

    Attributes:
        service: any id of its resources; "" for the first service.
        actions: empty for all that apply.
        target: the longest acceptable outage, in seconds.
        probe: a health check; "" for the service's own.
    """

    service: str = ""
    actions: tuple[Action, ...] = ()
    target: float | None = None
    probe: str = ""


@dataclass(frozen=True)
class Facts:
    """The cluster before the drill.

    Attributes:
        node: the one that runs the drill.
        addresses: of all nodes.
        balancers: port -> the DNS name of its load balancer.
        detection: seconds until Corosync notices the loss of a node.
    """

    cluster: str
    node: str
    state: ClusterState
    cib: Element
    addresses: Sequence[str]
    balancers: Mapping[int, str]
    detection: float


@dataclass(frozen=True)
class Plan:
    """A drill.

    Attributes:
        node: the one that runs it, and the client.
        service: "" if the cluster has none.
        leaders: of all services; to restore the placement, these move first.
        noticing: seconds that a monitor may need to notice the kill.
        stores: where the service keeps data that moves with it.
        primitives: the ids of the service's.
    """

    cluster: str
    node: str
    service: Trusted
    probe: Probe
    target: float | None
    steps: tuple[Step, ...]
    notes: Problems
    before: health.Snapshot
    leaders: tuple[Trusted, ...] = ()
    noticing: float = 0.0
    stores: tuple[Store, ...] = ()
    primitives: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        """A digest of what the user confirms."""
        steps = [(step.action, step.resource, step.node) for step in self.steps]
        confirmed = (self.node, steps, sorted(self.before.placement.items()))
        return hashlib.sha256(repr(confirmed).encode()).hexdigest()[:12]


def refusal(*problems: Problem) -> ClientError:
    """Return the error of a drill that does not begin."""
    why = "; ".join(dict.fromkeys(problem.sentence for problem in problems))
    what = f"the drill has not begun, and nothing was changed ({problems[0].code})"
    return ClientError(what, why=why, fix=problems[0].fix)


def choose_service(facts: Facts, request: Request) -> Service | None:
    """Return the service to test, None if there is none. Raises ClientError."""
    if facts.node not in facts.state.online:
        raise refusal(messages.DRILL_ON_REMOTE(node=facts.node))
    found = services.find(facts.cib, facts.state)
    named = [one for one in found if not request.service or request.service in one.ids]
    if request.service and not named:
        known = ", ".join(one.name for one in found) or "none"
        raise refusal(messages.DRILL_SERVICE_UNKNOWN(name=request.service, services=known))
    return named[0] if named else None


def destinations(facts: Facts, service: Service) -> list[Trusted]:
    """Return the nodes to try for the move: other members first, and this node last."""
    holder = services.locate(facts.state)[service.name]
    nodes = (node for node in facts.state.nodes if node.name != holder)
    ranked = sorted(nodes, key=lambda node: (node.name == facts.node, node.is_remote, node.name))
    return [Trusted(node.name) for node in ranked]


def make(facts: Facts, request: Request, service: Service | None, to: Trusted | Problem) -> Plan:
    """Return the plan; `to` is a node to which the service can move, or why there is none.

    Raises:
        ClientError: a requested step does not apply, none does, or the target cannot be judged.
    """
    wanted = request.actions or TESTS
    possible = _of_service(facts, service, to, wanted) if service else _without_service(facts)
    steps = tuple(step for step in possible if step.action in wanted)
    skipped = [step.skipped for step in steps if step.skipped]
    if skipped and (request.actions or len(skipped) == len(steps)):
        raise refusal(*skipped)
    probe = Probe()
    if request.probe:
        probe = Probe(Target(request.probe).kind, (request.probe,))
    elif service is not None:
        probe = services.default_probe(service, facts.balancers, facts.addresses)
    is_blind = probe.kind == services.ADDRESS and not (service and service.is_only_address)
    if request.target is not None and (is_blind or probe.kind == services.NONE):
        raise refusal(messages.DRILL_UNMEASURABLE())
    killed = next((step.resource for step in steps if step.action is Action.KILL), NOTHING)
    plan = Plan(
        cluster=facts.cluster,
        node=facts.node,
        service=service.name if service else NOTHING,
        probe=probe,
        target=request.target,
        steps=steps,
        notes=(),
        before=health.snapshot(facts.state, facts.cib),
        leaders=tuple(one.name for one in services.find(facts.cib, facts.state)),
        noticing=Configuration(facts.cib).monitor_cycle(killed),
        stores=tuple(one for one in stores(facts.cib) if service and one.resource in service.ids),
        primitives=tuple(each.get("id", "") for each in service.primitives) if service else (),
    )
    return replace(plan, notes=tuple(_notes(plan, facts)))


def _without_service(facts: Facts) -> Iterator[Step]:
    yield Step(Action.MOVE, skipped=messages.DRILL_NO_SERVICE())
    yield Step(Action.KILL, skipped=messages.DRILL_NO_SERVICE())
    others = sorted(set(facts.state.online) - {facts.node})
    if others:
        yield Step(Action.CRASH, node=Trusted(others[0]))
    else:
        yield Step(Action.CRASH, skipped=messages.DRILL_NO_OTHER_NODE())


def _of_service(
    facts: Facts, service: Service, to: Trusted | Problem, wanted: Sequence[Action]
) -> Iterator[Step]:
    holder = services.locate(facts.state)[service.name]
    if isinstance(to, Problem):
        yield Step(Action.MOVE, service.name, skipped=to)
        places = [holder]
    else:
        yield Step(Action.MOVE, service.name, to)
        places = [to, holder] if Action.MOVE in wanted else [holder, to]
    victim = next((node for node in places if node != facts.node), NOTHING)
    if not victim:
        problem = messages.DRILL_OWN_NODE(service=service.name)
        yield from (Step(action, skipped=problem) for action in (Action.KILL, Action.CRASH))
        return
    resource, options = services.to_kill(service, facts.cib), Configuration(facts.cib)
    if not resource or facts.state.node(victim).is_remote:  # which has no supervisor
        yield Step(Action.KILL, skipped=messages.DRILL_PROCESSES_UNKNOWN(service=service.name))
    elif not options.is_monitored(resource) or options.on_failed_monitor(resource) - _RESTARTS:
        yield Step(Action.KILL, skipped=messages.DRILL_NO_RESTART(resource=resource))
    else:
        yield Step(Action.KILL, resource, victim)
    yield Step(Action.CRASH, service.name, victim)


def _notes(plan: Plan, facts: Facts) -> Iterator[Problem]:
    if errors := elsewhere.find_errors(facts.state.local_data, plan.primitives):
        yield messages.DRILL_WILL_FAIL(why=errors[0].what)
    if plan.probe.kind == services.NONE:
        yield messages.DRILL_NO_CLIENT()
    elif any(step.action is Action.CRASH and not step.skipped for step in plan.steps):
        yield messages.DRILL_CRASH_ANNOUNCED(seconds=f"{facts.detection:.1f}")
    if plan.probe.kind == services.ADDRESS:
        yield messages.DRILL_ONLY_ADDRESS()
    if plan.probe.kind == COMMAND:
        for why in health_commands.warnings(plan.probe.targets[0]):
            yield messages.DRILL_PROBE_UNRELIABLE(why=why)
    if plan.probe.kind == TCP:
        yield messages.DRILL_ONLY_CONNECTS()
    if others := [name for name in plan.leaders if name != plan.service]:
        yield messages.DRILL_OTHER_SERVICES(services=", ".join(others))
