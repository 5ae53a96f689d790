"""What each service of `muster init` adds to the spec, the module and the image."""

import re
from dataclasses import dataclass, replace
from pathlib import Path

from muster.init import rhel_postgresql
from muster.init.ports import TCP, UDP, Ports, choose_checked
from muster_common.health import checks as health_checks
from muster_common.pacemaker.attributes import LOG_FILES
from muster_common.text.toml_writer import format_value

NGINX, POSTGRESQL = "nginx", "postgresql"
NO_DATA = "none"  # in place of a directory
STORAGE = "data"  # the name of the shared disk or the EFS file system
WITHOUT_HOST_NAME = 'local_directories = ["/etc/hostname"] # the script sets NODENAME\n'
# On Debian, it logs to the journal.
LOGS_ON_RHEL = {"mariadb": f'meta = {{ {LOG_FILES} = "/var/log/mariadb/mariadb.log" }}\n'}
_WEB_CONTENT = "system_u:object_r:httpd_sys_rw_content_t:s0"


@dataclass(frozen=True)
class Setup:
    """How a distribution gets a service: the inputs of provision.sh."""

    packages: tuple[str, ...] = ()
    services: tuple[str, ...] = ()
    script: bytes | Path = b""

    def extended(self, packages: tuple[str, ...], script: Path | None = None) -> "Setup":
        """Return the setup with further packages, and with this script if there is one."""
        both = tuple(dict.fromkeys((*self.packages, *packages)))
        return replace(self, packages=both, script=script or self.script)


@dataclass(frozen=True)
class Service:
    """A service.

    Attributes:
        spec: the resources.
        placement: further lines of each `[[address]]`.
        inputs: further lines of the module's call.
        has_data: whether `spec` refers to `STORAGE`.
        is_database: whether `spec` ends with PostgreSQL, which has a data volume on each node.
        has_archive: whether that database gets an archive.
        label: the SELinux label that its files need, if that is known.
    """

    ports: tuple[Ports, ...]
    spec: str
    debian: Setup
    rhel: Setup
    placement: str = ""
    inputs: str = ""
    has_data: bool = False
    is_database: bool = False
    has_archive: bool = False
    label: str = ""


_UNIT = """
[[resource]]
id = {id}
agent = {agent}
group = "networking-group" # the address's group
health = {health}
"""

_WITH_PRIMARY = 'with = "db"\nwith-role = "Promoted"\n'

_POSTGRESQL = """
# The cluster creates the database, and stores the login in the secret muster/CLUSTER/db.
[[resource]]
id = "db"
agent = "ocf:muster:postgresql"
clone = { promotable = true, notify = true }
"""

VOLUME_GIB = 20
_DATA_VOLUME = f"""
  # These volumes and their snapshots outlive `destroy`, and are billed until you delete them.
  # To grow them while the database runs, raise size_gib.
  data_volume = {{ format = "xfs", size_gib = {VOLUME_GIB} }}
"""


def postgresql(cluster: str, *, has_archive: bool = True) -> Service:
    """Return replicated PostgreSQL for the cluster with this name."""
    return Service(
        (Ports(5432, 5432, TCP),),
        _POSTGRESQL.replace("CLUSTER", cluster),
        debian=Setup(packages=("postgresql", "pgbackrest", "xfsprogs")),
        rhel=Setup(script=rhel_postgresql.format_script(has_archive=has_archive)),
        placement=_WITH_PRIMARY,
        inputs=_DATA_VOLUME,
        is_database=True,
        has_archive=has_archive,
    )


def unit(
    name: str, ports: tuple[Ports, ...], health: str | None, directories: tuple[str, ...] | None
) -> Service:
    """Return a systemd unit with the directories that follow it; None if they are unknown."""
    if health is None:
        health = _default_health(name, choose_checked(ports))
    word = re.sub(r"[^\w-]", "-", name)
    spec = _UNIT.format(
        id=format_value(f"unit-{word}" if word[0].isdigit() else word),
        agent=format_value(f"systemd:{name}"),
        health=format_value(False if health_checks.is_off(health) else health),
    )
    if directories is not None:
        spec += f"data = {_format_data(directories)}\n"
    setup = Setup(packages=(NGINX,) * (name == NGINX), services=(name,))
    label = _WEB_CONTENT if name in {NGINX, "httpd", "php-fpm"} else ""  # all run as httpd_t
    return Service(ports, spec, debian=setup, rhel=setup, has_data=bool(directories), label=label)


def _default_health(name: str, checked: Ports) -> str:
    port = checked.first
    if checked.protocol == UDP:  # it has no handshake, so only the socket can be seen
        return f"ss -Hlun 'sport = :{port}' | grep -q ."
    if name != NGINX:
        return f"tcp://localhost:{port}"
    scheme = "https" if port in {443, 8443} else "http"
    return f"{scheme}://localhost/" if port in {80, 443} else f"{scheme}://localhost:{port}/"


def _format_data(directories: tuple[str, ...]) -> str:
    entries = [format_value({"directory": each, "on": STORAGE}) for each in directories]
    if len(entries) > 1:
        return "[\n" + "".join(f"    {each},\n" for each in entries) + "]"
    return entries[0] if entries else "false"


def fixes_node_name(name: str, script: bytes) -> bool:
    """Return True if an install script gives RabbitMQ the same name on every node."""
    setting = rb"""(?m)^[^#\n]*NODENAME=["']?[\w-]+@localhost\b"""
    return name == "rabbitmq-server" and re.search(setting, script) is not None


def cluster_name(service: str) -> str:
    """Return the default name of a service's cluster."""
    word = re.sub(r"[^\w-]", "-", service)[:32]
    return {NGINX: "web", POSTGRESQL: "postgres"}.get(service, word)
