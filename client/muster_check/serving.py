"""Warnings about valid specs that cannot serve. Each names its key in `params`."""

import re
from collections.abc import Iterator
from dataclasses import replace

from muster_common.messages import check as messages
from muster_common.messages.message import Problem, Problems
from muster_common.messages.stores.storage import ARCHIVE_UNDECLARED, ROOT_OF_NEW_STORE
from muster_common.postgresql import options as postgresql_options
from muster_spec import known_services, left_behind, storage, workloads
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.constraints import Order
from muster_spec.spec.sections.resources import Resource
from muster_spec.tables import resource_ids
from muster_spec.tables.constraints.layout import Layout, attractions

# These match the last part of an agent's name: its OCF type, or its systemd unit.
_DATABASE = re.compile(
    r"pgsql(ms)?|postgresql(-[0-9.]+|@.+)?|(mariadb|mysqld?)(@.+)?|mongod|mssql-server|oracle|db2"
    r"|SAPDatabase"
)
_SERVER = re.compile(
    rf"{_DATABASE.pattern}|nginx|apache2?|httpd|haproxy|tomcat[0-9]*|nfs-?server|redis(-server)?"
    r"|smbd?|named|[sS]quid|postfix|SAPHana(Controller)?|ag"
)
_ADDRESS = re.compile(r"IPaddr2?|awsvip|awseip|awsaddress|balancer|aws-vpc-(move-ip|route53)")
_AUXILIARY = re.compile(
    rf"{storage.AGENTS.pattern}|Dummy|Stateful|Delay|ping|Health\w+|SysInfo|ClusterMon|MailTo|attribute"
    r"|ethmonitor|remote|.+\.(timer|path)"
)
_URL_HOST = re.compile(r"(?i)\b(?:https?|tcp)://(?:[^/\s]*@)?(\[[^]]*]|[\w.-]+)")
_POSSIBLE_HOST = re.compile(r"""(?:://|/dev/tcp/|[\s@='"])(\[[^]]*]|[\w.-]+)""")
_OWN_HOST = re.compile(r"(?i)(.+\.)?localhost(\.localdomain)?\.?|127\.[0-9.]+|0\.0\.0\.0|\[::1?]")
_REDIRECTED = re.compile(r"--(resolve|connect-to|(abstract-)?unix-socket)\b")  # options of curl
_ANY_ROLE = {None, "Started"}

Found = Iterator[tuple[str, Problem]]  # dotted key and warning


def warnings(spec: Spec) -> Problems:
    """Return all warnings."""
    layout = Layout(spec)
    rules = (
        _without_address,
        _without_role,
        _address_stops_early,
        _checks_balancer,
        _checks_dns_name,
        _find_unbalanced_database,
        _empty_root,
        _without_archive,
    )
    found = (each for rule in rules for each in rule(spec, layout))
    located = (replace(each, params={**each.params, "key": key}) for key, each in found)
    return (*located, *left_behind.warnings(spec))


def may_use_sqlite(unit: str) -> bool:
    """Return True if a unit needs a database server before its directory can be on EFS."""
    return unit.partition("@")[0] in known_services.SQLITE


def _is(kind: re.Pattern[str], resource: Resource) -> bool:
    return kind.fullmatch(resource.agent.rpartition(":")[2].removesuffix(".service")) is not None


def _without_address(spec: Spec, layout: Layout) -> Found:
    """Yield known servers without an address; other services only if an address serves nothing."""
    if not spec.address:
        return
    services = [
        each for each in spec.resource if not (_is(_AUXILIARY, each) or _is(_ADDRESS, each))
    ]
    busy = layout.places(services) | {layout.place(each.id) for each in spec.bundle}
    idle = [each for each in spec.address if layout.place(each.group) not in busy]
    covered = {layout.place(each.group) for each in spec.address}
    covered |= layout.places([each for each in spec.resource if _is(_ADDRESS, each)])
    group = (idle or spec.address)[0].group
    for resource in services:
        is_promotable = resource.id in layout.promotable
        runs_everywhere = resource.id in layout.cloned and not is_promotable
        if layout.place(resource.id) in covered or runs_everywhere:
            continue
        if idle or _is(_SERVER, resource):
            covered.add(layout.place(resource.id))  # one warning for a group
            fix = (
                f'add a colocation of {group} with {resource.id}, with-role = "Promoted"'
                if is_promotable
                else f'set group = "{group}" in its [[resource]], or add a colocation'
            )
            problem = messages.SERVING_WITHOUT_ADDRESS(resource=resource.id, fix=fix)
            yield f"resource.{spec.resource.index(resource)}", problem


def _without_role(spec: Spec, layout: Layout) -> Found:
    # key, the resource whose role is given there, that role, its setting, and the other resources
    ties: list[tuple[str, str | None, str | None, str, list[str | None]]] = [
        (f"address.{index}.with", each.with_, each.with_role, "with-role", [each.group])
        for index, each in enumerate(spec.address)
    ]
    for index, each in attractions(spec):
        key = f"constraint.{index}"
        ties.append((f"{key}.with", each.with_, each.with_role, "with-role", [each.resource]))
        ties.append((f"{key}.resource", each.resource, each.role, "role", [each.with_]))
        in_sets: list[str | None] = [name for one in each.sets for name in one.resources]
        for number, one in enumerate(each.sets):
            ties += (
                (f"{key}.set.{number}", name, one.role, "role", in_sets) for name in one.resources
            )
    for key, clone, role, setting, others in ties:
        single = next((name for name in others if name and name not in layout.cloned), None)
        if clone in layout.promotable and role in _ANY_ROLE and single:
            yield key, messages.SERVING_WITHOUT_ROLE(resource=single, clone=clone, setting=setting)


def _address_stops_early(spec: Spec, layout: Layout) -> Found:
    """Yield the orders that remove an address while PostgreSQL's standbys replicate through it."""
    replicated = {
        each.id
        for workload, each in workloads.used(spec)
        if workload.configuration is workloads.Configuration.POSTGRESQL
        and each.id in layout.promotable
        and each.agent != postgresql_options.AGENT  # its standbys connect to the node itself
    }
    names = {name for name, members in layout.members.items() if replicated.intersection(members)}
    addresses = {name for each in spec.address for name in resource_ids.address_resources(each)}
    addresses |= {each.group for each in spec.address}
    for index, address in enumerate(spec.address):
        if address.with_ in names and address.with_role == "Promoted":
            yield f"address.{index}.with", messages.SERVING_ADDRESS_STOPS_EARLY(clone=address.with_)
    for index, each in enumerate(spec.constraint):
        if not isinstance(each, Order) or each.first not in names or each.then not in addresses:
            continue
        if each.symmetrical and (each.first_action, each.then_action) == ("promote", "start"):
            yield f"constraint.{index}", messages.SERVING_ADDRESS_STOPS_EARLY(clone=each.first)


def _checks_balancer(spec: Spec, layout: Layout) -> Found:
    """Yield the checks of a service behind a balancer that name only other hosts."""
    balanced = {layout.place(each.group) for each in spec.balancers}
    floating = {str(each.private_ip) for each in spec.floating_ips}
    floating |= {each.name for each in spec.dns_names}
    for index, each in enumerate(spec.resource):
        check = each.health_check.check if each.health_check else ""
        hosts = [] if _REDIRECTED.search(check) else _URL_HOST.findall(check)
        asks_own_node = any(_OWN_HOST.fullmatch(host) or host in floating for host in hosts)
        if hosts and not asks_own_node and layout.place(each.id) in balanced:
            problem = messages.SERVING_CHECK_THROUGH_BALANCER(resource=each.id, host=hosts[0])
            yield f"resource.{index}.health", problem


def _checks_dns_name(spec: Spec, layout: Layout) -> Found:
    """Yield the checks that ask a DNS name which moves only after their service has started."""
    for index, each in enumerate(spec.resource):
        check = each.health_check.check.lower() if each.health_check else ""
        hosts = {word.rstrip(".") for word in _POSSIBLE_HOST.findall(check)}
        if _REDIRECTED.search(check) or any(map(_OWN_HOST.fullmatch, hosts)):
            continue
        for name in spec.dns_names:
            is_together = layout.place(name.group) == layout.place(each.id)
            if is_together and name.name.lower().rstrip(".") in hosts:
                problem = messages.SERVING_CHECK_THROUGH_NAME(resource=each.id, host=name.name)
                yield f"resource.{index}.health", problem


def _find_unbalanced_database(spec: Spec, layout: Layout) -> Found:
    """Yield the balancers that follow nothing but PostgreSQL, and lead to another port."""
    for database in spec.resource:
        if database.agent != postgresql_options.AGENT:
            continue
        place = layout.place(database.id)
        balancers = [each for each in spec.balancers if layout.place(each.group) == place]
        has_pooler = any(
            each is not database and (each.id in layout.cloned or layout.place(each.id) == place)
            for each in spec.resource
            if not _is(_AUXILIARY, each)
        )
        port = str(database.options.get("port") or postgresql_options.PORT)
        if balancers and not has_pooler and all(str(each.port) != port for each in balancers):
            problem = messages.SERVING_OTHER_PORT(resource=database.id, port=port)
            yield f"address.{spec.address.index(balancers[0])}.port", problem


def _without_archive(spec: Spec, _layout: Layout) -> Found:
    for index, each in enumerate(spec.resource):
        if each.agent == postgresql_options.AGENT and each.options.get("archive", "") == "":
            yield f"resource.{index}.agent", ARCHIVE_UNDECLARED(resource=each.id)


def _empty_root(spec: Spec, _layout: Layout) -> Found:
    created = {each.name for each in spec.shared_disk if each.create}
    created |= {each.name for each in spec.efs if each.file_system is None}
    for index, each in enumerate(spec.resource):
        for data in each.directories:
            if data.path == "/" and data.on in created:
                yield f"resource.{index}.data", ROOT_OF_NEW_STORE(resource=each.id, store=data.on)
