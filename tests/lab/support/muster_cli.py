"""Runs muster's commands on a node of a `Cluster`, and parses their output."""

import json

from muster_api.constants import Exit
from muster_demo.cluster import CLUSTER
from muster_lab.client import CHECKOUT

SAME = 0  # the exit code of `muster plan`


def attempt(cluster, node, script):
    """Run a shell script that may fail."""
    return cluster.lab.run(node.instance_id, "sh", "-c", script, check=False, timeout=120)


def refusal(cluster, node, script):
    """Return the error message of a command that must be refused."""
    done = attempt(cluster, node, script)
    assert done.returncode == Exit.ERROR, done.stdout + done.stderr
    return done.stderr


def plan(cluster, node, exit_code):
    """Return the plan, after checking the command's exit code."""
    done = attempt(cluster, node, "muster plan --json")
    assert done.returncode == exit_code, done.stdout + done.stderr
    return json.loads(done.stdout)


def doctor(cluster, node, key="code", **wanted):
    """Return one field of each of the doctor's checks that has the wanted values."""
    checks = json.loads(attempt(cluster, node, "muster doctor --json").stdout)["checks"]
    return [check[key] for check in checks if wanted.items() <= check.items()]


def allow_workstation(cluster, *kinds, name=CLUSTER):
    """Create the Systems Manager documents for `--cluster`, unless they exist."""
    for kind in kinds:
        content = (CHECKOUT / f"packaging/aws/{kind}-document.json").read_text()
        options = (f"--name=muster-{kind}-{name}", "--document-type=Command")
        done = cluster.lab.aws(
            "ssm", "create-document", *options, "--content", content, check=False
        )
        assert done.returncode == 0 or "AlreadyExists" in done.stderr, done.stderr
