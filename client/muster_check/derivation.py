"""What the Terraform module creates for a spec: routes, security group rules and permissions.

Terraform must know the number of its resources when it plans, but a spec may name things that the
same apply creates. So the module asks twice: for the outline, with only the keys that decide that
number, and for the details, with the whole spec.
"""

import base64
import json
from collections.abc import Iterator
from dataclasses import asdict, dataclass, replace
from ipaddress import IPv4Address
from typing import Any

from muster_check import checker, policy, sources, statements
from muster_check.checker import Report
from muster_check.statements import Scope, Statement
from muster_common.messages.message import Severity
from muster_common.postgresql import options as postgresql_options
from muster_spec import ports
from muster_spec.spec import loader
from muster_spec.spec.loader import Settings
from muster_spec.spec.schema import SecretSource, Spec
from muster_spec.spec.sections.addresses import BALANCER, DNS, AddressKind
from muster_spec.spec.sections.shared_disks import SharedDisk
from muster_spec.spec.spelling import Respelling

Json = dict[str, Any]

_TABLES = ("cluster", "discovery", "corosync", "remote", "monitoring", "auto-scaling")
_FIRST_STAND_IN = IPv4Address("192.0.2.1")  # RFC 5737
_FILE_SYSTEM_STAND_IN = "fs-00000000"
_KEY = "KEY"  # the module fills in its keys, whose ARNs may be unknown when it plans
_PROTOCOL = "2"  # as in the module's spec.tf


class QueryError(ValueError):
    """The query is malformed, or comes from a module that speaks another protocol."""


@dataclass(frozen=True)
class Query:
    """One question of the module.

    Attributes:
        name: of the spec, for messages.
        user_data: a cloud-config with the input `spec`.
        file: the muster.toml, if there is one.
        place: the region and the account; None asks for the outline.
        data_volume: whether each node has one.
    """

    name: str
    user_data: bytes
    file: bytes | None
    place: tuple[str, str] | None
    data_volume: bool

    @classmethod
    def parse(cls, text: str) -> "Query":
        """Read the JSON object of strings that the `external` provider sends. Raises QueryError."""
        try:
            fields = json.loads(text)
            protocol, path = fields["protocol"], fields["path"]
            query = cls(
                path or "spec",
                fields["user_data"].encode(),
                base64.b64decode(fields["file"], validate=True) if path else None,
                (fields["region"], fields["account"]) if "region" in fields else None,
                fields.get("data_volume") == "true",
            )
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            raise QueryError(f"{type(error).__name__}: {error}") from None
        if protocol != _PROTOCOL:
            raise QueryError(f"its protocol is {protocol!r}, not {_PROTOCOL!r}")
        return query


def answer(query: Query) -> tuple[Report, Json | None]:
    """Return the spec's problems, and the outline or the details; None if the spec is invalid.

    Raises:
        policy.OptionError: a database's secret or archive is malformed.
    """
    tables, refused = sources.of_mapping(query.user_data)
    loaded = checker.load_layers(tables if query.place else _completed(tables), query.file)
    if refused:
        loaded = replace(loaded, settings=None, findings=refused)
    # The tables' rules need the whole spec, so an outline only has to load.
    if query.place is None and loaded.settings is not None:
        return Report(query.name, loaded.kind), _outline(loaded.settings)
    report = checker.check_layers(loaded, query.name)
    if query.place is None or report.oldest is None or not report.valid:
        return report, None
    details = _details(report.oldest, *query.place, data_volume=query.data_volume)
    return report, details | {"refusals": _describe_errors(report.for_new_cluster())}


def _describe_errors(report: Report) -> str:
    """Return why the module must not create a cluster; one that it has created keeps running."""
    errors = (each for each in report.problems if each.severity == Severity.ERROR)
    return "\n".join(f"{each.what}: {each.why}. Fix: {each.fix}" for each in errors)


def _completed(partial: Json) -> Json:
    """Return the tables that the module sends for an outline, with stand-ins for what it omits.

    In place of `route_tables` they have the number of tables.
    """
    tables = Respelling(partial).table
    if isinstance(cluster := tables.setdefault("cluster", {}), dict):
        cluster["name"] = "NAME"
    for number, each in enumerate(_entries(tables, "resource")):
        each["id"] = f"resource-{number}"
    for number, each in enumerate(_entries(tables, "address")):
        if each.get("kind") == DNS:
            each |= {"name": f"name-{number}.invalid", "hosted_zone": "Z0"}
        elif each.get("kind") != BALANCER:
            each.setdefault("private_ip", str(_FIRST_STAND_IN + number))
            each["route_tables"] = [f"rtb-{n}" for n in range(int(each.get("route_tables", 0)))]
    for each in _entries(tables, "efs"):
        if "file_system" in each:
            each["file_system"] = _FILE_SYSTEM_STAND_IN
    return tables


def _entries(tables: Json, name: str) -> list[Json]:
    found = tables.get(name)
    return [each for each in found if isinstance(each, dict)] if isinstance(found, list) else []


def _outline(settings: Settings) -> Json:
    """Return what decides the number of the module's resources."""
    spec, tables = settings.spec, loader.public(settings.spec)
    return {
        "spec": {name: tables[name] for name in _TABLES if name in tables},
        "given": sorted(
            key for key, source in settings.origins.items() if source != loader.DEFAULT
        ),
        "secret": {"source": spec.secret.source.value, "name": spec.secret.name},
        "creates_token": _creates_token(spec),
        "ports": [asdict(each) for each in ports.between_nodes(spec)],
        "overlays": [
            str(each.private_ip) for each in spec.floating_ips if each.kind is AddressKind.OVERLAY
        ],
        "balancers": {
            str(each.port): {
                "target_port": each.redirected_port,
                "is_given": each.target_group is not None,
            }
            for each in spec.balancers
        },
        "route_counts": {address: len(found) for address, found in _routes(spec).items()},
        "disks": {
            "count": len(spec.shared_disk),
            "created": [each.name for each in spec.shared_disk if each.create and each.name],
            "have_data": _has_data_on_disk(spec),
        },
        "efs": {
            "created": sorted({each.name for each in spec.efs if not each.file_system}),
            "given": sorted({each.name for each in spec.efs if each.file_system}),
        },
        "packages": {"deb": _packages(spec, "nfs-common"), "rpm": _packages(spec, "nfs-utils")},
    }


def _has_data_on_disk(spec: Spec) -> bool:
    """Return True if a shared disk has `format` or `data`. Only these get snapshots by default."""
    used = {data.on for each in spec.resource for data in each.directories}
    return any(each.name in used or _format(each) for each in spec.shared_disk)


def _format(disk: SharedDisk) -> str | None:
    return disk.create.format if disk.create else None


def _packages(spec: Spec, nfs_client: str) -> list[str]:
    """Return the packages that the spec's file systems need and a stock image may lack."""
    needed = {
        nfs_client: bool(spec.efs),
        "psmisc": any(each.directories for each in spec.resource),  # Filesystem runs fuser
        "xfsprogs": any(_format(each) == "xfs" for each in spec.shared_disk),
    }
    return [name for name, is_needed in needed.items() if is_needed]


def _details(spec: Spec, region: str, account: str, *, data_volume: bool) -> Json:
    """Return all else that the module takes from a valid spec."""
    scope = Scope(region, account, spec.cluster.name, spec.discovery.tag)
    granted = policy.for_spec(spec, region, account)
    return {
        "name": spec.cluster.name,
        "floating_ips": [
            {
                "private_ip": str(each.private_ip),
                "kind": each.kind.value,
                "elastic": each.elastic_ip is not None,
                "route_tables": each.route_tables,
            }
            for each in spec.floating_ips
        ],
        "dns_names": [each.name for each in spec.dns_names],
        "target_groups": {
            str(each.port): each.target_group_name(spec.cluster.name) for each in spec.balancers
        },
        "shared_disks": len(spec.shared_disk),
        "volumes": [each.volume for each in spec.shared_disk if each.volume],
        "file_systems": {each.name: each.file_system for each in spec.efs if each.file_system},
        "efs_ids": spec.efs_ids,
        "routes": _routes(spec),
        "ports": [asdict(each) for each in ports.between_nodes(spec)],
        "statements": [_for_module(each, spec, data_volume=data_volume) for each in granted],
        "key_statements": {
            "volumes": statements.volume_keys(scope, [_KEY]),
            "secret": [*policy.for_secret_key(spec, scope, _KEY)],
            "topics": [statements.topic_keys([_KEY])],
        },
        "uncovered": policy.uncovered(spec),
        "database_directories": [*_database_directories(spec)],
    }


def _routes(spec: Spec) -> dict[str, list[str]]:
    """Return the tables of each overlay address. In a shared VPC their owner creates the routes."""
    return {
        str(each.private_ip): [*dict.fromkeys(each.route_tables)]
        for each in spec.floating_ips
        if each.kind is AddressKind.OVERLAY and not each.route_table_role
    }


def _creates_token(spec: Spec) -> bool:
    return spec.secret.source is SecretSource.SECRETS_MANAGER and not spec.secret.name


def _for_module(statement: Statement, spec: Spec, *, data_volume: bool) -> Statement:
    """Adjust a statement to the two things that the module creates for the nodes."""
    if statement["Sid"] == "ClusterToken" and _creates_token(spec):
        return statement | {"Action": "secretsmanager:GetSecretValue"}
    if statement["Sid"] == "Discover" and data_volume:
        reads = ("ec2:DescribeVolumes", "ec2:DescribeSnapshots")
        return statement | {"Action": [*dict.fromkeys([*statement["Action"], *reads])]}
    return statement


def _database_directories(spec: Spec) -> Iterator[str]:
    for each in spec.resource:
        if each.agent == postgresql_options.AGENT:
            yield str(
                each.options.get("directory") or postgresql_options.default_directory(each.id)
            )
