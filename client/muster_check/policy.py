"""The least IAM policy for the nodes of a spec, and the generic policies in packaging/aws."""

import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

from muster_check import statements
from muster_check.statements import Scope, Statement
from muster_common.aws.s3_locations import Location
from muster_common.postgresql import options as postgresql_options
from muster_spec.cib.pcs import scalar
from muster_spec.spec import database_options
from muster_spec.spec.schema import DiscoverySource, SecretSource, Spec
from muster_spec.spec.sections.addresses import ALLOCATE, AddressAgent, AddressKind
from muster_spec.spec.sections.resources import Resource
from muster_spec.tables.fencing.fence_agents import EC2_AGENTS
from muster_spec.tables.shared_disks import MULTI_ATTACH

PLACEHOLDERS = Scope("REGION", "ACCOUNT", "NAME")


class OptionError(ValueError):
    """An agent's option does not name one AWS resource."""

    def __init__(self, resource: str, option: str, value: str) -> None:
        super().__init__(f"the option {option} of resource {resource} is {value!r}")


@dataclass(frozen=True)
class Keys:
    """The ARNs of customer managed KMS keys, which a spec does not name."""

    volumes: Sequence[str] = ()
    secret: str | None = None
    topics: Sequence[str] = ()


def _static_peers(spec: Spec) -> list[str]:
    """Return the ids of peers that are listed in the spec; these need no tag."""
    static = spec.discovery.source is DiscoverySource.STATIC
    return [each.instance_id for each in spec.discovery.peers if static]


def _fences(spec: Spec) -> bool:
    return not EC2_AGENTS.isdisjoint((spec.fencing.agent, *(each.agent for each in spec.stonith)))


def _addresses_of(spec: Spec, kind: AddressKind) -> bool:
    return any(each.kind is kind for each in spec.floating_ips)


def _allocates(spec: Spec) -> bool:
    return any(each.elastic_ip == ALLOCATE for each in spec.floating_ips)


# ec2:Describe... -> whether the nodes of a spec call it. `muster doctor` counts.
_DESCRIBED: dict[str, Callable[[Spec], bool]] = {
    "Instances": lambda _: True,
    "NetworkInterfaces": lambda _: True,
    "Addresses": lambda spec: any(each.elastic_ip for each in spec.floating_ips),
    # For the path to the API too, unless a secondary address keeps the nodes in one subnet.
    "RouteTables": lambda spec: (
        _addresses_of(spec, AddressKind.OVERLAY)
        or not _addresses_of(spec, AddressKind.SECONDARY_IP)
    ),
    "SecurityGroups": lambda _: True,
    "Volumes": lambda spec: _fences(spec) or bool(spec.shared_disk),
    "VolumesModifications": lambda spec: any(each.create for each in spec.shared_disk),
    "Snapshots": lambda spec: bool(spec.shared_disk),
    "InstanceTypes": lambda spec: _fences(spec) or bool(spec.floating_ips or spec.shared_disk),
    "InstanceStatus": _fences,
    "SpotInstanceRequests": _fences,
    "AccountAttributes": _allocates,
}


def _discovery(spec: Spec, scope: Scope) -> Iterator[Statement]:
    yield statements.describe(scope, (name for name, used in _DESCRIBED.items() if used(spec)))
    yield statements.inspect_peers(scope, _static_peers(spec))


def _fencing(spec: Spec, scope: Scope) -> Iterator[Statement]:
    if _fences(spec):
        yield from statements.fence(scope, _static_peers(spec))


def _addresses(spec: Spec, scope: Scope) -> Iterator[Statement]:
    if _addresses_of(spec, AddressKind.SECONDARY_IP):
        yield statements.secondary_address(scope)
    if agents := {each.agent for each in spec.floating_ips if each.elastic_ip}:
        yield statements.elastic_address(scope, disassociate=AddressAgent.DISTRIBUTION in agents)
    overlays = [each for each in spec.floating_ips if each.kind is AddressKind.OVERLAY]
    own = [table for each in overlays if not each.route_table_role for table in each.route_tables]
    if own:
        yield statements.overlay_address(scope, own)
    if roles := [each.route_table_role for each in overlays if each.route_table_role]:
        yield statements.route_table_roles(roles)
    zones: dict[str, list[str]] = {}
    for each in spec.dns_names:
        zones.setdefault(each.hosted_zone, []).append(each.name)
    if zones:
        yield from statements.dns_names(scope, zones)
    if groups := [each.target_group_name(scope.cluster) for each in spec.balancers]:
        yield from statements.balancers(scope, groups)


def _provisioning(spec: Spec, scope: Scope) -> Iterator[Statement]:
    new = [each.create for each in spec.shared_disk if each.create]
    if spec.shared_disk:
        named = ["*"] if new else [each.volume or "*" for each in spec.shared_disk]
        yield statements.attach_volumes(scope, named)
    if _allocates(spec):
        yield statements.allocate_address(scope)
    if new:
        size, iops = max(each.size for each in new), max(each.iops for each in new)
        yield statements.create_volumes(scope, (each.kind for each in new), size, iops)
        yield statements.modify_volumes(scope)
    if new or _allocates(spec):
        yield statements.tag_on_creation(scope, addresses=_allocates(spec), volumes=bool(new))


def _token(spec: Spec, scope: Scope) -> Iterator[Statement]:
    if spec.secret.source is SecretSource.SECRETS_MANAGER:
        yield statements.token(scope, spec.secret.name)


def _alerts(spec: Spec, scope: Scope) -> Iterator[Statement]:
    def recipients(path: str) -> list[str]:
        return [to.value for each in spec.alert if each.path == path for to in each.recipient]

    if topics := recipients("muster:sns"):
        yield statements.publish_alerts(topics)
    if buses := recipients("muster:eventbridge"):
        yield statements.put_events(scope, buses)


def _monitoring(spec: Spec, _scope: Scope) -> Iterator[Statement]:
    if spec.monitoring.cloudwatch:
        yield statements.put_metrics()


def _database_options(resource: Resource) -> postgresql_options.Options:
    """Return the options that name AWS resources; their syntax admits none of IAM's wildcards."""
    given = {name: scalar(resource.options.get(name, "")) for name in ("secret_id", "archive")}
    try:
        return postgresql_options.parse(lambda name: given.get(name, ""), resource.id)
    except postgresql_options.OptionError as invalid:
        raise OptionError(resource.id, invalid.option, given[invalid.option]) from None


def _databases(spec: Spec, scope: Scope) -> Iterator[Statement]:
    folders = []
    for each in (each for each in spec.resource if each.agent == postgresql_options.AGENT):
        if archive := _database_options(each).archive:
            bucket, prefix = postgresql_options.parse_archive(archive)
            folders.append(Location(bucket, prefix and f"{prefix}/"))
    # A new cluster gets the normalized `secret_id`, which can name another secret.
    normal = database_options.normalized(spec)
    secrets = dict.fromkeys(
        postgresql_options.secret_name(_database_options(each).secret_id, scope.cluster, each.id)
        for each in (*spec.resource, *normal.resource)
        if each.agent == postgresql_options.AGENT
    )
    if names := [*filter(None, secrets)]:
        yield statements.database_secrets(scope, names)
    if folders:
        yield from statements.database_archives(scope, folders)


def _backups(spec: Spec, scope: Scope) -> Iterator[Statement]:
    if spec.backup:
        yield from statements.backups(scope, spec.backup.folder(scope.cluster))
    if any(each.backup_limit for each in spec.efs):
        yield statements.backup_jobs(scope)


_FEATURES = (
    *(_discovery, _fencing, _addresses, _provisioning, _token, _alerts, _monitoring),
    *(_databases, _backups),
)


def for_secret_key(spec: Spec, scope: Scope, key: str) -> Iterator[Statement]:
    """Yield the statements for a customer managed key of the cluster's secrets."""
    yield statements.secret_key(scope, key)
    if any(each.agent == postgresql_options.AGENT for each in spec.resource):
        yield statements.login_key(scope, key)


def _keys(spec: Spec, keys: Keys, scope: Scope) -> Iterator[Statement]:
    if keys.volumes:
        yield from statements.volume_keys(scope, keys.volumes)
    if keys.secret:
        yield from for_secret_key(spec, scope, keys.secret)
    if keys.topics:
        yield statements.topic_keys(keys.topics)


def for_spec(
    spec: Spec, region: str, account: str, *, keys: Keys | None = None, scaling_group: bool = False
) -> list[Statement]:
    """Return the statements that the nodes of a spec need.

    Args:
        spec: as `Report.oldest` has it.
        region: of its instances.
        account: the id of their account.
        keys: the customer managed keys that they use.
        scaling_group: allow the calls of `[auto-scaling]` although the spec lacks it.

    Raises:
        OptionError: a database's secret or archive is malformed.
    """
    scope = Scope(region, account, spec.cluster.name, spec.discovery.tag)
    overlay = _addresses_of(spec, AddressKind.OVERLAY)
    scaling_group = scaling_group or spec.auto_scaling.enabled
    return [
        *(statement for feature in _FEATURES for statement in feature(spec, scope)),
        *_keys(spec, keys or Keys(), scope),
        *(statements.scaling_group(scope) if scaling_group else ()),
        *([statements.source_check(scope)] if scaling_group and overlay else ()),
        statements.only_imds_v2(),
    ]


def uncovered(spec: Spec) -> list[str]:
    """Return the AWS agents that the spec configures itself; their calls depend on options."""
    agents = {spec.fencing.agent, *(each.agent for each in spec.stonith)}
    agents |= {each.agent for each in spec.resource}
    return sorted({agent for agent in agents if "aws" in agent} - EC2_AGENTS)


def generic() -> dict[str, list[Statement]]:
    """Return the policies of packaging/aws by file name: every feature, with placeholders."""
    scope = PLACEHOLDERS
    return {
        "node-policy.json": [
            statements.describe(scope, _DESCRIBED),
            statements.inspect_peers(scope),
            *statements.fence(scope),
            statements.secondary_address(scope),
            statements.elastic_address(scope),
            statements.overlay_address(scope),
            statements.attach_volumes(scope),
            statements.allocate_address(scope),
            statements.create_volumes(scope, MULTI_ATTACH, size=1024, iops=10_000),
            statements.modify_volumes(scope),
            statements.tag_on_creation(scope, addresses=True, volumes=True),
            statements.backup_jobs(scope),
            statements.token(scope),
            statements.only_imds_v2(),
        ],
        "dns-policy.json": statements.dns_names(scope, {"ZONE": ["RECORD"]}),
        "balancer-policy.json": statements.balancers(scope, ["GROUP"]),
        "postgresql-policy.json": [statements.database_secrets(scope, ["muster/NAME/*"])],
        "bucket-policy.json": [
            *statements.database_archives(scope, [Location("BUCKET", "archive/NAME/")]),
            *statements.backups(scope, Location("BUCKET", "muster/NAME/")),
        ],
        "volume-key-policy.json": statements.volume_keys(scope, ["KEY"]),
        "scaling-group-policy.json": [
            *statements.scaling_group(scope),
            statements.source_check(scope),
        ],
        "ssm-agent-policy.json": statements.ssm_agent(scope),
    }


def document(found: Iterable[Statement]) -> str:
    """Return the statements as a policy document."""
    return json.dumps({"Version": "2012-10-17", "Statement": [*found]}, indent=2) + "\n"
