"""A second Corosync link that an administrator has added with pcs."""

import json

import pytest

from grown import assert_one_cluster
from kinds.web import TRIO
from muster_common.messages.cluster.membership import LINK_ADDRESS_MISSING
from observe import status

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.kind(TRIO)]


def add_address(cluster, node):
    """Give a node's interface a second address, first in its kernel and then in EC2."""
    address = f"10.0.0.{200 + node.number}"
    cluster.run(node, f"ip address add {address}/32 dev eth0")
    described = cluster.lab.aws("ec2", "describe-instances", "--instance-ids", node.instance_id)
    [instance] = json.loads(described.stdout)["Reservations"][0]["Instances"]
    interface = instance["NetworkInterfaces"][0]["NetworkInterfaceId"]
    options = ("--network-interface-id", interface, "--private-ip-addresses", address)
    cluster.lab.aws("ec2", "assign-private-ip-addresses", *options)
    return address


@pytest.mark.destructive
def test_new_node_joins_once_it_has_an_address_for_each_link(cluster):
    lab, dc = cluster.lab, cluster.dc()
    pairs = " ".join(f"{node.hostname}={add_address(cluster, node)}" for node in cluster.nodes)
    cluster.run(dc, f"pcs cluster link add {pairs}")
    lost = cluster.others(dc, cluster.holder())[0]
    lab.terminate(lost.instance_id)
    cluster.nodes = cluster.others(lost)
    [new] = cluster.launch()
    code = LINK_ADDRESS_MISSING.code
    cluster.until(lambda: code in json.dumps(status(lab, dc.instance_id)), code, 180)
    address = add_address(cluster, new)
    cluster.healthy()
    assert f"ring1_addr: {address}" in cluster.run(dc, "cat /etc/corosync/corosync.conf")
    assert_one_cluster(cluster)
