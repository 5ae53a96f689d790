"""When the supervisor has a backup written, with scripted tools and a virtual clock."""

import json
import os

import pytest

from muster_common.errors import HelperError
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.messages.host import COMMAND_TOO_SLOW
from muster_common.model.reports.backup import BackupReport
from muster_supervisor.duties import backups
from muster_supervisor.duties.backups import BackupWatch, Role
from supervisor_host import ScriptedHost

SPEC = '[backup]\nbucket = "backups"\n'
WRITTEN = RunResult(
    0, json.dumps({"location": "s3://backups/1", "written": "noon", "new": True}), ""
)
ERROR = {"what": "denied", "why": 'AccessDenied: "x"', "fix": "allow it"}
DENIED = RunResult(1, json.dumps({"error": ERROR, "no_bucket": False}), "")


class Node:
    """A member; `attributes` are those of all members, by name."""

    def __init__(self, folder, name, attributes):
        self.paths, self.name, self.attributes = Paths(folder / name), name, attributes
        self.now, self.result, self.attempts, self.programs = 0, WRITTEN, [], 0
        for path in (self.paths.spec, self.paths.cib):
            path.parent.mkdir(parents=True)
        self.paths.spec.write_text(SPEC)
        self.configure("web")
        self.watch = BackupWatch(ScriptedHost(self.run, lambda: self.now, self.paths))
        self.role = Role("a", writes=name == "a")

    def configure(self, resource, nodes=""):
        primitive = f'<primitive id="{resource}"/>' if resource else ""
        self.paths.cib.write_text(
            f"<cib><configuration><nodes>{nodes}</nodes><resources>{primitive}</resources>"
            "</configuration></cib>"
        )
        os.utime(self.paths.cib, (0, self.now + 1))

    def run(self, argv, **_):
        self.programs += 1
        if argv == backups.COMMAND:
            self.attempts.append(self.now)
            if isinstance(self.result, Exception):
                raise self.result
            return self.result
        value = argv[-1].partition("=")[2]
        if "--query" in argv:
            lines = (f'name="n" host="{k}" value="{v}"' for k, v in self.attributes.items())
            return RunResult(0, "\n".join(lines), "")
        assert "--private" in argv  # an ordinary attribute would start a transition
        self.attributes[self.name] = value
        return RunResult(0, "", "")

    def play(self, seconds, step=2):
        for _ in range(seconds // step):
            self.watch.turn(self.role)
            self.now += step


@pytest.fixture
def dc(tmp_path):
    return Node(tmp_path, "a", {})


@pytest.fixture
def peer(tmp_path, dc):
    return Node(tmp_path, "b", dc.attributes)


def test_spec_without_a_bucket_starts_no_program(dc):
    dc.paths.spec.write_text('[cluster]\nname = "web"\n')
    dc.play(100)
    assert dc.programs == 0


def test_only_the_dc_writes_and_the_others_repeat_its_report(dc, peer):
    dc.play(100)
    peer.play(100)
    assert (len(dc.attempts), peer.attempts) == (1, [])
    assert peer.watch.report == dc.watch.report == BackupReport("s3://backups/1", "noon")


def test_empty_cib_of_a_founding_is_not_backed_up(dc):
    dc.configure("")
    dc.play(100)
    assert dc.attempts == []
    dc.configure("web")
    dc.play(20)
    assert len(dc.attempts) == 1


def test_series_of_changes_gets_one_backup_and_endless_ones_do_not_prevent_it(dc):
    for number in range(10):
        dc.configure(f"r{number}")
        dc.play(2)
    dc.play(20)
    assert len(dc.attempts) == 1
    for number in range(40):
        dc.configure(f"s{number}")
        dc.play(2)
    assert len(dc.attempts) == 2


def test_change_of_the_spec_is_checked_but_standby_is_not(dc):
    dc.play(20)
    dc.configure("web", '<node id="1"/>')
    dc.play(20)
    standby = '<instance_attributes><nvpair name="standby" value="on"/></instance_attributes>'
    dc.configure("web", f'<node id="1">{standby}</node>')
    dc.play(20)
    assert len(dc.attempts) == 2
    dc.paths.spec.write_text(f'{SPEC}prefix = "other"\n')
    dc.play(20)
    assert len(dc.attempts) == 3


def test_each_new_dc_checks_the_bucket_and_so_does_each_day(peer):
    peer.play(20)
    for role in (Role("b", writes=True), Role(), Role("b", writes=True)):
        peer.role = role
        peer.play(20)
    assert len(peer.attempts) == 2
    peer.play(90_000, step=1000)
    assert len(peer.attempts) == 3


def test_failure_is_reported_everywhere_and_retried_with_growing_pauses(dc, peer):
    dc.play(20)
    dc.result, dc.attempts = DENIED, []
    dc.configure("db")
    dc.play(1100, step=1)
    pauses = [b - a for a, b in zip(dc.attempts, dc.attempts[1:], strict=False)]
    assert pauses == [15, 30, 60, 120, 240, 300, 300]
    peer.play(20)
    why = 'denied: AccessDenied: "x"'
    assert peer.watch.report == BackupReport("s3://backups/1", "noon", why, "allow it")
    dc.result = WRITTEN
    dc.play(300)
    peer.play(20)
    assert not peer.watch.report.why


@pytest.mark.parametrize(
    "result",
    [
        HelperError(COMMAND_TOO_SLOW(command="muster", seconds=1, why=""), refused=False),
        BlockingIOError("cannot fork"),
        RunResult(1, "", "Traceback"),
        RunResult(0, "[]", ""),
    ],
)
def test_command_that_hangs_or_crashes_is_a_failure(dc, result):
    dc.result = result
    dc.play(30)
    assert dc.watch.report.why
    assert len(dc.attempts) == 2


@pytest.mark.parametrize("spec", ["", "# no backup any more"])
def test_removing_the_bucket_ends_the_finding(dc, peer, spec):
    dc.result = DENIED
    dc.play(20)
    dc.result = RunResult(1, json.dumps({"error": ERROR, "no_bucket": True}), "")
    dc.paths.spec.write_text(spec)
    dc.play(20)
    peer.play(20)
    assert peer.watch.report == dc.watch.report == BackupReport()
