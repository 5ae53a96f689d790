"""`muster drill`. tests/terraform/test_first_cluster.py drills PostgreSQL from a workstation."""

import json
import os
import pty
import re
import select
import signal
import subprocess
import time
from itertools import pairwise

import pytest

from kinds.web import ADDRESS, GROUP, TRIO13, spec
from muster.display.humanize import parse
from muster_cli import allow_workstation, refusal
from muster_common.messages import drill as messages
from muster_common.messages.phases import MAINTENANCE_MODE
from muster_demo.cluster import CLUSTER
from observe import PATIENCE, said
from workstation import Workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

INTERRUPTED = 130
LAST = "/var/lib/muster-helper/last-drill.json"


def snapshot(cluster):
    """Return what a drill must restore, read without muster."""
    lab, node = cluster.lab, cluster.nodes[0].instance_id
    shown = cluster.state()
    return {
        "placement": {
            (each.get("id"), each.get("role"), host.get("name"))
            for each in shown.iterfind("resources//resource")
            for host in each.iterfind("node")
            if not each.get("resource_agent").startswith("stonith")
        },
        "constraints": said(lab, node, "cibadmin", "--query", "--scope=constraints"),
        "failures": [each.attrib for each in shown.iterfind(".//*[@fail-count]")]
        + [each.attrib for each in shown.iterfind("failures/failure")],
        "marks": [
            each.attrib for each in shown.iter("attribute") if "drill" in each.get("name", "")
        ],
        "online": {each.get("name") for each in shown.iterfind("nodes/node[@online='true']")},
    }


@pytest.fixture
def before(cluster):
    """The state with an administrator's constraint, which every drill must leave alone."""
    node = cluster.nodes[1]
    cluster.run(node, f"pcs constraint location {GROUP} prefers {node.hostname}=1")
    cluster.settle()
    return snapshot(cluster)


def results(report):
    return {step["name"]: step["result"] for step in report["steps"]}


def passed(report):
    wanted = dict.fromkeys(("move", "kill", "crash"), "passed")
    return report["verdict"] == "passed" and results(report).items() >= wanted.items()


def outage(times, step):
    """Return the seconds of a step in which an independent client had no answer."""
    began, ended = parse(step["began"]), parse(step["ended"])
    return sum(b - a for a, b in pairwise(times) if b - a > 0.5 and began <= b and a <= ended)


def read_until(descriptor, pattern):
    heard, deadline = "", time.monotonic() + PATIENCE
    while not re.search(pattern, heard):
        assert select.select([descriptor], [], [], deadline - time.monotonic())[0], heard
        more = os.read(descriptor, 4096)
        assert more, heard
        heard += more.decode()
    return heard


def test_refusals_change_nothing(cluster, before):
    node = cluster.nodes[0]

    def refused(words):
        return refusal(cluster, node, f"muster drill {words}")

    assert "--yes" in refused(GROUP)  # no terminal
    assert messages.DRILL_SERVICE_UNKNOWN.code in refused("--yes nothing")
    assert messages.DRILL_UNREACHABLE.code in refused(f"--yes --probe=tcp://{ADDRESS}:81")
    cluster.run(node, "muster maintenance on --wait")
    assert MAINTENANCE_MODE.code in refused("--yes")
    cluster.run(node, "muster maintenance off --wait")
    cluster.healthy()
    assert snapshot(cluster) == before


@pytest.mark.soak
def test_drill_on_the_holder_passes_and_agrees_with_an_independent_client(cluster):
    cluster.configure(spec(health='"http://localhost/"'))
    lab, own, before = cluster.lab, cluster.holder(), snapshot(cluster)
    boots = {node.hostname: lab.node(node.instance_id).leader for node in cluster.nodes}
    words = ("drill", ADDRESS, "--yes", "--target=5m", "--output=/root/report")
    lab.run(own.instance_id, "muster", *words, timeout=480)
    times = [at for at, _ in cluster.visits.answers()]
    report = json.loads(cluster.run(own, "test -s /root/report.html; cat /root/report.json"))
    assert (passed(report), report["restored"]) == (True, True)
    assert snapshot(cluster) == before
    steps = {step["name"]: step for step in report["steps"]}
    rebooted = {
        n.hostname for n in cluster.nodes if lab.node(n.instance_id).leader != boots[n.hostname]
    }
    assert rebooted == {steps["crash"]["node"]} != {own.hostname}
    assert any(each["node"] in rebooted for each in report["history"])
    pairs = {s["name"]: (s["outage_seconds"], outage(times, s)) for s in report["steps"]}
    assert min(*pairs["kill"], *pairs["crash"]) > 0
    assert all(abs(ours - theirs) <= 1 for ours, theirs in pairs.values()), pairs


def test_lost_terminal_restores_the_cluster_and_a_second_drill_is_refused(cluster, before):
    lab, (own, other, _) = cluster.lab, cluster.nodes
    command = lab.node_command(own.instance_id, ["setsid", "-wc", "muster", "drill", GROUP])
    terminal, its = pty.openpty()
    with subprocess.Popen(command, stdin=its, stdout=its, stderr=its, cwd="/") as drill:
        os.close(its)
        try:
            read_until(terminal, r"\[y/N\]")
            os.write(terminal, b"y\n")
            read_until(terminal, "Move")
            second = lab.run(other.instance_id, "muster", "drill", "--yes", check=False)
        finally:
            os.close(terminal)
        assert drill.wait(PATIENCE) == INTERRUPTED
    assert messages.DRILL_RUNNING.code in second.stderr
    report = json.loads(said(lab, own.instance_id, "cat", LAST))
    assert (report["verdict"], report["restored"]) == ("interrupted", True)
    assert results(report).items() >= {"crash": "not-run", "restore": "passed"}.items()
    assert snapshot(cluster) == before


@pytest.mark.soak
def test_ctrl_c_on_a_workstation_restores_the_cluster(cluster, before, tmp_path):
    allow_workstation(cluster, "inspect", "operate")
    words = ("drill", GROUP, "--cluster", CLUSTER, "--yes", f"--output={tmp_path}/report")
    with Workstation(cluster.lab, tmp_path).start(*words) as drill:
        read_until(drill.stdout.fileno(), r"(?s)Risk.*Move")
        drill.send_signal(signal.SIGINT)
        print(drill.communicate(timeout=PATIENCE)[0])
    report = json.loads((tmp_path / "report.json").read_text())
    assert (drill.returncode, report["verdict"]) == (INTERRUPTED, "interrupted")
    assert results(report).items() >= {"crash": "not-run", "restore": "passed"}.items()
    assert snapshot(cluster) == before
