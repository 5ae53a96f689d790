"""`muster drill` on one cluster of three with two services: nginx, and PostgreSQL."""

import json
import os
import pty
import re
import select
import signal
import subprocess
import time
from itertools import pairwise
from xml.etree import ElementTree

import pytest

import postgresql
from muster.display.humanize import parse
from muster_api.constants import Exit
from muster_bench.visits import visited
from muster_common.messages import drill as messages
from muster_common.messages.phases import MAINTENANCE_MODE
from muster_lab.client import CHECKOUT
from observe import PATIENCE, said
from workstation import Workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

SITE = "10.0.0.101"
WEB = f"""
[[address]]
private_ip = "{SITE}"
group = "web"

[[resource]]
id = "site"
agent = "systemd:nginx"
group = "web"
health = "http://localhost/"
"""
INTERRUPTED = 130
LAST = "/var/lib/muster-helper/last-drill.json"


@pytest.fixture(scope="module")
def db():
    with postgresql.database("drill", postgresql.spec(more=WEB)) as made:
        for kind in ("inspect", "operate"):
            content = (CHECKOUT / f"packaging/aws/{kind}-document.json").read_text()
            named = (f"--name=muster-{kind}-{made.name}", "--document-type=Command")
            made.lab.aws("ssm", "create-document", *named, "--content", content)
        # An administrator's constraint, which every drill must leave alone.
        first, second, _ = made.nodes
        made.lab.run(first.instance_id, "pcs", "constraint", "location", "web", "prefers",
                     f"{second.hostname}=1")  # fmt: skip
        made.lab.run(first.instance_id, "crm_resource", "--wait")
        yield made


def found_state(db):
    """Return what a drill must restore, read without muster."""
    lab, node = db.lab, db.nodes[0].instance_id
    shown = ElementTree.XML(said(lab, node, "crm_mon", "--output-as=xml"))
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
def before(db):
    db.healthy()
    return found_state(db)


def holder(db, before, resource):
    [name] = [node for name, _, node in before["placement"] if name == resource]
    return next(node for node in db.nodes if node.hostname == name)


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


def test_refusals_change_nothing(db, before):
    lab, node = db.lab, db.nodes[0].instance_id

    def refused(*words):
        done = lab.run(node, "muster", "drill", *words, check=False)
        assert done.returncode == Exit.ERROR, done.stdout + done.stderr
        return done.stderr

    assert "--yes" in refused("web")  # no terminal
    assert messages.DRILL_SERVICE_UNKNOWN.code in refused("--yes", "nothing")
    assert messages.DRILL_UNREACHABLE.code in refused("--yes", f"--probe=tcp://{SITE}:81")
    lab.run(node, "muster", "maintenance", "on", "--wait")
    assert MAINTENANCE_MODE.code in refused("--yes")
    lab.run(node, "muster", "maintenance", "off", "--wait")
    db.healthy()
    assert found_state(db) == before


def test_drill_on_the_holder_passes_and_agrees_with_an_independent_client(db, before, tmp_path):
    lab, own = db.lab, holder(db, before, "site")
    boots = {node.hostname: lab.node(node.instance_id).leader for node in db.nodes}
    words = ("drill", SITE, "--yes", "--target=5m", "--output=/root/report")
    with visited(lab, SITE) as visits:
        db.until(visits.answers, "the independent client has an answer")
        done = lab.run(own.instance_id, "muster", *words, check=False, timeout=1200)
        times = [at for at, _ in visits.answers()]
    print(done.stdout, done.stderr)
    for name in ("report.json", "report.html"):
        (tmp_path / name).write_text(said(lab, own.instance_id, "cat", f"/root/{name}"))
    report = json.loads((tmp_path / "report.json").read_text())
    assert (done.returncode, passed(report), report["restored"]) == (Exit.OK, True, True)
    assert found_state(db) == before
    steps = {step["name"]: step for step in report["steps"]}
    rebooted = {n.hostname for n in db.nodes if lab.node(n.instance_id).leader != boots[n.hostname]}
    assert rebooted == {steps["crash"]["node"]} != {own.hostname}
    assert any(each["node"] in rebooted for each in report["history"])
    pairs = {s["name"]: (s["outage_seconds"], outage(times, s)) for s in report["steps"]}
    print("outages, by the drill and by the independent client:", pairs)
    assert min(*pairs["kill"], *pairs["crash"]) > 0
    assert all(abs(ours - theirs) <= 1 for ours, theirs in pairs.values()), pairs


def test_drill_of_postgresql_from_a_workstation_passes_and_loses_no_commit(db, before, tmp_path):
    words = ("drill", "db", "--cluster", db.name, "--yes", f"--output={tmp_path}")
    with db.client() as commits, Workstation(db.lab, tmp_path).start(*words) as drill:
        print(drill.communicate(timeout=1200)[0])
        assert drill.returncode == Exit.OK
        db.assert_nothing_lost(commits)
        times = [row.at for row in commits.acknowledged()]
    [path] = tmp_path.glob("muster-drill-*.json")
    report = json.loads(path.read_text())
    print([(s["name"], s["outage_seconds"], outage(times, s)) for s in report["steps"]])
    assert (passed(report), path.with_suffix(".html").exists()) == (True, True)
    assert found_state(db) == before


def test_lost_terminal_restores_the_cluster_and_a_second_drill_is_refused(db, before):
    lab, (own, other, _) = db.lab, db.nodes
    command = lab.node_command(own.instance_id, ["setsid", "-wc", "muster", "drill", "web"])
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
    assert found_state(db) == before


def test_ctrl_c_on_a_workstation_restores_the_cluster(db, before, tmp_path):
    words = ("drill", "web", "--cluster", db.name, "--yes", f"--output={tmp_path}/report")
    with Workstation(db.lab, tmp_path).start(*words) as drill:
        read_until(drill.stdout.fileno(), r"(?s)Risk.*Move")
        drill.send_signal(signal.SIGINT)
        print(drill.communicate(timeout=PATIENCE)[0])
    report = json.loads((tmp_path / "report.json").read_text())
    assert (drill.returncode, report["verdict"]) == (INTERRUPTED, "interrupted")
    assert results(report).items() >= {"crash": "not-run", "restore": "passed"}.items()
    assert found_state(db) == before
