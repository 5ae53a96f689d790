"""The rehearsal's short run, from a workstation, against real nodes and the fake region."""

import json
import os
import subprocess
import sys

import pytest

import source_tree
from fake_ec2.model import IMAGES
from muster_lab.client import CHECKOUT
from observe import own_lab
from opentofu import Tofu

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

REHEARSE = str(CHECKOUT / "packaging/aws/rehearsal/rehearse.py")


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

    def finish(self, process, code):
        assert process.wait() == code, self.output()
        return self.output()

    def output(self):
        return (self.home / "output").read_text()

    def report(self):
        return (self.home / "results/report.json").read_text()

    def inventory(self):
        return json.loads(self.finish(self.start(CHECKOUT / "tests/fakes/inventory.py"), 0))


def steps(report):
    return [(each["name"], each["result"]) for each in report["steps"]]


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
