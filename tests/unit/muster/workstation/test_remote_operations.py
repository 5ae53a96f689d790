"""Day two with `--cluster`: the fake region, the shipped document, and the real `muster-operate`.

The command itself is replaced by one that reports what it was given.
"""

import asyncio
import io
import json
import os
import random
import re
import subprocess
import sys
import time
from dataclasses import asdict
from pathlib import Path
from xml.etree import ElementTree

import pytest
from tests.unit.muster.conftest import formed

import aws_contract
import iam_contract
from fake_ec2 import Fault, testing
from fake_ec2.errors import AwsError
from fake_ec2.systems_manager import script_of
from fake_ec2.testing import aws, ca_directory, machines, region, running, timing
from muster.cli import main as cli
from muster.cli.context import Context
from muster.jobs import protocol, runner, spool
from muster.workstation import jobs, ssm, waiting
from muster_common.polling import attempts

__all__ = ["aws", "ca_directory", "machines", "region", "running", "timing"]

AWS = Path(__file__).resolve().parents[4] / "packaging" / "aws"
OPERATE = """\
import json, os, pathlib, sys, time
from muster.jobs import __main__, runner, spool

home = pathlib.Path(os.environ["NODE"])

def command(words, context):
    files = {each.name: each.read_text() for each in pathlib.Path().iterdir()}
    with (home / "ran").open("a") as log:
        print(json.dumps([words, files]), file=log)
    deadline = time.monotonic() + 60
    while (home / "hold").exists() and time.monotonic() < deadline:
        time.sleep(0.02)
    if (home / "die").exists():
        os._exit(9)
    pathlib.Path("backup.tar.gz").write_text("CANARY")
    context.say(json.dumps({"plan": "ab" * 32, "changed": ["resource"], "files": files}))
    (home / "ended").touch()
    return int((home / "code").read_text()) if (home / "code").exists() else 0

runner.cli.main, spool.PATIENCE = command, 0.2
sys.exit(__main__.main(sys.argv[1:], home / "jobs"))
"""


class Cluster:
    """Three instances; the last is the DC."""

    def __init__(self, ids, folder):
        self.ids, self.folder, self.calls, self.traffic = ids, folder, [], []
        self.dc, self.program = folder / ids[2], f"{sys.executable} {folder}/operate.py"
        self.duplicates = False
        (folder / "operate.py").write_text(OPERATE)
        for one in ids:
            (folder / one).mkdir()
        self.status = json.loads(json.dumps(asdict(formed())))
        for node, one in zip(self.status["nodes"], ids, strict=True):
            node |= {"instance_id": one, "state": "online"}
        self.status["cluster"]["dc"] = self.status["nodes"][2]["name"]

    def execute(self, instance_id, script):
        home = self.folder / instance_id
        script = script.replace("/usr/libexec/muster/muster-operate", self.program)
        script = script.replace("/run/muster-inspect", str(home / "spool"))
        environment = {"PATH": os.defpath, "NODE": str(home), "STATUS": json.dumps(self.status)}
        command = ["sh", "-c", f'muster() {{ printf %s "$STATUS"; }}\n{script}']
        for _ in range(1 + self.duplicates):
            done = subprocess.run(command, env=environment, capture_output=True, text=True)
        self.traffic += [script, done.stdout, done.stderr]
        return done.returncode, done.stdout, done.stderr

    async def muster(self, verb, *words):
        out, err = io.StringIO(), io.StringIO()
        line = [verb, "--cluster", "web", *map(str, words)]
        with aws_contract.heard(self.calls.append):
            code = await asyncio.to_thread(cli.main, line, Context(out=out, err=err))
        assert [fault for call in self.calls for fault in aws_contract.faults(call)] == []
        return code, out.getvalue(), err.getvalue()

    def ran(self):
        return [
            (log.parent.name, *json.loads(line))
            for log in self.folder.glob("*/ran")
            for line in log.read_text().splitlines()
        ]


@pytest.fixture
async def web(region, machines, running, aws, tmp_path, monkeypatch):
    for name, value in testing.environment(region).items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("AWS_DEFAULT_REGION", region.estate.region)
    monkeypatch.setattr(ssm, "POLL", 0.01)
    monkeypatch.setattr(waiting, "INTERVAL", 0.01)
    monkeypatch.setattr(jobs, "OUTAGE", 20.0)
    for kind in ("inspect", "operate"):
        content = (AWS / f"{kind}-document.json").read_text()
        named = {"Name": f"muster-{kind}-web", "DocumentType": "Command"}
        await aws.call("ssm", "create_document", **named, Content=content)
    await running(3)
    cluster = Cluster(list(region.estate.instances), tmp_path)
    machines.answers = cluster.execute
    return cluster


async def until(condition):
    deadline = time.monotonic() + 60
    assert await asyncio.to_thread(lambda: any(condition() for _ in attempts(deadline, 0.02)))


async def test_large_spec_reaches_the_dc_encrypted_and_within_the_policy(web, tmp_path):
    text = f"# CANARY '$(id)' {{{{ job }}}} {random.Random(1).randbytes(40_000).hex()}"
    (file := tmp_path / "web.toml").write_text(text)
    code, out, _ = await web.muster("plan", "--json", file)
    assert (code, json.loads(out)["files"]) == (2, {"web.toml": text})
    assert web.ran() == [(web.ids[2], ["plan", "--json", "--", "web.toml"], {"web.toml": text})]
    sent = [call.params["Parameters"] for call in web.calls if call.name == "ssm:SendCommand"]
    assert {one["step"][0] for one in sent if "step" in one} == {"open", "send", "start", "read"}
    assert "CANARY" not in "".join(web.traffic)
    assert not list(web.dc.glob("jobs/*/work"))
    statements = json.loads((AWS / "operate-policy.json").read_text())["Statement"]
    needed = {action for call in web.calls for action in iam_contract.needed(call)}
    inspect = json.loads((AWS / "inspect-policy.json").read_text())["Statement"]
    needed |= {*iam_contract.allowed(inspect), "ec2:GetConsoleOutput"}  # for `status` and `wait`
    of_disks = {
        x for x in iam_contract.allowed(statements) if re.search("Volume|Snapshot|Tags$", x)
    }
    assert iam_contract.allowed(statements) - of_disks == needed  # test_disk_restore.py has those
    assert [fault for one in statements for fault in iam_contract.faults(one)] == []
    assert iam_contract.unscoped(statements) == set()


async def test_repeated_steps_run_the_command_once_with_its_text_and_exit_code(web):
    web.duplicates, text = True, "-x'; touch $HOME/y #\n"
    (web.dc / "code").write_text("3")
    assert (await web.muster("move", "--timeout=1m", "--", text))[0] == 3
    assert web.ran() == [(web.ids[2], ["move", "--timeout=60.0", "--", text], {})]


async def test_log_comes_encrypted_from_the_named_node_even_if_it_is_offline(web):
    web.status["nodes"][0]["state"] = "offline"
    name = web.status["nodes"][0]["name"]
    code, out, _ = await web.muster("logs", "--node", name, "--since", "@100", "-n", "5", "db")
    words = ["logs", f"--node={name}", "--lines=5", "--since=@100", "--", "db"]
    assert (code, web.ran()) == (0, [(web.ids[0], words, {})])
    assert "changed" in out
    assert "changed" not in "".join(web.traffic)


async def test_command_ends_without_the_workstation(web, region, monkeypatch):
    monkeypatch.setattr(jobs, "OUTAGE", 0.0)
    (web.dc / "hold").touch()
    applying = asyncio.create_task(web.muster("apply"))
    await until((web.dc / "ran").exists)
    region.faults.add(Fault(service="ssm", code="ExpiredTokenException"))
    assert (await applying)[0] == 5
    (web.dc / "hold").unlink()
    await until((web.dc / "ended").exists)


async def test_result_arrives_after_the_agent_was_away(web, region):
    (web.dc / "hold").touch()
    applying = asyncio.create_task(web.muster("apply"))
    await until((web.dc / "ran").exists)
    region.faults.add(Fault(service="ssm", action="SendCommand", code="InvalidInstanceId", count=3))
    sent = len(web.calls)
    await until(lambda: sum(call.name == "ssm:SendCommand" for call in web.calls[sent:]) >= 3)
    (web.dc / "hold").unlink()
    assert ((await applying)[0], len(web.ran())) == (0, 1)


async def test_killed_command_is_not_repeated_or_taken_for_success(web):
    (web.dc / "die").touch()
    assert ((await web.muster("maintenance", "on"))[0], len(web.ran())) == (5, 1)


async def test_backup_becomes_a_private_file_here(web, tmp_path):
    code, out, _ = await web.muster("backup", "--json", file := tmp_path / "web.tar.gz")
    assert (code, json.loads(out)["location"]) == (0, str(file))
    assert (file.read_text(), file.stat().st_mode & 0o777) == ("CANARY", 0o600)
    assert not any(form in "".join(web.traffic) for form in ("CANARY", protocol.encode(b"CANARY")))


async def test_reboot_is_not_sent_to_its_own_node(web):
    assert (await web.muster("reboot", "--patch", web.ids[2]))[0] == 0
    [(node, words, _)] = web.ran()
    assert node != web.ids[2]
    assert words == ["reboot", "--run=/usr/libexec/muster/muster-patch", "--", web.ids[2]]


async def test_nothing_runs_without_dc_program_or_document(web, aws):
    web.program = "/nonexistent/muster-operate"
    assert (await web.muster("standby", "db1"))[0] == 5
    await aws.call("ssm", "delete_document", Name="muster-operate-web")
    code, _, err = await web.muster("standby", "db1")
    assert (code, "remote_operations" in err) == (1, True)
    web.status["cluster"]["dc"] = ""
    assert ((await web.muster("apply"))[0], web.ran()) == (5, [])


async def test_wait_has_the_exit_codes_of_a_node(web):
    wait = ("wait", "--for=healthy", "--timeout=0.05")
    assert (await web.muster(*wait))[0] == 0
    web.status["findings"] = [{"severity": "error", "what": "web is stopped"}]
    assert (await web.muster(*wait))[0] == 3
    web.status["phase"] = "failed"
    assert (await web.muster(*wait))[0] == 4
    web.status["stale"] = True
    assert (await web.muster(*wait))[0] == 5


@pytest.mark.parametrize(
    ("stages", "code"),
    [([None, "rebooting", None, ""], 0), (["asked", "failed"], 4), (["asked", None] * 9999, 3)],
    ids=["done", "failed", "late"],
)
def test_reboots_are_done_only_when_a_node_says_so(stages, code, monkeypatch):
    answers = iter(stages)

    def query(*_):
        stage = next(answers)
        return (stage if stage is None else [{"node": "a", "stage": stage}] * bool(stage)), ""

    monkeypatch.setattr(waiting, "_query_reboots", query)
    monkeypatch.setattr(waiting, "_show_log", lambda *_: None)
    monkeypatch.setattr(waiting, "INTERVAL", 0.001)
    try:
        ended = waiting.for_reboots(None, "web", "", 0.05 if code == 3 else 60, Context())
    except waiting.ClientError as error:
        ended = error.exit
    assert ended == code
    assert code == 3 or list(answers) == []


@pytest.mark.parametrize(
    ("online", "quorum", "expected"),
    [("true", "true", (0, [])), ("false", "true", (0, ["db2"])), ("true", "false", (5, None))],
)
def test_node_that_is_down_has_not_finished_its_reboot(online, quorum, expected, monkeypatch):
    shown = f"""<r><summary><current_dc name="db1" with_quorum="{quorum}"/></summary><nodes>
    <node name="db1" online="true"/><node name="db2" online="{online}"/></nodes></r>"""
    monkeypatch.setattr(
        "muster_common.pacemaker.live.Tools.status", lambda *_, **__: ElementTree.fromstring(shown)
    )
    code = runner._print_reboots(Context(out=(out := io.StringIO())), "")
    nodes = None if code else [one["node"] for one in json.loads(out.getvalue())["reboots"]]
    assert (code, nodes) == expected


@pytest.mark.parametrize(
    "words",
    ["apply --cluster web --prune", "apply --cluster web --plan= f.toml", "move a --region r"],
)
def test_usage_errors_need_no_aws(words):
    assert cli.main(words.split(), Context()) == 2


@pytest.mark.parametrize("name", ["step", "job", "offset", "data"])
def test_document_takes_no_shell_syntax(name):
    document = json.loads((AWS / "operate-document.json").read_text())
    valid = {"step": ["read"], "job": ["0" * 32], "offset": ["0"], "data": ["AA=="]}
    script_of(document, valid)
    with pytest.raises(AwsError):
        script_of(document, valid | {name: [f"{valid[name][0]}'"]})


def test_page_is_bound_to_its_job_and_offset():
    one, other = protocol.KeyPair(), protocol.KeyPair()
    page = protocol.encrypt(one.derive_key(other.public, "a"), b"text", 7)
    assert protocol.decrypt(other.derive_key(one.public, "a"), page, 7) == b"text"
    for job, offset in (("b", 7), ("a", 8), ("a", None)):
        with pytest.raises(ValueError, match="damaged"):
            protocol.decrypt(other.derive_key(one.public, job), page, offset)


def test_output_is_returned_while_the_command_still_runs(tmp_path, monkeypatch):
    monkeypatch.setattr(spool, "PATIENCE", 3600.0)
    monkeypatch.setattr(spool.Job, "_is_running", lambda _: True)
    job, own = spool.Job(tmp_path, "a"), protocol.KeyPair()
    key = own.derive_key(job.open(own.public), "a")
    (tmp_path / "a/output").write_bytes(b"first\nsecond\n")
    assert protocol.decrypt(key, job.read(6), 6) == b"second\n"
