"""A node marks itself while EC2 is stopping it: soon after a rejoin, and not for a stale read."""

from dataclasses import replace
from xml.etree.ElementTree import SubElement, tostring

import pytest

import disturbed
from disturbed import OWN, TARGET
from muster_common.errors import HelperError
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.messages.cluster.running import COMMAND_FAILED
from muster_common.pacemaker.attributes import STOP_PENDING
from muster_common.paths import PENDING_STOPS_FILE
from muster_supervisor.observation import Ring
from muster_supervisor.pending_stop.duty import PROGRAM, StopWatch
from supervisor_host import ScriptedHost

ALL = {1: 1, 2: 1, 3: 1}


class Node:
    """A supervisor's duty in virtual time. The loop turns every 10 s, and at a new ring."""

    def __init__(self, folder, now):
        self.now, self.answer, self.is_serving, self.fence = now, "running", False, ""
        self.marks, self.reads, self.writes = {}, [], []
        self.ring, paths = Ring(1, ALL, 3, 2, True, 1), Paths(folder)
        self.file = paths.below(PENDING_STOPS_FILE)
        self.file.parent.mkdir(parents=True)
        self.duty = StopWatch(ScriptedHost(self.run, lambda: self.now, paths))

    @property
    def is_marked(self):
        return OWN in self.marks

    def status(self):
        status = disturbed.status(None)
        for name, value in self.marks.items():
            own = SubElement(status.find("node_attributes"), "node", name=name)
            SubElement(own, "attribute", name=STOP_PENDING, value=value)
        if self.is_serving:
            flags = {"id": "web", "role": "Started", "active": "true", "managed": "true"}
            service = SubElement(SubElement(status, "resources"), "resource", flags)
            SubElement(service, "node", name=OWN)
        if self.fence:
            history = SubElement(status, "fence_history")
            SubElement(history, "fence_event", target=OWN, action="reboot", status=self.fence)
        return status

    def run(self, argv, **_):
        printed = {"crm_mon": tostring(self.status(), "unicode"), "cibadmin": "<cib/>"}
        if argv[0] == PROGRAM:
            self.reads.append(self.now)
            if self.answer is None:
                raise HelperError(COMMAND_FAILED(command=PROGRAM), refused=False)
            return RunResult(0, f"{self.answer}\n", "")
        if argv[0] == "attrd_updater":
            self.writes.append(argv[-1])
            self.marks.pop(OWN, None)
            self.marks |= {OWN: argv[-1].partition("=")[2]} if argv[-1] != "--delete" else {}
        return RunResult(0, printed.get(argv[0], ""), "")

    def live(self, seconds, **changes):
        vars(self).update(changes)
        until = self.now + seconds
        while self.now < until:
            seen = replace(disturbed.observation(None), ring=self.ring, status=self.status())
            self.now += min(self.duty.work(seen) or 10, until - self.now)
        return self

    def regroup(self, *members):
        votes = dict.fromkeys(members, 1)
        self.ring = Ring(1, votes, len(votes), 2, len(votes) > 1, self.ring.number + 1)
        return self


@pytest.fixture
def node(tmp_path):
    return Node(tmp_path, 1000.0).live(5)


@pytest.mark.parametrize("stale", ["stopping", "stopped", "pending"])
def test_the_stop_before_this_boot_moves_no_service(tmp_path, stale):
    node = Node(tmp_path, 20.0).live(35, answer=stale, is_serving=True)
    assert not node.live(200, answer="running").writes


def test_a_node_that_has_rebooted_into_its_stop_is_marked(tmp_path):
    idle = Node(tmp_path / "idle", 20.0).live(1, answer="stopping")
    assert idle.is_marked
    assert not idle.live(21, answer="running").is_marked, "that read was stale"
    assert Node(tmp_path / "busy", 20.0).live(51, answer="stopping", is_serving=True).is_marked


def test_services_stay_during_a_fence_and_leave_if_it_fails(node):
    assert not node.live(90, answer="stopping", is_serving=True, fence="pending").writes
    assert node.live(1, fence="failed").is_marked


@pytest.mark.parametrize("silence", ["", None])
def test_silence_of_ec2_changes_nothing(node, silence):
    assert not node.live(300, answer=silence).writes
    assert node.live(121, answer="shutting-down").live(300, answer=silence).is_marked
    assert len(node.writes) == 1


def test_one_stale_read_does_not_end_the_mark(node):
    node.live(121, answer="stopping")
    node.regroup(1, 2, 3).live(1, answer="running").live(60, answer="stopping")
    assert len(node.writes) == 1


def test_a_restarted_supervisor_deletes_a_mark_only_on_the_word_of_ec2(tmp_path):
    node = Node(tmp_path, 1000.0)
    assert node.live(100, answer="", marks={OWN: "stopping 1"}).is_marked
    assert not node.live(121, answer="running").is_marked


def test_the_mark_precedes_the_rejoin_if_ec2_answers(node):
    assert node.regroup(1).live(1).live(2, answer="stopping").is_marked


@pytest.mark.parametrize("away", [(1,), (1, 2, 3)], ids=["cut off", "paused"])
def test_the_mark_follows_the_rejoin_at_once(node, away):
    node.regroup(*away).live(45, answer="")
    assert node.regroup(1, 2, 3).live(0.1, answer="stopping").is_marked


def test_a_stop_that_ec2_shows_late_is_noticed_soon(node):
    assert node.regroup(1, 2, 3).live(3, fence="success").live(2, answer="stopping").is_marked


def test_a_mark_that_the_cib_has_lost_returns_with_another_value(node):
    node.live(130, answer="stopping")
    assert node.regroup(1, 2, 3).live(1, marks={}).is_marked
    assert len(set(node.writes)) == 2


def test_a_survivor_does_not_ask_during_the_failover_and_rarely_at_rest(node):
    assert node.regroup(1, 2).live(50).reads == [1000]
    assert len(node.live(600).reads) == 6


def test_the_primary_learns_of_a_mark_soon_after_the_join(node, tmp_path):
    promoted = tmp_path / "run/muster-postgresql/db/promoted"
    promoted.parent.mkdir(parents=True)
    promoted.touch()
    seen = replace(disturbed.observation(None), ring=node.regroup(1, 2, 3).ring)
    assert (node.duty.work(seen), node.file.read_text()) == (1, "")
    node.marks[TARGET] = "stopping 1"
    node.duty.work(seen)
    assert node.file.read_text() == TARGET
