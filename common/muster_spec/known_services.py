"""What well-known services and timers need outside their `data`, as far as the spec shows.

The spec does not show a service's configuration, so `local_directories` ends its warnings.
"""

from collections.abc import Iterable, Iterator
from pathlib import PurePosixPath

from muster_common.messages.message import Problem, Problems
from muster_common.messages.stores import storage as messages
from muster_spec import storage
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.stores import software_of
from muster_spec.tables import efs
from muster_spec.tables.checks import at

_HOST_NAME = "/etc/hostname"  # in `local_directories`: the service does not depend on it

# A unit -> what it keeps outside its usual directory, and where. Debian's directory comes first.
_FURTHER_STATE: dict[str, dict[str, tuple[str, ...]]] = {
    "couchdb": {"its administrators and secrets": ("/opt/couchdb/etc/local.d",)},
    "elasticsearch": {"the certificates that it generates": ("/etc/elasticsearch",)},
    "forgejo": {"the settings and secrets from its installer": ("/etc/forgejo",)},
    "gitea": {"the settings and secrets from its installer": ("/etc/gitea",)},
    "sftpgo": {
        "the host keys that it generates": ("/etc/sftpgo",),
        "its database": ("/var/lib/sftpgo",),
        "its users' files": ("/srv/sftpgo",),
    },
    "slapd": {"its schemas and access rules": ("/etc/ldap/slapd.d", "/etc/openldap/slapd.d")},
}
# A unit that can keep its database in SQLite -> the file that names a database server instead.
SQLITE = {
    "forgejo": "/etc/forgejo/app.ini",
    "gitea": "/etc/gitea/app.ini",
    "grafana-server": "/etc/grafana/grafana.ini",
    "sftpgo": "/etc/sftpgo/sftpgo.json",
}


def warnings(spec: Spec) -> Problems:
    """Return all warnings; `params["key"]` locates each."""
    of_services = (
        located
        for resource, following in storage.moving_with_files(spec)
        for problem in _problems(spec, resource, (*following, *resource.local_directories))
        for located in at(f"resource.{spec.resource.index(resource)}.agent", problem)
    )
    return (*of_services, *storage.scheduled_apart(spec))


def _problems(spec: Spec, resource: Resource, declared: tuple[str, ...]) -> Iterator[Problem]:
    name = software_of(resource)
    for content, places in _FURTHER_STATE.get(name, {}).items():
        if not _any_covered(places, declared):
            yield messages.STATE_STAYS(resource=resource.id, content=content, directory=places[0])
    if name == "rabbitmq-server" and not _any_covered([_HOST_NAME], declared):
        yield messages.NAMED_AFTER_HOST(resource=resource.id)
    is_on_efs = any(efs.named(spec, each.on) for each in resource.directories)
    if name in SQLITE and is_on_efs and not _any_covered([SQLITE[name]], declared):
        yield messages.SQLITE_ON_EFS(resource=resource.id, settings=SQLITE[name])


def _any_covered(paths: Iterable[str], directories: tuple[str, ...]) -> bool:
    return any(PurePosixPath(path).is_relative_to(each) for path in paths for each in directories)
