"""The rehearsal's parts that need no region: ownership, cleanup, report, options and scripts."""

import json
import os
import re
import select
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

import source_tree
from muster.aws import RefusedByAwsError
from muster.errors import ClientError, TimedOutError
from muster_agent.address import grace
from muster_check.checker import Given, check
from muster_common import fence_options
from muster_rehearsal import deployment, main, nodes, options, programs, removal, with_profile
from muster_rehearsal.assumptions import ASSUMPTIONS
from muster_rehearsal.ownership import TAG, Owner
from muster_rehearsal.report import FILE, Report
from muster_rehearsal.resources import KINDS, Resource
from muster_rehearsal.results import DIFFERS, HOLDS, UNMEASURED, Results
from musterd.state import fences

OWN = Owner("rehearsal-1", "abc")
CODE = Path(main.__file__).parent


class Clock:
    time = 0.0

    def now(self):
        return self.time

    def sleep(self, seconds):
        self.time += seconds


def remove(monkeypatch, lister, clock=None):
    monkeypatch.setitem(KINDS, "thing", lambda *_: lister())
    sweep = removal.Removal(SimpleNamespace(dry=False), OWN, ["thing"], print)
    sweep.run(clock or Clock(), timeout=100)


@pytest.mark.parametrize(
    "value", [None, "", "rehearsal-1", "rehearsal-1/", "rehearsal-10/abc", "rehearsal-1/other"]
)
def test_resource_without_the_runs_tag_is_never_deleted(monkeypatch, value):
    tags = {"muster:cluster": OWN.cluster} | ({} if value is None else {TAG: value})
    deleted = []
    remove(monkeypatch, lambda: [Resource("a", tags, lambda: deleted.append("a"))])
    assert deleted == []
    assert Owner(OWN.cluster).owns(tags) == (value == "rehearsal-1/other")


def test_resource_that_is_listed_late_is_removed(monkeypatch):
    clock, left = Clock(), {"a"}

    def listed():
        return [Resource("a", OWN.tags, left.clear)] if left and clock.now() >= 55 else []

    remove(monkeypatch, listed, clock)
    assert not left


@pytest.mark.parametrize(
    ("code", "waits"), [("DependencyViolation", True), ("AccessDenied", False)]
)
@pytest.mark.parametrize("fails", ["listing", "deletion"])
def test_leftovers_are_an_error(monkeypatch, fails, code, waits):
    def refuse():
        raise RefusedByAwsError("refused", code=code)

    clock, listed = Clock(), lambda: [Resource("a", OWN.tags, refuse)]
    with pytest.raises(ClientError) as raised:
        remove(monkeypatch, refuse if fails == "listing" else listed, clock)
    assert raised.value.why.startswith("thing")
    assert (clock.now() > 100) == waits


def test_removal_knows_every_kind_of_the_module():
    parts = """cloudwatch_event_target iam_role_policy iam_role_policy_attachment lb_listener
        lb_target_group_attachment s3_object secretsmanager_secret_version
        efs_mount_target vpc_security_group_egress_rule vpc_security_group_ingress_rule"""
    turned_off = """cloudwatch_metric_alarm dlm_lifecycle_policy
        network_interface_attachment
        sns_topic sns_topic_subscription"""
    text = "".join(each.read_text() for each in deployment.MODULE.glob("*.tf"))
    kinds = set(re.findall(r'^resource "(aws_\w+)"', text, re.M))
    kinds |= {"aws_ebs_volume", "aws_ebs_snapshot"}  # the nodes and `muster data` create them
    kinds |= {"aws_efs_file_system", "aws_backup_vault"}  # the stacks do
    assert kinds == {*KINDS, *(f"aws_{each}" for each in f"{parts} {turned_off}".split())}


@pytest.mark.parametrize("end", [None, ClientError("failed"), *main.SIGNALS], ids=str)
def test_removal_follows_every_end_and_ignores_signals(tmp_path, end):
    def steps():
        if isinstance(end, Exception):
            raise end
        if end is not None:
            signal.raise_signal(end)

    def remove_all():
        for each in main.SIGNALS:
            signal.raise_signal(each)

    report = Report(tmp_path, Results())
    handlers = [signal.signal(each, lambda *_: None) for each in main.SIGNALS]  # also under nohup
    try:
        main.run_then_remove(steps, remove_all, report)
    finally:
        for each, handler in zip(main.SIGNALS, handlers, strict=True):
            signal.signal(each, handler)
    assert [(each["name"], each["result"]) for each in report.steps] == [("removed", "ok")]
    assert len(report.errors) == (end is not None)


@pytest.mark.parametrize(("number", "errors"), [(signal.SIGINT, 1), (signal.SIGHUP, 0)])
def test_background_run_can_be_interrupted_but_survives_under_nohup(tmp_path, number, errors):
    report, handler = Report(tmp_path, Results()), signal.signal(number, signal.SIG_IGN)
    try:
        main.run_then_remove(lambda: signal.raise_signal(number), lambda: None, report)
    finally:
        signal.signal(number, handler)
    assert len(report.errors) == errors


def test_removal_follows_a_bug(tmp_path):
    removed = []
    with pytest.raises(ZeroDivisionError):
        main.run_then_remove(lambda: 1 / 0, lambda: removed.append(1), Report(tmp_path, Results()))
    assert removed


def test_children_of_a_program_end_with_it(tmp_path):
    os.mkfifo(fifo := tmp_path / "held")
    reader = os.open(fifo, os.O_RDONLY | os.O_NONBLOCK)
    done = programs.run(["sh", "-c", f"exec 3>{fifo}; sleep 600 & echo begun"], 600, print)
    assert done.stdout == "begun\n"
    assert select.select([reader], [], [], 60)[0]
    assert os.read(reader, 1) == b""  # no writer is left
    os.close(reader)
    with pytest.raises(TimedOutError):
        programs.run(["sleep", "600"], 0.01, print)


def test_report_has_no_account_or_secret(tmp_path):
    private = ["123456789012", "210987654321", "jane@example.com", "mst1_abc", "ASIA" + "B" * 16]
    report = Report(tmp_path, Results(), drill={"notes": [{"detail": f"token {private[3]}"}]})
    report.errors.append(
        f"User: arn:aws:sts::{private[0]}:assumed-role/Admin/{private[2]} may not use {private[4]}"
        f" on bucket-9{private[0]}0. Encoded authorization failure message: c2VjcmV0"
    )
    report.results.record("policy-allows", f"ec2:StopInstances in {private[1]}")
    report.write(account=private[0])
    text = (tmp_path / FILE).read_text()
    assert [each for each in [*private, "c2VjcmV0"] if each in text] == []
    assert "ec2:StopInstances" in text
    assert (json.loads(text)[DIFFERS], json.loads(text)["passed"]) == (["policy-allows"], False)


def test_limits_are_those_of_the_code():
    [timeout] = [each.default for each in fence_options.PARAMETERS if each.name == "power_timeout"]
    assert ASSUMPTIONS["stop-hung-skip"].expected == int(timeout)
    assert ASSUMPTIONS["read-lag"].expected == min(fences.ANSWERS_LAG, grace.PERIOD)


@pytest.mark.parametrize("assumption", ASSUMPTIONS.values(), ids=ASSUMPTIONS)
def test_assumption_is_used_and_documented(assumption):
    user = (source_tree.ROOT / assumption.used_by).read_text()
    assert not assumption.name.startswith(("error-", "reason-")) or assumption.expected in user
    manual = (source_tree.ROOT / "packaging/aws/rehearsal/README.md").read_text()
    assert f"`{assumption.name}`" in manual


@pytest.mark.parametrize(
    ("outcomes", "verdict"), [("ok unproven", HOLDS), ("ok error", DIFFERS), ("", UNMEASURED)]
)
def test_policy_is_judged_by_the_doctors_dry_runs(outcomes, verdict):
    checks = [{"check": "permissions", "outcome": each, "what": "a"} for each in outcomes.split()]
    results = Results()
    nodes.record_permissions({"checks": [*checks, {"check": "host", "outcome": "error"}]}, results)
    assert results.verdict("policy-allows") == verdict


@pytest.mark.parametrize(
    ("devices", "differ"), [([], ["softdog"]), (["Software Watchdog", "wdat_wdt"], ["devices"])]
)
def test_other_watchdog_devices_differ(devices, differ):
    answer, results = json.dumps({"has_softdog": bool(devices), "devices": devices}), Results()
    nodes.Measurements(SimpleNamespace(run=lambda *_: answer), ["i-1"], results).list_watchdogs()
    assert results.named(DIFFERS) == [f"watchdog-{each}" for each in differ]


OVERLAY = {"kind": "overlay", "private_ip": "192.168.100.10", "group": "overlay"}
OVERLAY |= {"route_tables": ["rtb-0123456789abcdef0"]}
SITE = deployment.Site(
    "eu-west-1", "vpc-1", (), (), (), "t3.small", Path("muster.deb"), None, OVERLAY
)


@pytest.mark.parametrize(
    "spec", [deployment.SPEC, deployment.data_spec(SITE, OWN)], ids=["zones", "disk"]
)
def test_spec_is_valid(spec):
    user_data = f"#cloud-config\n{json.dumps({'muster': spec})}".encode()
    assert check(user_data, "user data", Given(OWN.cluster, deployment.SIZE), build=False).valid


@pytest.mark.parametrize(
    "words",
    [
        "--image ami-1 --subnet subnet-1 --dry-run --region eu-west-1 --timeout 60",
        "--image ami-1 --profile node --security-group sg-1 --instance-type m7i.large",
        "--image ami-1 --subnet subnet-1 --cluster rehearsal-7 --remove",
    ],
)
def test_command_lines_of_earlier_releases_are_accepted(words):
    assert options.parse(words.split()).image == "ami-1"


@pytest.mark.parametrize(
    "words",
    [
        "--vpc vpc-1",
        "--image ami-1",
        "--package missing.deb --vpc vpc-1",
        f"--package {sys.executable} --vpc vpc-1",
        "--image ami-1 --vpc vpc-1 --cluster web",
        "--image ami-1 --vpc vpc-1 --profile node",
        "--remove",
    ],
)
def test_bad_command_line_is_refused(words):
    with pytest.raises(SystemExit) as raised:
        options.parse(words.split())
    assert raised.value.code == 2


def run_script(folder, script, programs):
    """Run a script that finds only these stand-ins and text tools; return its console's lines."""
    for name, does in programs.items():
        (folder / name).write_text(f"#!/bin/sh\n{does}\n")
        (folder / name).chmod(0o755)
    for name in ("date", "head", "sed", "sort", "tail", "tr", "wc"):
        (folder / name).symlink_to(shutil.which(name))
    script = script.replace("/dev/console", f"{folder}/console").replace("/var/lib", str(folder))
    subprocess.run(["/bin/sh", "-c", script], env={"PATH": str(folder)}, check=False)
    return (folder / "console").read_text().splitlines()


@pytest.mark.parametrize(
    ("boot", "is_container", "action"),
    [(1, False, ["halt"]), (2, False, ["halt"]), (2, True, []), (3, False, ["poweroff"])],
)
def test_probe_hangs_twice_and_then_powers_off(tmp_path, boot, is_container, action):
    (tmp_path / "muster-rehearsal-boots").write_text("\n" * (boot - 1))
    stand_ins = {
        "systemctl": f'echo "$1" >>{tmp_path}/console',
        "systemd-detect-virt": f"exit {int(not is_container)}",
        "sync": "",
        "sleep": "",
    }
    lines = run_script(tmp_path, (CODE / "probe.sh").read_text(), stand_ins)
    assert lines == [f"muster-rehearsal boot {boot}", *action]


@pytest.mark.parametrize(
    ("founder", "own", "broken", "reports"),
    [
        (True, "a", "", ["healthy ok", "doctor ok", "fence-test ok"]),
        (True, "b", "", ["healthy ok"]),
        (False, "a", "", ["replaced ok"]),
        (True, "a", "doctor", ["healthy ok", "doctor says no", "doctor failed with exit code 4"]),
    ],
    ids=["first founder", "another founder", "replacement", "failure"],
)
def test_node_reports_on_its_console(tmp_path, founder, own, broken, reports):
    stand_ins = {
        "crm_node": f'[ "$1" = -n ] && echo {own} || echo "c a b "',
        "muster": f'[ "$1" != "{broken}" ] || {{ echo no; exit 4; }}; echo "$@" >> {tmp_path}/ran',
    }
    lines = run_script(tmp_path, with_profile.user_data(founder=founder), stand_ins)
    assert [line.split(maxsplit=2)[2] for line in lines] == reports
    assert all(with_profile.LINE.fullmatch(line) for line in lines)
    if "fence-test ok" in reports:
        assert "fence-test c" in (tmp_path / "ran").read_text()


def test_script_finds_its_code_in_a_checkout(tmp_path):
    """`pip install .` leaves out tools/ and packaging/."""
    script = source_tree.ROOT / "packaging/aws/rehearsal/rehearse.py"
    environment = {"PYTHONPATH": source_tree.PYTHONPATH}
    done = subprocess.run(
        [sys.executable, script, "--help"], cwd=tmp_path, env=environment, capture_output=True
    )
    assert (done.returncode, done.stderr) == (0, b"")
    assert b"--remove" in done.stdout
