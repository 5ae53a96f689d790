"""Checks the spec's services, and that this node can run their health checks. It runs none."""

from collections.abc import Iterator
from xml.etree.ElementTree import Element

from muster_common.health import checks as health_checks
from muster_common.health import commands as health_commands
from muster_common.host import programs
from muster_common.messages.message import Problem, Severity
from muster_common.messages.services import HEALTH_CANNOT_PASS, HEALTH_PROGRAM_MISSING
from muster_common.pacemaker import cib_reader
from muster_helper.checks import agents
from muster_helper.system.node import Host
from muster_spec import left_behind
from muster_spec.spec import database_options, service_mistakes
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Resource
from muster_spec.tables.resources.services import CHECK_SUFFIX, is_wrapped

_PARSE = 10.0  # seconds


def unrunnable(host: Host, spec: Spec, resource: Resource) -> Iterator[Problem]:
    """Yield the syntax error of a resource's check, or else the programs that it lacks here."""
    command = service_mistakes.command_of(resource)
    if not command or health_commands.error(command):
        return
    shell = health_checks.shell_for(command)
    parsed = host.run([shell, "-n"], timeout=_PARSE, stdin=command.encode())
    if parsed.code != 0:
        yield HEALTH_CANNOT_PASS(resource=resource.id, why=parsed.words())
    else:
        yield from _missing_programs(host, spec, resource)


def warnings(host: Host, spec: Spec) -> Iterator[Problem]:
    """Yield the missing programs of all checks as warnings: they keep no node from joining."""
    for resource in spec.resource:
        for problem in _missing_programs(host, spec, resource):
            yield problem.having(Severity.WARNING)


def _missing_programs(host: Host, spec: Spec, resource: Resource) -> Iterator[Problem]:
    """Yield a problem for each program of a resource's check that this node certainly lacks."""
    for name in dict.fromkeys(health_commands.programs(service_mistakes.command_of(resource))):
        if programs.is_missing(host.paths, name, _mount_points(spec)):
            yield HEALTH_PROGRAM_MISSING(resource=resource.id, program=name)


def introduced(host: Host, spec: Spec, live: Element) -> Iterator[Problem]:
    """Yield the errors of the units, checks and ports that a running cluster does not have yet."""
    options = {
        each.get("id", ""): cib_reader.pairs(each, "instance_attributes")
        for each in live.iterfind("configuration/resources//primitive")
    }
    new = {each.id: each for each in spec.resource if _is_new(each, options)}
    ports = {None, *(each.get("target_port") for each in options.values())}
    for problem in service_mistakes.errors(spec):
        if problem.params["resource"] in new or problem.params.get("port") not in ports:
            yield problem
    yield from database_options.introduced(spec, options)
    for each in new.values():
        if each.id not in options and is_wrapped(each, spec):  # pcs sees only muster's agent
            yield from agents.missing(host, each)
        yield from unrunnable(host, spec, each)
    yield from left_behind.introduced(spec, options.keys())


def _is_new(resource: Resource, options: dict[str, dict[str, str]]) -> bool:
    if resource.health_check is None:
        return resource.id not in options
    names = (resource.id, f"{resource.id}{CHECK_SUFFIX}")
    check = resource.health_check.check.strip()
    return all(options.get(name, {}).get("health") != check for name in names)


def _mount_points(spec: Spec) -> Iterator[str]:
    """Yield the directories whose files appear only when the cluster mounts them."""
    for each in spec.resource:
        yield from programs.mount_points(each.agent, each.options)
        yield from (data.directory for data in each.directories)
