"""A report keeps a node from being removed, so it is withdrawn only with proof.

The files are real, and what a look at the processes finds is scripted.
"""

import os
import re
import time
from contextlib import suppress
from types import SimpleNamespace

import pytest

from muster_common.host import mounts
from muster_common.host.paths import Paths
from muster_common.model.reports.local_data import Cause, LocalData
from muster_supervisor.data import files, inspection, marks
from muster_supervisor.data.inspection import Inspector, Usage
from muster_supervisor.data.rules import Stray, Weight
from muster_supervisor.data.tracker import Sighting, Tracker
from muster_supervisor.duties.data import DataWatch
from observed_node import STORE, ObservedNode
from supervisor_host import ScriptedHost

OWN, NAMED = "/var/lib/vendor", "/var/lib/typo"
REPORT = LocalData("a", "app", Cause.DATABASE, OWN, f"{OWN}/tables", 1000)
KEPT = {OWN: Cause.DATABASE}
MOUNTS = f"""1 0 8:1 / / rw - xfs /dev/root rw
2 1 8:16 / {STORE} rw - xfs /dev/shared rw
3 1 8:16 {NAMED} {NAMED} rw - xfs /dev/shared rw
"""


class Node(ObservedNode):
    """Its root is a directory. `edit_status` and `edit_cib` change what Pacemaker prints."""

    def __init__(self, root):
        self.paths = Paths(root)
        super().__init__()
        self.directories, self.mounts, self.process = [NAMED], MOUNTS, SimpleNamespace(pid=0)
        self.sighting, self.left = None, []
        self.edit_status = self.edit_cib = str
        self.create(str(Paths().cib))

    def restart_supervisor(self):
        self.duty = DataWatch(ScriptedHost(self._run, lambda: self.now, self.paths))

    def create(self, path, modified=2000):
        (file := self.paths.below(path)).parent.mkdir(parents=True, exist_ok=True)
        file.write_text("rows")
        os.utime(file, (modified, modified))

    def report(self, mark=REPORT):
        self.attributes[mark.name] = mark.value

    def see(self, *strays):
        self.sighting = Sighting(frozenset(), strays, ())

    def _status(self):
        return self.edit_status(super()._status())

    def _cib(self):
        return self.edit_cib(super()._cib())


@pytest.fixture
def node(tmp_path, monkeypatch):
    node = Node(tmp_path)
    monkeypatch.setattr(files, "NODE", str(tmp_path))
    monkeypatch.setattr(files, "read_mounts", lambda _: mounts.parse(node.mounts))
    monkeypatch.setattr(inspection.processes, "table", dict)
    monkeypatch.setattr(Tracker, "look", lambda *_: node.sighting)
    monkeypatch.setattr(Tracker, "look_back", lambda *_: node.left)
    return node


def stray(weight=Weight.DATABASE, name="tables", directory=OWN):
    return Stray(f"{directory}/{name}", directory, weight, 2000)


def without_resources(text):
    return re.sub(r"(?s)<resources>.*</resources>", "<resources/>", text)


def test_report_ends_with_its_files(node):
    node.report()
    node.create(f"{OWN}/of-the-package", modified=1)
    node.create(f"{OWN}/app.pid")
    assert node.turns() == {}


@pytest.mark.parametrize(("name", "modified"), [("tables", 1), ("index", 2000), ("a/b", 2000)])
def test_report_stays_while_its_example_or_a_newer_file_is_there(node, name, modified):
    node.report()
    node.create(f"{OWN}/{name}", modified)
    assert node.turns() == KEPT


@pytest.mark.parametrize("limited", [files, marks], ids=["listing", "walk"])
def test_report_stays_if_the_directory_is_too_large_to_search(node, monkeypatch, limited):
    node.report()
    for name in "abc":
        node.create(f"{OWN}/{name}/old", modified=1)
    monkeypatch.setattr(limited, "_ENTRIES", 2)
    assert node.turns() == KEPT


@pytest.mark.parametrize("call", ["lstat", "scandir"])
def test_report_stays_if_the_disk_cannot_be_read(node, monkeypatch, call):
    def fail(*_):
        raise OSError(5, "Input/output error")

    node.report()
    node.create(f"{OWN}/old", modified=1)
    monkeypatch.setattr(files, "os", SimpleNamespace(**vars(os) | {call: fail}))
    assert node.turns() == KEPT


def test_report_stays_if_the_nodes_root_is_out_of_reach(node, monkeypatch):
    node.report()
    monkeypatch.setattr(files, "NODE", "/nonexistent")
    assert node.turns() == KEPT


def test_report_stays_while_a_mount_hides_its_files(node):
    node.report()
    node.mounts += f"4 1 8:16 {OWN} {OWN} rw - xfs /dev/shared rw\n"
    assert node.turns() == KEPT


def test_second_disk_of_the_node_is_not_taken_for_a_store(node):
    node.report()
    node.mounts += "4 1 8:32 / /var/lib rw - xfs /dev/own rw\n"
    assert node.turns() == {}  # only a local directory is searched


def test_report_stays_while_a_tmpfs_hides_its_files(node):
    node.report()
    node.mounts += f"4 1 0:50 / {OWN} rw - tmpfs none rw\n"
    assert node.turns() == KEPT


def test_nothing_is_judged_without_the_nodes_mounts(node):
    node.mounts = ""
    node.see()
    with suppress(OSError):
        node.turns()
    assert node.attributes == {}


@pytest.mark.parametrize("empty", ["edit_cib", "edit_cib edit_status"])
def test_report_stays_while_a_joining_node_knows_no_resources(node, empty):
    node.report()
    node.create(REPORT.example)
    vars(node).update(dict.fromkeys(empty.split(), without_resources))
    assert node.turns() == KEPT


def test_report_stays_if_only_the_status_lacks_its_service(node):
    node.report()
    node.create(REPORT.example)
    node.edit_status = lambda text: text.replace('id="app"', 'id="other"')
    assert node.turns() == KEPT


def test_report_about_a_mount_stays_until_a_look_contradicts_it(node):
    node.report(REPORT._replace(cause=Cause.UNMOUNTED))
    assert node.turns() == {OWN: Cause.UNMOUNTED}
    node.edit_cib = without_resources
    node.create(str(Paths().cib), modified=3000)
    assert node.turns() == {OWN: Cause.UNMOUNTED}
    node.see()
    assert node.turns() == {}


@pytest.mark.parametrize(
    ("old", "new"), [('quorum="true"', 'quorum="false"'), ('pending="false"', 'pending="true"')]
)
def test_node_that_is_not_in_the_majority_withdraws_nothing(node, old, new):
    node.report()
    node.edit_status = lambda text: text.replace(old, new)
    assert node.turns() == KEPT


def test_files_count_as_in_use_until_the_store_is_mounted_over_them(node):
    node.report()
    node.create(REPORT.example)
    node.directories = [OWN]
    node.edit_status = lambda text: text.replace('"bind0" role="Started"', '"bind0" role="Stopped"')
    assert node.turns() == KEPT
    node.edit_status = str
    assert node.turns() == {OWN: Cause.LEFT_BEHIND}


@pytest.mark.parametrize("cause", [Cause.DATABASE, Cause.BYPASSED, Cause.LEFT_BEHIND])
def test_harmless_file_does_not_lower_the_error_about_another(node, cause):
    node.report(REPORT._replace(cause=cause))
    node.see(stray(Weight.SETTINGS, "other"))
    assert node.turns() == {OWN: cause}


def test_later_run_does_not_forget_the_files_of_an_earlier_one(node, monkeypatch):
    node.report(REPORT._replace(cause=Cause.STORE_UNUSED))
    node.create(f"{OWN}/earlier")
    usages = [Usage("app", frozenset(), (REPORT._replace(since=3000),), 3000)]
    monkeypatch.setattr(Inspector, "inspect", lambda *_: usages)
    node.turns()
    usages.clear()
    assert node.turns() == KEPT


def test_warnings_leave_room_for_an_error(node):
    node.see(*(stray(Weight.SETTINGS, directory=f"/etc/{n}") for n in range(12)), stray())
    assert node.turns()[OWN] == Cause.DATABASE


@pytest.mark.parametrize(("old", "new"), [("database", "beside"), ("beside", "database")])
def test_look_after_the_stop_raises_a_report_but_never_lowers_it(node, old, new):
    node.report(REPORT._replace(cause=Cause(old)))
    node.create(REPORT.example)
    node.turns()
    node.holder, node.left = "b", [(stray(), Cause(new))]
    assert node.turns() == KEPT


def test_look_after_the_stop_waits_for_its_end_and_outlasts_a_loss_of_quorum(node):
    node.turns()
    node.edit_status = lambda text: text.replace('"app" role="Started"', '"app" role="Stopping"')
    node.turns()
    node.create(REPORT.example)
    node.holder, node.left, quorum = "b", [(stray(), Cause.DATABASE)], iter(["true", "false"])
    node.edit_status = lambda text: text.replace('rum="true"', f'rum="{next(quorum, "true")}"')
    assert (node.turns(1), node.turns(1)) == ({}, KEPT)


def test_new_report_is_written_before_the_one_that_it_replaces_is_deleted(node):
    node.report(REPORT._replace(cause=Cause.OWN_VIEW))
    node.holder = "b"
    assert node.turns(1) == {OWN: Cause.LEFT_BEHIND}
    changes = [each[5] for each in node.commands if each[0] == "crm_attribute"]
    assert changes == ["--update", "--delete"]


def test_report_that_a_first_copy_removes_during_the_look_does_not_return(node):
    node.report()
    node.create(REPORT.example)
    node.directories = [OWN]
    node.edit_status = lambda text: node.attributes.clear() or text
    assert node.turns(1) == {}


def test_store_on_another_device_than_the_next_node_would_mount_is_an_error(node):
    node.paths.below("/dev").symlink_to("/dev")
    option = f'<nvpair name="directory" value="{STORE}"'
    device = '<nvpair name="device" value="/dev/null"/>'
    node.edit_cib = lambda text: text.replace(option, device + option)
    node.see()
    assert node.turns() == {NAMED: Cause.OTHER_DEVICE}


def test_directory_whose_store_is_not_mounted_is_an_error(node):
    node.mounts = MOUNTS.replace(STORE, "/elsewhere")
    node.see()
    assert node.turns() == {NAMED: Cause.UNMOUNTED}


def test_restart_between_two_turns_is_followed_by_a_look_at_what_the_stop_wrote(node):
    node.turns()
    node.create(REPORT.example)
    node.began, node.left = 5.0, [(stray(), Cause.DATABASE)]
    assert node.turns(1) == KEPT


def test_look_after_the_stop_does_not_wait_for_the_next_round(node, monkeypatch):
    monkeypatch.setattr("muster_supervisor.duties.data._SHARE", 1e-15)
    node.turns(13)
    test_look_after_the_stop_waits_for_its_end_and_outlasts_a_loss_of_quorum(node)


@pytest.mark.parametrize(
    ("weight", "directory", "on_store", "cause"),
    [
        (Weight.STATE, NAMED, "written", Cause.BESIDE),
        (Weight.STATE, NAMED, "nothing", Cause.STORE_UNUSED),
        (Weight.STATE, NAMED, "log", Cause.STORE_UNUSED),
        (Weight.STATE, NAMED, "copied", Cause.STORE_UNUSED),
        (Weight.STATE, NAMED, "of another account", Cause.STORE_UNUSED),
        (Weight.STATE, "/etc/vendor", "written", Cause.STORE_UNUSED),
        (Weight.POSSIBLE, NAMED, "nothing", Cause.STORE_UNUSED),
        (Weight.POSSIBLE, NAMED, "copied", Cause.BESIDE),
        (Weight.DATABASE, NAMED, "written", Cause.DATABASE),
    ],
)
def test_only_the_services_own_writes_show_that_it_uses_its_store(
    node, monkeypatch, weight, directory, on_store, cause
):
    def look(tracker, *_):
        tracker.began, tracker.accounts = 3000, {os.geteuid() + (on_store == "of another account")}
        return node.sighting

    monkeypatch.setattr(Tracker, "look", look)
    node.directories = [directory]
    if on_store != "nothing":
        name = "app.log" if on_store == "log" else "rows"
        node.create(f"{directory}/{name}", 1 if on_store == "copied" else time.time())
    node.see(stray(weight))
    assert node.turns()[OWN] == cause


def test_empty_directory_beside_one_that_an_earlier_run_has_used_is_an_error(node, monkeypatch):
    def look(tracker, *_):
        tracker.began, tracker.accounts = time.time() + 60, {os.geteuid()}
        return node.sighting

    monkeypatch.setattr(Tracker, "look", look)
    node.directories = ["/srv/uploads", NAMED]
    node.create("/srv/uploads/picture", time.time())
    node.see(stray(Weight.STATE))
    assert node.turns()[OWN] == Cause.STORE_UNUSED
