"""What each service of `muster init` adds to the spec, the module and the image."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Setup:
    """How a distribution gets a service: the inputs of provision.sh."""

    packages: tuple[str, ...] = ()
    services: tuple[str, ...] = ()
    script: str = ""


@dataclass(frozen=True)
class Service:
    """A service.

    Attributes:
        cluster: the default name of its cluster.
        spec: the rest of `[[address]]`, and the resources.
        inputs: further lines of the module's call.
    """

    cluster: str
    port: int
    spec: str
    debian: Setup
    rhel: Setup
    inputs: str = ""


_NGINX = """
[[resource]]
id = "nginx"
agent = "systemd:nginx"
group = "networking-group" # the address's group
health = "http://localhost/"
"""

_POSTGRESQL = """\
with = "db"
with-role = "Promoted"

# The cluster creates the database, and stores the login in the secret muster/CLUSTER/db.
[[resource]]
id = "db"
agent = "ocf:muster:postgresql"
clone = { promotable = true, notify = true }
# options = { archive = "s3://BUCKET/PREFIX", settings = "shared_buffers=512MB" }
"""

_DATA_VOLUME = """
  # These volumes and their snapshots outlive `destroy`, and are billed until you delete them.
  data_volume = { size_gib = 20 }
"""

_POSTGRESQL_ON_RHEL = """\
#!/bin/sh
# Installs PostgreSQL. Not tested on RHEL. For an archive, add pgbackrest from the PostgreSQL
# project's repository.
set -eu

major=$(rpm --eval '%{rhel}')
# RHEL 8's default is too old.
[ "$major" != 8 ] || dnf --assumeyes module enable postgresql:16
dnf --assumeyes install postgresql-server policycoreutils-python-utils

directory='/var/lib/muster-data/db(/.*)?'
semanage fcontext --modify --type postgresql_db_t "$directory" 2>/dev/null ||
    semanage fcontext --add --type postgresql_db_t "$directory"
"""

_NGINX_SETUP = Setup(packages=("nginx",), services=("nginx",))

SERVICES = {
    "nginx": Service("web", 80, _NGINX, debian=_NGINX_SETUP, rhel=_NGINX_SETUP),
    "postgresql": Service(
        "postgres",
        5432,
        _POSTGRESQL,
        debian=Setup(packages=("postgresql", "pgbackrest")),
        rhel=Setup(script=_POSTGRESQL_ON_RHEL),
        inputs=_DATA_VOLUME,
    ),
}
