"""Two awkward instances name one obstacle after another, and form a cluster once all are removed.

They run the distribution's one-node cluster, share a host name, reach AWS only through a proxy, and
have their interface in firewalld's `drop` zone. Debian 13 has no firewalld alongside cloud-init.
"""

import json
import re
import shlex

import pytest

import proxy
from muster_common.messages.cloud.aws import STOP_PROTECTED
from muster_common.messages.phases import HOST_NAME_SHARED
from muster_common.messages.spec import ADDRESSES_TOO_MANY
from observe import configuration, ids, own_lab, said, spec_as_user_data, status, until, wait_until
from spec_changes import write
from troubled import STEP, assert_founded_once

pytestmark = [pytest.mark.lab, pytest.mark.long]

NAMES = ["db", "db_2"]
SMALL = "t3.micro"  # has room for one floating address
SECOND_ADDRESS = '[[address]]\nprivate_ip = "10.0.0.101"\n'
SPEC = """[cluster]
name = "web"
size = 2
[fencing.options]
power-timeout = "1min"
[[address]]
private_ip = "10.0.0.100"
[[resource]]
id = "backup"
agent = "systemd:backup.timer"
[[resource]]
id = "app"
agent = "ocf::heartbeat:Dummy"
clone = { clone_max = 1 }
operations = { monitor = { interval = "1d", timeout = "PT2M" } }
"""
UNITS = {
    "/etc/systemd/system/backup.timer": "[Timer]\nOnActiveSec=1h\n",
    "/etc/systemd/system/backup.service": "[Service]\nType=oneshot\nExecStart=/bin/true\n",
}
# $1: the proxy. As docs/reference/image.md has it.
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
WAIT = ("systemd-run", "--unit=wait", "--remain-after-exit", "muster", "wait", "--timeout=600")


@pytest.fixture(scope="module")
def lab():
    with own_lab("obstacles", suite="bookworm") as lab, proxy.running(lab):
        yield lab


@pytest.fixture(scope="module")
def nodes(lab):
    """The formed pair."""
    data = spec_as_user_data(SPEC + SECOND_ADDRESS, UNITS) + b"hostname: db\n"
    tag = {"muster:cluster": "web"}
    nodes = ids(lab.launch(2, tags=tag, user_data=data, stock=True, instance_type=SMALL))
    lab.partition(*nodes, cut="api")
    lab.aws("ec2", "modify-instance-attribute", "--instance-id", nodes[1], "--disable-api-stop")
    lab.wait_boot()
    for node in nodes:
        lab.run(node, *WAIT)
        lab.run(node, "sh", "-euc", DROPPING + BY_PROXY, "proxy", proxy.URL)
    remove_limits(lab, nodes)
    for node in nodes:
        is_held_by(lab, node, HOST_NAME_SHARED)
    lab.fault("StopInstances", code="UnauthorizedOperation", status=403)
    lab.run(nodes[1], "python3", "-c", RENAMED, NAMES[1])
    allow_fencing(lab, nodes)
    assert_founded_once(lab, nodes)
    return nodes


def is_held_by(lab, node, message):
    now = until(lab, node, lambda now: now["code"] == message.code, STEP)
    assert now["cluster"]["uuid"] == ""


def limits(lab, node):
    """Return code -> fix for the limits of the instances that `muster doctor` reports."""
    checks = json.loads(lab.run(node, "muster", "doctor", "--json", check=False).stdout)["checks"]
    errors = (each for each in checks if (each["check"], each["outcome"]) == ("limits", "error"))
    return {each["code"]: each["cure"] for each in errors}


def remove_limits(lab, nodes):
    both = {ADDRESSES_TOO_MANY.code, STOP_PROTECTED.code}
    until(lab, nodes[0], lambda now: both <= {each["code"] for each in now["findings"]}, STEP)
    fixes = limits(lab, nodes[0])
    assert fixes.keys() == both
    for node in nodes:
        write(lab, node, SPEC)
        lab.run(node, "muster", "join", "--no-check")
    is_held_by(lab, nodes[0], STOP_PROTECTED)
    lab.aws(*shlex.split(re.search(r"`aws ([^`]*)`", fixes[STOP_PROTECTED.code])[1]))


def allow_fencing(lab, nodes):
    def is_denied():
        found = [status(lab, node) for node in nodes]
        assert "formed" not in {now["phase"] for now in found}
        return any("ec2:StopInstances" in now["reason"] for now in found)

    wait_until(lab, is_denied, "the founding waits for the right to fence", STEP)
    lab.clear_faults()


def test_cluster_has_the_names_that_the_hosts_got_after_musterd_started(lab, nodes):
    assert [status(lab, node)["self"]["name"] for node in nodes] == NAMES
    assert 'uname="db_2"' in configuration(lab, nodes[0])


def test_fencing_is_proven_through_the_proxy(lab, nodes):
    for node in nodes:
        assert {proof["node"] for proof in status(lab, node)["fencing"]["proved"]} == {*NAMES}


def test_zone_of_the_interface_admits_the_members(lab, nodes):
    for scope in ([], ["--permanent"]):
        rules = said(lab, nodes[0], "firewall-cmd", *scope, "--zone=drop", "--list-all")
        assert {"high-availability", "7224/tcp"} <= {*rules.split()}


def test_distributions_cluster_is_replaced(lab, nodes):
    for node in nodes:
        assert "stopping the distribution's one-node cluster" in said(lab, node, "journalctl")
        assert "debian" not in said(lab, node, "cat", "/etc/corosync/corosync.conf")
        enabled = said(lab, node, "systemctl", "is-enabled", "corosync", "pacemaker")
        assert enabled.split() == ["enabled", "enabled"]


def test_timer_and_variant_spellings_are_built_as_meant(lab, nodes):
    [backup] = [one for one in status(lab, nodes[0])["resources"] if one["id"] == "backup"]
    assert backup["state"] == "Started"
    cib = configuration(lab, nodes[0])
    for text in ('interval="86400s"', 'timeout="120s"', '"clone-max" value="1"'):
        assert text in cib
    assert '"power_timeout" value="60"' in cib
    lab.run(nodes[0], "muster", "plan")


def test_wait_outlasts_the_obstacles_and_a_restart_of_musterd(lab, nodes):
    state = ("systemctl", "show", "--value", "--property=SubState", "wait")
    wait_until(lab, lambda: said(lab, nodes[0], *state) == "exited", "the wait succeeds", 30)
