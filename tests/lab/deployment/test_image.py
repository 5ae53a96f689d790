"""From a disk file to a three-node cluster, with every step killed once and run again."""

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from muster_lab.client import Lab
from muster_lab.views import Node
from observe import ids, own_lab, said, status, wait_for
from workstation import Workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

MIB = 1024**2
DISK = 48 * MIB


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    with own_lab("image") as lab:
        yield lab


@pytest.fixture
def qcow2(tmp_path: Path) -> Path:
    """A disk as a hypervisor keeps it; what boots is the lab's own image, as every AMI there."""
    raw, made = tmp_path / "node.raw", tmp_path / "node.qcow2"
    content = bytearray(os.urandom(DISK))  # it cannot be compressed away
    content[510:512] = b"\x55\xaa"
    raw.write_bytes(content)
    subprocess.run(
        ["qemu-img", "convert", "-f", "raw", "-O", "qcow2", str(raw), str(made)], check=True
    )
    return made


def test_a_disk_file_becomes_a_cluster(lab: Lab, qcow2: Path, tmp_path: Path) -> None:
    workstation = Workstation(lab, tmp_path)
    workstation.killed("create bucket", "prepare")
    workstation.run("prepare")

    imported = ["import", str(qcow2), "--name", "node-1"]
    workstation.killed("converting", *imported)
    workstation.killed("uploading", *imported)
    workstation.killed_after("ImportSnapshot", *imported)
    workstation.killed_after("RegisterImage", *imported)
    told = workstation.run(*imported)
    image = told.partition("--image ")[2].split()[0]

    launched = ["launch", "--image", image, "--cluster", "web", "--count", "3"]
    launched += ["--profile", "muster-node", "--placement", "spread"]
    workstation.killed_after("RunInstances", *launched)
    workstation.run(*launched)
    nodes: list[Node] = lab.nodes()
    assert len(nodes) == 3

    wait_for(lab, "formed", ids(nodes))
    found = [status(lab, each)["cluster"] for each in ids(nodes)]
    assert [(each["name"], each["size"]) for each in found] == [("web", 3)] * 3
    assert len({each["uuid"] for each in found}) == 1

    made = [each.action for each in lab.calls() if each.service == "ec2" and each.outcome == "ok"]
    assert made.count("ImportSnapshot") == 1
    assert made.count("RegisterImage") == 1
    _sealed(lab, nodes[2])
    _cleaned(lab, workstation, nodes)


def _sealed(lab: Lab, node: Node) -> None:
    """A member is refused, leaves when told to, and then carries nothing of the cluster."""
    refused = lab.run(node.instance_id, "muster", "seal", check=False)
    assert refused.returncode == 1
    assert "muster seal --abandon web" in refused.stderr
    said(lab, node.instance_id, "systemctl", "is-active", "pacemaker", "corosync")
    assert lab.run(node.instance_id, "muster", "seal", "--check", check=False).returncode == 1
    done = lab.run(node.instance_id, "muster", "seal", "--abandon", "web", timeout=300)
    assert "capture the image now" in done.stdout
    said(lab, node.instance_id, "muster", "seal", "--check")


def _cleaned(lab: Lab, workstation: Workstation, nodes: list[Node]) -> None:
    """What was made for the image goes, but not while instances run from it."""
    cleanup = ["cleanup", "--name", "node-1", "--image", "--account"]
    assert nodes[0].instance_id in workstation.refused(*cleanup)
    for node in nodes:
        lab.terminate(node.instance_id)
    workstation.killed_after("DeregisterImage", *cleanup)
    assert "nothing is left of node-1" in workstation.run(*cleanup)
    owned = ("--owner-ids", "self", "--query", "Snapshots", "--output", "text")
    assert lab.aws("ec2", "describe-snapshots", *owned).stdout.strip() == ""
    assert lab.aws("s3api", "list-buckets", "--query", "Buckets[].Name").stdout.strip() == "[]"
    assert lab.aws("iam", "get-role", "--role-name", "vmimport", check=False).returncode != 0
