"""Mistakes in units, health checks and databases with which a cluster may already be running.

So the errors prevent a founding and a change that introduces them, but never a join (ADR 46).
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace

from muster_common import redaction
from muster_common.health import commands as health_commands
from muster_common.health.checks import COMMAND, Target
from muster_common.messages import services as messages
from muster_common.messages.message import Problem
from muster_common.messages.spec import VALUE_HIDDEN
from muster_common.messages.stores.postgresql_settings import OPTION_UNSAFE
from muster_spec.spec import database_options
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Resource

# Up to these sizes, commands stay within their timeouts and messages within their size limits.
MOST_RESOURCES, MOST_CONSTRAINTS = 500, 1000

CODES = frozenset(
    each.code
    for each in (
        messages.FRESH_START_NEGATIVE,
        messages.HEALTH_CANNOT_PASS,
        messages.HEALTH_HAS_PASSWORD,
        messages.TARGET_PORT_OF_SERVICE,
        messages.TOO_MANY_DIRECTORIES,
        messages.UNIT_KIND_UNSUPPORTED,
        OPTION_UNSAFE,
        VALUE_HIDDEN,
    )
)
_NEGATIVE_LABEL = re.compile(r"(?i)0|no?|none|never|false|off|null|disabled?|unset|done|skip|keep")
_OTHER_UNIT = re.compile(r"(?:systemd|service):.+\.(target|slice|scope|swap|automount|device)")
_FILE_NAME = re.compile(
    r"(?:systemd|service):((.+)\.(container|kube|pod|volume|network|image|build|ya?ml|conf|sh))"
)
# What Podman appends to a Quadlet's name for its unit (podman-systemd.unit(5)).
_QUADLET_UNITS = {"container": "", "kube": "", "pod": "-pod"}
_LOCAL_PORT = re.compile(
    r"(?i)(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1?\]):([0-9]+)|/dev/tcp/[\w.]+/([0-9]+)"
)


def command_of(resource: Resource) -> str:
    """Return a resource's check if it is a command, else ""."""
    target = _target(resource)
    return target.text if target is not None and target.kind == COMMAND else ""


def errors(spec: Spec) -> Iterator[Problem]:
    """Yield the errors, each with the parameters `key` and `resource`."""
    yield from _count_data(spec)
    yield from database_options.unsafe(spec)
    for index, each in enumerate(spec.resource):
        key, command = f"resource.{index}", command_of(each)
        if unit := _OTHER_UNIT.fullmatch(each.agent):
            yield _at(
                f"{key}.agent", messages.UNIT_KIND_UNSUPPORTED(resource=each.id, kind=unit[1])
            )
        if command and (why := health_commands.error(command)):
            yield _at(f"{key}.health", messages.HEALTH_CANNOT_PASS(resource=each.id, why=why))
        # What `names_secret` finds has always been refused, by the table's own validation.
        if redaction.has_credential(command) and not redaction.names_secret(command):
            yield _at(f"{key}.health", messages.HEALTH_HAS_PASSWORD(resource=each.id))
        for directory, label in each.fresh_start.items():
            problem = messages.FRESH_START_NEGATIVE(
                resource=each.id, directory=directory, label=label
            )
            if _NEGATIVE_LABEL.fullmatch(label):
                yield _at(f"{key}.fresh_start", problem)
        for balancer in spec.balancers:
            if (port := balancer.redirected_port) != balancer.port and str(port) in _ports(each):
                problem = messages.TARGET_PORT_OF_SERVICE(
                    port=port, address=balancer.label, resource=each.id
                )
                yield _at(f"address.{spec.address.index(balancer)}.target_port", problem)


def warnings(spec: Spec) -> Iterator[Problem]:
    """Yield the units and checks that probably are not what is meant, each with its `key`."""
    for index, each in enumerate(spec.resource):
        if named := _FILE_NAME.fullmatch(each.agent):
            file, stem, kind = named.groups()
            advice = "name the unit that runs the service"
            if kind in _QUADLET_UNITS:
                advice = f"name {stem}{_QUADLET_UNITS[kind]}, which Podman generates from it"
            problem = messages.UNIT_NAMES_FILE(resource=each.id, file=file, advice=advice)
            yield _at(f"resource.{index}.agent", problem)
        if (command := command_of(each)) and not health_commands.error(command):
            for why in dict.fromkeys(health_commands.warnings(command)):
                problem = messages.HEALTH_UNRELIABLE(resource=each.id, why=why)
                yield _at(f"resource.{index}.health", problem)


def _count_data(spec: Spec) -> Iterator[Problem]:
    """Yield an error if `data` takes the CIB beyond its limits; see `tables.data`."""
    users = [(index, each) for index, each in enumerate(spec.resource) if each.directories]
    entries = [data for _, each in users for data in each.directories]
    directories = {(data.on, data.directory.rstrip("/")) for data in entries}
    resources = 2 * len(directories) + 2 * len({data.on for data in entries})
    sizes = (
        ("resources", len(spec.resource) + resources, MOST_RESOURCES),
        ("constraints", len(spec.constraint) + 2 * len(entries) + len(users), MOST_CONSTRAINTS),
    )
    for things, count, most in sizes:
        if users and count > most:
            index, last = users[-1]
            problem = messages.TOO_MANY_DIRECTORIES(count=count, things=things, most=most)
            params = {**problem.params, "resource": last.id}
            yield _at(f"resource.{index}.data", replace(problem, params=params))
            return


def _target(resource: Resource) -> Target | None:
    with suppress(ValueError):
        return Target(resource.health_check.check) if resource.health_check else None
    return None


def _ports(resource: Resource) -> set[str]:
    """Return the ports on which the spec shows a resource to listen."""
    found = {str(resource.options.get(name)) for name in ("port", "pgport")}
    if (target := _target(resource)) is not None:
        text = target.text if target.kind == COMMAND else f"{target.authority}:{target.port}"
        found.update(map("".join, _LOCAL_PORT.findall(text)))
    return found


def _at(key: str, problem: Problem) -> Problem:
    return replace(problem, params={**problem.params, "key": key})
