"""On a workstation's terminal, `muster apply` sends only the plan that the user has confirmed."""

import json
from types import SimpleNamespace

import pytest
from tests.unit.muster.conftest import printed

from muster.cli import main as cli
from muster.cli.context import Context
from muster.workstation import operations

NAME = "5f" * 32
COMMAND = {"command": "pcs resource update db", "why": "it differs"}


@pytest.fixture
def dc(monkeypatch):
    plan = {"plan": NAME, "differences": [{"what": "db"}], "commands": [COMMAND]}
    dc = SimpleNamespace(plan=plan, answer="y", applied=[])

    def run(request, **_):
        if request.words[0] == "apply":
            dc.applied.append(" ".join(request.words))
            return SimpleNamespace(code=0)
        code, out = (2, json.dumps(dc.plan)) if dc.plan else (1, "")
        return SimpleNamespace(code=code, out=out)

    monkeypatch.setattr(operations, "Cluster", lambda *_: SimpleNamespace(run=run))
    monkeypatch.setattr(Context, "asks", True)
    monkeypatch.setattr(Context, "ask", lambda *_: dc.answer)
    return dc


def apply(context, *words):
    return cli.main(["apply", "--cluster", "web", *words], context)


@pytest.mark.parametrize("answer", ["", "n"])
@pytest.mark.parametrize("change", [{"commands": [COMMAND]}, {"changed": ["replace"]}])
def test_declined_plan_is_not_applied(dc, context, answer, change):
    dc.plan, dc.answer = {"plan": NAME, **change}, answer
    assert (apply(context), dc.applied) == (1, [])


def test_confirmation_holds_only_for_the_plan_that_was_shown(dc, context):
    assert apply(context) == 0
    assert COMMAND["command"] in printed(context.out)
    assert [NAME in each for each in dc.applied] == [True]


def test_reviewed_plan_is_not_replaced_by_the_present_one(dc, context):
    assert apply(context, "--plan", "a" * 12) == 0
    assert ["a" * 12 in each for each in dc.applied] == [True]


def test_nothing_is_applied_without_a_plan(dc, context):
    dc.plan = None
    assert (apply(context), dc.applied) == (1, [])
