"""On real nodes: two members with two links, and a quorum device on a third host, which votes.

The tests run in order.
"""

import json
import re
from collections.abc import Iterator

import pytest

from clusters import Cluster
from muster_common.messages.cluster.membership import LINK_INTERFACE_MISSING
from muster_lab.views import Node
from observe import (
    Document,
    ids,
    own_lab,
    said,
    spec_as_user_data,
    status,
    tags,
    until,
    wait_for,
)

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

TOKEN = "a token of the administrator, for pcsd on the device\n"
SPEC = """[cluster]
name = "web"
size = 2

[corosync]
links = 2

[quorum]
device = {{ host = "{host}" }}

[[resource]]
id = "here"
agent = "ocf:pacemaker:Dummy"
"""


@pytest.fixture(scope="module")
def pair() -> Iterator[tuple[Cluster, Node]]:
    """Two members, and the host with the device."""
    with own_lab("device") as lab:
        [device] = lab.launch(1)
        begin = "pcs pcsd accept_token /dev/stdin && systemctl start pcsd corosync-qnetd"
        lab.wait_boot()
        said(lab, device.instance_id, "sh", "-c", f"echo '{TOKEN.strip()}' | ({begin})")
        spec = SPEC.format(host=device.address)
        user_data = spec_as_user_data(spec, {"/etc/muster/qnetd-token": TOKEN})
        nodes = lab.launch(2, tags=tags("web", 2), user_data=user_data)
        lab.wait_boot(*ids(nodes))
        until(lab, nodes[0].instance_id, lambda now: LINK_INTERFACE_MISSING.code in str(now))
        for node in nodes:
            lab.attach_interface(node.instance_id)
        wait_for(lab, "healthy", ids(nodes))
        uuid = status(lab, nodes[0].instance_id)["cluster"]["uuid"]
        yield Cluster(lab, nodes, uuid), device


def votes(cluster) -> tuple[str, str]:
    """All votes there could be, and those that there are."""
    first = cluster.nodes[0].instance_id
    shown = cluster.lab.run(first, "corosync-quorumtool", "-s", check=False).stdout
    [expected], [total] = (
        re.findall(rf"^{name}:\s+(\d+)", shown, re.MULTILINE)
        for name in ("Expected votes", "Total votes")
    )
    return expected, total


def plan(cluster) -> list[Document]:
    done = cluster.lab.run(cluster.nodes[0].instance_id, "muster", "plan", "--json", check=False)
    found: list[Document] = json.loads(done.stdout)["differences"]
    return found


def test_two_nodes_and_a_device_have_three_votes(pair: tuple[Cluster, Node]) -> None:
    cluster, _ = pair
    assert votes(cluster) == ("3", "3")
    assert plan(cluster) == []
    properties = said(cluster.lab, cluster.nodes[0].instance_id, "pcs", "property")
    assert "priority-fencing-delay" not in properties
    links = said(cluster.lab, cluster.nodes[0].instance_id, "corosync-cfgtool", "-s")
    assert links.count("connected") == 2 * (len(cluster.nodes) - 1)


def test_survivor_of_a_pair_keeps_quorum_with_the_device(pair: tuple[Cluster, Node]) -> None:
    cluster, _ = pair
    first, second = cluster.nodes
    cluster.lab.kill(second.instance_id)
    until(cluster.lab, first.instance_id, lambda _: votes(cluster) == ("3", "2"))
    assert status(cluster.lab, first.instance_id)["cluster"]["quorate"]
    wait_for(cluster.lab, "healthy", ids(cluster.nodes))
    assert votes(cluster) == ("3", "3")
