"""The manual's commands, word for word, from a built package to a passed drill.

muster is installed outside the checkout, and the nodes boot without it.
"""

import json
import os
import pty
import shutil
import subprocess
import sys
import time
from contextlib import suppress

import pytest

import postgresql
from guides import commands, fenced
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from opentofu import Tofu, provider_mirror
from scaled import aws, denied, members
from stock import AGENT_BUCKET, AGENT_UNIT, stock_lab

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(3000)]


def block_with(page, words):
    blocks = fenced((CHECKOUT / page).read_text(encoding="utf-8"), "sh")
    [found] = [each for each in blocks if words in each]
    return commands(found)


def install(folder, source):
    """Install the command as pipx does; return the directory that has it."""
    subprocess.run([sys.executable, "-m", "venv", folder], check=True)
    pip = [folder / "bin/pip", "--quiet", "--disable-pip-version-check"]
    wanted = f"git+file://{CHECKOUT}"
    if source == "wheel":
        subprocess.run([*pip, "wheel", "--no-deps", "--wheel-dir", folder, CHECKOUT], check=True)
        [wanted] = folder.glob("muster-*.whl")
    subprocess.run([*pip, "install", wanted], check=True)
    return folder / "bin"


def type_in(shell, command):
    """Run a command on a terminal, whose user answers yes."""
    began, (keyboard, terminal) = time.monotonic(), pty.openpty()
    os.write(keyboard, b"yes\n")
    # Providers come from the internet, unless they lie beside `tofu`.
    wrapper = () if command.endswith(" init") else shell.wrapper
    line, streams = [*wrapper, "sh", "-c", command], dict.fromkeys(("stdin", "stdout"), terminal)
    with subprocess.Popen(line, cwd=shell.folder, env=shell.environment, **streams) as process:
        os.close(terminal)
        with suppress(OSError):  # Linux reports the end of a terminal as EIO
            while shown := os.read(keyboard, 4096):
                print(shown.decode(errors="replace"), end="", flush=True)
    os.close(keyboard)
    print(f"$ {command}: exit code {process.returncode} after {time.monotonic() - began:.0f} s")
    assert process.returncode == 0, command


def assert_nodes_are_ready(lab):
    assert len({node.zone for node in members(lab)}) == 3
    for node in (each.instance_id for each in members(lab)):
        lab.run(node, "systemctl", "is-active", AGENT_UNIT)
        lab.run(node, "cloud-init", "status")
        assert lab.run(node, "systemctl", "is-enabled", "musterd").stdout == "enabled\n"
        checks = json.loads(lab.run(node, "muster", "doctor", "--json").stdout)["checks"]
        assert [each for each in checks if each["outcome"] == "warning"] == []
    assert denied(lab) == set()


@pytest.mark.parametrize(
    ("source", "page", "service", "extra"),
    [
        ("wheel", "README.md", "nginx", ()),
        ("git", "README.md", "nginx", ()),
        ("wheel", "docs/quickstart.md", "postgresql", postgresql.PACKAGES),
    ],
    ids=["wheel", "git", "postgresql"],
)
def test_four_commands_end_in_a_passed_drill(source, page, service, extra, tmp_path):
    typed = block_with(page, f"muster init {service}")
    assert len(typed) <= 4
    home = tmp_path / "home"
    (home / "dist").mkdir(parents=True)
    package = newest_package(CHECKOUT)
    for name in (package.name, f"{package.name}.sha256"):
        shutil.copy(package.with_name(name), home / "dist")
    path = (install(tmp_path / "venv", source), os.path.dirname(shutil.which("tofu")), os.defpath)
    environment = {"PATH": ":".join(map(str, path)), "HOME": str(home), **provider_mirror(tmp_path)}
    shell = Tofu(home, environment | {"AWS_EC2_METADATA_DISABLED": "true"})
    with stock_lab("first", extra=extra) as lab:
        shell.use_lab(lab)
        vpc = aws(lab, "ec2 describe-vpcs", "Vpcs[0].VpcId")
        shell.environment |= {"VPC": vpc, "AWS_DEFAULT_REGION": "eu-west-1"}
        for command in typed:
            type_in(shell, command.replace("+deb12_", f"+deb{lab.suite.release}_"))
            if command.endswith(" apply"):
                assert_nodes_are_ready(lab)
        [report] = home.glob("muster-drill-*.json")
        assert json.loads(report.read_text())["verdict"] == "passed"
        assert len(lab.nodes()) == 3
        for node in members(lab):  # the crashed one has booted with muster's settings
            lab.run(node.instance_id, "cloud-init", "status", "--wait")

        type_in(shell, typed[1].replace(" init", " destroy"))
        assert {node.state for node in lab.nodes()} == {"terminated"}
        assert aws(lab, "s3api list-buckets", "Buckets[].Name") == [AGENT_BUCKET]
