"""Well-known software that keeps its state in a directory."""

import re
from pathlib import PurePosixPath

from muster_spec.spec.sections.resources import Resource

# A unit or an agent -> the directories in which the packages of Debian and RHEL keep its data.
_STORES = {
    "clickhouse-server": ("/var/lib/clickhouse",),
    "couchdb": ("/var/lib/couchdb",),
    "elasticsearch": ("/var/lib/elasticsearch",),
    "etcd": ("/var/lib/etcd",),
    "forgejo": ("/var/lib/forgejo",),
    "gitea": ("/var/lib/gitea",),
    "grafana-server": ("/var/lib/grafana",),
    "influxdb": ("/var/lib/influxdb",),
    "jenkins": ("/var/lib/jenkins",),
    "mariadb|mysqld?": ("/var/lib/mysql",),
    "mongod|mongodb": ("/var/lib/mongodb", "/var/lib/mongo"),
    "mssql-server": ("/var/opt/mssql",),
    "opensearch": ("/var/lib/opensearch",),
    r"postgresql(-[0-9.]+)?|pgsql(ms)?": ("/var/lib/postgresql", "/var/lib/pgsql"),
    "oracle|db2|SAPDatabase": (),
    "prometheus": ("/var/lib/prometheus",),
    "rabbitmq-server": ("/var/lib/rabbitmq",),
    "redis(-server)?": ("/var/lib/redis",),
    "slapd": ("/var/lib/ldap",),
    "valkey(-server)?": ("/var/lib/valkey",),
}

# Subdirectories of those that hold all of the data.
_COMPLETE = re.compile(
    r"/var/lib/((postgresql|pgsql)/.+|etcd/default(\.etcd)?|prometheus/(data|metrics2)|rabbitmq/mnesia)"
    r"|/var/opt/mssql/data"
)


def software_of(resource: Resource) -> str:
    """Return the name of a resource's unit without its instance, or the type of its agent."""
    return resource.agent.rpartition(":")[2].removesuffix(".service").partition("@")[0]


def holds_data(directory: str, usual: str) -> bool:
    """Return True if a directory has all the data that a store keeps in a usual one."""
    path = PurePosixPath(directory)
    is_complete = path.is_relative_to(usual) and _COMPLETE.fullmatch(str(path)) is not None
    return is_complete or PurePosixPath(usual).is_relative_to(path)


def usual_directories(resource: Resource) -> tuple[str, ...] | None:
    """Return where a known store keeps its data; None for any other resource."""
    name = software_of(resource)
    usual = next((found for names, found in _STORES.items() if re.fullmatch(names, name)), None)
    named = resource.options.get("datadir") or resource.options.get("pgdata")
    return (str(named),) if usual is not None and named else usual
