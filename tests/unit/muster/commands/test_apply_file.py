"""`muster plan FILE` and `muster apply FILE` on a member, with the real helper's comparison."""

import json
import os
from dataclasses import replace

import pytest
from tests.unit.muster.conftest import context_in, counted, printed

from formed import TAGS, comparison, form, host
from muster.cli import checking
from muster.cli import main as cli
from muster.cluster import root_helper
from muster.errors import SpecConflictError
from muster.spec import proposal, spec_file, spread
from muster_helper import for_root
from muster_helper.maintenance import preview
from muster_helper.maintenance.diff_config import compare

STICKY = "[resource-defaults]\nresource-stickiness = 77\n"
DONE = {"id": "a1", "verb": "apply", "state": "done", "asked_by": "uid 0", "at": "", "detail": ""}


class Member:
    def __init__(self, node, musterd, folder):
        self.node, self.musterd, self.folder, self.pushed = node, musterd, folder, []
        self.original, self.file = node.paths.spec.read_text(), folder / "new.toml"
        self.file.write_text(self.original + STICKY)

    def muster(self, *words):
        context = context_in(self.folder)
        context.spec_file = str(self.node.paths.spec)
        return cli.main([*words, str(self.file)], context), printed(context.out)

    def plan(self):
        return json.loads(self.muster("plan", "--json")[1])

    @property
    def is_unchanged(self):
        return (self.node.paths.spec.read_text(), self.pushed) == (self.original, [])


@pytest.fixture
def member(tmp_path, musterd, monkeypatch):
    node = form(tmp_path / "node")
    made = Member(node, musterd, tmp_path)

    def ask(*words):
        answer = for_root.answer(replace(host(node), tags=lambda: TAGS), words)
        return json.loads(json.dumps(answer))

    musterd.raw["/v1/apply"] = counted(DONE, "202 Accepted")
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(spec_file, "_group_id", os.getgid)
    monkeypatch.setattr(root_helper, "PROGRAM", "/bin/true")
    monkeypatch.setattr(root_helper, "_ask", ask)
    monkeypatch.setattr(checking, "require_valid_on_node", lambda *_, **__: None)
    monkeypatch.setattr(proposal, "LOCK", str(tmp_path / "lock"))
    monkeypatch.setattr(proposal, "RECORD", str(tmp_path / "record.json"))
    monkeypatch.setattr(spread, "push", lambda content, *_: made.pushed.append(content) or [])
    return made


def test_reviewed_plan_is_the_one_that_the_helper_finds_after_the_push(member):
    plan = member.plan()
    assert (len(plan["commands"]), member.is_unchanged) == (1, True)
    assert member.muster("apply", "--plan", plan["plan"][:12])[0] == 0
    assert member.pushed == [member.file.read_bytes()] == [member.node.paths.spec.read_bytes()]
    request = replace(comparison(member.node), changed=tuple(plan["changed"]))
    assert compare(host(member.node), request).digest in str(member.musterd.asked)


@pytest.mark.parametrize("edited", ["the file", "the node's file"])
def test_stale_plan_changes_nothing(member, edited):
    name = member.plan()["plan"]
    if edited == "the file":
        member.file.write_text(f"{member.file.read_text()}[replace]\nmode = 'manual'\n")
    else:
        member.original += "[replace]\nmode = 'manual'\n"
        member.node.paths.spec.write_text(member.original)
    assert (member.muster("apply", "--plan", name)[0], member.is_unchanged) == (4, True)


def test_change_without_a_command_is_something_to_apply(member):
    member.file.write_text(f"{member.original}[replace]\nmode = 'manual'\n")
    assert member.muster("plan")[0] == 2
    member.file.write_text(f"{member.original}# a comment\n")
    assert member.muster("plan")[0] == 0


@pytest.mark.parametrize(
    "more",
    [
        "[discovery]\ntag = 'other'\n",
        "[secret]\nname = 'other'\n",
        "[secret]\ntoken = 'x'\n",
        "[corosync]\ntoken_ms = 7000\n",
    ],
)
def test_refused_file_changes_nothing(member, more):
    member.file.write_text(member.original + more)
    assert (member.muster("apply")[0], member.is_unchanged) == (1, True)


def test_only_the_dc_applies(member, monkeypatch):
    monkeypatch.setattr(preview, "current_dc", lambda _: "other")
    assert (member.muster("apply")[0], member.is_unchanged) == (1, True)


def test_file_is_not_distributed_during_a_drill(member):
    """The refusal of musterd would come only after every node has got the file."""
    member.musterd.status["activities"] = [{"kind": "drill", "node": "db2"}]
    assert (member.muster("apply")[0], member.is_unchanged) == (1, True)
    member.musterd.status["activities"] = []
    assert member.muster("apply")[0] == 0


def test_file_is_taken_back_if_another_member_refuses_it(member, monkeypatch):
    def refuse(*_):
        raise SpecConflictError("differs")

    monkeypatch.setattr(spread, "push", refuse)
    assert (member.muster("apply")[0], member.is_unchanged) == (1, True)


def test_record_of_musterd_names_no_file(tmp_path):
    (path := tmp_path / "applied.json").write_text('{"resource": "/../x", "alert": "0a", "b": 1}')
    assert preview._read_applied(path) == {"alert": "0a"}


def test_plan_does_not_need_the_helper_to_have_run(member, tmp_path, monkeypatch):
    monkeypatch.setattr(proposal, "LOCK", str(tmp_path / "state/lock"))
    assert len(member.plan()["commands"]) == 1
    assert (tmp_path / "state").stat().st_mode & 0o777 == 0o700


@pytest.mark.parametrize("words", [["plan"], ["plan", "--json"]])
def test_plan_of_a_file_shows_no_secret(member, words):
    """A pipeline keeps that output in its log."""
    member.file.write_text(f'{member.original}[resource-defaults]\nnote = "password=CANARY"\n')
    code, shown = member.muster(*words)
    assert (code, "note" in shown, "CANARY" in shown) == (2, True, False)
