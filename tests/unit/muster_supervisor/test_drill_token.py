"""A drill's token on a member: in a real directory, and in the duty that asks for the work."""

import errno
import os
from pathlib import Path
from subprocess import CompletedProcess
from xml.etree import ElementTree

import pytest

from muster_common.host.runner import RunResult
from muster_common.pacemaker.attributes import DRILL, DRILL_DATA, DRILL_REPLY
from muster_common.pacemaker.data_request import FILE, NO_DRILL, Answer, Reply, Request, Verb
from muster_supervisor import drill_token
from muster_supervisor.duties.drill_data import DrillData
from muster_supervisor.observation import Observation, Ring
from played_drill import DB, Played, group, primitive
from supervisor_host import ScriptedHost

TOKEN, NOW, NOBODY = "0123456789abcdef", 1000.0, 65534
AGENT = "ocf:heartbeat:Filesystem"


def status(runs="a", flags="", role="Promoted", marked_until=0):
    return ElementTree.XML(f"""<r><summary><current_dc name="a" with_quorum="true"/></summary>
    <nodes/><resources>
    <resource id="disk" resource_agent="{AGENT}" role="Started" {flags}><node name="{runs}"/>
    </resource><resource id="db" resource_agent="ocf::muster:postgresql" role="{role}">
    <node name="{runs}"/></resource></resources><node_attributes><node name="c">
    <attribute name="muster-under-way-drill" value="{marked_until}"/></node>
    </node_attributes></r>""")


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """A mount point. Under root it belongs to another user, as a service's does."""
    (made := tmp_path / "data").mkdir()
    if os.geteuid() == 0:
        os.chown(made, NOBODY, NOBODY)
    monkeypatch.setattr(drill_token.mounts, "read", lambda: f"1 1 8:1 / {made} rw - xfs /dev/a rw")
    return made


def ask(verb, directory, token=TOKEN, name="disk", **shown):
    cib = Played(group("web", primitive("disk", AGENT, directory=directory)) + DB).cib
    return drill_token.perform(Request(verb, token, "a", (name,)), cib, status(**shown)).answer


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can write as another user")
def test_token_belongs_to_the_directorys_owner(folder):
    assert ask(Verb.WRITE, folder) is Answer.DONE
    assert [file.stat().st_uid for file in folder.iterdir()] == [NOBODY]


def test_token_is_one_file_until_it_is_removed(folder):
    user = os.geteuid()
    assert ask(Verb.READ, folder) is Answer.MISSING
    assert {ask(Verb.WRITE, folder, "f" * 16), ask(Verb.WRITE, folder)} == {Answer.DONE}
    [file] = folder.iterdir()
    assert file.is_file()
    assert (ask(Verb.READ, folder), ask(Verb.READ, folder, "f" * 16)) == ("done", "missing")
    assert ask(Verb.REMOVE, folder, NO_DRILL) == ask(Verb.REMOVE, folder) == Answer.DONE
    assert (list(folder.iterdir()), os.geteuid()) == ([], user)


@pytest.mark.parametrize(
    "create",
    [
        lambda path, other: path.symlink_to(other),
        lambda path, other: path.symlink_to(other.with_name("new")),
        lambda path, other: path.hardlink_to(other),
        lambda path, _: path.write_text("the user's"),
        lambda path, _: path.mkdir(),
        lambda path, _: os.mkfifo(path),
    ],
)
def test_nothing_else_in_the_tokens_place_is_changed_or_followed(folder, create):
    (other := folder.with_name("other")).write_text("precious")
    create(folder / FILE, other)
    before = (folder / FILE).lstat()
    answers = [ask(verb, folder) for verb in (Verb.WRITE, Verb.READ, Verb.REMOVE)]
    assert answers == [Answer.DENIED, Answer.MISSING, Answer.DONE]
    after = (folder / FILE).lstat()
    assert (after.st_ino, after.st_mtime_ns) == (before.st_ino, before.st_mtime_ns)
    assert (other.read_text(), other.with_name("new").exists()) == ("precious", False)


@pytest.mark.parametrize("content", [b"", bytes(30)])
def test_what_a_power_cut_leaves_of_a_token_is_removed(folder, content):
    (folder / FILE).write_bytes(content)
    assert (ask(Verb.REMOVE, folder), list(folder.iterdir())) == (Answer.DONE, [])


def test_nothing_is_written_to_an_empty_mount_point(folder):
    (bare := folder / "bare").mkdir()
    assert (ask(Verb.WRITE, bare), list(bare.iterdir())) == (Answer.FAILED, [])


@pytest.mark.parametrize(
    "other",
    [{"runs": "b"}, {"flags": 'managed="false"'}, {"flags": 'failed="true"'}, {"name": "vip"}],
)
def test_nothing_is_written_unless_the_mount_works_here(folder, other):
    assert (ask(Verb.WRITE, folder, **other), list(folder.iterdir())) == (Answer.FAILED, [])


@pytest.mark.parametrize(
    ("number", "answer"), [(errno.ENOSPC, "failed"), (errno.EIO, "failed"), (errno.EROFS, "denied")]
)
def test_a_write_counts_only_once_it_is_durable(folder, monkeypatch, number, answer):
    def fail(_):
        raise OSError(number, os.strerror(number))

    with monkeypatch.context() as patched:
        patched.setattr(os, "fsync", fail)
        assert ask(Verb.WRITE, folder) == answer
    assert (ask(Verb.REMOVE, folder), list(folder.iterdir())) == (Answer.DONE, [])


@pytest.mark.parametrize(
    ("verb", "shown", "answer", "changes"),
    [
        (Verb.WRITE, "f|", "done", 1),
        (Verb.WRITE, "f|the user's comment", "denied", 0),
        (Verb.READ, f"f|muster drill {TOKEN}", "done", 0),
        (Verb.READ, f"t|muster drill {TOKEN}", "failed", 0),
        (Verb.REMOVE, f"f|muster drill {TOKEN}", "done", 1),
        (Verb.REMOVE, "f|the user's comment", "done", 0),
        (Verb.REMOVE, "f|", "done", 0),
    ],
)
def test_only_its_own_comment_is_changed_on_the_primary(monkeypatch, verb, shown, answer, changes):
    ran = []

    def psql(words, **_):
        ran.append(words[-1])
        return CompletedProcess(words, 0, f"{shown}\n", "")

    monkeypatch.setattr(drill_token.process, "run", psql)
    assert ask(verb, Path("/srv"), name="db") == answer
    assert sum("COMMENT" in each for each in ran) == changes


class Member:
    """Node a's duty; `attributes` are private ones, by name."""

    def __init__(self):
        self.now, self.attributes, self.requests, self.code = NOW, {}, [], 0
        self.duty = DrillData(ScriptedHost(self.run, lambda: self.now))

    def run(self, words, **_):
        if words[0] == "systemd-run":
            self.requests.append(Request.parse(words[-1], self.now))
            return RunResult(self.code, "", "the unit has failed")
        name = words[1].removeprefix("--name=")
        if "--query" not in words:
            self.attributes[name] = words[-1].partition("=")[2]
        return RunResult(0, f'host="c" value="{self.attributes.get(name, "")}"', "")

    def turn(self, **shown):
        """Return the verbs that it has had performed."""
        ring, self.requests = Ring(1, {1: 1}, 1, 1, True), []
        seen = Observation(0, 0, ring=ring, names={1: "a"}, status=status(**shown))
        if self.duty.is_due(seen):
            self.duty.work(seen)
        return [request.verb for request in self.requests]

    def ask(self, verb, node="a", at=NOW):
        value = self.attributes[DRILL_DATA] = Request(verb, TOKEN, node, ("disk",)).format(at)
        performed = self.turn(marked_until=int(NOW) + 60)
        return performed, Reply.parse(self.attributes.get(DRILL_REPLY, ""), value)


def test_a_request_is_performed_once_in_time_and_on_its_node():
    member = Member()
    assert member.ask(Verb.HELLO, "") == ([], Reply(Answer.DONE, Verb.LOOK))
    assert member.ask(Verb.WRITE)[0] == [Verb.WRITE]
    assert member.ask(Verb.WRITE)[0] == []
    assert member.ask(Verb.READ, "b") == member.ask(Verb.READ, at=NOW - 41) == ([], None)
    member.code = 1
    assert member.ask(Verb.READ)[1].answer is Answer.FAILED


def test_the_token_of_a_lost_drill_is_removed_once_wherever_the_data_is_then():
    member = Member()
    assert (member.turn(), member.turn()) == ([Verb.REMOVE], [])
    member.ask(Verb.HELLO, "")
    member.now += 100
    assert (member.turn(runs="b"), member.attributes[DRILL_REPLY]) == ([], "")
    assert member.turn(marked_until=int(NOW) + 60) == [Verb.REMOVE]
    assert (member.requests[0].resources, member.turn()) == (("db", "disk"), [])


def test_the_token_stays_while_the_drill_has_its_claim_but_no_mark():
    member = Member()
    member.attributes[DRILL] = f"{NOW + 60:.0f}:ab"
    assert member.turn() == []
    member.now += 61
    assert member.turn() == [Verb.REMOVE]


def test_a_removal_that_fails_is_repeated_after_a_pause():
    member = Member()
    member.code = 1
    assert (member.turn(), member.turn()) == ([Verb.REMOVE], [])
    member.now += 61
    assert member.turn() == [Verb.REMOVE]


def test_a_standby_is_left_alone():
    assert Member().turn(flags='managed="false"', role="Unpromoted") == []
