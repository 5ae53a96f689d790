"""A founding with an existing shared disk, a new one, and an Elastic IP to allocate."""

import json

import pytest

from clusters import SCALED, Cluster
from fake_ec2.model import ACCOUNT
from fake_ec2.policy import fill
from muster_cli import join
from observe import ids, own_lab, status, tags
from vault import POLICY, REGION

pytestmark = [pytest.mark.lab, pytest.mark.long]

MODPROBE = "ln -s /bin/true /usr/sbin/modprobe"  # the agent loads ext4, which is built in
SERIAL = "/run/lab-volumes/nvme/nvme1/serial"
SPEC = """[cluster]
name = "disks"
size = 2
[[address]]
private_ip = "10.0.0.100"
elastic_ip = "allocate"
group = "files"
[[shared_disk]]
volume = "{volume}"
name = "data"
[[shared_disk]]
name = "quorum"
create = { size = 4, iops = 100 }
[[resource]]
id = "srv"
agent = "ocf:heartbeat:Filesystem"
group = "files"
options = { device = "{disk:data}", directory = "/srv", fstype = "ext4" }
[[resource]]
id = "reader"
agent = "ocf:heartbeat:anything"
clone = true
[resource.options]
binfile = "/bin/sh"
cmdline_options = "-c 'exec sleep infinity < {disk:quorum}'"
"""


def ec2(lab, words):
    return json.loads(lab.aws("ec2", *words.split()).stdout or "{}")


def serial(volume):
    return volume.replace("-", "")


def device(volume):
    return f"/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_{serial(volume)}"


def tags_of(resource):
    return {tag["Key"]: tag["Value"] for tag in resource["Tags"]}


def await_obstacle(cluster, words, nodes=all):
    def reports(node):
        return words in status(cluster.lab, node).get("reason", "")

    cluster.until(lambda: nodes(map(reports, ids(cluster.nodes))), words)


def mounting(cluster):
    script = "grep ' /srv ' /proc/mounts || true"
    return [node for node in cluster.nodes if cluster.run(node, script)]


def found_despite_obstacles(cluster, outsider):
    """Return the spec."""
    lab, first = cluster.lab, cluster.nodes[0]
    volume = ec2(
        lab,
        f"create-volume --availability-zone {first.zone} --size 4 --volume-type io2 --iops 100 "
        "--multi-attach-enabled "
        "--tag-specifications ResourceType=volume,Tags=[{Key=muster:cluster,Value=disks}]",
    )["VolumeId"]
    ec2(lab, f"wait volume-available --volume-ids {volume}")
    for node in ids([first, outsider]):
        ec2(lab, f"attach-volume --volume-id {volume} --instance-id {node} --device /dev/sdf")
    cluster.run(first, f"mkfs.ext4 -q {device(volume)}; echo vol0other > {SERIAL}")
    spec = SPEC.replace("{volume}", volume)

    join(cluster, spec.replace("directory =", "directroy ="))
    await_obstacle(cluster, "which ocf:heartbeat:Filesystem")
    join(cluster, spec)
    await_obstacle(cluster, f"attached to {outsider.instance_id}, which is not a member")
    assert status(lab, first.instance_id)["cluster"]["uuid"] == ""
    ec2(lab, f"detach-volume --volume-id {volume} --instance-id {outsider.instance_id}")
    lab.terminate(outsider.instance_id, wait=False)
    await_obstacle(cluster, f"no NVMe disk with serial {serial(volume)}", any)
    assert mounting(cluster) == []
    cluster.run(first, f"echo {serial(volume)} > {SERIAL}")
    cluster.healthy()
    return spec


def assert_provisioned_once(cluster):
    lab = cluster.lab
    [volume] = ec2(lab, "describe-volumes --filters Name=tag:muster:disk,Values=*")["Volumes"]
    assert tags_of(volume) == {"muster:cluster": "disks", "muster:disk": "quorum"}
    cluster.run(cluster.nodes[0], f"dd of={device(volume['VolumeId'])} conv=fsync", "shared")
    assert set(cluster.everywhere(f"head -c6 {device(volume['VolumeId'])}")) == {"shared"}
    [elastic] = ec2(lab, "describe-addresses")["Addresses"]
    assert tags_of(elastic) == {"muster:cluster": "disks", "muster:address": "10.0.0.100"}
    for node in ids(cluster.nodes):
        assert status(lab, node)["addresses"][0]["elastic_ip"] == elastic["PublicIp"]
    lab.outside("ping", "-c", "1", "-W", "2", elastic["PublicIp"], place="internet")


def test_disks_are_verified_reach_a_new_node_and_keep_their_data_in_a_failover():
    with own_lab("shared") as lab:
        lab.enforce(
            fill(POLICY.read_text("utf-8"), region=REGION, account=ACCOUNT, cluster="disks")
        )
        # With this size, nothing is founded until the nodes get a spec.
        cluster = Cluster(lab, lab.launch(2, tags=tags("disks", 16), files=SCALED))
        [outsider] = lab.launch(1, files=SCALED)
        lab.wait_boot()
        cluster.everywhere(MODPROBE)
        spec = found_despite_obstacles(cluster, outsider)
        assert_provisioned_once(cluster)
        assert not [call for call in lab.calls() if call.outcome == "UnauthorizedOperation"]

        # The clone fails on a node that joins before its disks are attached.
        [new] = lab.launch(1, tags=tags("disks", 16), files=SCALED)
        lab.wait_boot(new.instance_id)
        cluster.run(new, MODPROBE)
        join(cluster, spec, new)
        cluster.nodes.append(new)
        cluster.healthy()
        cluster.everywhere("pgrep -fx 'sleep infinity'")
        assert cluster.state().findall("failures/failure") == []

        [former] = mounting(cluster)
        cluster.run(former, "echo kept > /srv/note; sync --file-system /srv")
        lab.kill(former.instance_id)
        cluster.until(lambda: former in cluster.running(), "the node is fenced and started")
        cluster.healthy()
        [holder] = mounting(cluster)
        assert (holder != former, cluster.run(holder, "cat /srv/note")) == (True, "kept")
