"""nginx, Redis, MariaDB and a podman container, with the units that Debian and podman provide."""

from dataclasses import dataclass

from clusters import Cluster
from debian_packages import downloaded
from observe import bring


@dataclass(frozen=True)
class Service:
    """A service: its health check, a client's command, and a pattern for its command lines."""

    health: str
    request: str
    processes: str


# By unit, which is also the id of the resource.
SERVICES = {
    "nginx": Service(
        "http://localhost/", "curl -fsS http://localhost/", "nginx: (master|worker) process"
    ),
    "redis-server": Service(
        "redis-cli ping", "redis-cli -e incr requests", "/usr/bin/redis-server "
    ),
    "mariadb": Service(
        "mariadb-admin ping", "mariadb -e 'select count(*) from mysql.user'", "/usr/sbin/mariadbd$"
    ),
    "container-site": Service(
        "http://localhost:8080/", "curl -fsS http://localhost:8080/", "/busybox (sh|httpd) "
    ),
}
PROCESSES = {name: service.processes for name, service in SERVICES.items()}
RESOURCES = "".join(
    f'[[resource]]\nid = "{name}"\nagent = "systemd:{name}"\nhealth = "{service.health}"\n'
    "data = false\n"  # each node has its own files, which would otherwise hold a move
    for name, service in SERVICES.items()
)
PACKAGES = ("nginx", "nginx-common", "redis-server", "redis-tools", "mariadb-server", "podman")

PODMAN_FILES = {
    # A node is a container itself: it has no keyring, and its root is an overlay already.
    "/etc/containers/containers.conf": "[containers]\nkeyring = false\n",
    "/etc/containers/storage.conf": """[storage]
driver = "vfs"
runroot = "/run/containers/storage"
graphroot = "/var/lib/containers/vfs"
""",
    # A node's cgroup controllers are read-only, so crun cannot create the container's scope. This
    # asks systemd for it, with the usual result: only conmon is in the unit's control group.
    "/usr/local/bin/container-scope": """#!/bin/sh -e
pid=$(podman inspect --format '{{.State.Pid}}' "$1")
busctl call org.freedesktop.systemd1 /org/freedesktop/systemd1 org.freedesktop.systemd1.Manager \\
    StartTransientUnit 'ssa(sv)a(sa(sv))' "libpod-$pid.scope" fail \\
    2 PIDs au 1 "$pid" Slice s machine.slice 0
""",
}
_FILES = {
    **PODMAN_FILES,
    "/etc/systemd/system/container-site.service.d/scope.conf": """[Service]
ExecStartPost=/usr/local/bin/container-scope site
""",
    "/root/image/index.html": "site\n",
    # It forks only once it is in its scope, and needs three seconds to stop.
    "/root/image/serve": """trap '/busybox sleep 3; exit 0' TERM
until /busybox grep -q libpod /proc/1/cgroup; do /busybox sleep 0.1; done
/busybox httpd -f -p 8080 -h / &
wait $!
""",
}
# The lab's image has disabled nginx; its package had enabled and started it.
_SET_UP = """
systemctl enable --now nginx
cp /bin/busybox /root/image/
tar --create --directory /root/image . | podman import - site
"""
# A container whose conmon was killed stays "stopping", and cannot start again.
CREATE_CONTAINER = """
state=$(podman container inspect --format '{{.State.Status}}' site) &&
    [ "$state" != stopping ] && exit
podman create --replace --name site --network host --cgroups disabled site /busybox sh /serve
podman generate systemd --name site > /etc/systemd/system/container-site.service
systemctl enable container-site
systemctl daemon-reload
"""


def set_up(cluster: Cluster) -> None:
    """Enable nginx and create the container on every node."""
    cluster.write(_FILES)
    cluster.everywhere(_SET_UP)
    cluster.everywhere(CREATE_CONTAINER)


def reinstall(cluster: Cluster, node: str) -> None:
    """Install the services' packages again on a node, which runs the scripts of an upgrade."""
    installed = cluster.run(node, "mkdir -p /root/packages; cat /var/lib/dpkg/status")
    with downloaded(cluster.lab.suite, installed, ("--reinstall", *PACKAGES)) as files:
        for file in files:
            bring(cluster.lab, node, file, f"/root/packages/{file.name}")
    cluster.run(node, "DEBIAN_FRONTEND=noninteractive dpkg --install /root/packages/*.deb")
