"""Opens the cluster service, muster's peer port and its database's in firewalld, if it runs.

A packet is matched against the zone of its source, else of its interface, else the default zone
(firewalld.zones(5)). Both the runtime and the permanent configuration are considered.
"""

import json
import re
import shlex
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from ipaddress import IPv4Network
from xml.etree import ElementTree

from muster_common import atomic_files
from muster_common.errors import HelperError
from muster_common.host.runner import require_success
from muster_common.messages.host import FIREWALL_NOT_CHANGED, FIREWALLD_NOT_ANSWERING
from muster_common.postgresql import options as postgresql_options
from muster_helper.checks.snapshot import Snapshot
from muster_helper.system.node import Host
from muster_spec import workloads
from muster_spec.protocol.node_facts import CorosyncConfig
from muster_spec.shapes import adapter
from muster_spec.spec.schema import Spec

SERVICE = "high-availability"  # firewalld's own: pcsd, corosync, pacemaker_remote, dlm
PEER_PORT = 7224
_SETTLED = "firewalld-databases.json"  # resource -> the ports that it has had, the latest last
_NAMED_RULE = "rule/service[@name='postgresql']"
_TIMEOUT = 60.0  # seconds; firewall-cmd is a Python program that waits for the daemon
_ASK = 15.0  # seconds; typically a few milliseconds over D-Bus
_NAME, _PATH = "org.fedoraproject.FirewallD1", "/org/fedoraproject/FirewallD1"


def closed(host: Host) -> tuple[str, ...]:
    """Return the zones that handle peer traffic and lack the service or the port.

    Raises:
        HelperError: firewalld does not respond.
    """
    return tuple(
        zone
        for zone in _zones(host)
        if not (_has_service(host, zone) and _has_port(host, zone, PEER_PORT))
    )


def closed_to_databases(found: Snapshot, spec: Spec | None) -> list[tuple[str, int]]:
    """Return the zones and ports that muster's PostgreSQL still needs, and record the settled ones.

    A port is opened to all sources, and an owner may have limited those. So it is opened only
    once: for a new node or database, or in a zone in which the database's former port is open.
    A node that comes with such a limit, from its image or user data, keeps it.

    Raises:
        HelperError: firewalld does not respond.
    """
    if spec is None:
        return []
    host, wanted = found.host, dict(_list_databases(spec))
    stored = _read_settled(host)
    settled = dict(stored or {})
    if stored is None and _is_in_cluster(found):
        settled = {name: [port] for name, port in wanted.items()}
    needed = []
    for name, port in wanted.items():
        former = settled.get(name, [])
        is_new = all(port not in ports for ports in settled.values())
        if zones := _find_closed(host, port, former) if is_new else []:
            needed += [(zone, port) for zone in zones]
        else:
            settled[name] = [*(each for each in former if each != port), port]
    if settled != stored:
        with suppress(OSError):  # the next survey tries again
            atomic_files.replace(host.paths.state / _SETTLED, json.dumps(settled).encode(), 0o600)
    return needed


def _list_databases(spec: Spec) -> Iterator[tuple[str, int]]:
    for each in (each for each in spec.resource if each.agent == postgresql_options.AGENT):
        for _, port, _ in workloads.port_ranges(replace(spec, resource=(each,))):
            yield each.id, port


def _read_settled(host: Host) -> dict[str, list[int]] | None:
    try:
        text = host.read(host.paths.state / _SETTLED) or ""
        return adapter(dict[str, list[int]]).validate_json(text)
    except ValueError:
        return None


def _is_in_cluster(found: Snapshot) -> bool:
    if found.kind is CorosyncConfig.ABSENT:  # a remote node, or a member that has lost the file
        return found.host.paths.pacemaker_key.exists()
    return found.kind is not CorosyncConfig.STUB


def _find_closed(host: Host, port: int, former: list[int]) -> list[str]:
    """Return the zones that lack a port, except those that lack its predecessor too."""
    every = _zones(host)
    zones = [zone for zone in every if not _has_port(host, zone, port)]
    if former:
        return [zone for zone in zones if _has_port(host, zone, former[-1])]
    # muster opens the interface's zone first, so only an owner opens just the subnet's.
    is_limited = every[0] in zones and zones != every
    return [] if is_limited or any(_has_rule(host, zone, port) for zone in zones) else zones


def _has_rule(host: Host, zone: str, port: int) -> bool:
    """Return True if a permanent rich rule decides who may reach a port."""
    named = port == postgresql_options.PORT and _find_permanent(host, zone, _NAMED_RULE)
    return bool(named) or _covers(_find_permanent(host, zone, "rule/port[@protocol='tcp']"), port)


def admit(host: Host, zone: str) -> None:
    """Open the service and the port in a zone, at runtime and permanently. Raises HelperError."""
    # One rule per call: firewall-cmd does not accept a service together with a port.
    _add(host, zone, f"--add-service={SERVICE}")
    admit_port(host, zone, PEER_PORT)


def admit_port(host: Host, zone: str, port: int) -> None:
    """Open a TCP port in a zone, at runtime and permanently. Raises HelperError."""
    _add(host, zone, f"--add-port={port}/tcp")


def _add(host: Host, zone: str, rule: str) -> None:
    for scope in ([], ["--permanent"]):
        words = [*scope, f"--zone={zone}", rule]
        require_success(
            host.run(["firewall-cmd", "--quiet", *words], timeout=_TIMEOUT),
            FIREWALL_NOT_CHANGED(rules=" ".join(words)),
        )


def _zones(host: Host) -> list[str]:
    """Return the zone of the node's interface, and those that have its subnet's addresses."""
    interface, near = host.interface(), _subnet(host)
    own, others = "", []
    for zone, bound in _active(_call_firewalld(host, "zone", "getActiveZones")):
        if interface in bound.get("interfaces", ()):
            own = zone
        elif near is not None and any(_overlaps(near, one) for one in bound.get("sources", ())):
            others.append(zone)
    return [own or _call_firewalld(host, "", "getDefaultZone")[0], *others]


def _subnet(host: Host) -> IPv4Network | None:
    try:
        return host.subnet()
    except HelperError:
        return None  # no source can be compared with it


def _overlaps(near: IPv4Network, source: str) -> bool:
    try:
        return near.overlaps(IPv4Network(source, strict=False))
    except ValueError:
        return False  # a MAC address, an ipset, or IPv6


def _active(words: list[str]) -> Iterator[tuple[str, dict[str, list[str]]]]:
    """Yield each active zone with its interfaces and sources (busctl's `a{sa{sas}}`)."""
    left = iter(words)
    for _ in range(int(next(left))):
        zone, bound = next(left), {}
        for _ in range(int(next(left))):
            kind = next(left)
            bound[kind] = [next(left) for _ in range(int(next(left)))]
        yield zone, bound


def _has_service(host: Host, zone: str) -> bool:
    now = _call_firewalld(host, "zone", "queryService", "ss", zone, SERVICE)
    return now == ["true"] and bool(_find_permanent(host, zone, f"service[@name='{SERVICE}']"))


def _has_port(host: Host, zone: str, port: int) -> bool:
    if _call_firewalld(host, "zone", "queryPort", "sss", zone, str(port), "tcp") != ["true"]:
        return False
    # firewalld adds no entry for a port in an open range, and may merge adjacent ones.
    return _covers(_find_permanent(host, zone, "port[@protocol='tcp']"), port)


def _covers(entries: list[ElementTree.Element], port: int) -> bool:
    ranges = (re.fullmatch("([0-9]+)(?:-([0-9]+))?", each.get("port", "")) for each in entries)
    return any(int(each[1]) <= port <= int(each[2] or each[1]) for each in ranges if each)


def _find_permanent(host: Host, zone: str, path: str) -> list[ElementTree.Element]:
    """Return a zone's permanent rules at an XPath (firewalld.zone(5))."""
    for folder in ("/etc/firewalld/zones", "/usr/lib/firewalld/zones"):
        text = host.read(host.paths.below(f"{folder}/{zone}.xml"))
        if text is not None:
            try:
                return ElementTree.fromstring(text).findall(path)  # noqa: S314 - owned by root
            except ElementTree.ParseError:
                break
    return []


def _call_firewalld(host: Host, part: str, method: str, *arguments: str) -> list[str]:
    """Return the values of firewalld's reply, without their signature. Raises HelperError."""
    interface = f"{_NAME}.{part}" if part else _NAME
    words = ["busctl", "call", _NAME, _PATH, interface, method, *arguments]
    answer = require_success(host.run(words, timeout=_ASK), FIREWALLD_NOT_ANSWERING())
    return shlex.split(answer.out)[1:]
