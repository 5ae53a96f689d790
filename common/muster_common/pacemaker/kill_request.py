"""How a drill has a service killed on another member: `attributes.DRILL_KILL` (ADR 62).

The request names a resource. The member finds that resource's processes in its own CIB.
"""

from typing import NamedTuple
from xml.etree.ElementTree import Element

from muster_common.health import checks as health_checks
from muster_common.pacemaker.cib_reader import pairs

VALID = 40  # seconds; the supervisor looks every ten
KILLED, MISSED = "killed", "no-process"  # the replies

_POSTGRESQL = ("postgres", "postmaster")
# Agents that start daemons without a service unit -> the names of those daemons.
_PROGRAMS = {
    "ocf:heartbeat:apache": ("apache2", "httpd"),
    "ocf:heartbeat:nginx": ("nginx",),
    "ocf:heartbeat:pgsqlms": _POSTGRESQL,
    "ocf:muster:postgresql": _POSTGRESQL,
}


class Processes(NamedTuple):
    """Those of a resource: all of a systemd unit, or these programs of its agent."""

    unit: str = ""
    programs: tuple[str, ...] = ()


def format_request(resource: str, now: float) -> str:
    """Return the attribute's value; `now` is in seconds since 1970."""
    return f"{now + VALID:.0f}:{resource}"


def parse_request(value: str, now: float) -> str:
    """Return the resource; "" for a reply, and for a request that has expired or is postdated."""
    expiry, _, resource = value.partition(":")
    is_valid = expiry.isascii() and expiry.isdecimal() and 0 <= float(expiry) - now <= 2 * VALID
    return resource if is_valid else ""


def agent_of(primitive: Element) -> str:
    """Return a primitive's agent, as `CLASS[:PROVIDER]:TYPE`."""
    return ":".join(filter(None, map(primitive.get, ("class", "provider", "type"))))


def find_processes(cib: Element, resource: str) -> Processes | None:
    """Return a primitive's processes; None if they are unknown, or could be another's."""
    found = {
        each.get("id"): _processes(each)
        for top in cib.iterfind("configuration/resources/*")
        if top.tag != "bundle"
        for each in top.iter("primitive")
    }
    own = found.pop(resource, None)
    return None if own in found.values() else own


def unit_of(primitive: Element) -> str:
    """Return the full name of a primitive's systemd unit, "" if it has none."""
    name = ""
    if agent_of(primitive) == health_checks.SERVICE_AGENT:
        name = pairs(primitive, "instance_attributes").get("unit", "")
    elif primitive.get("class") in {"systemd", "service"}:
        name = primitive.get("type", "")
    return health_checks.unit_name(name) if health_checks.is_unit_name(name) else ""


def _processes(primitive: Element) -> Processes | None:
    if (agent := agent_of(primitive)) in _PROGRAMS:
        return Processes(programs=_PROGRAMS[agent])
    unit = unit_of(primitive)
    return Processes(unit=unit) if unit.endswith(".service") else None
