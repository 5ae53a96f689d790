"""A workstation on which the manual's commands are typed, beside a lab with stock nodes."""

import json
import os
import pty
import shutil
import subprocess
import sys
import time
from contextlib import contextmanager, suppress
from pathlib import Path

from guides import commands, fenced, fill
from muster_lab import recipe
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from opentofu import Tofu, provider_mirror
from scaled import aws, denied, members
from stock import AGENT_BUCKET, AGENT_UNIT, stock_lab


@contextmanager
def workstation(scratch, name, *, extra=(), suite=None, programs=Path(sys.executable).parent):
    """Yield a lab without nodes, and a shell with $VPC, $EMAIL, credentials and dist/PACKAGE.

    Args:
        scratch: an empty directory.
        name: the end of the lab's name.
        extra: the Debian packages that nodes are to install.
        suite: their Debian release, overriding $MUSTER_SUITE.
        programs: the directory that has `muster`.
    """
    home = scratch / "home"
    (home / "dist").mkdir(parents=True)
    package = newest_package(CHECKOUT, recipe.suite(suite))
    for each in (package.name, f"{package.name}.sha256"):
        shutil.copy(package.with_name(each), home / "dist")
    path = (programs, os.path.dirname(shutil.which("tofu")), os.defpath)
    environment = {"PATH": ":".join(map(str, path)), "HOME": str(home), **provider_mirror(scratch)}
    shell = Tofu(home, environment | {"AWS_EC2_METADATA_DISABLED": "true"})
    with stock_lab(name, extra=extra, suite=suite) as lab:
        shell.use_lab(lab)
        vpc = aws(lab, "ec2 describe-vpcs", "Vpcs[0].VpcId")
        shell.environment |= {"VPC": vpc, "AWS_DEFAULT_REGION": "eu-west-1"}
        shell.environment["EMAIL"] = "on-call@example.com"
        yield lab, shell


def block_with(page, words):
    """Return the commands of the page's only shell block that has these words."""
    blocks = fenced((CHECKOUT / page).read_text(encoding="utf-8"), "sh")
    [found] = [each for each in blocks if words in each]
    return commands(found)


def type_in(shell, command):
    """Run a command on a terminal, whose user answers yes."""
    if any(shell.folder.glob("dist/*+deb13_*")):
        command = command.replace("+deb12_", "+deb13_")
    # Providers come from the internet, unless they lie beside `tofu`.
    wrapper = () if command.endswith(" init") else shell.wrapper
    _run_on_terminal([*wrapper, "sh", "-ec"], command, cwd=shell.folder, env=shell.environment)


def type_on(lab, node, command, **values):
    """Do the same on a node, with values for the command's placeholders. Nodes have no sudo."""
    shell = ("timeout", "900", "sh", "-ec", 'sudo() { "$@"; }; eval "$1"', "sh")
    _run_on_terminal(lab.node_command(node.instance_id, shell), fill(command, **values))


def _run_on_terminal(shell, command, **options):
    began, (keyboard, terminal) = time.monotonic(), pty.openpty()
    os.write(keyboard, b"yes\n")
    with subprocess.Popen([*shell, command], stdin=terminal, stdout=terminal, **options) as process:
        os.close(terminal)
        with suppress(OSError):  # Linux reports the end of a terminal as EIO
            while shown := os.read(keyboard, 4096):
                print(shown.decode(errors="replace"), end="", flush=True)
    os.close(keyboard)
    print(f"$ {command}: exit code {process.returncode} after {time.monotonic() - began:.0f} s")
    assert process.returncode == 0, command


def _assert_cloud_init_succeeded(lab, node):
    """That of Debian 13 warns of the key `muster`, as packaging/cloud-init/README.md says."""
    shown = lab.run(node, "cloud-init", "status", "--wait", "--format=json", check=False).stdout
    result = json.loads(shown[shown.index("{") :])
    assert (result["status"], result["errors"]) == ("done", [])
    for warnings in result.get("recoverable_errors", {}).values():
        assert all("cloud-config failed schema validation" in each for each in warnings), warnings


def check_new_cluster(lab):
    """Assert that nodes in three zones have installed themselves, and doctor has no warning."""
    assert len({node.zone for node in members(lab)}) == 3
    for node in (each.instance_id for each in members(lab)):
        lab.run(node, "systemctl", "is-active", AGENT_UNIT)
        _assert_cloud_init_succeeded(lab, node)
        assert lab.run(node, "systemctl", "is-enabled", "musterd").stdout == "enabled\n"
        checks = json.loads(lab.run(node, "muster", "doctor", "--json").stdout)["checks"]
        assert [each for each in checks if each["outcome"] == "warning"] == []
    assert denied(lab) == set()


def drill_new_cluster(lab, shell, command):
    """Check the nodes, type a drill, and return its result for the data."""
    check_new_cluster(lab)
    type_in(shell, command)
    [file] = shell.folder.glob("muster-drill-*.json")
    report = json.loads(file.read_text())
    assert (report["verdict"], len(lab.nodes())) == ("passed", 3)
    for node in members(lab):  # the crashed one has booted with muster's settings
        _assert_cloud_init_succeeded(lab, node.instance_id)
    return report["data"]["result"]


def destroy(lab, shell, folder):
    """Destroy a cluster, and return the buckets that it has left."""
    type_in(shell, f"tofu -chdir={folder} destroy")
    assert {node.state for node in lab.nodes()} == {"terminated"}
    return {*aws(lab, "s3api list-buckets", "Buckets[].Name")} - {AGENT_BUCKET}
