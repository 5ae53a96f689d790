"""What Debian's image does by itself in the course of a year, on the node that runs nginx."""

import json

import apt_mirror
from observe import status, wait_until

HELD_SOURCES = {"corosync", "kronosnet", "libqb", "nginx", "pacemaker", "pcs", "resource-agents"}
HELD_SOURCES |= {"fence-agents"}


def reconfigure_network(cluster, node, address):
    # A reboot would put networkd's settings into force anyway.
    assert len(cluster.run(node, "journalctl --quiet --list-boots").splitlines()) == 1
    assert " dynamic " in cluster.run(node, "ip -4 address show dev eth0")
    cluster.run(node, "netplan apply; /lib/systemd/systemd-networkd-wait-online")
    assert f" {address}/" in cluster.run(node, "ip -4 address")


def rotate_logs(cluster, node):
    script = r"""systemctl is-active logrotate.timer
    curl --silent --output /dev/null localhost/last-year
    systemctl start logrotate.service
    sed -i "s/\" [0-9]*-/\" $(($(date +%Y) - 1))-/" /var/lib/logrotate/status
    systemctl start logrotate.service"""
    cluster.run(node, script)
    assert cluster.run(node, "cd /var/log/nginx; grep -l last-year access.log*") == "access.log.1"


def upgrade_unattended(cluster, node):
    lab, others = cluster.lab, {"logrotate", apt_mirror.NEEDS_REBOOT}
    sources = apt_mirror.list_packages(lab)
    assert HELD_SOURCES.issubset(sources.values())
    apt_mirror.publish_updates(lab, others | {x for x in sources if sources[x] in HELD_SOURCES})
    for unit in ("apt-daily", "apt-daily-upgrade"):
        cluster.run(node, f"systemctl is-active {unit}.timer; rm -f /var/lib/apt/periodic/*")
        cluster.run(node, f"systemctl start {unit}.service")
    versions = cluster.run(node, "dpkg-query --show").splitlines()
    assert {each.split()[0] for each in versions if each.endswith(apt_mirror.UPDATED)} == others

    def is_reported():
        codes = {each["code"] for each in status(lab, node)["findings"]}
        return {"packages-security-updates", "packages-reboot-needed"} <= codes

    wait_until(lab, is_reported, "status reports the updates and the reboot", 600)
    cluster.run(node, "muster status; muster wait --for healthy --timeout 5")


def lose_address(cluster, node, address):
    def list_restarts():
        entries = json.loads(cluster.run(node, "muster history --json"))["happenings"]
        return [each for each in entries if each["kind"] == "restart"]

    before = list_restarts()
    cluster.run(node, f"ip address flush to {address}")
    wait_until(cluster.lab, lambda: list_restarts() != before, "history has the restart")
    [restart] = (each for each in list_restarts() if each not in before)
    assert restart["started"][0]["outage"] > 0
