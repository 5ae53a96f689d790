"""muster's own agents run systemd units and health checks (ADR 50).

A unit becomes one `ocf:muster:service` with its check. Any other resource keeps its agent, and its
check becomes `ID-health`, whose failures Pacemaker counts for the resource in `container`.
"""

import re
from collections.abc import Iterator
from dataclasses import replace

from muster_common.health import checks as health_checks
from muster_common.health.checks import CHECK_AGENT, SERVICE_AGENT, Target
from muster_common.messages import services as messages
from muster_common.messages.message import Problem
from muster_common.model.config_diff import Owner, Part, Place
from muster_common.redaction import names_secret
from muster_common.text import durations
from muster_spec.cib.pcs import scalar
from muster_spec.spec import agent_sets
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Health, Resource, is_unit
from muster_spec.spec.sections.values import Options, Scalar
from muster_spec.tables.checks import at
from muster_spec.tables.sides import Configuration, Sides

LONG_TIMEOUT = f"{health_checks.UNIT_TIMEOUT}s"
RECOMMENDED_TIMEOUT = f"{health_checks.START_TIMEOUT}s"  # in the agents' metadata
CHECK_SUFFIX = "-health"
# Keys of the spec that decide which agent runs a unit.
INPUTS = frozenset(
    {agent_sets.KEY, "resource", "resource-defaults-set", "resource-op-defaults-set"}
)
MONITOR: Options = {"interval": f"{health_checks.INTERVAL}s", "timeout": "100s"}
_MARGIN = 5  # seconds that the agent needs beyond a check's timeout
# Keys of `Health` that are durations -> their least and greatest seconds.
_DURATIONS = {
    "interval": (1, 3_600),
    "timeout": (0.1, 90),
    "start_timeout": (10, 86_400),
    "kill_after": (0.1, 86_400),
}
# Keys of `Health` -> the agents' options.
OPTIONS = {
    "check": "health",
    "timeout": "health_timeout",
    "failures": "health_failures",
    "start_timeout": "start_timeout",
    "kill_after": "kill_after",
}
# Their monitors see a process, not whether it answers.
_SHALLOW = re.compile(r"(?:systemd|service|lsb):.+|(?:ocf:heartbeat:)?(?:anything|nginx)")
_NO_PROCESS = (".mount", ".timer", ".path")


def is_wrapped(resource: Resource, spec: Spec) -> bool:
    """Return True if muster's agent runs the resource's unit."""
    return (
        spec.agent_set > agent_sets.NATIVE_UNITS
        and is_unit(resource.agent)
        and not (resource.native_agent or resource.bundle or "status" in resource.operations)
        and not _has_rule_on_units(spec)
    )


def _has_rule_on_units(spec: Spec) -> bool:
    """Return True if a set of defaults selects units by their agent, and would miss muster's."""
    sets = (*spec.resource_defaults_set, *spec.resource_op_defaults_set)
    agents = (name for each in sets for name in re.findall(r"\bresource\s+(\S*:\S*)", each.rule))
    units = {each.agent.partition(":")[2] for each in spec.resource} if sets else set()
    return any(is_unit(name) or name.removeprefix("::") in units for name in agents)


def check_ids(spec: Spec) -> Iterator[tuple[str, str]]:
    """Yield the spec key and the id of each check that is a resource of its own."""
    for index, each in enumerate(spec.resource):
        if each.health_check is not None and not is_wrapped(each, spec):
            yield f"resource.{index}.health", f"{each.id}{CHECK_SUFFIX}"


def unchecked(spec: Spec) -> Iterator[tuple[int, Resource]]:
    """Yield the services that could freeze unnoticed, each with its index."""
    for index, each in enumerate(spec.resource):
        is_deep = any("OCF_CHECK_LEVEL" in options for _, options in each.actions)
        is_service = _SHALLOW.fullmatch(each.agent) and not each.agent.endswith(_NO_PROCESS)
        if each.health is None and is_service and not is_deep and _can_be_checked(each, spec):
            yield index, each


def _can_be_checked(resource: Resource, spec: Spec) -> bool:
    groups = (each for each in spec.group if each.id == resource.group)
    is_cloned = resource.clone is not False or any(each.clone is not False for each in groups)
    return not resource.bundle and (not is_cloned or is_wrapped(resource, spec))


# --- validate ---


def validate(resource: Resource, spec: Spec) -> Iterator[Problem]:
    """Yield the problems of a resource's `health`."""
    if resource.health is True:
        why = "it should be a URL, a command, a table, or false"
        yield from at(
            "health", messages.HEALTH_INVALID(resource=resource.id, name="health", why=why)
        )
    if (health := resource.health_check) is None:
        return
    for key, why in _mistakes(resource, health, spec):
        name = f"health.{key}" if isinstance(resource.health, Health) else "health"
        yield from at(name, messages.HEALTH_INVALID(resource=resource.id, name=name, why=why))
    if not _can_be_checked(resource, spec):
        yield from at("health", messages.HEALTH_UNSUPPORTED(resource=resource.id))


def _mistakes(resource: Resource, health: Health, spec: Spec) -> Iterator[tuple[str, str]]:
    try:
        if names_secret(Target(health.check).text):
            yield "check", "the CIB must hold no secret; use a command that reads it from a file"
    except ValueError as invalid:
        yield "check", str(invalid)
    for key, (least, most) in _DURATIONS.items():
        if (given := getattr(health, key)) is not None and not least <= _seconds(given) <= most:
            yield key, f"it should be a duration from {least} to {most} seconds"
    if not is_wrapped(resource, spec):
        if health.kill_after is not None:
            yield "kill_after", "it applies only to a systemd unit that muster's agent runs"
        return
    timeout = _seconds(health.timeout or health_checks.TIMEOUT)
    for action, options in resource.actions:
        key, option = {"monitor": ("interval",) * 2, "start": ("start_timeout", "timeout")}.get(
            action, ("", "")
        )
        if option in options and getattr(health, key) is not None:
            yield key, f"operations.{action} sets the same; remove one of them"
        if action == "monitor" and 0 < _seconds(options.get("timeout", 0)) < timeout + _MARGIN:
            yield "timeout", f"the timeout of operations.monitor must exceed it by {_MARGIN} s"


def _seconds(value: Scalar) -> float:
    return (durations.milliseconds(scalar(value)) or 0) / 1000


def duration(value: Scalar) -> str:
    """Return a duration as Pacemaker reads it."""
    seconds = _seconds(value)
    return f"{seconds:.0f}s" if seconds.is_integer() else f"{seconds * 1000:.0f}ms"


# --- build ---


def expanded(resource: Resource, spec: Spec) -> tuple[Resource, ...]:
    """Return the primitives of a `[[resource]]`."""
    health = resource.health_check
    plain = replace(resource, health=None, native_agent=False)
    if is_wrapped(resource, spec):
        standard, _, unit = resource.agent.partition(":")
        options: Options = {"unit": unit, **resource.options, **_options(health)}
        options |= {"init_script": True} if standard == "service" else {}
        operations = _operations(resource, health)
        for action in list_long_timeouts(resource, spec):
            given = operations.get(action, {})
            if isinstance(given, dict):
                operations[action] = {**given, "timeout": LONG_TIMEOUT}
        return (replace(plain, agent=SERVICE_AGENT, options=options, operations=operations),)
    if health is None:
        return (plain,)
    options = _options(replace(health, start_timeout=None))
    name, meta = f"{resource.id}{CHECK_SUFFIX}", {"container": resource.id}
    check = Resource(name, CHECK_AGENT, resource.group, options, meta={**meta})
    return plain, replace(check, operations=_operations(check, health))


def list_long_timeouts(unit: Resource, spec: Spec) -> Iterator[str]:
    """Yield the actions of a `[[resource]]` for muster's agent that get `LONG_TIMEOUT`."""
    return with_long_timeout(replace(unit, operations=_operations(unit, unit.health_check)), spec)


def with_long_timeout(unit: Resource, spec: Spec) -> Iterator[str]:
    """Yield the actions whose duration the spec leaves to the unit's own timeouts."""
    if not unit.default_operations:
        return
    defaults = (spec.resource_op_defaults, *(each.meta for each in spec.resource_op_defaults_set))
    for action in ("start", "stop"):
        # Operation defaults reach only a listed action: pcs gives the others a timeout.
        listed = [options for name, options in unit.actions if name == action]
        if not (listed and any(each.get("timeout") for each in (*listed, *defaults))):
            yield action


def _options(health: Health | None) -> Options:
    found: Options = {}
    for key, option in OPTIONS.items() if health is not None else ():
        if (value := getattr(health, key)) is not None:
            found[option] = f"{_seconds(value):g}" if key in _DURATIONS else scalar(value).strip()
    return found


def _operations(
    resource: Resource, health: Health | None
) -> dict[str, Options | tuple[Options, ...]]:
    operations = dict(resource.operations)
    monitor = operations.get("monitor", dict(MONITOR))
    needs_monitor = resource.default_operations or health or "monitor" in operations
    if isinstance(monitor, dict) and needs_monitor:
        monitor = {"interval": MONITOR["interval"], **monitor}
        if health is not None and health.interval is not None:
            monitor["interval"] = duration(health.interval)
        if health is not None and health.timeout is not None:
            monitor.setdefault("timeout", MONITOR["timeout"])
        operations["monitor"] = monitor
    start = operations.get("start", {})
    if health is not None and health.start_timeout is not None and isinstance(start, dict):
        operations["start"] = {**start, "timeout": duration(health.start_timeout)}
    return operations


# --- diff ---


def timeout_inputs(place: Place, sides: Sides) -> frozenset[str]:
    """Return the spec keys that decide on the long timeout, if an operation gains or loses it."""
    timeout, both = replace(place, name="timeout"), sides.of(Owner(place.kind, place.owner))
    values = {_seconds(side.get(timeout) or RECOMMENDED_TIMEOUT) for side in both}
    is_affected = place.name in {"timeout", "interval"} and place.operation is not None
    if not is_affected or values != {health_checks.UNIT_TIMEOUT, health_checks.START_TIMEOUT}:
        return frozenset()
    return INPUTS | {"resource-op-defaults.timeout"}


def without_disabled_checks(wanted: Configuration, live: Configuration) -> Configuration:
    """Return the live side without the checks that a CIB may have stored as `health=false`.

    The agents ignore them, and deleting an `ID-health` would restart the rest of its group.
    """
    found = dict(live)
    for owner, values in live.items():
        option = Place(*owner, Part.OPTION, OPTIONS["check"])
        if not health_checks.is_off(values.get(option, "")) or option in wanted.get(owner, {}):
            continue
        agent = values.get(Place(*owner, Part.AGENT))
        checked = Owner(owner.kind, values.get(Place(*owner, Part.META, "container"), ""))
        if agent == SERVICE_AGENT:
            found[owner] = {place: value for place, value in values.items() if place != option}
        elif agent == CHECK_AGENT and owner not in wanted and checked in wanted:
            del found[owner]
    return found
