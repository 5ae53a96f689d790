"""Follows the manual verbatim: a cluster is formed and changed by hand, lost, and formed again."""

import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from clusters import SCALED, Cluster
from grown import assert_one_cluster, holder_of
from guides import blocks, commands, read_recipe
from muster_lab.client import Lab
from observe import Document, bring, ids, own_lab, spec_as_user_data, status, until, wait_for
from scaled import fences
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

TAGS = {"muster:cluster": "web"}
ADDRESS = "10.0.0.68"
BLANK = {"tags": TAGS, "metadata_tags": False, "files": SCALED}
[JOIN] = read_recipe("reference/aws-cli", "On running instances")
WAIT, LEAVE, CHECK = read_recipe("reference/replacing-nodes", "By hand")
# Typed by somebody, and in no spec: a service of the address's group, and a rule for another one.
BY_HAND = (
    "pcs resource create queue ocf:pacemaker:Dummy --group networking-group",
    "pcs resource create report ocf:pacemaker:Dummy",
    "pcs constraint colocation add report with networking-group -100",
)
RESOURCES = {"vip-10-0-0-68", "queue", "report"}
[BACKUP] = (commands(each) for each in blocks("backups", "sh") if "muster backup --output" in each)
TAKE, RESTORE = (commands(block) for block in blocks("recovery", "sh")[-2:])
ARCHIVE = "/root/web.tar.gz"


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


def form_by_hand(lab: Lab) -> Cluster:
    cluster = Cluster(lab, lab.launch(3, **BLANK))
    lab.wait_boot()
    with ThreadPoolExecutor() as terminals:
        list(terminals.map(lambda node: type_on(lab, node, JOIN), cluster.nodes))
    cluster.healthy()
    cluster.uuid = status(lab, cluster.nodes[0].instance_id)["cluster"]["uuid"]
    return cluster


def replace_holder(cluster: Cluster) -> None:
    lab = cluster.lab
    old, fenced = holder_of(cluster, ADDRESS), fences(lab)
    [new] = lab.launch(1, **BLANK)
    lab.wait_boot(new.instance_id)
    for command in (JOIN, WAIT, CHECK, LEAVE):
        type_on(lab, new, command, NODE=old.hostname)
    cluster.nodes = [*cluster.others(old), new]
    assert_one_cluster(cluster)
    lab.terminate(old.instance_id)
    cluster.healthy()
    assert holder_of(cluster, ADDRESS) in cluster.nodes
    assert fences(lab) == fenced


def formed_again(lab: Lab, backup: Path) -> Cluster:
    """Do what "Form the cluster again" says."""
    [take] = TAKE
    command = take.replace(ARCHIVE, str(backup))
    spec = subprocess.run(["sh", "-euc", command], check=True, capture_output=True, text=True)
    nodes = lab.launch(3, tags=TAGS, user_data=spec_as_user_data(spec.stdout), files=SCALED)
    lab.wait_boot()
    first = nodes[0].instance_id
    bring(lab, first, backup, ARCHIVE)
    *_, dry, restored = (typed(lab, first, command) for command in RESTORE)
    assert "+ primitive report" in dry
    assert "restored" in restored
    wait_for(lab, "healthy", ids(nodes))
    return Cluster(lab, nodes, status(lab, first)["cluster"]["uuid"])


def assert_all_runs(cluster: Cluster) -> None:
    """The address is where it belongs, with everything that ran beside it."""

    def is_whole(now: Document) -> bool:
        started = {one["id"] for one in now["resources"] if one["state"] == "Started"}
        return now["addresses"][0]["agrees"] and started >= RESOURCES

    found = until(cluster.lab, cluster.nodes[0].instance_id, is_whole)
    [address] = found["addresses"]
    group = [one["node"] for one in found["resources"] if one["group"] == "networking-group"]
    assert group == [address["node"]] * 2


def test_holder_is_replaced_and_a_backup_without_quorum_restores_in_another_region(tmp_path):
    backup = tmp_path / "web.tar.gz"
    with own_lab("recovery") as lab:
        former = form_by_hand(lab)
        replace_holder(former)
        survivor, *lost = ids(former.nodes)
        for command in BY_HAND:
            typed(lab, survivor, command)
        for node in lost:
            lab.stop(node)
        until(lab, survivor, lambda now: not now["cluster"]["quorate"])
        take_out(lab, survivor, backup)

    with own_lab("region", region="eu-central-1") as lab:
        cluster = formed_again(lab, backup)
        assert cluster.uuid != former.uuid
        assert_all_runs(cluster)
        assert_one_cluster(cluster)
