"""Checks that a resource's agent is installed, as Pacemaker does (lib/services)."""

from collections.abc import Iterator

from muster_common.health.checks import unit_name
from muster_common.host import systemd
from muster_common.messages.host import (
    AGENT_AMBIGUOUS,
    AGENT_FENCES,
    AGENT_MISSING,
    SERVICE_MASKED,
    UNIT_UNUSABLE,
)
from muster_common.messages.message import Problem
from muster_common.pacemaker import live
from muster_helper.cluster import agent_metadata
from muster_helper.system.node import Host
from muster_spec.spec.sections.resources import Resource

_ASK = 15.0  # seconds; Pacemaker's library lists a directory


def missing(host: Host, resource: Resource) -> Iterator[Problem]:
    """Yield a problem if a resource's agent is not installed, or its name is ambiguous."""
    absent = AGENT_MISSING(agent=resource.agent, resource=resource.id)
    standard, colon, name = resource.agent.partition(":")
    if standard == "ocf" or not colon:
        found = agent_metadata.installed(host.paths, resource.agent)
        if not found:
            yield absent
        elif len(found) > 1:
            choices = " or ".join(f"ocf:{provider}:{name}" for provider, name in found)
            yield AGENT_AMBIGUOUS(agent=resource.agent, resource=resource.id, choices=choices)
    elif standard == "stonith":
        yield AGENT_FENCES(agent=resource.agent, resource=resource.id)
    elif standard == "systemd" or (standard == "service" and not _has_script(host, name)):
        yield from _unit_missing(host, name, absent)
    elif standard == "lsb":
        if not _has_script(host, name):
            yield absent
    elif standard != "service" and name not in _list_agents(host, standard):
        yield absent


def _has_script(host: Host, name: str) -> bool:
    return host.paths.below(f"/etc/init.d/{name}").exists()


def _unit_missing(host: Host, name: str, absent: Problem) -> Iterator[Problem]:
    """Yield a problem unless systemd can start the unit; it knows generated ones and templates."""
    unit = unit_name(name)
    state = systemd.units(host.run, [unit])[unit]
    if state.load == "not-found":
        yield absent
    elif state.masked:
        yield SERVICE_MASKED(unit=unit)
    elif not state.present:
        yield UNIT_UNUSABLE(unit=unit)


def _list_agents(host: Host, standard: str) -> list[str]:
    """Return the agents that Pacemaker has of another standard, such as nagios."""
    return live.Tools(host.run, _ASK).agents(standard)
