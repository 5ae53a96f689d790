"""The rehearsal's command, from a workstation, against real nodes and the fake region."""

import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import pytest

import file_service
import postgresql
import source_tree
from fake_ec2.model import ACCOUNT, IMAGES
from fake_ec2.ports import MachineError
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from observe import own_lab
from opentofu import Tofu, provider_mirror
from stock import stock_lab

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.timeout(4500)]
needs_tofu = pytest.mark.skipif(not shutil.which("tofu"), reason="see `make tofu`")

REHEARSE = str(CHECKOUT / "packaging/aws/rehearsal/rehearse.py")
PACKAGES = (*file_service.PACKAGES, *postgresql.PACKAGES)
THREE = ["stop-hung-skip", "reason-guest-stop", "error-no-route-table"]


class Workstation:
    """Runs Python in the lab's network, as the administrator of its region."""

    def __init__(self, lab, home):
        self.lab, self.home = lab, home
        environment = {
            "PATH": os.environ["PATH"],
            "PYTHONPATH": source_tree.PYTHONPATH,
            "HOME": str(home),
            "AWS_DEFAULT_REGION": "eu-west-1",
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        self.place = Tofu(home, environment)
        self.place.use_lab(lab)

    def start(self, *words):
        with (self.home / "output").open("w") as output:
            return subprocess.Popen(
                [*self.place.wrapper, sys.executable, *words],
                cwd=self.home,
                env=self.place.environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def start_rehearsal(self):
        self.place.environment |= provider_mirror(self.home)
        package = newest_package(CHECKOUT, self.lab.suite)
        return self.start(REHEARSE, f"--package={package}", "--vpc=default", "--output=results")

    def finish(self, process, code):
        assert process.wait() == code, self.output()
        return self.output()

    def output(self):
        return (self.home / "output").read_text()

    def report(self):
        return (self.home / "results/report.json").read_text()

    def inventory(self):
        return json.loads(self.finish(self.start(CHECKOUT / "tests/fakes/inventory.py"), 0))


def freeze_probe(lab):
    """Do what probe.sh cannot do in a container: hang."""
    for node in lab.nodes():
        if node.tags.get("Name", "").endswith("-probe") and node.machine == "up":
            with suppress(OSError, MachineError):
                console = Path(f"/proc/{node.leader}/root/dev/console").read_text()
                if console.rstrip().endswith(("rehearsal boot 1", "rehearsal boot 2")):
                    lab.freeze(node.instance_id)


def steps(report):
    return [(each["name"], each["result"]) for each in report["steps"]]


@needs_tofu
def test_report_names_the_three_assumptions_that_differ_and_nothing_is_left(tmp_path):
    with stock_lab("proof", extra=PACKAGES) as lab:
        workstation = Workstation(lab, tmp_path)
        before = workstation.inventory()
        lab.differ(*THREE)
        process = workstation.start_rehearsal()
        try:
            while process.poll() is None:
                freeze_probe(lab)
                time.sleep(1)
        finally:
            process.terminate()
        output = workstation.finish(process, 4)
        print(output)

        first = [line.partition(" ")[0] for line in output.splitlines() if "warning" not in line]
        assert first[:3] == ["cluster", "duration", "cost"]
        report = json.loads(workstation.report())
        assert (report["differs"], report["unmeasured"]) == (THREE, [])
        names = ("launch", "healthy", "doctor", "drill", "measured", "probe", "replaced")
        names += ("cleared", "disk", "efs", "restored", "grown", "archive", "watched", "removed")
        assert steps(report) == [(name, "ok") for name in names]
        assert report["drill"]["verdict"] == "passed"
        assert ACCOUNT not in workstation.report()
        assert "mst1_" not in workstation.report()
        nodes = [node for node in lab.nodes() if "muster:cluster" in node.tags]
        assert (len(nodes), len({node.zone for node in nodes})) == (7, 3)
        assert workstation.inventory() == before


@needs_tofu
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL], ids=lambda each: each.name)
def test_nothing_is_left_of_a_run_that_ends_during_apply(tmp_path, number):
    with own_lab("proof", with_muster=False) as lab:
        workstation = Workstation(lab, tmp_path)
        before = workstation.inventory()
        process = workstation.start_rehearsal()
        while "created aws_s3_bucket" not in workstation.output() and process.poll() is None:
            time.sleep(0.2)
        process.send_signal(number)
        if number == signal.SIGKILL:
            [command] = [e for e in workstation.finish(process, -9).splitlines() if "--remove" in e]
            assert workstation.inventory() != before
            workstation.finish(workstation.start(*shlex.split(command)[1:]), 0)
        else:
            workstation.finish(process, 1)
            report = json.loads(workstation.report())
            assert steps(report) == [("launch", "failed"), ("removed", "ok")]
        assert workstation.inventory() == before


def test_cluster_with_an_existing_profile_is_fenced_repaired_and_removed(tmp_path):
    with own_lab("proof") as lab:
        workstation = Workstation(lab, tmp_path)
        before = workstation.inventory()
        options = (f"--image={IMAGES[0].image_id}", "--profile=muster-node", "--output=results")
        workstation.finish(workstation.start(REHEARSE, *options, "--cluster=rehearsal"), 0)
        names = ("launch", "healthy", "doctor", "fence-test", "replaced", "removed")
        assert steps(json.loads(workstation.report())) == [(name, "ok") for name in names]
        assert [node.state for node in lab.nodes()] == ["terminated"] * 4
        assert workstation.inventory() == before
