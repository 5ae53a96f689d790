"""One node of the README's cluster loses power ten times while it installs itself.

The moments are random within each phase, and MUSTER_FIRST_SEED selects others.
"""

import os
import random
import subprocess
import time
from contextlib import suppress
from pathlib import Path

import pytest

import apt_mirror
from observe import said, status, wait_until
from scaled import aws
from stock import AGENT_UNIT
from typed import block_with, type_in, workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]

SEED = int(os.environ.get("MUSTER_FIRST_SEED", "0"))
SCRIPT = "var/lib/cloud/scripts/per-boot/muster-install"
# dpkg neither syncs nor verifies what the packages' scripts and daemons write.
GENERATED = """/etc/chrony/chrony.conf /etc/chrony/chrony.keys /etc/muster/muster.toml
    /etc/muster-image.json /var/lib/pcsd/pcsd.key /var/www/html /usr/lib/muster"""


class Installation:
    """The progress of the lab's only node in its present boot, seen from the host."""

    def __init__(self, lab):
        self.root = Path(f"/proc/{lab.node('1').leader}/root")
        self.packages = apt_mirror.list_packages(lab)

    def has(self, pattern):
        return any(self.root.glob(pattern))

    def is_running(self, program):
        for file in self.root.glob("proc/[0-9]*"):
            with suppress(OSError):
                if (file / "comm").read_text().strip() == program:
                    return True
        return False

    def has_done(self, share):
        """Unpacking all packages is one half of dpkg's work, and configuring them the other."""
        if not self.is_running("dpkg"):
            return False
        query = ("dpkg-query", f"--admindir={self.root}/var/lib/dpkg", "-Wf${db:Status-Status} ")
        states = subprocess.run([*query, *self.packages], capture_output=True).stdout.split()
        return states.count(b"unpacked") / 2 + states.count(b"installed") >= share * len(
            self.packages
        )


def choose_moments(rng):
    """Yield a name, a condition, and the seconds from then until the power cut."""
    yield "cloud-init", lambda node: node.has("etc/ssh/ssh_host_*"), rng.uniform(0, 0.5)
    yield "lists", lambda node: node.has("var/lib/apt/lists/*Packages*"), rng.uniform(0, 1)
    yield "downloads", lambda node: node.has("var/cache/apt/archives/lib*"), rng.uniform(0, 1)
    for part in range(5):
        share = (part + rng.random()) * 0.19
        yield f"{share:.0%} of dpkg", lambda node, x=share: node.has_done(x), rng.uniform(0, 0.2)
    yield "service", lambda node: node.has("etc/nginx"), rng.uniform(0, 1)
    yield "settings", lambda node: node.has("etc/apt/apt.conf.d/90muster*"), rng.uniform(0, 0.1)


def launch_one_node(lab, shell):
    init, providers, apply, _ = block_with("README.md", "muster init nginx")
    for command in (init, providers, f"{apply} -exclude=module.cluster.aws_autoscaling_group.this"):
        type_in(shell, command)
    [template] = aws(lab, "ec2 describe-launch-templates", "LaunchTemplates[].LaunchTemplateId")
    lab.aws("ec2", "run-instances", f"--launch-template=LaunchTemplateId={template}")
    wait_until(lab, lambda: lab.node("1").leader, "the node boots")


def cut_power(lab, name, is_reached, delay):
    node, deadline = Installation(lab), time.monotonic() + 400
    while not is_reached(node):
        assert not node.has("run/cloud-init/result.json"), f"cloud-init ended before: {name}"
        assert time.monotonic() < deadline, name
        time.sleep(0.1)
    time.sleep(delay)
    assert node.has(SCRIPT), f"the installation ended before: {name}"
    lab.kill("1")
    print(f"{time.strftime('%X')} power cut {delay:.1f} s after: {name}", flush=True)
    lab.boot("1")


def assert_complete(lab):
    lab.wait_boot(timeout=600)
    assert not Installation(lab).has(SCRIPT)
    assert said(lab, "1", "sh", "-ec", "dpkg --audit; dpkg --verify; apt-get -qq check") == ""
    empty = ("-type", "f", "-empty", "-newer", "/etc/lab-key.asc")
    assert said(lab, "1", "find", *GENERATED.split(), *empty) == ""
    lab.run("1", "nginx", "-t")
    wait_until(lab, lambda: status(lab, "1").get("phase") == "waiting", "it awaits its peers")
    for unit in (AGENT_UNIT, "musterd", "pcsd", "ssh", "logrotate.timer"):
        lab.run("1", "systemctl", "is-active", unit)


def test_ten_power_cuts_during_the_installation_need_no_login(tmp_path):
    with workstation(tmp_path, "cuts", extra=["nginx"]) as (lab, shell):
        launch_one_node(lab, shell)
        for moment in choose_moments(random.Random(SEED)):
            cut_power(lab, *moment)
        assert_complete(lab)
