"""The rehearsal for a real account: the order of its steps, failure reports and cleanup."""

import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from aws.rehearsal import rehearse
from muster.aws import RefusedByAwsError
from muster.errors import ClientError

NODE = Path(rehearse.__file__).with_name("node.sh")
STEPS = ["healthy", "doctor", "fence-test", "replaced"]


class Account:
    """An account whose nodes do each step as soon as they are asked."""

    def __init__(
        self, *, dry: bool = False, broken: str = "", refuses: str = "", left: int = 0
    ) -> None:
        self.dry = dry
        self.made: list[str] = []
        self.instances: dict[str, str] = {f"i-{number}": "running" for number in range(left)}
        self.stack = ""
        self._broken = broken
        self._refuses = refuses

    def change(self, sentence: str, _: str, operation: str, **params: Any) -> None:
        if self.dry:
            print(f"would {sentence}")
            return
        self.made.append(operation)
        if operation == self._refuses:
            raise ClientError(f"{operation} was refused")
        getattr(self, f"_{operation}", lambda **_: None)(**params)

    def call(self, _: str, operation: str, **params: Any) -> dict[str, Any]:
        if operation == "describe_subnets":
            return {"Subnets": [{"VpcId": "vpc-1"}]}
        if operation == "describe_stacks":
            if not self.stack:
                raise RefusedByAwsError("no stack", code="ValidationError")
            outputs = [{"OutputKey": "Template", "OutputValue": "lt-1"}]
            return {"Stacks": [{"StackId": "id", "StackStatus": self.stack, "Outputs": outputs}]}
        assert operation == "get_console_output"
        steps = {"i-0": STEPS[:3], "i-3": STEPS[3:]}.get(params["InstanceId"], [])
        said = [
            f"muster-rehearsal {at} {step} "
            + ("failed with exit code 4" if step == self._broken else "ok")
            for at, step in enumerate(steps, 1)
        ]
        return {"Output": "\n".join(["[ 0.1] Linux", *said])}

    def each(self, *_: str, **__: Any) -> Iterator[dict[str, Any]]:
        listed = [
            {"InstanceId": name, "State": {"Name": state}, "LaunchTime": name}
            for name, state in self.instances.items()
        ]
        yield {"Instances": listed}

    def _create_stack(self, **_: Any) -> None:
        self.stack = "CREATE_COMPLETE"
        self._run_instances(MaxCount=3)

    def _delete_stack(self, **_: Any) -> None:
        self.stack = "DELETE_COMPLETE"

    def _run_instances(self, MaxCount: int, **__: Any) -> None:  # noqa: N803 - AWS's name
        for _ in range(MaxCount):
            self.instances[f"i-{len(self.instances)}"] = "running"

    def _terminate_instances(self, InstanceIds: list[str]) -> None:  # noqa: N803 - AWS's name
        self.instances |= dict.fromkeys(InstanceIds, "terminated")


Rehearse = Callable[..., tuple[int, Account]]


@pytest.fixture
def rehearsed(monkeypatch: pytest.MonkeyPatch) -> Rehearse:
    def run(*words: str, **account: Any) -> tuple[int, Account]:
        made = Account(dry="--dry-run" in words, **account)
        monkeypatch.setattr(rehearse, "Aws", lambda *_, **__: made)
        monkeypatch.setattr(signal, "signal", lambda *_: None)
        monkeypatch.setattr(rehearse, "POLL", 0.0)
        return rehearse.main(["--image", "ami-1", "--timeout", "1", *words]), made

    return run


@pytest.mark.parametrize("where", [("--subnet", "subnet-1"), ("--profile", "node")])
def test_every_step_is_done_and_timed_and_nothing_stays(
    rehearsed: Rehearse, where: tuple[str, str], capsys: pytest.CaptureFixture[str]
) -> None:
    code, account = rehearsed(*where)
    told = capsys.readouterr()
    assert (code, told.err.strip()) == (0, "")
    assert re.findall(r"^\| ([a-z-]+) \| \d+ \| ok", told.out, re.M) == [
        "launch",
        *STEPS,
        "removed",
    ]
    assert set(account.instances.values()) == {"terminated"}
    assert len(account.instances) == 4
    assert account.stack in {"", "DELETE_COMPLETE"}
    assert account.made[-1] == "delete_secret"


@pytest.mark.parametrize(
    "trouble", [{"broken": "doctor"}, {"refuses": "run_instances"}, {"broken": "replaced"}], ids=str
)
def test_failed_rehearsal_is_cleaned_up(
    rehearsed: Rehearse, trouble: dict[str, str], capsys: pytest.CaptureFixture[str]
) -> None:
    code, account = rehearsed("--subnet", "subnet-1", **trouble)
    assert code == 1
    assert set(account.instances.values()) == {"terminated"}
    assert account.stack == "DELETE_COMPLETE"
    told = capsys.readouterr()
    assert next(iter(trouble.values())) in told.err
    assert ("| failed |" in told.out) == ("broken" in trouble)


def test_interrupted_rehearsal_is_cleaned_up(
    rehearsed: Rehearse, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupt(*_: object) -> bool:
        rehearse._interrupted(signal.SIGTERM, None)

    monkeypatch.setattr(rehearse.Rehearsal, "_heard", interrupt)
    code, account = rehearsed("--profile", "node")
    assert code == 1
    assert list(account.instances.values()) == ["terminated"] * 3


def test_leftovers_of_a_killed_run_can_be_removed(rehearsed: Rehearse) -> None:
    code, account = rehearsed("--profile", "node", "--remove", "--cluster", "rehearsal-1", left=2)
    assert code == 0
    assert account.made == ["terminate_instances", "delete_secret"]
    assert list(account.instances.values()) == ["terminated"] * 2


def test_resources_of_another_run_are_kept(rehearsed: Rehearse) -> None:
    code, account = rehearsed("--profile", "node", "--cluster", "rehearsal-1", left=2)
    assert (code, account.made) == (1, [])


def test_a_cluster_in_use_cannot_be_named(rehearsed: Rehearse) -> None:
    """Everything of that name would be removed in the end."""
    with pytest.raises(SystemExit):
        rehearsed("--profile", "node", "--cluster", "web")


@pytest.mark.parametrize("where", [("--subnet", "subnet-1"), ("--profile", "node")])
def test_a_dry_run_changes_nothing(rehearsed: Rehearse, where: tuple[str, str]) -> None:
    code, account = rehearsed("--dry-run", *where)
    assert (code, account.made) == (0, [])


@pytest.mark.parametrize(
    ("founder", "own", "broken", "told"),
    [
        (True, "a", "", ["healthy ok", "doctor ok", "fence-test ok"]),
        (True, "b", "", ["healthy ok"]),
        (False, "a", "", ["replaced ok"]),
        (True, "a", "doctor", ["healthy ok", "doctor says no", "doctor failed with exit code 4"]),
    ],
    ids=["first founder", "another founder", "replacement", "failure"],
)
def test_a_node_reports_on_its_console(
    tmp_path: Path, founder: bool, own: str, broken: str, told: list[str]
) -> None:
    console = tmp_path / "console"
    for name, does in {
        "crm_node": f'[ "$1" = -n ] && echo {own} || echo "c a b "',
        "muster": f'[ "$1" != "{broken}" ] || {{ echo no; exit 4; }}; echo "$@" >> {tmp_path}/ran',
    }.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{does}\n", encoding="utf-8")
        (tmp_path / name).chmod(0o755)
    script = rehearse.user_data(founder=founder).replace("/dev/console", str(console))
    subprocess.run(
        ["sh", "-c", script], env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, check=False, timeout=30
    )
    lines = console.read_text(encoding="utf-8").splitlines()
    assert [line.split(maxsplit=2)[2] for line in lines] == told
    assert all(rehearse.LINE.fullmatch(line) for line in lines)
    if "fence-test ok" in told:
        assert "fence-test c" in (tmp_path / "ran").read_text(encoding="utf-8")
