"""Turns observations into checks of the cluster's prerequisites on a node and around it.

All problems are reported at once, each with its cause and fix. `run_preflight` collects the
observations. Anything that could not be observed is `unproven`, with the reason; it never counts as
success.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from muster_common.corosync import timeouts
from muster_common.messages import peers, phases
from muster_common.messages.cloud import aws
from muster_common.messages.cloud.dns_names import NAME_CHANGES_UNPROVEN
from muster_common.messages.message import Problem, Severity
from muster_common.messages.migration import AGENT_RISKS, AGENTS_KEPT, MIGRATION_PENDING
from muster_common.messages.tables.addresses import ADDRESS_IN_SEVERAL_SUBNETS, SOURCE_DEST_CHECK_ON
from muster_spec.protocol.node_facts import CorosyncConfig
from muster_spec.spec import agent_sets
from muster_spec.spec.schema import SecretSource, Spec
from muster_spec.spec.sections.addresses import Address, AddressKind
from musterd.preflight import (
    backup_checks,
    balancer_checks,
    group_checks,
    host_checks,
    instance_checks,
    network_checks,
    workload_checks,
)
from musterd.preflight.observations import Check, Observations

CHANGES_NAME = "route53:ChangeResourceRecordSets"
_WIDEST_HOP_LIMIT = 2  # one for the host, one more for its containers
_WORST_FIRST = (Severity.ERROR, Severity.WARNING, Severity.UNPROVEN, Severity.OK)


def checks(seen: Observations) -> tuple[Check, ...]:
    """Return every check, the worst first; within one severity in the order of `_CHECKS`."""
    return ordered(Check(name, problem) for name, look in _CHECKS for problem in look(seen))


def ordered(found: Iterable[Check]) -> tuple[Check, ...]:
    """Return the checks, the worst first."""
    return tuple(sorted(found, key=lambda check: _WORST_FIRST.index(check.problem.severity)))


# --- the node ---------------------------------------------------------------------------------


def _daemon(seen: Observations) -> Iterator[Problem]:
    yield from seen.troubles
    if seen.spec is not None and not seen.troubles:
        yield phases.SPEC_USABLE(cluster=seen.spec.cluster.name)


def _software(seen: Observations) -> Iterator[Problem]:
    if seen.facts is None:
        yield phases.SURVEY_MISSING()
        return
    yield from seen.facts.missing
    if not seen.facts.missing:
        yield phases.SOFTWARE_COMPLETE()


def _preparation(seen: Observations) -> Iterator[Problem]:
    if seen.facts is None:
        return
    yield from seen.facts.unprepared
    if not seen.facts.unprepared:
        yield phases.PREPARED()


def _corosync(seen: Observations) -> Iterator[Problem]:
    if seen.facts is None:
        return
    kind = seen.facts.corosync
    if kind is CorosyncConfig.STUB:
        yield phases.STUB_CLUSTER()
    elif kind in {CorosyncConfig.FOREIGN, CorosyncConfig.BROKEN}:
        yield phases.FOREIGN_CLUSTER(why=seen.facts.corosync_detail)
    else:
        yield phases.NO_OTHER_CLUSTER()


def loss_noticed(spec: Spec) -> Problem:
    """Return the failure detection time that results from Corosync's token timeout."""
    token, given = spec.corosync.token_ms, str(spec.corosync.totem.get("consensus", ""))
    consensus = int(given) if given.isdecimal() else 0
    seconds = timeouts.noticed_after(token, consensus)
    return phases.LOSS_NOTICED(seconds=seconds, token=token)


def _detection(seen: Observations) -> Iterator[Problem]:
    if seen.spec is not None:
        yield loss_noticed(seen.spec)


def _agents(seen: Observations) -> Iterator[Problem]:
    if seen.spec is not None and (risks := AGENT_RISKS.get(agent_sets.mark(seen.spec))):
        yield AGENTS_KEPT(risks=risks)


def _migration(seen: Observations) -> Iterator[Problem]:
    is_explained = any(each.code.startswith("migration-") for each in seen.troubles)
    if seen.facts is not None and seen.facts.needs_migration and not is_explained:
        yield MIGRATION_PENDING(why="`muster status` on the DC says what it waits for")


def _versions(seen: Observations) -> Iterator[Problem]:
    """Members must have the same versions: pcs compares them before it sets a cluster up."""
    if seen.facts is None or not seen.connectivity:
        return
    if not seen.peer_facts:
        yield peers.VERSIONS_UNKNOWN()
        return
    everybody = {seen.own_name: seen.facts, **seen.peer_facts}
    differ = False
    for program in sorted(seen.facts.versions):
        known = {name: facts.versions.get(program, "") for name, facts in everybody.items()}
        if len(set(known.values())) > 1:
            differ = True
            words = ", ".join(f"{name} has {version or 'none'}" for name, version in known.items())
            yield peers.VERSIONS_DIFFER(program=program, versions=words)
    if not differ:
        yield peers.VERSIONS_EQUAL(count=len(everybody))


# --- EC2 --------------------------------------------------------------------------------------


def _services(seen: Observations) -> Iterator[Problem]:
    yield seen.cloud or aws.SERVICE_ANSWERS(service="EC2")
    if seen.spec is not None and seen.spec.secret.source is SecretSource.SECRETS_MANAGER:
        yield seen.secrets or aws.SERVICE_ANSWERS(service="Secrets Manager")


def _permissions(seen: Observations) -> Iterator[Problem]:
    for action, refusal in seen.permissions.items():
        if refusal is None:
            yield aws.ALLOWED(action=action)
        else:
            yield replace(refusal, what=f"{action}: {refusal.what}")
    if _addresses(seen, AddressKind.SECONDARY_IP):
        yield aws.ADDRESS_MOVES_UNPROVEN()
    for name in seen.spec.dns_names if seen.spec is not None else ():
        if f"{CHANGES_NAME} of {name.name}" not in seen.permissions:
            yield NAME_CHANGES_UNPROVEN(name=name.name)


def _metadata(seen: Observations) -> Iterator[Problem]:
    for one in seen.instances:
        if not one.tokens_required:
            yield aws.METADATA_V1(instance=one.instance_id)
        if one.hop_limit > _WIDEST_HOP_LIMIT:
            yield aws.METADATA_HOPS(instance=one.instance_id, hops=one.hop_limit)
        elif one.tokens_required:
            yield aws.METADATA_SAFE(instance=one.instance_id)


def _profile(seen: Observations) -> Iterator[Problem]:
    for one in seen.instances:
        if one.profile:
            yield aws.PROFILE_ATTACHED(instance=one.instance_id)
        else:
            yield aws.PROFILE_MISSING(instance=one.instance_id)


def _placement(seen: Observations) -> Iterator[Problem]:
    if not seen.instances or seen.spec is None:
        return
    subnets = {one.subnet_id for one in seen.instances}
    zones = Counter(one.zone for one in seen.instances)
    secondary = _addresses(seen, AddressKind.SECONDARY_IP)
    if len(subnets) > 1 and secondary:
        places = ", ".join(f"{one.instance_id} in {one.subnet_id}" for one in seen.instances)
        yield ADDRESS_IN_SEVERAL_SUBNETS(address=_listed(secondary), places=places)
        return
    zone, most = zones.most_common(1)[0]
    if len(zones) > 1 and most * 2 > len(seen.instances):
        yield aws.ZONE_WITH_MAJORITY(zone=zone, count=most, total=len(seen.instances))
        return
    where = ", ".join(f"{count} in {zone or 'an unknown zone'}" for zone, count in zones.items())
    yield aws.PLACEMENT(subnets=len(subnets), zones=where)


def _controllers(seen: Observations) -> Iterator[Problem]:
    """Other programs that act on the same instances and addresses."""
    managed = [*group_checks.groups(seen)]
    yield from managed
    for address in seen.configured:
        yield aws.FLOATING_IP_CONFIGURED(address=address)
    if seen.instances and not managed and not seen.configured:
        yield aws.NO_OTHER_CONTROLLER()


def _source_dest(seen: Observations) -> Iterator[Problem]:
    overlay = _addresses(seen, AddressKind.OVERLAY)
    for one in seen.instances if overlay else ():
        if one.source_dest_check:
            yield SOURCE_DEST_CHECK_ON(
                instance=one.instance_id, address=_listed(overlay), interface=one.interface_id
            )
        else:
            yield aws.SOURCE_DEST_CHECK_OFF(instance=one.instance_id)


def _limits(seen: Observations) -> Iterator[Problem]:
    """Yield the founders' EC2 limits, which apply regardless of their IAM role."""
    if seen.unread is not None:
        yield seen.unread.having(Severity.UNPROVEN)
    yield from seen.limits
    if seen.unread is not None or seen.spec is None or not instance_checks.fences(seen.spec):
        return
    for one in seen.instances:
        if all(problem.params.get("instance") != one.instance_id for problem in seen.limits):
            yield aws.CAN_BE_STOPPED(instance=one.instance_id)


def _addresses(seen: Observations, kind: AddressKind) -> list[Address]:
    wanted = seen.spec.floating_ips if seen.spec is not None else ()
    return [address for address in wanted if address.kind is kind]


def _listed(addresses: list[Address]) -> str:
    return ", ".join(str(address.private_ip) for address in addresses)


_CHECKS: tuple[tuple[str, Callable[[Observations], Iterator[Problem]]], ...] = (
    ("musterd", _daemon),
    ("software", _software),
    ("preparation", _preparation),
    ("corosync", _corosync),
    ("corosync", host_checks.corosync_conf),
    ("detection", _detection),
    ("agents", _agents),
    ("migration", _migration),
    ("versions", _versions),
    ("endpoints", _services),
    ("profile", _profile),
    ("permissions", _permissions),
    ("metadata", _metadata),
    ("metadata", lambda seen: iter(seen.facts.guard if seen.facts is not None else ())),
    ("metadata", lambda seen: iter(seen.guards)),
    ("ports", network_checks.ports),
    ("ports", workload_checks.ports),
    ("efs", network_checks.mount_targets),
    ("workloads", workload_checks.prerequisites),
    ("health", workload_checks.health),
    ("security-groups", network_checks.security_groups),
    ("clock", network_checks.clock),
    ("placement", _placement),
    ("balancer", balancer_checks.balancers),
    ("other-controllers", _controllers),
    ("source-dest-check", _source_dest),
    ("limits", _limits),
    ("auto-recovery", host_checks.auto_recovery),
    ("host", host_checks.host),
    ("monitoring", host_checks.monitoring),
    ("backup", backup_checks.backup),
)
