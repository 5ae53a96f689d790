"""Follows docs/recovery.md verbatim: each kind of loss, and its recovery procedure.

The tests run in order: the cluster loses a node, then the majority, then all nodes, and finally the
region. Each time the same resources must run again, including those that were never in the spec.
"""

import json
import subprocess
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

import pytest

from grown import Grown, assert_one_cluster
from guides import blocks, commands
from muster_lab.client import Lab
from observe import (
    Document,
    bring,
    ids,
    own_lab,
    said,
    spec_as_user_data,
    status,
    until,
    wait_for,
)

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
BACKUP, TAKE, RESTORE = (commands(block) for block in blocks("recovery", "sh")[-3:])
ARCHIVE = "/root/web.tar.gz"
PATIENCE = 600.0  # seconds: a lost node is fenced and removed before the new one joins
NOTHING: Mapping[str, str] = {}


@dataclass
class Kept:
    """The cluster, and the backup that is kept outside of it."""

    grown: Grown
    backup: Path
    elastic: str


def elastic_ip(lab: Lab) -> str:
    """Allocate an Elastic IP."""
    return str(json.loads(lab.aws("ec2", "allocate-address").stdout)["PublicIp"])


def typed(lab: Lab, node: str, command: str) -> str:
    """Type a command of the page as root."""
    words = ("bash", "-euc", command.replace("sudo ", ""))
    shown = lab.run(node, *words, timeout=PATIENCE).stdout
    print(f"$ {command}\n{shown}")
    return shown


def take_out(lab: Lab, node: str, backup: Path) -> None:
    """Copy the backup out of the cluster."""
    typed(lab, node, BACKUP[0])
    backup.write_bytes((lab.layout.disks / node / "upper" / ARCHIVE.lstrip("/")).read_bytes())


def formed_again(lab: Lab, backup: Path, changed: Mapping[str, str] = NOTHING) -> Grown:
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
    return Grown(lab, status(lab, first)["cluster"]["uuid"], list(nodes))


def assert_all_runs(grown: Grown, elastic: str) -> None:
    """The address is where it belongs, with everything that ran beside it."""

    def is_whole(now: Document) -> bool:
        started = {one["id"] for one in now["resources"] if one["state"] == "Started"}
        return now["addresses"][0]["agrees"] and started >= RESOURCES

    found = until(grown.lab, grown.nodes[0].instance_id, is_whole)
    [address] = found["addresses"]
    assert address["elastic_ip"] == elastic
    group = [one["node"] for one in found["resources"] if one["group"] == "networking-group"]
    assert group == [address["node"]] * 3


@pytest.fixture(scope="module")
def kept(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kept]:
    """A running cluster of which there is a backup."""
    with own_lab("recovery") as lab:
        elastic = elastic_ip(lab)
        data = spec_as_user_data(SPEC.format(elastic=elastic))
        nodes = lab.launch(3, tags=TAGS, user_data=data)
        wait_for(lab, "healthy", ids(nodes))
        first = nodes[0].instance_id
        for command in BY_HAND:
            typed(lab, first, command)
        uuid = status(lab, first)["cluster"]["uuid"]
        made = Kept(
            Grown(lab, uuid, list(nodes)), tmp_path_factory.mktemp("kept") / "web.tar.gz", elastic
        )
        assert_all_runs(made.grown, elastic)
        take_out(lab, first, made.backup)
        yield made


def test_one_node_is_replaced_by_launching_another(kept: Kept) -> None:
    grown, lab = kept.grown, kept.grown.lab
    lost = grown.nodes.pop()
    lab.terminate(lost.instance_id)
    data = spec_as_user_data(SPEC.format(elastic=kept.elastic))
    grown.nodes += lab.launch(1, tags=TAGS, user_data=data)
    wait_for(lab, "healthy", ids(grown.nodes), timeout=PATIENCE)
    assert_all_runs(grown, kept.elastic)


def test_a_majority_that_still_exists_is_started(kept: Kept) -> None:
    grown, lab = kept.grown, kept.grown.lab
    rest, *lost = ids(grown.nodes)
    for node in lost:
        lab.kill(node)
    until(lab, rest, lambda now: not now["cluster"]["quorate"])
    for node in lost:
        lab.stop(node, force=True)
    for node in lost:
        lab.start_node(node)
    wait_for(lab, "healthy", ids(grown.nodes))
    assert_all_runs(grown, kept.elastic)


def test_the_rest_without_quorum_has_the_backup_for_a_new_cluster(kept: Kept) -> None:
    grown, lab = kept.grown, kept.grown.lab
    rest, *lost = ids(grown.nodes)
    said(lab, rest, "rm", ARCHIVE)
    for node in lost:
        lab.stop(node)
    until(lab, rest, lambda now: not now["cluster"]["quorate"])
    take_out(lab, rest, kept.backup)
    for node in (rest, *lost):
        lab.terminate(node)
    again = formed_again(lab, kept.backup)
    assert again.uuid != grown.uuid
    assert_all_runs(again, kept.elastic)
    assert_one_cluster(again)


def test_after_the_loss_of_the_region_it_runs_in_another(kept: Kept) -> None:
    with own_lab("region", region="eu-central-1") as lab:
        elastic_ip(lab)  # the region begins with the address that the lost one had
        elastic = elastic_ip(lab)
        assert elastic != kept.elastic
        assert_all_runs(formed_again(lab, kept.backup, {kept.elastic: elastic}), elastic)
