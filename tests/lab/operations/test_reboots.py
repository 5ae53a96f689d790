"""Planned reboots that run a program. tests/lab/life has the plain rolling reboot."""

import pytest

from grown import until_rebooted
from kinds.web import TRIO13
from observe import ids

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

PROGRAM = "/usr/local/sbin/patch"
RUNS = "/var/log/lab/patch-runs"
FAILED = "reboot-program-failed"
REPOSITORY = r"""
mkdir -p /srv/updates /root/probe/DEBIAN && cd /srv/updates
printf '[Service]\nType=oneshot\nExecStart=touch /root/started\n' \
    > /etc/systemd/system/probe.service
for version in 1 2; do
    printf 'Package: probe\nVersion: %s\nArchitecture: all\nMaintainer: lab\nDescription: probe\n' \
        $version > /root/probe/DEBIAN/control
    dpkg-deb --build /root/probe probe.deb
    [ $version = 2 ] || dpkg --install probe.deb
    printf '#!/bin/sh\nsystemctl restart probe.service\n' > /root/probe/DEBIAN/postinst
    chmod 755 /root/probe/DEBIAN/postinst
done
{
    cat /root/probe/DEBIAN/control
    echo "Filename: ./probe.deb"
    echo "Size: $(wc -c < probe.deb)"
    echo "SHA256: $(sha256sum < probe.deb | cut -d' ' -f1)"
} > Packages
rm -f /etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/srv/missing ./' > /etc/apt/sources.list
"""


def boots(cluster):
    return {node: cluster.lab.node(node).leader for node in ids(cluster.nodes)}


def install(cluster, last_command):
    cluster.write({PROGRAM: f"#!/bin/sh\necho ran >> {RUNS}\n{last_command}\n", RUNS: ""})


@pytest.mark.kind(TRIO13)
def test_program_is_not_repeated_after_a_power_cut(cluster):
    dc = cluster.dc()
    victim = cluster.others(dc, cluster.holder())[0]
    install(cluster, "exec sleep infinity")
    cluster.run(dc, f"muster reboot {victim.hostname} --run {PROGRAM}")
    cluster.until(lambda: cluster.run(victim, f"cat {RUNS}"), "the program runs", 60)
    cluster.lab.kill(victim.instance_id)
    cluster.until(lambda: FAILED in cluster.codes(dc), "the failure is reported", 150)
    assert cluster.run(victim, f"cat {RUNS}") == "ran"
    cluster.run(dc, f"muster unstandby {victim.hostname} --wait")
    cluster.healthy()
    assert FAILED not in cluster.codes(dc)


@pytest.mark.destructive
@pytest.mark.kind(TRIO13)
def test_rolling_patch_stops_at_a_failure_and_then_upgrades_every_node(cluster):
    node, before = cluster.nodes[0], boots(cluster)
    cluster.everywhere(REPOSITORY)
    cluster.run(node, "muster reboot --all --patch")
    cluster.until(lambda: FAILED in cluster.codes(node), "the failure is reported")
    [failed] = cluster.state().findall("nodes/node[@standby='true']")
    assert boots(cluster) == before
    cluster.run(node, f"muster reboot --all --cancel; muster unstandby {failed.get('name')} --wait")

    cluster.everywhere("sed -i s/missing/updates/ /etc/apt/sources.list")
    cluster.run(node, "muster reboot --all --patch")
    until_rebooted(cluster.lab, before, 900)
    cluster.healthy()
    assert cluster.everywhere("dpkg-query --show --showformat='${Version}' probe") == ["2"] * 3
    assert cluster.everywhere("find /root -name started") == [""] * 3
    assert cluster.state().findall("fence_history/*") == []
