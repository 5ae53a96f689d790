"""Turns the exported primitives of muster's own agents back into units with `health`."""

import re
from collections.abc import Mapping
from dataclasses import replace

from muster_common.health import checks as health_checks
from muster_common.health.checks import CHECK_AGENT, SERVICE_AGENT
from muster_spec.cib.pcs import scalar
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Health, Resource, is_unit
from muster_spec.spec.sections.values import Options, Scalar
from muster_spec.tables.resources.services import (
    CHECK_SUFFIX,
    LONG_TIMEOUT,
    MONITOR,
    OPTIONS,
    RECOMMENDED_TIMEOUT,
    duration,
    expanded,
    is_wrapped,
    validate,
    with_long_timeout,
)


def collapsed(spec: Spec) -> tuple[Resource, ...]:
    """Return the entries that `expanded` turns into an export's primitives.

    A primitive that no entry would reproduce, such as one changed by hand, stays as it is.
    """
    primitives = {each.id: _with_interval(each) for each in spec.resource}
    positions = {name: index for index, name in enumerate(primitives)}
    references = repr(replace(spec, resource=()))
    found: dict[str, Resource] = {}
    for name, each in primitives.items():
        if name in found:  # a check that follows its resource
            continue
        entry, parts = each, [each]
        if each.agent == SERVICE_AGENT:
            entry = _with_own_timeouts(_as_unit(each), spec)
        elif is_unit(each.agent):
            entry = found[name] = replace(each, native_agent=is_wrapped(each, spec))
        check = primitives.get(f"{name}{CHECK_SUFFIX}")
        if check is not None and check.agent == CHECK_AGENT and check.id not in references:
            members = [
                one.id for one in spec.resource[positions[name] :] if one.group == each.group
            ]
            if not each.group or members[1:2] == [check.id]:
                entry, parts = replace(entry, health=_health(check)), [each, check]
        if not any(validate(entry, spec)) and _are_alike(expanded(entry, spec), _active(parts)):
            found |= {part.id: entry for part in parts}
    entries = (found.get(name, each) for name, each in primitives.items())
    return tuple(each for each, name in zip(entries, primitives, strict=True) if each.id == name)


def _active(primitives: list[Resource]) -> list[Resource]:
    """Return the primitives without the checks that are turned off."""
    found = []
    for each in primitives:
        if each.agent not in {SERVICE_AGENT, CHECK_AGENT} or _health(each) is not False:
            found.append(each)
        elif each.agent == SERVICE_AGENT:
            found.append(replace(each, options=_without(each.options, "health")))
    return found


def _with_interval(primitive: Resource) -> Resource:
    """Spell out the interval of 60 s, which an export omits as pcs's default."""
    monitor = primitive.operations.get("monitor")
    if primitive.agent not in {SERVICE_AGENT, CHECK_AGENT} or not isinstance(monitor, dict):
        return primitive
    operations = {**primitive.operations, "monitor": {"interval": "60s", **monitor}}
    return replace(primitive, operations=operations)


def _as_unit(primitive: Resource) -> Resource:
    options = primitive.options
    standard = "service" if "init_script" in options else "systemd"
    health, operations = _health(primitive), dict(primitive.operations)
    if isinstance(health, Health):
        if health.interval is not None:
            operations["monitor"] = _without(operations["monitor"], "interval")
            if operations["monitor"] == {"timeout": MONITOR["timeout"]}:
                del operations["monitor"]
        if health.start_timeout is not None and "start" in operations:
            operations["start"] = _without(operations["start"], "timeout")
    operations = {
        name: each for name, each in operations.items() if each or primitive.operations[name] == {}
    }
    agent = f"{standard}:{scalar(options.get('unit', ''))}"
    return replace(primitive, agent=agent, options={}, operations=operations, health=health)


def _with_own_timeouts(unit: Resource, spec: Spec) -> Resource:
    """Omit muster's timeouts, and spell out the agent's where muster would set others."""
    operations, health = dict(unit.operations), unit.health_check
    for action in with_long_timeout(replace(unit, operations={}), spec):
        if operations.get(action) == {"timeout": LONG_TIMEOUT}:
            del operations[action]
        elif action == "stop" or health is None or health.start_timeout is None:
            operations.setdefault(action, {"timeout": RECOMMENDED_TIMEOUT})
    return replace(unit, operations=operations)


def _health(primitive: Resource) -> str | Health | bool | None:
    options = primitive.options
    if "health" not in options:
        return None
    if health_checks.is_off(scalar(options["health"])):
        return False
    values = {key: scalar(options[option]) for key, option in OPTIONS.items() if option in options}
    monitor, start = (primitive.operations.get(name) for name in ("monitor", "start"))
    if isinstance(monitor, dict) and monitor["interval"] != MONITOR["interval"]:
        values["interval"] = scalar(monitor["interval"])
    if primitive.agent == CHECK_AGENT and isinstance(start, dict) and "timeout" in start:
        values["start_timeout"] = scalar(start["timeout"])
    check, failures = values.pop("check"), values.pop("failures", "")
    count = int(failures) if re.fullmatch("[1-9][0-9]{0,2}", failures) else None
    times = {key: duration(value) for key, value in values.items()}
    return Health(check, failures=count, **times) if times or count else check


def _without(operation: Options | tuple[Options, ...], name: str) -> Options:
    options = operation if isinstance(operation, dict) else {}
    return {key: value for key, value in options.items() if key != name}


def _are_alike(built: tuple[Resource, ...], exported: list[Resource]) -> bool:
    def normal(each: Resource) -> Resource:
        operations = dict(each.operations)
        if each.default_operations:  # an export omits what the agent recommends
            operations.setdefault("monitor", dict(MONITOR))
            for action in ("start", "stop"):
                operations.setdefault(action, {"timeout": RECOMMENDED_TIMEOUT})
        return replace(each, options=_texts(each.options), operations=operations)

    return list(map(normal, built)) == list(map(normal, exported))


def _texts(options: Mapping[str, Scalar]) -> Options:
    return {name: scalar(value) for name, value in options.items()}
