"""A member boots with cluster files that a power cut has damaged, and gets them from its peers."""

import pytest

from grown import FILES, assert_one_cluster
from incidents import MUSTERD
from kinds.web import TRIO
from muster_common.messages.cluster import restoring
from repairs import repaired

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(600), pytest.mark.kind(TRIO)]

SPEC = "/etc/muster/muster.toml"
DIGESTS = f"sha256sum {' '.join(FILES)} {SPEC}"
CIB = "/var/lib/pacemaker/cib/cib.xml"
OTHERS = f"/var/lib/pcsd/pcs*.{{key,crt,conf}} /var/lib/pcsd/known-hosts {CIB}"
EMPTY = f"bash -c 'truncate -s 0 {' '.join(FILES)} {SPEC} {OTHERS}'"


def boot_after(cluster, node, damage):
    """Stop the programs that would notice the damage, cause it, and cut the power."""
    cluster.run(node, f"systemctl stop {MUSTERD} muster-supervisor; {damage}; sync -f /etc")
    dc = cluster.dc()
    cluster.lab.kill(node.instance_id)
    cluster.until(lambda: "member-boots" in cluster.codes(dc), "it is fenced and started")


def test_a_member_with_damaged_files_returns(cluster):
    [node, *_] = cluster.others(cluster.holder(), cluster.dc())
    before, mark = cluster.run(node, DIGESTS), cluster.mark()

    boot_after(cluster, node, EMPTY)
    cluster.healthy(300)

    assert cluster.run(node, DIGESTS) == before
    assert restoring.FILES_RESTORED.code in cluster.run(node, "muster events --json")
    repaired(cluster, node, "repair-cib-save-requested", mark.at)
    cluster.healthy(60)
    assert cluster.run(node, f"grep -c '</cib>' {CIB}; wc -c < {CIB}.damaged") == "1\n0"
    assert_one_cluster(cluster)
    assert cluster.disturbances(mark) == [f"{node.hostname}: went down"]
