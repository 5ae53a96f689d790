"""The invariants of a cluster whose members have changed, and readers of their state."""

import json
import re
import time
from collections.abc import Mapping

from clusters import Cluster
from muster_lab.client import Lab
from muster_lab.views import Node
from observe import (
    MACHINE_RECHECK,
    PATIENCE,
    Document,
    digests,
    said,
    status,
    until,
    wait_until,
)

FILES = ("/etc/corosync/corosync.conf", "/etc/corosync/authkey", "/etc/pacemaker/authkey")


def conductor_of(cluster: Cluster) -> str:
    """Return the conductor's instance id."""
    [found] = [n for n in cluster.nodes if status(cluster.lab, n.instance_id)["self"]["conductor"]]
    return found.instance_id


def holder_of(cluster: Cluster, address: str) -> Node:
    """Return the member to which EC2 has assigned the address, once Pacemaker is idle."""
    cluster.lab.run(cluster.nodes[0].instance_id, "crm_resource", "--wait")
    [found] = [n for n in cluster.nodes if address in cluster.lab.node(n.instance_id).addresses]
    return found


def identity(cluster: Cluster, node: Node) -> tuple[str, str]:
    """Return the node's cluster id and the digests of its cluster files."""
    uuid = status(cluster.lab, node.instance_id)["cluster"]["uuid"]
    return uuid, digests(cluster.lab, node.instance_id, *FILES)


def helper_steps(cluster: Cluster, node: Node) -> list[str]:
    """Return the helper's steps since the node's musterd started."""
    return [each["message"] for each in events(cluster, node) if each["kind"] == "step"]


def events(cluster: Cluster, node: Node) -> list[Document]:
    """Return the node's events since its musterd started."""
    lines = said(cluster.lab, node.instance_id, "muster", "events", "--json").splitlines()
    return [json.loads(line) for line in lines]


def whole(cluster: Cluster, node: Node) -> Document:
    """Return the node's status once it lists exactly the current members, all online."""
    names = {each.hostname for each in cluster.nodes}

    def is_whole(found: Document) -> bool:
        online = {each["name"] for each in found["nodes"] if each["online"]}
        size = found["cluster"]["size"]
        return (
            found["phase"] == "formed"
            and found["reason"].endswith("every member is online")
            and (online, size) == (names, len(names))
            and set(found["fencing"]["map"]) == names
        )

    return until(cluster.lab, node.instance_id, is_whole)


def assert_one_cluster(cluster: Cluster) -> None:
    """Assert that all members have identical files, and can fence and reach (pcs) each other."""
    told = [whole(cluster, node) for node in cluster.nodes]
    assert {each["cluster"]["uuid"] for each in told} == {cluster.uuid}
    first = cluster.nodes[0].instance_id
    expected = said(cluster.lab, first, "sha256sum", *FILES)
    # The device drops a member last, when the rest of a departure is done.
    until(cluster.lab, first, lambda _: len(_mapped(_device(cluster))) == len(cluster.nodes))
    device = _device(cluster)
    # A member that has just booted can be online before its pcsd has started.
    wait_until(cluster.lab, lambda: _pcsd_runs(cluster), "pcsd runs on every member")
    for node in cluster.nodes:
        assert said(cluster.lab, node.instance_id, "sha256sum", *FILES) == expected
        assert f"{node.hostname}:{node.instance_id}" in device
        pcsd = said(cluster.lab, node.instance_id, "pcs", "status", "pcsd")
        assert sorted(re.findall(r"(\S+): Online", pcsd)) == sorted(
            n.hostname for n in cluster.nodes
        )


def _pcsd_runs(cluster: Cluster) -> bool:
    command = ("systemctl", "is-active", "--quiet", "pcsd")
    asked = (cluster.lab.run(node.instance_id, *command, check=False) for node in cluster.nodes)
    return all(done.returncode == 0 for done in asked)


def until_rebooted(lab: Lab, before: Mapping[str, int | None], patience: float = PATIENCE) -> None:
    """Wait until every node has rebooted. Polls from outside: a command inside delays shutdown.

    Args:
        lab: the nodes' lab.
        before: the first process of each node's previous boot.
        patience: the timeout in seconds.
    """
    deadline = time.monotonic() + patience
    while any(lab.node(node).leader in {None, boot} for node, boot in before.items()):
        assert time.monotonic() < deadline
        time.sleep(MACHINE_RECHECK)  # the lab has no boot notifications, so poll


def _device(cluster: Cluster) -> str:
    return said(cluster.lab, cluster.nodes[0].instance_id, "pcs", "stonith", "config")


def _mapped(device: str) -> list[str]:
    [mapped] = re.findall(r"pcmk_host_map=(\S+)", device)
    return [str(entry) for entry in mapped.split(";")]
