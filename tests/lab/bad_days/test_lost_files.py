"""A member boots with cluster files that a power cut has damaged, and gets them from its peers."""

import pytest

from grown import FILES, assert_one_cluster
from incidents import MUSTERD
from kinds.web import TRIO
from muster_common.messages.cluster import restoring
from observe import status
from repairs import repaired

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(600), pytest.mark.kind(TRIO)]

CONF = FILES[0]
SPEC = "/etc/muster/muster.toml"
DIGESTS = f"sha256sum {' '.join(FILES)} {SPEC}"
CIB = "/var/lib/pacemaker/cib/cib.xml"
OTHERS = f"/var/lib/pcsd/pcs*.{{key,crt,conf}} /var/lib/pcsd/known-hosts {CIB}"
DAMAGE = {
    "empty": f"bash -c 'truncate -s 0 {' '.join(FILES)} {SPEC} {OTHERS}'",
    "missing": f"rm {' '.join(FILES)} {SPEC}",
}


def boot_after(cluster, node, damage):
    """Stop the programs that would notice the damage, cause it, and cut the power."""
    cluster.run(node, f"systemctl stop {MUSTERD} muster-supervisor; {damage}; sync -f /etc")
    dc = cluster.dc()
    cluster.lab.kill(node.instance_id)
    cluster.until(lambda: "member-boots" in cluster.codes(dc), "it is fenced and started")


@pytest.mark.parametrize("damage", ["empty", pytest.param("missing", marks=pytest.mark.soak)])
def test_a_member_with_damaged_files_returns(cluster, damage):
    [node, *_] = cluster.others(cluster.holder(), cluster.dc())
    before, mark = cluster.run(node, DIGESTS), cluster.mark()

    boot_after(cluster, node, DAMAGE[damage])
    cluster.healthy(300)

    assert cluster.run(node, DIGESTS) == before
    assert restoring.FILES_RESTORED.code in cluster.run(node, "muster events --json")
    if damage == "empty":
        repaired(cluster, node, "repair-cib-save-requested", mark.at)
        cluster.healthy(60)
        assert cluster.run(node, f"grep -c '</cib>' {CIB}; wc -c < {CIB}.damaged") == "1\n0"
    assert_one_cluster(cluster)
    assert cluster.disturbances(mark) == [f"{node.hostname}: went down"]


def test_an_edited_file_stays_and_the_peers_show_the_members_reason(cluster):
    [node, *_] = cluster.others(cluster.holder(), cluster.dc())
    cluster.defer(cluster.run, node, f"rm -f {CONF}.damaged")

    boot_after(cluster, node, f"sed -i 's/^nodelist {{/nodelist/' {CONF}")

    def reasons():
        findings = status(cluster.lab, cluster.dc().instance_id)["findings"]
        return [one["what"] for one in findings if one["code"] == "member-offline"]

    cluster.until(lambda: any(CONF in one for one in reasons()), "a peer shows its reason", 240)
    cluster.until(lambda: restoring.FILE_EDITED.code in cluster.codes(node), "root refuses")
    assert cluster.run(node, f"grep -cx nodelist {CONF}") == "1"

    cluster.run(node, f"truncate -s 0 {CONF}")  # as the finding advises
    cluster.healthy(120)
    assert_one_cluster(cluster)
