"""Pacemaker stops writing cib.xml after one failure; the supervisor has it start again."""

import signal
from types import SimpleNamespace

import pytest

from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.model.reports.disks import Alarm, NodeDisks, Trouble
from muster_common.model.reports.supervision import REPORT_FILE, Remedy
from muster_supervisor.duties import cib_file
from muster_supervisor.loop import Worker
from muster_supervisor.observer import Observer
from supervisor_host import ScriptedHost

CIB = """<cib admin_epoch="0" epoch="{}"><configuration><crm_config><cluster_property_set id="o">
<nvpair id="m" name="maintenance-mode" value="{}"/></cluster_property_set></crm_config>
</configuration></cib>"""
STATUS = """<pacemaker-result><summary><stack type="corosync"/><last_change time="{}"/>
<current_dc present="true" name="a" with_quorum="{}"/>
<cluster_options stonith-enabled="true" maintenance-mode="{}"/></summary>
<nodes><node name="a" online="true" type="member" is_dc="true"/></nodes>
<resources/><status code="0"/></pacemaker-result>"""


class Node(ScriptedHost):
    """pacemaker-based as observed: it writes each change, and gives up at the first failure."""

    def __init__(self, folder, monkeypatch):
        super().__init__(self.answer, lambda: self.now, Paths(folder))
        self.now, self.epoch, self.maintenance, self.quorate = 1000.0, 0, "false", "true"
        self.writes, self.free, self.managers, self.calls = True, 10**9, 1, []
        self.file = self.paths.cib
        for each in (self.file, self.paths.below(REPORT_FILE)):
            each.parent.mkdir(parents=True, exist_ok=True)
        monkeypatch.setattr("shutil.disk_usage", lambda _: SimpleNamespace(free=self.free))
        monkeypatch.setattr("muster_common.host.cluster_mark.is_valid", lambda _: True)
        self.observer = Observer(self, self.announcer())
        self.worker = Worker(cib_file.CibFileWatch(self))
        self.change()
        self.wait(10)
        self.calls.clear()

    def change(self):
        self.epoch += 1
        is_intact = not self.file.exists() or self.file.read_text().endswith("</cib>")
        self.writes = self.writes and is_intact and self.free > 0
        if self.writes:
            self.file.write_text(CIB.format(self.epoch, self.maintenance))

    def answer(self, argv, **_):
        self.calls.append(" ".join(argv[:2]))
        if "last-lrm-refresh" in argv:
            self.change()
        outputs = {
            "cibadmin": CIB.format(self.epoch, self.maintenance),
            "crm_mon": STATUS.format(self.epoch, self.quorate, self.maintenance),
            "crmadmin": '<r><crmd state="S_IDLE"/></r>',
        }
        return RunResult(0, outputs.get(argv[0], ""), "")

    def unresponsive(self, *_):
        return ()

    def processes(self, _unit, _programs):
        return [object()] * self.managers

    def signal(self, _unit, programs, number):
        assert (programs, number) == (("pacemaker-based",), signal.SIGPIPE)
        self.writes = True

    def wait(self, seconds):
        for _ in range(0, seconds, 5):
            self.now += 5
            self.seen = self.observer.observe()
            self.worker.offer(self.seen)
        assert set(self.lines) <= {"cib-unsaved (): save"}

    def fail_a_write(self):
        self.free = 0
        self.change()
        self.free = 10**9

    @property
    def outcome(self):
        return self.report.current.is_cib_unsaved, self.calls.count("crm_attribute --name")


@pytest.fixture
def node(tmp_path, monkeypatch):
    return Node(tmp_path, monkeypatch)


def bad_disk(node):
    node.report.update(disks=(NodeDisks("", (Alarm("/", Trouble.READ_ONLY),)),))


@pytest.mark.parametrize(
    "obstacle",
    [
        pytest.param(lambda node: setattr(node, "quorate", "false"), id="minority"),
        pytest.param(lambda node: setattr(node, "maintenance", "true"), id="maintenance"),
        pytest.param(lambda node: setattr(node, "managers", 2), id="write-under-way"),
        pytest.param(lambda node: setattr(node, "free", 0), id="full"),
        bad_disk,
    ],
)
def test_version_and_file_stay_while_a_repair_could_do_harm(node, obstacle):
    node.fail_a_write()
    node.wait(5)
    obstacle(node)
    before = node.file.read_text()
    node.wait(600)
    assert (node.outcome, node.file.read_text()) == ((True, 0), before)


def test_current_file_is_compared_only_after_a_change(node):
    node.wait(100)
    assert "cibadmin --query" not in node.calls
    node.change()
    node.wait(100)
    assert (node.outcome, node.calls.count("cibadmin --query")) == ((False, 0), 1)


def test_slow_write_is_no_fault(node):
    node.epoch += 1
    node.wait(10)
    assert node.outcome == (False, 0)
    node.change()
    node.wait(100)
    assert node.outcome == (False, 0)


def test_file_is_saved_again_after_a_failed_write(node):
    node.fail_a_write()
    node.wait(60)
    assert (node.outcome, node.file.read_text()) == ((False, 1), CIB.format(3, "false"))
    assert [one.remedy for one in node.report.current.repairs] == [Remedy.SAVE]
    assert list(node.file.parent.iterdir()) == [node.file]


@pytest.mark.parametrize("damage", ["", "<cib epoch=", "\0" * 100])
def test_damaged_file_is_kept_and_no_longer_counts_as_maintenance(node, damage):
    node.file.write_text(damage)
    node.wait(30)
    assert (node.outcome, node.seen.options.maintenance) == ((False, 1), False)
    assert node.file.with_name("cib.xml.damaged").read_text() == damage


def test_options_come_from_pacemaker_while_the_file_is_behind(node):
    node.maintenance = "true"
    node.change()
    node.wait(10)
    node.free, node.maintenance = 0, "false"
    node.change()
    node.wait(40)
    assert (node.outcome, node.seen.options.maintenance) == ((True, 0), False)


def test_attempts_that_do_not_help_become_rare(node):
    node.fail_a_write()
    node.signal = lambda *_: None
    node.wait(3600)
    assert node.outcome == (True, 6)
