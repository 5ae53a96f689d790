"""Has the PostgreSQL agent try a plan's options, and adds what it will do to the plan's effects.

Pacemaker predicts only a reload: the agent restarts the servers itself (ADR 71). The trial runs as
user postgres, so it is available to root's client, and not in the helper's sandbox.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import Executor, Future
from dataclasses import dataclass, replace
from typing import Any
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.host.runner import require_success
from muster_common.messages.cluster.running import COMMAND_FAILED
from muster_common.messages.stores import postgresql_settings as messages
from muster_common.model.config_diff import Comparison
from muster_common.pacemaker import cib_reader, cluster_state
from muster_common.pacemaker.attributes import SETTINGS_CONSENT
from muster_common.pacemaker.transition import Action
from muster_common.postgresql import options as postgresql_options
from muster_helper.checks.guards import refuse
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster.agent_metadata import OCF
from muster_helper.maintenance import database_port
from muster_helper.system.node import Host
from muster_spec.cib.pcs import scalar
from muster_spec.spec.schema import Spec

_TRIED = {"settings", "archive", "extensions", "port"}
_TIMEOUT = 240.0  # seconds; typically 2


@dataclass(frozen=True)
class _Instances:
    primary: Sequence[str]
    standbys: Sequence[str]


class Trials:
    """Runs each trial once, in a thread. One takes as long as the comparison that calls for it."""

    def __init__(self, host: Host, pool: Executor) -> None:
        self._host, self._pool = host, pool
        self._begun: dict[str, Future[dict[str, Any]]] = {}

    def anticipate(self, cib: Element, spec: Spec) -> None:
        """Begin the trials that a plan will probably need. An unused result is dropped."""
        for resource in (each for each in spec.resource if each.agent == postgresql_options.AGENT):
            former = read_options(cib, resource.id)
            given = {name: scalar(value) for name, value in resource.options.items()}
            expected = {
                name: given.get(name, "")
                for name in postgresql_options.NAMES
                if given.get(name, "") != former.get(name, "")
                if name in given or name in _TRIED  # muster itself sets some of the others
            }
            if expected.keys() & _TRIED:
                self.begin(resource.id, former, former | expected)

    def begin(
        self, resource: str, former: Mapping[str, str], wanted: Mapping[str, str]
    ) -> Future[dict[str, Any]]:
        """Return the trial of exactly these options."""
        fields = {"resource": resource, "former": former, "wanted": wanted}
        request = json.dumps(fields, sort_keys=True)
        if request not in self._begun:
            self._begun[request] = self._pool.submit(_ask_agent, self._host, request)
        return self._begun[request]


def with_trials(
    found: Snapshot, spec: Spec, plan: Comparison, trials: Trials
) -> tuple[Comparison, dict[str, str]]:
    """Return the plan with the agent's effects, and the attributes by which `apply` allows them.

    Args:
        found: the running cluster.
        spec: the wanted one.
        plan: the comparison of both.
        trials: runs them.

    Raises:
        HelperError: PostgreSQL would refuse the options, or its new port is closed.
    """
    consents = {}
    for resource in (each for each in spec.resource if each.agent == postgresql_options.AGENT):
        instances = _instances(found, resource.id)
        former, planned = read_options(found.cib, resource.id), _planned(plan, resource.id)
        if not planned.keys() & _TRIED:
            continue
        result = trials.begin(resource.id, former, former | planned).result()
        if why := result.get("refused"):
            refuse(messages.PLAN_SETTINGS_REFUSED(resource=resource.id, why=why))
        if why := result.get("port_refused"):
            refuse(messages.PLAN_PORT_UNLABELLED(resource=resource.id, why=why))
        if ports := result.get("ports") if instances.primary or instances.standbys else None:
            plan = _check_port(found, spec, resource.id, ports, plan)
        if why := result.get("unchecked"):
            plan = replace(plan, effects_unknown=f"the settings could not be tried: {why}")
            continue
        effects = [*_effects(resource.id, result, instances)]
        plan = replace(plan, effects=_merged(plan.effects, resource.id, effects))
        if result["restart"] and len(instances.standbys) == 1:
            consents[SETTINGS_CONSENT + resource.id] = result["fingerprint"]
    return plan, consents


def _check_port(
    found: Snapshot, spec: Spec, resource: str, ports: Sequence[int], plan: Comparison
) -> Comparison:
    """Refuse a change between these two ports, or say in the plan what stays unknown."""
    try:
        obstacle = next(database_port.find_obstacles(found, spec, resource, *ports), None)
    except HelperError as unanswered:
        why = f"{resource} restarts on all nodes, and its new port may be closed: {unanswered}"
        return replace(plan, effects_unknown=why)
    if obstacle is not None:
        refuse(obstacle)
    return plan


def _merged(
    predicted: Sequence[Action], resource: str, effects: Sequence[Action]
) -> tuple[Action, ...]:
    """Return the agent's effects in place of Pacemaker's reloads.

    Pacemaker itself restarts an instance for a new port, and one that was started by an agent
    without reloadable options.
    """
    own = [each for each in predicted if each.resource == resource]
    restarted = {each.node for each in own if each.action != "reload"}
    effects = [each for each in effects if each.node not in restarted]
    replaced = [each for each in own if effects and each.action == "reload"]
    return (*(each for each in predicted if each not in replaced), *effects)


def _planned(plan: Comparison, resource: str) -> dict[str, str]:
    """Return the options that the plan's commands set or remove."""
    heads = {("resource", "create", resource), ("resource", "update", resource)}
    words = (word for each in plan.commands if each.argv[:3] in heads for word in each.argv[3:])
    pairs = (word.partition("=") for word in words)
    return {name: value for name, _, value in pairs if name in postgresql_options.NAMES}


def _instances(found: Snapshot, resource: str) -> _Instances:
    cluster = cluster_state.read(found.cluster)
    every = cluster.resources if cluster is not None else ()
    running = [each for each in every if each.id.partition(":")[0] == resource and each.node]
    return _Instances(
        [each.node for each in running if each.role == "Promoted"],
        sorted(each.node for each in running if each.role != "Promoted"),
    )


def read_options(cib: Element, resource: str) -> dict[str, str]:
    """Return a resource's options as the CIB has them."""
    path = f"configuration/resources//primitive[@id='{resource}']/instance_attributes"
    return cib_reader.pairs(cib, path)


def _ask_agent(host: Host, request: str) -> dict[str, Any]:
    agent = host.paths.below(f"{OCF}/resource.d/muster/postgresql")
    ran = host.run([str(agent), "preview"], timeout=_TIMEOUT, stdin=request.encode())
    return dict(json.loads(require_success(ran, COMMAND_FAILED(command=f"{agent} preview")).out))


def _effects(resource: str, result: Mapping[str, Any], instances: _Instances) -> Iterator[Action]:
    if reloaded := ", ".join(result["reload"]):
        for node in sorted((*instances.primary, *instances.standbys)):
            yield Action("reload", resource, node, why=reloaded)
    if not (names := ", ".join(result["restart"])):
        return
    in_turn = messages.EFFECT_PAUSE if len(instances.standbys) == 1 else messages.EFFECT_IN_TURN
    for node in instances.standbys:
        yield Action("restart", resource, node, why=in_turn(names=names).what)
    for node in instances.primary:
        if result["lowers"]:
            yield Action("restart", resource, node, why=messages.EFFECT_IN_PLACE(names=names).what)
        else:
            yield Action("demote", resource, node, why=messages.EFFECT_SWITCHOVER(names=names).what)
