"""Known workloads: their agents, ports and safety prerequisites, with sources.

`muster check` reports `warnings`. `muster doctor` also probes `ports` between the nodes, and has
root read each workload's `configuration`. The CloudFormation template opens `Workload.ports`,
and the Terraform module `port_ranges`.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from enum import Enum, auto

from muster_common.messages import workloads as messages
from muster_common.messages.message import Problem, Problems
from muster_common.messages.stores import postgresql as of_postgresql
from muster_common.pacemaker.values import is_true
from muster_common.postgresql import options as postgresql_options
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.sections.values import Scalar

SAP_TOKEN_MS = 30_000
_CENTRAL_INSTANCE = re.compile(r"\w{3}_(?P<name>(?P<kind>A?SCS|ERS)(?P<number>\d\d))_.+")

Ranges = tuple[tuple[int, int], ...]
Rule = Callable[[Spec, Resource], Iterator[tuple[str, Problem]]]
"""Yields each problem with its spec key; a key that starts with a dot is below the resource."""


class Configuration(Enum):
    """A configuration file on the nodes that holds safety prerequisites."""

    DRBD = auto()
    HANA = auto()
    POSTGRESQL = auto()


@dataclass(frozen=True)
class Workload:
    """One kind of workload.

    Attributes:
        name: also the name of its example in packaging/examples.
        agents: the agents' types, of any provider.
        service: the service that uses the ports, as messages name it.
        sources: where these facts come from.
        ports: the TCP ranges (first, last) that its example needs between the nodes.
        opened: returns the ranges for one resource, where its options change `ports`.
        probed: returns the ports that one resource needs.
        fragile: whether a test connection can disturb the running service.
        rules: checks that need only the spec.
        configuration: the file that root checks on each node.
    """

    name: str
    agents: tuple[str, ...]
    service: str
    sources: tuple[str, ...]
    ports: Ranges = ()
    opened: Callable[[Resource], Ranges] | None = None
    probed: Callable[[Resource], tuple[int, ...]] = lambda _: ()
    fragile: bool = False
    rules: tuple[Rule, ...] = ()
    configuration: Configuration | None = None


@dataclass(frozen=True, order=True)
class Port:
    """A TCP port that a workload needs between all nodes."""

    number: int
    service: str
    fragile: bool = False


def used(spec: Spec) -> Iterator[tuple[Workload, Resource]]:
    """Yield each resource of a known workload."""
    for resource in spec.resource:
        for workload in WORKLOADS:
            if _type(resource) in workload.agents:
                yield workload, resource


def ports(spec: Spec) -> tuple[Port, ...]:
    """Return the ports that follow from the spec. DRBD's are in its own configuration."""
    found = {
        number: Port(number, workload.service, workload.fragile)
        for workload, resource in used(spec)
        for number in workload.probed(resource)
        if 0 < number < 2**16
    }
    return tuple(sorted(found.values()))


def port_ranges(spec: Spec) -> Iterator[tuple[str, int, int]]:
    """Yield the TCP ranges to open between the nodes, each after the type of its agent."""
    for workload, resource in used(spec):
        for first, last in workload.opened(resource) if workload.opened else workload.ports:
            if first > 0 and last < 2**16:
                yield _type(resource), first, last


def warnings(spec: Spec) -> Problems:
    """Return the unsafe settings that the spec shows; `params["key"]` locates each."""
    found: dict[tuple[str, str], Problem] = {}
    for workload, resource in used(spec):
        for rule in workload.rules:
            for key, problem in rule(spec, resource):
                where = f"resource.{spec.resource.index(resource)}{key}" if key[0] == "." else key
                found[where, problem.what] = replace(
                    problem, params={**problem.params, "key": where}
                )
    return tuple(found.values())


def replicates(resource: Resource) -> bool:
    """Return False for a PostgreSQL resource that runs a single instance."""
    return _type(resource) != "pgsql" or resource.options.get("rep_mode", "none") != "none"


def _type(resource: Resource) -> str:
    """Return the type of an OCF agent, "" for a systemd unit or another standard."""
    standard, colon, _ = resource.agent.partition(":")
    return resource.agent.rpartition(":")[2] if standard == "ocf" or not colon else ""


def _is_true(value: Scalar | None) -> bool:
    return is_true(str(value))


# --- ports ---


def _postgresql_ranges(resource: Resource) -> Ranges:
    name = "port" if resource.agent == postgresql_options.AGENT else "pgport"
    port = str(resource.options.get(name, postgresql_options.PORT))
    return ((int(port), int(port)),) if re.fullmatch("[0-9]{1,5}", port) else ()


def _postgresql_ports(resource: Resource) -> tuple[int, ...]:
    return tuple(port for port, _ in _postgresql_ranges(resource) if replicates(resource))


def _hana_ranges(resource: Resource) -> Ranges:
    number = str(resource.options.get("InstanceNumber", ""))
    if not re.fullmatch("[0-9]{1,2}", number):
        return ()
    first = 40_000 + 100 * int(number)
    return ((first, first + 99),)


def _hana_ports(resource: Resource) -> tuple[int, ...]:
    """Return the ports that every system uses; each tenant adds its own from the same range."""
    return tuple(first + offset for first, _ in _hana_ranges(resource) for offset in (1, 2, 6))


def _central_ranges(resource: Resource) -> Ranges:
    """Return the ports of the start service, the enqueue server and the message server."""
    instance = _central(resource)
    if instance is None:
        return ()
    number = int(instance["number"])
    servers = ((base + number, base + number) for base in (3200, 3600, 3900))
    return (50_013 + 100 * number, 50_016 + 100 * number), *servers


def _enqueue_ports(resource: Resource) -> tuple[int, ...]:
    """Return the ports of the enqueue server and the message server."""
    instance = _central(resource)
    if instance is None or instance["kind"] == "ERS":
        return ()
    return 3200 + int(instance["number"]), 3900 + int(instance["number"])


def _central(resource: Resource) -> re.Match[str] | None:
    return _CENTRAL_INSTANCE.fullmatch(str(resource.options.get("InstanceName", "")))


# --- rules ---


def _notifies(spec: Spec, resource: Resource) -> Iterator[tuple[str, Problem]]:
    clones = [resource.clone, *(each.clone for each in spec.group if each.id == resource.group)]
    for clone in clones:
        if isinstance(clone, dict) and _is_true(clone.get("promotable")):
            notify = clone.get("notify", spec.resource_defaults.get("notify"))
            if not _is_true(notify):
                yield ".clone", messages.NOTIFY_OFF(resource=resource.id, agent=resource.agent)


def _synchronous(_spec: Spec, resource: Resource) -> Iterator[tuple[str, Problem]]:
    if resource.options.get("rep_mode") == "async":
        yield (
            ".options.rep_mode",
            messages.REPLICATION_ASYNCHRONOUS(
                resource=resource.id, setting='rep_mode = "sync"', place="its options"
            ),
        )


def _survives_losses(spec: Spec, resource: Resource) -> Iterator[tuple[str, Problem]]:
    if resource.agent != postgresql_options.AGENT:
        return
    options = resource.options
    if spec.cluster.size == 2 and "min_copies" not in options:
        yield ".agent", of_postgresql.PAIR_BLOCKS(resource=resource.id)
    has_secret = options.get("secret_id") != postgresql_options.NO_SECRET
    if not has_secret and not postgresql_options.has_archive(options):
        yield ".options.secret_id", of_postgresql.LOSS_UNNOTICED(resource=resource.id)


def _reclaims_locks(_spec: Spec, resource: Resource) -> Iterator[tuple[str, Problem]]:
    for option, value in (
        ("nfs_server_scope", "the floating address"),
        ("nfs_shared_infodir", "a directory on the shared file system"),
    ):
        if not resource.options.get(option) and not resource.clone:
            problem = messages.NFS_LOCKS_LOST(resource=resource.id, option=option, value=value)
            yield ".options", problem


def _registers_manually(_spec: Spec, resource: Resource) -> Iterator[tuple[str, Problem]]:
    if _is_true(resource.options.get("AUTOMATED_REGISTER")):
        yield ".options.AUTOMATED_REGISTER", messages.HANA_REGISTERS(resource=resource.id)


def _tolerates_stalls(spec: Spec, _resource: Resource) -> Iterator[tuple[str, Problem]]:
    token = spec.corosync.token_ms
    if token < SAP_TOKEN_MS:
        yield "corosync.token_ms", messages.SAP_TOKEN_SHORT(token=token, advised=SAP_TOKEN_MS)


def _has_one_start_service(spec: Spec, resource: Resource) -> Iterator[tuple[str, Problem]]:
    instance = _central(resource)
    if instance is None:
        return
    # A mount of /sapmnt alone does not hide the instance directory from the other node.
    directory = f"/usr/sap/{instance[0][:3]}/{instance['name']}/"
    mounted = any(
        _type(each) == "Filesystem"
        and not each.clone
        and "directory" in each.options
        and directory.startswith(f"{str(each.options['directory']).rstrip('/')}/")
        for each in spec.resource
    )
    managed = any(
        _type(each) == "SAPStartSrv" and each.options.get("InstanceName") == instance[0]
        for each in spec.resource
    )
    if mounted:
        return
    if not _is_true(resource.options.get("MINIMAL_PROBE")):
        yield ".options", messages.SAP_PROBE_STARTS(resource=resource.id)
    elif not managed:
        problem = messages.SAP_START_SERVICE_MISSING(resource=resource.id, instance=instance[0])
        yield ".options.MINIMAL_PROBE", problem


# --- the table ---

_SAP_INSTALL = "sap-linuxlab/community.sap_install, roles/"
_SAP_TOKEN = _SAP_INSTALL + "sap_ha_pacemaker_cluster/vars/platform_cloud_aws_ec2_vs.yml"

DRBD = Workload(
    "drbd",
    ("drbd",),
    "DRBD's replication",
    ("LINBIT/drbd-utils, scripts/drbd.ocf",),
    ports=((7788, 7799),),
    rules=(_notifies,),
    configuration=Configuration.DRBD,
)
WORKLOADS = (
    DRBD,
    Workload(
        "gfs2",
        ("controld",),
        "DLM",
        ("firewalld/firewalld, config/services/high-availability.xml",),
        ports=((21064, 21064),),
        probed=lambda _: (21064,),
        fragile=True,  # the kernel treats any connection from a member as its DLM
    ),
    Workload(
        "nfs",
        ("nfsserver",),
        "NFS",
        ("ClusterLabs/resource-agents, heartbeat/nfsserver",),
        rules=(_reclaims_locks,),
    ),
    Workload(
        "postgresql",
        ("pgsqlms", "pgsql", "postgresql"),
        "PostgreSQL's replication",
        ("ClusterLabs/PAF, script/pgsqlms", "ClusterLabs/resource-agents, heartbeat/pgsql"),
        ports=((5432, 5432),),
        opened=_postgresql_ranges,
        probed=_postgresql_ports,
        rules=(_notifies, _synchronous, _survives_losses),
        configuration=Configuration.POSTGRESQL,
    ),
    Workload(
        "sap-ascs-ers",
        ("SAPInstance",),
        "SAP's central services",
        (
            "ClusterLabs/resource-agents, heartbeat/SAPInstance",
            _SAP_INSTALL + "sap_ha_pacemaker_cluster, the tasks for the simple mount layout",
            _SAP_INSTALL + "sap_swpm, the firewall templates",
            _SAP_TOKEN,
        ),
        ports=(
            *((port, port) for port in (3200, 3210, 3600, 3900, 3910)),
            (50013, 50016),
            (51013, 51016),
        ),
        opened=_central_ranges,
        probed=_enqueue_ports,
        rules=(_has_one_start_service, _tolerates_stalls),
    ),
    Workload(
        "sap-hana",
        ("SAPHana", "SAPHanaController"),
        "HANA's system replication",
        (
            "SUSE/SAPHanaSR, man/susHanaSR.py.7",
            _SAP_INSTALL + "sap_ha_install_hana_hsr and sap_hana_install, the firewall templates",
            _SAP_TOKEN,
        ),
        ports=((40000, 40099),),
        opened=_hana_ranges,
        probed=_hana_ports,
        rules=(_registers_manually, _tolerates_stalls),
        configuration=Configuration.HANA,
    ),
    Workload(
        "sql-server",
        ("ag",),
        "SQL Server's usual mirroring endpoint",
        ("microsoft/mssql-server-ha, ag/ag", "Microsoft Learn, The database mirroring endpoint"),
        ports=((5022, 5022),),
        probed=lambda _: (5022,),
        rules=(_notifies,),
    ),
)
