"""Checks the workloads' own configuration on this node for their safety prerequisites.

The findings go to `muster doctor`. They never stop a founding or a join.
"""

import re
from collections.abc import Callable, Iterator
from pathlib import PurePosixPath

from muster_common.errors import HelperError
from muster_common.messages import workloads as messages
from muster_common.messages.message import Problem, Problems
from muster_helper.checks import drbd_conf
from muster_helper.system.node import Host
from muster_spec import workloads
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Resource
from muster_spec.workloads import Configuration

_DRBD_PORT = 7788
_SHARED_READ = 5.0  # seconds; /hana/shared may be on NFS, and a survey must not hang
_DEEPEST = 10  # levels of `include` that PostgreSQL allows
_SETTING = re.compile(r"(?m)^[ \t]*(\w+)[ \t]*=?[ \t]*(?:'((?:[^'\n]|'')*)'|([^\s#]*))")


class _UnreadableError(Exception):
    """A configuration is missing; the message names it."""


def problems(host: Host, spec: Spec) -> Problems:
    """Return each unmet prerequisite, and each configuration that could not be read."""
    found: list[Problem] = []
    for workload, resource in workloads.used(spec):
        # A bundle's configuration is inside its container.
        if workload.configuration is None or resource.bundle is not None:
            continue
        try:
            found += _CHECKS[workload.configuration](host, resource)
        except (_UnreadableError, HelperError, OSError, ValueError) as error:
            found.append(
                messages.CONFIGURATION_UNREAD(
                    resource=resource.id, why=error, example=workload.name
                )
            )
    return tuple(found)


def drbd_ports(host: Host, spec: Spec) -> tuple[int, ...]:
    """Return the ports of the spec's DRBD resources; DRBD's default where they are unknown."""
    found: set[int] = set()
    for workload, resource in workloads.used(spec):
        if workload.configuration is Configuration.DRBD:
            try:
                lines = [" ".join(words) for words in _drbd_statements(host, resource)]
            except (_UnreadableError, OSError, ValueError):
                lines = []  # reported by `problems`
            port = r"(?m)^(?:(?:host \S+ )?address .*:|(?:host \S+ )?port )([0-9]{1,5})\b"
            found |= set(map(int, re.findall(port, "\n".join(lines)))) or {_DRBD_PORT}
    return tuple(sorted(port for port in found if 0 < port < 2**16))


# --- DRBD ---


def _drbd_statements(host: Host, resource: Resource) -> list[drbd_conf.Statement]:
    path = str(resource.options.get("drbdconf", "/etc/drbd.conf"))
    name = str(resource.options.get("drbd_resource", ""))
    found = drbd_conf.statements(host, path, name)
    if found is None:
        raise _UnreadableError(f"{path} does not define resource {name}")
    return found


def _drbd(host: Host, resource: Resource) -> Iterator[Problem]:
    name = resource.options.get("drbd_resource")
    values = {key: " ".join(rest) for key, *rest in _drbd_statements(host, resource)}
    handler = values.get("fence-peer", "").strip().partition(" ")[0]
    if values.get("quorum", "off") in {"off", "0", "1"}:  # a quorum of one is always met
        if values.get("fencing") != "resource-and-stonith" or not handler:
            yield messages.DRBD_UNFENCED(name=name)
        elif handler.startswith("/") and not host.paths.below(handler).exists():
            yield messages.DRBD_HANDLER_MISSING(name=name, path=handler)
    if values.get("protocol", "C").upper() != "C":
        yield messages.DRBD_ASYNCHRONOUS(name=name, protocol=values["protocol"])


# --- SAP HANA ---


def _hana(host: Host, resource: Resource) -> Iterator[Problem]:
    sid = str(resource.options.get("SID", "")).upper()
    path = f"/usr/sap/{sid}/SYS/global/hdb/custom/config/global.ini"
    ran = host.run(["cat", str(host.paths.below(path))], timeout=_SHARED_READ)
    if ran.code:
        raise _UnreadableError(ran.words())
    # SAPHanaSR, SAPHanaSrMultiTarget, susHanaSR or HanaSR, depending on the agents' package.
    hook = r"(?im)^\[ha_dr_provider_\w+\][^\[]*?^\s*provider\s*=\s*\w*hanasr"
    if not re.search(hook, re.sub(r"(?m)^\s*#.*", "", ran.out)):
        yield messages.HANA_HOOK_MISSING(path=path)
        return
    sudoers = host.paths.below("/etc/sudoers")
    files = (sudoers, *sudoers.with_suffix(".d").glob("*"))
    rules = "\n".join(host.read(file) or "" for file in files if file.is_file())
    allowed = rf"(?m)^[^#\n]*(crm_attribute|hookHelper)|^{re.escape(sid.lower())}adm\b.*: *ALL"
    if not re.search(allowed, rules):
        yield messages.HANA_HOOK_NOT_ALLOWED(resource=resource.id)


# --- PostgreSQL ---


def _postgresql(host: Host, resource: Resource) -> Iterator[Problem]:
    if not resource.agent.endswith("pgsqlms"):
        return  # the other agents write the replication settings themselves
    folder = str(resource.options.get("pgdata", "/var/lib/pgsql/data"))
    given = re.search(r"config[_-]file=['\"]?([^\s'\"]+)", str(resource.options.get("start_opts")))
    path = PurePosixPath(given[1] if given else f"{folder}/postgresql.conf")
    if not host.paths.below(str(path)).exists():
        raise _UnreadableError(f"{path} does not exist")
    values = dict(_settings(host, path, _DEEPEST))
    data = values.get("data_directory") or str(resource.options.get("datadir", folder))
    values.update(_settings(host, PurePosixPath(data, "postgresql.auto.conf"), 0))
    if not values.get("synchronous_standby_names"):
        setting = "synchronous_standby_names = '*'"
    elif values.get("synchronous_commit", "on").lower() in {"off", "false", "no", "0", "local"}:
        setting = "synchronous_commit = on"
    else:
        return
    yield messages.REPLICATION_ASYNCHRONOUS(resource=resource.id, setting=setting, place=path)


def _settings(host: Host, path: PurePosixPath, depth: int) -> Iterator[tuple[str, str]]:
    """Yield the settings of a file and its includes, in the order in which they apply."""
    for name, quoted, bare in _SETTING.findall(host.read(host.paths.below(str(path))) or ""):
        key, value = name.lower(), quoted or bare
        if key in {"include", "include_if_exists"} and depth:
            yield from _settings(host, path.parent / value, depth - 1)
        elif key == "include_dir" and depth:
            for file in sorted(host.paths.below(str(path.parent / value)).glob("[!.]*.conf")):
                yield from _settings(host, path.parent / value / file.name, depth - 1)
        else:
            yield key, value


_CHECKS: dict[Configuration, Callable[[Host, Resource], Iterator[Problem]]] = {
    Configuration.DRBD: _drbd,
    Configuration.HANA: _hana,
    Configuration.POSTGRESQL: _postgresql,
}
