"""After a hang, the node's own CIB says that all is well until the DC has replaced it."""

import json
from xml.etree.ElementTree import fromstring

import pytest

from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.model.reports.supervision import REPORT_FILE, Fault
from muster_supervisor.duties.stack import StackWatch
from muster_supervisor.observation import Observation, Ring
from supervisor_host import ScriptedHost

STATUS = "<pacemaker-result/>"


class Node:
    def __init__(self, folder):
        self.state, self.asked = "S_NOT_DC", 0
        self.host = host = ScriptedHost(self.run, paths=Paths(folder))
        host.paths.below(REPORT_FILE).parent.mkdir(parents=True, exist_ok=True)
        self.watch = StackWatch(host, host.announcer(), None)

    def run(self, argv, **_):
        self.asked += argv[0] == "crmadmin"
        return RunResult(0, f'<r><crmd state="{self.state}"/></r>', "")

    def is_confirmed_at(self, now, state="S_NOT_DC"):
        self.state, ring = state, Ring(1, {1: 1, 2: 1, 3: 1}, 3, 2, quorate=True)
        self.watch.work(Observation(now, now, ring=ring, status=fromstring(STATUS)))
        return not json.loads(self.host.paths.below(REPORT_FILE).read_text())["is_view_outdated"]

    def hang_at(self, now):
        self.watch.work(Observation(now, now, silent=("corosync",), fault=Fault.COROSYNC_HUNG))


@pytest.fixture
def node(tmp_path):
    made = Node(tmp_path)
    assert made.is_confirmed_at(1000)
    return made


def test_view_is_not_confirmed_until_the_controller_has_joined_again(node):
    node.hang_at(1010)
    assert not node.is_confirmed_at(1020, "S_ELECTION")
    assert not any(node.is_confirmed_at(now, "S_PENDING") for now in range(1023, 1100, 3))
    assert not node.is_confirmed_at(1101)  # muster-watch has yet to show the new CIB
    assert node.is_confirmed_at(1104)


def test_new_membership_may_form_after_the_first_turn(node):
    node.hang_at(1010)
    assert node.is_confirmed_at(1020)
    assert not node.is_confirmed_at(1024, "S_PENDING")


def test_pause_of_the_whole_machine_counts_as_a_hang(node):
    assert not node.is_confirmed_at(1035, "S_PENDING")


def test_controller_is_not_asked_in_ordinary_turns(node):
    node.hang_at(1010)
    assert all(node.is_confirmed_at(now) for now in range(1020, 1100, 10))
    node.asked = 0
    assert (node.is_confirmed_at(1100, "S_ELECTION"), node.asked) == (True, 0)


@pytest.mark.parametrize(
    ("fault", "is_outdated"), [(Fault.UNIT_FAILED, True), (Fault.COROSYNC_HUNG, False)]
)
def test_crash_casts_doubt_at_once_but_one_timeout_does_not(node, fault, is_outdated):
    node.watch.work(Observation(1001, 1001, silent=("corosync",), fault=fault))
    report = json.loads(node.host.paths.below(REPORT_FILE).read_text())
    assert (report["fault"], report["is_view_outdated"]) == (None, is_outdated)
    assert node.is_confirmed_at(1010)
