"""A web server in a podman container, with the unit that podman generates."""

UNIT, URL = "container-site", "http://localhost:8081/"
PROCESSES = {UNIT: "/busybox (sh|httpd) "}
PACKAGES = ("busybox-static", "podman")
RESOURCE = f"""[[resource]]
id = "{UNIT}"
agent = "systemd:{UNIT}"
health = "{URL}"
data = false
"""
FILES = {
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
    f"/etc/systemd/system/{UNIT}.service.d/scope.conf": """[Service]
ExecStartPost=/usr/local/bin/container-scope site
""",
    "/root/image/index.html": "site\n",
    # It forks only once it is in its scope, and needs three seconds to stop.
    "/root/image/serve": """trap '/busybox sleep 3; exit 0' TERM
until /busybox grep -q libpod /proc/1/cgroup; do /busybox sleep 0.1; done
/busybox httpd -f -p 8081 -h / &
wait $!
""",
}
IMPORT_IMAGE = """
cp /bin/busybox /root/image/
tar --create --directory /root/image . | podman import - site
"""
# A container whose conmon was killed stays "stopping", and cannot start again.
CREATE = f"""
state=$(podman container inspect --format '{{{{.State.Status}}}}' site) &&
    [ "$state" != stopping ] && exit
podman create --replace --name site --network host --cgroups disabled site /busybox sh /serve
podman generate systemd --name site > /etc/systemd/system/{UNIT}.service
systemctl enable {UNIT}
systemctl daemon-reload
"""
