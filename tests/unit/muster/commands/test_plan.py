"""`muster plan` and `muster apply`: exit codes, output, and applying exactly the plan shown."""

import json
import os

import pytest
from tests.unit.muster.conftest import Musterd, counted, printed

from muster.cli import main as cli
from muster.cli.context import Context
from muster.commands import apply

NAME = "ab" * 32
DRIFT = {"what": "property maintenance-mode", "live": "true", "wanted": "", "drift": True,
         "cure": "write it into the spec"}  # fmt: skip
CHANGE = {"what": "stonith fence-web option power_timeout", "live": "240", "wanted": "99",
          "drift": False, "cure": ""}  # fmt: skip
COMMAND = {"command": "pcs stonith update fence-web power_timeout=99", "why": "", "restart": False}
STOP = {"command": "pcs cluster stop --all", "why": "", "restart": True}
OPERATION = {"id": "a1", "verb": "apply", "state": "running", "asked_by": "uid 0", "at": "",
             "detail": "plan abab"}  # fmt: skip


def told(*commands: object, differences: tuple[object, ...] = ()) -> bytes:
    document = {"plan": NAME, "commands": commands, "differences": differences, "schema": 1}
    return counted(document, "200 OK")


@pytest.fixture(autouse=True)
def _root(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(apply, "POLL", 0.0)


def test_nothing_to_do_is_zero(musterd: Musterd, context: Context) -> None:
    musterd.raw["/v1/plan"] = told()
    assert cli.main(["plan"], context) == 0
    assert printed(context.out) == "the cluster matches the spec\n"


def test_pending_changes_exit_with_2_and_each_is_shown(musterd: Musterd, context: Context) -> None:
    musterd.raw["/v1/plan"] = told(COMMAND, differences=(DRIFT, CHANGE))
    assert cli.main(["plan"], context) == 2
    shown = printed(context.out)
    assert "drift   property maintenance-mode: is true, the spec says nothing" in shown
    assert "change  stonith fence-web option power_timeout: is 240, the spec says 99" in shown
    assert f"run     {COMMAND['command']}" in shown


def test_each_step_is_announced_once_before_it_ends(musterd, context, monkeypatch):
    steps = ["pcs first", "pcs first", "pcs second"]
    answers = [*({**OPERATION, "detail": step} for step in steps), {**OPERATION, "state": "done"}]
    printed = []

    def operation(_id):
        printed.append(context.err.getvalue().count("pcs "))
        return answers.pop(0)

    musterd.raw["/v1/plan"] = told(COMMAND, differences=(CHANGE,))
    musterd.raw["/v1/apply"] = counted(OPERATION, "202 Accepted")
    monkeypatch.setattr(context.client, "operation", operation)
    assert cli.main(["apply"], context) == 0
    assert printed == [0, 1, 1, 2]


def test_drift_alone_is_six_and_the_document_is_printed_as_it_came(
    musterd: Musterd, context: Context
) -> None:
    """A pipeline that applies the spec need not stop for what somebody did by hand."""
    musterd.raw["/v1/plan"] = told(differences=(DRIFT,))
    assert cli.main(["plan", "--json"], context) == 6
    assert json.loads(printed(context.out))["differences"] == [DRIFT]


@pytest.mark.parametrize(("state", "code"), [("done", 0), ("failed", 4)])
def test_shown_plan_is_the_one_applied(
    musterd: Musterd, context: Context, state: str, code: int
) -> None:
    musterd.raw["/v1/plan"] = told(COMMAND, differences=(CHANGE,))
    musterd.raw["/v1/apply"] = counted(OPERATION, "202 Accepted")
    musterd.raw["/v1/operations/a1"] = counted({**OPERATION, "state": state}, "200 OK")
    assert cli.main(["apply"], context) == code
    assert f"POST /v1/apply?plan={NAME}&restart=0 HTTP/1.1" in musterd.asked


def test_drift_alone_is_not_applied(musterd: Musterd, context: Context) -> None:
    musterd.raw["/v1/plan"] = told(differences=(DRIFT,))
    assert cli.main(["apply"], context) == 0
    assert not any(asked.startswith("POST") for asked in musterd.asked)


def test_a_restart_is_not_begun_unasked(musterd: Musterd, context: Context) -> None:
    musterd.raw["/v1/plan"] = told(STOP, differences=(CHANGE,))
    assert cli.main(["apply"], context) == 1
    assert not any(asked.startswith("POST") for asked in musterd.asked)


def test_consent_to_a_restart_reaches_musterd(musterd, context):
    musterd.raw["/v1/plan"] = told(STOP, differences=(CHANGE,))
    musterd.raw["/v1/apply"] = counted({**OPERATION, "state": "done"}, "202 Accepted")
    assert cli.main(["apply", "--allow-restart"], context) == 0
    assert f"POST /v1/apply?plan={NAME}&restart=1 HTTP/1.1" in musterd.asked


def test_only_root_applies(
    musterd: Musterd, context: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    assert cli.main(["apply"], context) == 1
    assert musterd.asked == []
