"""Follows docs/recovery.md verbatim to form a lost cluster again, also in another region."""

import subprocess
from collections.abc import Mapping
from pathlib import Path

import pytest

from clusters import Cluster
from grown import assert_one_cluster
from guides import blocks, commands
from muster_lab.client import Lab
from observe import Document, bring, ids, own_lab, spec_as_user_data, status, until, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

TAGS = {"muster:cluster": "web"}
SPEC = """[cluster]
name = "web"
size = 3

[[address]]
private_ip = "10.0.0.68"
elastic_ip = "{elastic}"
agent = "muster"

[[resource]]
id = "web"
agent = "systemd:nginx"
group = "networking-group"
"""
# Typed by somebody, and in no spec: a service of the address's group, and a rule for another one.
BY_HAND = (
    "pcs resource create queue ocf:pacemaker:Dummy --group networking-group",
    "pcs resource create report ocf:pacemaker:Dummy",
    "pcs constraint colocation add report with networking-group -100",
)
RESOURCES = {"vip-10-0-0-68", "web", "queue", "report"}
[BACKUP] = (commands(each) for each in blocks("backups", "sh") if "muster backup --output" in each)
TAKE, RESTORE = (commands(block) for block in blocks("recovery", "sh")[-2:])
ARCHIVE = "/root/web.tar.gz"
NOTHING: Mapping[str, str] = {}


def elastic_ip(lab: Lab) -> str:
    """Allocate an Elastic IP."""
    return lab.allocate_address(TAGS["muster:cluster"])


def typed(lab: Lab, node: str, command: str) -> str:
    """Type a command of the page as root."""
    words = ("bash", "-euc", command.replace("sudo ", ""))
    shown = lab.run(node, *words).stdout
    print(f"$ {command}\n{shown}")
    return shown


def take_out(lab: Lab, node: str, backup: Path) -> None:
    """Copy the backup out of the cluster."""
    typed(lab, node, BACKUP[0])
    backup.write_bytes((lab.layout.disks / node / "upper" / ARCHIVE.lstrip("/")).read_bytes())


def formed_again(lab: Lab, backup: Path, changed: Mapping[str, str] = NOTHING) -> Cluster:
    """Do what "Form the cluster again" says, with other words for some in the spec."""
    [take] = TAKE
    command = take.replace(ARCHIVE, str(backup))
    spec = subprocess.run(["sh", "-euc", command], check=True, capture_output=True, text=True)
    adapted = spec.stdout
    for old, new in changed.items():
        assert old in adapted
        adapted = adapted.replace(old, new)
    nodes = lab.launch(3, tags=TAGS, user_data=spec_as_user_data(adapted))
    lab.wait_boot()
    first = nodes[0].instance_id
    bring(lab, first, backup, ARCHIVE)
    *_, dry, restored = (typed(lab, first, command) for command in RESTORE)
    assert "+ primitive report" in dry
    assert "restored" in restored
    wait_for(lab, "healthy", ids(nodes))
    return Cluster(lab, nodes, status(lab, first)["cluster"]["uuid"])


def assert_all_runs(cluster: Cluster, elastic: str) -> None:
    """The address is where it belongs, with everything that ran beside it."""

    def is_whole(now: Document) -> bool:
        started = {one["id"] for one in now["resources"] if one["state"] == "Started"}
        return now["addresses"][0]["agrees"] and started >= RESOURCES

    found = until(cluster.lab, cluster.nodes[0].instance_id, is_whole)
    [address] = found["addresses"]
    assert address["elastic_ip"] == elastic
    group = [one["node"] for one in found["resources"] if one["group"] == "networking-group"]
    assert group == [address["node"]] * 3


def test_backup_of_a_node_without_quorum_restores_the_cluster_in_any_region(tmp_path):
    backup = tmp_path / "web.tar.gz"
    with own_lab("recovery") as lab:
        elastic = elastic_ip(lab)
        data = spec_as_user_data(SPEC.format(elastic=elastic))
        survivor, *lost = nodes = ids(lab.launch(3, tags=TAGS, user_data=data))
        wait_for(lab, "healthy", nodes)
        for command in BY_HAND:
            typed(lab, survivor, command)
        for node in lost:
            lab.stop(node)
        former = until(lab, survivor, lambda now: not now["cluster"]["quorate"])["cluster"]
        take_out(lab, survivor, backup)
        for node in nodes:
            lab.terminate(node)
        cluster = formed_again(lab, backup)
        assert cluster.uuid != former["uuid"]
        assert_all_runs(cluster, elastic)
        assert_one_cluster(cluster)

    with own_lab("region", region="eu-central-1") as lab:
        assert elastic_ip(lab) == elastic  # every fake region begins with the same address
        other = elastic_ip(lab)
        assert_all_runs(formed_again(lab, backup, {elastic: other}), other)
