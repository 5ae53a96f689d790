"""`--cluster NAME` against the fake region; a real shell runs the shipped document."""

import asyncio
import io
import json
import os
import random
import subprocess
from dataclasses import asdict
from pathlib import Path

import pytest
from tests.unit.muster.conftest import formed

import aws_contract
import iam_contract
from fake_ec2 import Fault, testing
from fake_ec2.systems_manager import script_of
from fake_ec2.testing import aws, ca_directory, machines, region, running, timing
from muster.cli import main as cli
from muster.cli.context import Context
from muster.workstation import ssm

__all__ = ["aws", "ca_directory", "machines", "region", "running", "timing"]

AWS = Path(__file__).resolve().parents[4] / "packaging" / "aws"
DOCUMENT = (AWS / "inspect-document.json").read_text()
MUSTER = '#!/bin/sh\necho "$@" > "$NODE/asked"\ncat "$NODE/out" || exit 5\n'


class Cluster:
    """Three instances, on each of which `muster` prints a file."""

    def __init__(self, ids, folder):
        self.ids, self.folder, self.calls = ids, folder, []
        (folder / "muster").write_text(MUSTER)
        (folder / "muster").chmod(0o755)
        for one in ids:
            (folder / one).mkdir()
            self.prints(one, self.status(one))

    def status(self, instance_id, quorate=True, **more):
        found = json.loads(json.dumps(asdict(formed()))) | more
        found["self"]["instance_id"], found["cluster"]["quorate"] = instance_id, quorate
        return found

    def prints(self, instance_id, document):
        (self.folder / instance_id / "out").write_text(json.dumps(document))

    def execute(self, instance_id, script):
        home = self.folder / instance_id
        done = subprocess.run(
            ["sh", "-c", script.replace("/run/muster-inspect", str(home / "spool"))],
            env={"PATH": f"{self.folder}:{os.defpath}", "NODE": str(home)},
            capture_output=True,
            text=True,
            check=False,
        )
        return done.returncode, done.stdout, done.stderr

    async def muster(self, *words):
        out, err = io.StringIO(), io.StringIO()
        context = Context(out=out, err=err, wall=lambda: 1767225600.0)
        with aws_contract.heard(self.calls.append):
            code = await asyncio.to_thread(cli.main, [*words, "--cluster", "web"], context)
        assert [fault for call in self.calls for fault in aws_contract.faults(call)] == []
        return code, out.getvalue(), err.getvalue()

    async def answering(self):
        code, out, _ = await self.muster("status", "--json")
        return code, json.loads(out)["self"]["instance_id"]


@pytest.fixture
async def web(region, machines, running, aws, tmp_path, monkeypatch):
    for name, value in testing.environment(region).items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("AWS_DEFAULT_REGION", region.estate.region)
    monkeypatch.setattr(ssm, "POLL", 0.01)
    await aws.call(
        "ssm",
        "create_document",
        Name="muster-inspect-web",
        Content=DOCUMENT,
        DocumentType="Command",
    )
    await running(3)
    listed = (await aws.ec2("describe_instances"))["Reservations"][0]["Instances"]
    listed.sort(key=lambda one: (one["LaunchTime"], one["InstanceId"]))
    cluster = Cluster([one["InstanceId"] for one in listed], tmp_path)
    machines.answers = cluster.execute
    return cluster


async def create_group(aws, region, size):
    image = {"ImageId": next(iter(region.estate.images))}
    await aws.ec2("create_launch_template", LaunchTemplateName="web", LaunchTemplateData=image)
    await aws.call(
        "autoscaling",
        "create_auto_scaling_group",
        AutoScalingGroupName="muster-web",
        LaunchTemplate={"LaunchTemplateName": "web"},
        MinSize=size,
        MaxSize=size,
        VPCZoneIdentifier=",".join(region.estate.subnets),
        Tags=[{"Key": "muster:cluster", "Value": "web", "PropagateAtLaunch": False}],
    )
    region.auto_scaling.step()


async def test_status_and_wait_show_why_the_group_cannot_launch(web, aws, region):
    region.estate.vcpu_quota = 7
    await create_group(aws, region, 1)
    for one in web.ids:
        web.prints(one, web.status(one, phase="waiting"))
    _, out, err = await web.muster("status", "--json")
    assert (json.loads(out)["phase"], "vCPU limit of 7" in err) == ("waiting", True)
    code, _, err = await web.muster("wait", "--timeout=1")
    assert (code, err.count("vCPU limit of 7")) == (3, 2), "at once, and in the error"

    region.faults.add(Fault(service="autoscaling", code="AccessDenied"))  # an older policy
    assert (await web.muster("status", "--json"))[1:] == (out, "")


async def test_fixes_suit_the_workstation_except_in_json(web):
    fix = "run `sudo muster logs db`, then `sudo pcs resource cleanup`"
    for one in web.ids:
        web.prints(one, web.status(one, findings=[{"severity": "error", "what": "x", "cure": fix}]))
    _, out, err = await web.muster("status")
    assert "run `muster logs --cluster web db`, then `sudo pcs resource cleanup`" in out
    assert f"--target {web.ids[0]}" in err
    assert fix in (await web.muster("status", "--json"))[1]


async def test_wait_shows_why_an_instance_cannot_install(web, machines):
    for one in web.ids:
        (web.folder / one / "out").unlink()
    machines.consoles[web.ids[1]] = b"E: no package ngnix\nmuster: the installation failed; 2\n"
    code, _, err = await web.muster("wait", "--timeout=1")
    first = err.splitlines()[0]
    assert (code, web.ids[1] in first, "ngnix" in first) == (5, True, True)


async def test_long_output_arrives_complete_from_one_node_and_leaves_no_file(web, machines):
    large = web.status(web.ids[0], reason=random.Random(1).randbytes(60_000).hex())
    web.prints(web.ids[0], large)
    code, out, err = await web.muster("status", "--json")
    assert (code, json.loads(out), err) == (0, large, "")
    asked = [one[1] for one in machines.asked if one[0] == "execute"]
    assert (set(asked), len(asked) > 2) == ({web.ids[0]}, True)
    assert list((web.folder / web.ids[0] / "spool").iterdir()) == []


async def test_a_hung_and_a_broken_node_are_passed_over(web, machines, monkeypatch):
    monkeypatch.setitem(ssm.HEDGE, "status", 0.05)
    machines.hung.add(web.ids[0])
    (web.folder / web.ids[1] / "out").unlink()
    code, out, err = await web.muster("status")
    assert (code, web.ids[2] in out) == (0, True)
    assert f"{web.ids[0]}: no answer in time" in err
    assert f"{web.ids[1]}: cat:" in err


async def test_the_best_status_wins(web):
    first, second, third = web.ids
    web.prints(first, web.status(first, stale=True))
    web.prints(second, web.status(second, quorate=False))
    assert await web.answering() == (0, third)
    web.prints(third, web.status(third, stale=True))
    assert await web.answering() == (0, second)
    web.prints(second, web.status(second, stale=True))
    assert await web.answering() == (5, first)


async def test_without_an_answer_ec2s_view_is_shown_within_the_policy(
    web, machines, aws, region, monkeypatch
):
    monkeypatch.setitem(ssm.PATIENCE, "status", 0.05)
    await create_group(aws, region, 0)
    machines.hung.add(web.ids[0])
    await aws.ec2("stop_instances", InstanceIds=web.ids[1:])
    for one in web.ids[1:]:
        await region.settled(one)
    code, out, err = await web.muster("status", "--json")
    view = [(one["state"], one["checks"]) for one in json.loads(out)["instances"]]
    assert (code, view) == (5, [("running", "instance impaired"), *[("stopped", "")] * 2])
    assert "no node of web answers" in err
    assert "1 of 3 instances running" in (await web.muster("status"))[1]
    statements = json.loads((AWS / "inspect-policy.json").read_text())["Statement"]
    needed = {action for call in web.calls for action in iam_contract.needed(call)}
    of_alarms = {x for x in iam_contract.allowed(statements) if x.startswith(("sns", "cloudwatch"))}
    assert iam_contract.allowed(statements) - of_alarms == needed  # test_alarm_recipients.py
    assert [fault for one in statements for fault in iam_contract.faults(one)] == []


@pytest.mark.parametrize(
    ("refusal", "advice"),
    [("InvalidDocument", "aws ssm create-document"), ("AccessDeniedException", "inspect-policy")],
)
async def test_a_refusal_comes_with_ec2s_view_and_its_fix(web, region, refusal, advice):
    region.faults.add(Fault(service="ssm", action="SendCommand", code=refusal))
    code, out, err = await web.muster("status")
    assert (code, "3 of 3 instances running" in out, advice in err) == (1, True, True)


async def test_doctor_and_history_are_shown_as_on_the_node(web):
    node = web.ids[1]
    web.prints(node, {"checks": [{"check": "ports", "outcome": "error", "what": "closed\x1b[2J"}]})
    code, out, err = await web.muster("doctor", "--node", node)
    assert (code, out.splitlines()[0], node in err) == (4, "failed    ports: closed[2J", True)
    lost = {"kind": "failover", "at": "2026-01-01T00:00:00+00:00", "sentence": "a was lost"}
    web.prints(node, {"happenings": [lost], "gaps": ["a gap"], "begins": ""})
    code, out, _ = await web.muster("history", "--since", "1h", "--node", node)
    assert out == "2026-01-01 00:00:00  failover  a was lost\ntimes in UTC\na gap\n"
    asked = (web.folder / node / "asked").read_text()
    assert asked == "history --json --since=2025-12-31T23:00:00Z\n"


@pytest.mark.parametrize(
    "words",
    [
        ("status", "--cluster", "web", "--watch"),
        ("history", "--cluster", "web", "--acknowledge"),
        ("doctor", "--node", "i-1"),
    ],
)
def test_options_that_exclude_each_other_are_wrong_usage(words):
    assert cli.main(words, Context(out=io.StringIO(), err=io.StringIO())) == 2


@pytest.mark.parametrize("name", json.loads(DOCUMENT)["parameters"])
@pytest.mark.parametrize("value", ["a'b", "a b", "../a", "$a", "--acknowledge", "apply\n"])
def test_no_parameter_of_the_document_takes_shell_syntax_or_a_path(name, value):
    with pytest.raises(Exception, match="not valid"):
        script_of(json.loads(DOCUMENT), {name: [value]})


@pytest.mark.parametrize(("code", "is_starting"), [(127, True), (5, True), (1, False)])
async def test_progress_shows_no_errors_of_nodes_that_still_install(web, code, is_starting):
    (web.folder / "muster").write_text(f"#!/bin/sh\necho its error >&2\nexit {code}\n")
    _, out, err = await web.muster("wait", "--progress", "--timeout=0.05")
    assert ("not installed or not started yet" in out, "its error" in out) == (
        is_starting,
        not is_starting,
    )
    assert "its error" in err
