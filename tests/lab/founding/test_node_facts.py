"""Two nodes with non-default setups: muster must detect their actual state at the right time.

AWS is reachable only through a proxy, firewalld has the interface in its `drop` zone, the host
names are new and contain an underscore, and one resource is a timer. Debian 13 has no firewalld
alongside cloud-init.
"""

from collections.abc import Iterator

import pytest

import proxy
from muster_lab.client import Lab
from observe import configuration, ids, own_lab, said, spec_as_user_data, status, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

SPEC = """[cluster]
name = "web"
size = 2
[[address]]
private_ip = "10.0.0.100"
[[resource]]
id = "backup"
agent = "systemd:backup.timer"
"""
UNITS = {
    "/etc/systemd/system/backup.timer": "[Timer]\nOnActiveSec=1h\n",
    "/etc/systemd/system/backup.service": "[Service]\nType=oneshot\nExecStart=/bin/true\n",
}
# $1: the proxy. As docs/image.md has it.
BY_PROXY = """
for unit in musterd muster-helper@ pacemaker; do
    install -D -m 0644 /dev/stdin "/etc/systemd/system/$unit.service.d/proxy.conf" <<END
[Service]
Environment=HTTP_PROXY=$1 HTTPS_PROXY=$1 NO_PROXY=169.254.169.254
END
done
systemctl daemon-reload
systemctl restart musterd
"""
DROPPING = """
systemctl start firewalld
firewall-cmd --zone=public --add-service=high-availability
firewall-cmd --zone=public --add-port=7224/tcp
firewall-cmd --zone=drop --change-interface=eth0
"""
# Debian's tools refuse an underscore, or drop it; others do not.
RENAMED = """
import socket, sys
from pathlib import Path
Path("/etc/hostname").write_text(sys.argv[1] + "\\n")
socket.sethostname(sys.argv[1])
"""
Cluster = tuple[Lab, list[str]]


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    """The cluster that they form all the same."""
    with own_lab("facts") as lab, proxy.running(lab):
        data = spec_as_user_data(SPEC, UNITS)
        nodes = ids(lab.launch(2, tags={"muster:cluster": "web"}, user_data=data))
        lab.partition(*nodes, cut="api")
        lab.wait_boot(*nodes)
        for number, node in enumerate(nodes, start=1):
            lab.run(node, "sh", "-euc", BY_PROXY, "proxy", proxy.URL)
            if has_firewalld(lab):
                lab.run(node, "sh", "-euc", DROPPING)
            lab.run(node, "python3", "-c", RENAMED, f"db_{number}")
        wait_for(lab, "healthy", nodes, 300.0)
        yield lab, nodes


def has_firewalld(lab: Lab) -> bool:
    return "firewalld" in lab.suite.packages


def test_the_cluster_has_the_names_that_the_hosts_got_after_the_daemons_start(
    cluster: Cluster,
) -> None:
    lab, nodes = cluster
    assert [status(lab, node)["self"]["name"] for node in nodes] == ["db_1", "db_2"]
    assert 'uname="db_1"' in configuration(lab, nodes[0])


def test_fencing_is_proven_through_the_proxy(cluster: Cluster) -> None:
    lab, nodes = cluster
    for node in nodes:
        assert {proof["node"] for proof in status(lab, node)["fencing"]["proved"]} == {
            "db_1",
            "db_2",
        }


def test_the_zone_of_the_interface_lets_the_members_in(cluster: Cluster) -> None:
    lab, nodes = cluster
    if not has_firewalld(lab):
        pytest.skip("these nodes have no firewalld")
    for node in nodes:
        for scope in ([], ["--permanent"]):
            rules = said(lab, node, "firewall-cmd", *scope, "--zone=drop", "--list-all")
            assert "high-availability" in rules
            assert "7224/tcp" in rules


def test_a_timer_is_a_resource(cluster: Cluster) -> None:
    lab, nodes = cluster
    [backup] = [one for one in status(lab, nodes[0])["resources"] if one["id"] == "backup"]
    assert backup["state"] == "Started"
