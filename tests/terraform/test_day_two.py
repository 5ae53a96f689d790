"""One cluster of the module is changed, patched and backed up without a login. Tests run in order.

The lab enters nodes only for the steps of a replacement, and to check results.
"""

import json
import re
import signal
import subprocess
import tarfile
import time
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from guides import read_recipe
from observe import ids, own_lab, said, status, wait_until
from opentofu import Tofu
from spec_changes import FILE
from typed import type_in, type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.timeout(1800)]

CHECK, STANDBY, REPLACE, WAIT = read_recipe("reference/replacing-nodes", "With Terraform")
PAGE = Path(__file__).resolve().parents[2] / "docs/reference/remote-operations.md"
[WORKFLOW] = re.findall(r"^```yaml\n(.*?)^```$", PAGE.read_text(), re.MULTILINE | re.DOTALL)
ADDRESS = "10.0.0.100"
MAIN = """
variable "subnet" {}
module "cluster" {
  source            = "../.."
  name              = "web"
  vpc_id            = var.subnet.VpcId
  subnet_ids        = [var.subnet.SubnetId]
  image_id          = "ami-00000000000000001"
  spec_file         = "${path.module}/muster.toml"
  remote_operations = true
  apply_spec        = { timeout = "15m" }
}
"""


def spec(*resources, stickiness=100):
    text = f'[[address]]\nprivate_ip = "{ADDRESS}"\n'
    text += f"[resource-defaults]\nresource-stickiness = {stickiness}\n" * (stickiness != 100)
    for name in resources:
        text += f'[[resource]]\nid = "{name}"\nagent = "ocf:pacemaker:Dummy"\n'
        text += 'options = { fake = "password=CANARY" }\n'
    return text


class Operator:
    """A workstation with a checkout that has muster.toml; the module keeps its own copy."""

    def __init__(self, lab, tofu, folder):
        self.lab, self.tofu, self.folder, self.errors = lab, tofu, folder, ""

    def start(self, *command, **variables):
        return subprocess.Popen(
            [*self.tofu.wrapper, *command],
            cwd=self.folder,
            env=self.tofu.environment | {"AWS_DEFAULT_REGION": "eu-west-1"} | variables,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def run(self, *command, code=0, **variables):
        began = time.monotonic()
        with self.start(*command, **variables) as process:
            out, err = process.communicate()
        print(f"$ {' '.join(command)}  # {time.monotonic() - began:.0f} s\n{err}{out[:1500]}")
        assert process.returncode == code
        assert "CANARY" not in out + err
        self.errors = err
        return out

    def muster(self, verb, *words, code=0):
        return self.run("muster", verb, "--cluster=web", *words, code=code)

    def plan(self, text, code=2):
        (self.folder / "muster.toml").write_text(text)
        return json.loads(self.muster("plan", "--json", "muster.toml", code=code))

    def run_job(self, name, **variables):
        """Run muster's steps of a job of the workflow, in the shell that GitHub uses."""
        for step in yaml.safe_load(WORKFLOW)["jobs"][name]["steps"]:
            if step.get("run", "").startswith("muster "):
                self.run("bash", "-e", "-c", step["run"], **variables)

    @property
    def nodes(self):
        return [node for node in self.lab.nodes() if node.state == "running"]

    def on_all(self, *command):
        return [said(self.lab, node, *command).strip() for node in ids(self.nodes)]

    def status(self):
        return status(self.lab, self.nodes[0].instance_id)

    def places(self):
        return {one["id"]: one["node"] for one in self.status()["resources"]}

    def snapshot(self):
        configuration = self.on_all("cibadmin", "--query", "--scope=configuration")
        return self.on_all("cat", FILE), configuration


@pytest.fixture(scope="module")
def operator(tmp_path_factory):
    with own_lab("day2") as lab:
        tofu = Tofu.prepared(tmp_path_factory.mktemp("tofu"), "examples/day-two", MAIN)
        tofu.use_lab(lab)
        subnets = json.loads(lab.aws("ec2", "describe-subnets").stdout)["Subnets"]
        tofu.variables = {
            "subnet": next(s for s in subnets if s["CidrBlock"].startswith("10.0.0."))
        }
        (tofu.folder / "muster.toml").write_text(spec())
        tofu.apply()
        yield Operator(lab, tofu, tmp_path_factory.mktemp("checkout"))


def test_workflow_passes_actionlint():
    done = subprocess.run(["actionlint", "-"], input=WORKFLOW, capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (0, "")


def test_first_tofu_apply_ends_with_a_healthy_cluster(operator):
    operator.lab.run(
        operator.nodes[0].instance_id, "muster", "wait", "--for=healthy", "--timeout=5"
    )
    operator.muster("wait", "--for=healthy", "--timeout=1m")
    assert operator.plan(spec(), code=0)["changed"] == []


def test_plan_shows_the_effects_and_changes_nothing(operator):
    before = operator.snapshot()
    plan = operator.plan(spec("one"))
    assert [(each["action"], each["resource"]) for each in plan["effects"]] == [("start", "one")]
    for wrong in ('[cluster]\nname = "db"\n', '[secret]\nname = "other"\n', "[[resources]\n"):
        (operator.folder / "wrong.toml").write_text(spec() + wrong)
        operator.muster("apply", "wrong.toml", code=1)
    (operator.folder / "restart.toml").write_text(f"{spec()}[corosync]\ntoken_ms = 7000\n")
    operator.muster("apply", "restart.toml", code=1)
    assert operator.snapshot() == before


def test_pipeline_applies_the_file_and_a_second_plan_is_empty(operator):
    text, output = spec("one", stickiness=150), operator.folder / "output"
    (operator.folder / "muster.toml").write_text(text)
    operator.run_job("plan", GITHUB_OUTPUT=str(output), GITHUB_STEP_SUMMARY="summary")
    operator.run_job("apply", PLAN=output.read_text().strip().removeprefix("name="))
    assert operator.places()["one"]
    assert operator.on_all("cat", FILE) == [text.strip()] * 3
    assert operator.plan(text, code=0)["differences"] == []


def test_stale_plan_is_refused(operator):
    text, node = spec("one", stickiness=200), operator.nodes[0].instance_id
    apply = ("apply", f"--plan={operator.plan(text)['plan'][:12]}", "muster.toml")
    (operator.folder / "muster.toml").write_text(f"{text}[replace]\nmode = 'manual'\n")
    operator.muster(*apply, code=4)
    (operator.folder / "muster.toml").write_text(text)
    operator.lab.run(node, "pcs", "resource", "defaults", "update", "resource-stickiness=175")
    before = operator.snapshot()
    operator.muster(*apply, code=4)
    assert operator.snapshot() == before


def test_apply_survives_ctrl_c(operator):
    lab, text = operator.lab, spec("one", "two", stickiness=200)
    words = (f"--plan={operator.plan(text)['plan']}", "muster.toml")

    def started():
        return "".join(operator.on_all("journalctl", "-t", "muster-operate")).count(words[0])

    interruptible = ("env", "--default-signal=INT")  # a shell's background jobs ignore it
    with operator.start(*interruptible, "muster", "apply", "--cluster=web", *words) as process:
        wait_until(lab, started, "the DC runs the command")
        process.send_signal(signal.SIGINT)
        process.communicate()
    assert process.returncode == 130
    wait_until(lab, lambda: operator.places().get("two"), "the new resource runs")
    operator.muster("apply", *words)
    operator.plan(text, code=0)


def test_standby_move_maintenance_and_backup(operator):
    holder = operator.places()["one"]
    operator.muster("standby", holder, "--wait")
    assert holder not in operator.places().values()
    operator.muster("move", "one", holder, code=1)
    operator.muster("unstandby", holder, "--wait")
    operator.muster("move", "one", holder)
    assert operator.places()["one"] == holder
    for mode, value in (("on", "true"), ("off", "false")):
        operator.muster("maintenance", mode, "--wait")
        assert set(operator.on_all("crm_attribute", "-Gq", "-n", "maintenance-mode")) == {value}
    operator.muster("backup", "--json", "web.tar.gz")
    with tarfile.open(operator.folder / "web.tar.gz") as archive:
        [member] = [each for each in archive if each.name.endswith("/cib.xml")]
        assert b"password=CANARY" in archive.extractfile(member).read()
    assert "CANARY" not in "".join(operator.on_all("journalctl", "-t", "muster-operate"))


def test_replacement_from_the_first_template_has_the_new_spec(operator):
    text, old = spec("one", "two", stickiness=200), ids(operator.nodes)
    lab, tofu = operator.lab, operator.tofu
    resources = json.loads(tofu.state())["resources"]
    [nodes] = (
        each for each in resources if (each["type"], each["name"]) == ("aws_instance", "node")
    )
    first = lab.node(nodes["instances"][0]["attributes"]["id"])
    type_on(lab, first, CHECK)
    type_on(lab, first, STANDBY, NODE=first.hostname)
    type_in(replace(tofu, environment=tofu.environment | {"TF_INPUT": "1"}), REPLACE)
    [new] = set(ids(operator.nodes)) - set(old)
    assert first.instance_id not in ids(operator.nodes)
    lab.wait_boot(new)
    type_on(lab, lab.node(new), WAIT)

    def is_member():
        nodes = operator.status()["nodes"]
        return {one["instance_id"] for one in nodes if one["online"]} == set(ids(operator.nodes))

    wait_until(operator.lab, is_member, f"{new} has joined", 900)
    operator.muster("wait", "--for=healthy", "--timeout=10m")
    assert operator.on_all("cat", FILE) == [text.strip()] * 3
    operator.plan(text, code=0)


def test_tofu_apply_ends_when_the_changed_file_runs(operator):
    text = spec("one", "two", "three") + '[fencing.options]\npower_timeout = "200"\n'
    (operator.tofu.folder / "muster.toml").write_text(text)
    operator.tofu.apply()
    assert operator.places()["three"]
    assert operator.on_all("cat", FILE) == [text.strip()] * 3
    assert operator.tofu.changes() == {}
    operator.plan(text, code=0)  # the stickiness that the file no longer has is gone too
    (operator.folder / "muster.toml").write_text(text := text.replace('"three"', '"four"'))
    operator.muster("apply", "muster.toml", "--prune", "three")
    operator.plan(text, code=0)
