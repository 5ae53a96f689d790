"""When the fence agent assumes a reset, and the settings under which it never does."""

import io
from xml.etree.ElementTree import SubElement, fromstring

import pytest

from muster_agent.watchdog import fence
from muster_common.corosync.corosync_conf import parse
from muster_common.errors import AgentError
from muster_common.messages.cloud.fallback import NOT_ASSUMED
from muster_common.pacemaker import fallback
from watchdog_node import CIB, conf, put


@pytest.fixture
def survivor(node, monkeypatch):
    monkeypatch.setattr(fence, "_PAUSE", 1.0)
    node.set_record(3, "16:1,2,3")
    node.corosync.form(1, 2)
    return node


def seconds_until_assumed(node):
    began = node.now
    fence.Assumption(node.files, node.corosync, node.run, 3).wait(60)
    return node.now - began


def unmet(node):
    with pytest.raises(AgentError) as failed:
        seconds_until_assumed(node)
    assert failed.value.code == NOT_ASSUMED.code
    return failed.value.problem.params["conditions"].split(", ")


def test_reset_is_assumed_after_the_wait_and_announced(survivor):
    assert seconds_until_assumed(survivor) == pytest.approx(21, abs=0.3)
    told = [
        node for node in (1, 2, 3) if "muster-assumed-n3" in fallback.transient(survivor.cib, node)
    ]
    assert told == [1, 2]
    assert survivor.corosync.announced == [(3, survivor.corosync.ring.number)]


def test_wait_runs_while_ec2_is_tried(survivor):
    survivor.sleep(12)
    survivor.feeder.turn = lambda: None
    survivor.corosync.since = survivor.now  # the agent's own connection is new
    assert seconds_until_assumed(survivor) == pytest.approx(9, abs=0.3)


def test_report_about_another_ring_does_not_shorten_the_wait(survivor):
    survivor.sleep(30)
    survivor.feeder.turn = lambda: None
    survivor.corosync.form(1, 2)
    assert seconds_until_assumed(survivor) >= 21


def test_wait_follows_the_targets_own_timeout(survivor):
    survivor.set_record(3, "46:1,2,3")
    assert seconds_until_assumed(survivor) >= 51


def test_new_ring_with_the_same_members_restarts_the_wait(survivor):
    survivor.events[survivor.now + 15] = lambda: survivor.corosync.form(1, 2)
    assert seconds_until_assumed(survivor) >= 36


def test_loss_of_quorum_during_the_wait_fails(survivor):
    survivor.events[survivor.now + 15] = lambda: survivor.corosync.form(1)
    assert unmet(survivor) == ["quorate", "majority-without-target"]


def test_stalled_ring_proves_nothing(survivor):
    survivor.events[survivor.now + 15] = lambda: setattr(survivor.corosync, "stalled", True)
    assert unmet(survivor)


def test_member_is_asked_to_reset_and_the_wait_begins_when_it_leaves(survivor):
    survivor.corosync.form(1, 2, 3)
    with_it = survivor.corosync.ring.number
    survivor.events[survivor.now + 8] = lambda: survivor.corosync.form(1, 2)
    assert seconds_until_assumed(survivor) >= 29
    assert survivor.corosync.announced[0] == (3, with_it + 1)


def test_unarmed_member_is_neither_asked_nor_assumed(survivor):
    survivor.corosync.form(1, 2, 3)
    survivor.set_record(3, None)
    assert unmet(survivor) == ["target-armed"]
    assert not survivor.corosync.announced


def test_record_is_read_again_before_the_decision(survivor):
    survivor.events[survivor.now + 15] = lambda: survivor.set_record(3, None)
    assert unmet(survivor) == ["target-armed"]


def test_cib_of_a_node_that_has_not_joined_does_not_count(survivor):
    survivor.cib.find("status/node_state").set("join", "pending")
    assert unmet(survivor)


def test_cib_of_a_minority_does_not_count(survivor):
    """Node 2 gives its vote, but the withdrawal of the record may be in its unread CIB."""
    survivor.cib.find("status/node_state[@id='2']").set("crmd", "offline")
    assert unmet(survivor) == ["majority-runs-pacemaker"]
    assert not survivor.corosync.announced


def without(cib, path):
    cib.find(f"{path}/..").remove(cib.find(path))


HAZARDS = {
    "off": lambda cib: without(cib, "configuration/rsc_defaults"),
    "no levels": lambda cib: without(cib, "configuration/fencing-topology"),
    "watchdog first": lambda cib: without(cib, ".//fencing-level[@index='1']"),
    "watchdog alone for a node": lambda cib: SubElement(
        cib.find(".//fencing-topology"), "fencing-level", index="2", target="n3", devices="dog"
    ),
    "ignore": lambda cib: put(cib, "configuration/crm_config/a_set", "no-quorum-policy", "Ignore"),
    "requires": lambda cib: put(
        cib.find(".//*[@id='web']"), "meta_attributes", "requires", "nothing"
    ),
    "remote": lambda cib: cib.find(".//*[@id='web']").attrib.update(
        provider="pacemaker", type="remote"
    ),
}


@pytest.mark.parametrize("name", HAZARDS)
def test_hazard_in_the_cib_prevents_the_assumption(survivor, name):
    HAZARDS[name](survivor.cib)
    assert unmet(survivor)[0] == "no-hazard"


@pytest.mark.parametrize(
    "text",
    [
        conf(2),
        conf(quorum="device {\nmodel: net\n}"),
        *(conf(quorum=f"{name}: 1") for name in ("auto_tie_breaker", "last_man_standing")),
        *(conf(quorum=f"{name}: 1") for name in ("two_node", "allow_downscale", "expected_votes")),
        conf().replace("nodeid: 1", "nodeid: 1\nquorum_votes: 3"),
    ],
)
def test_uneven_quorum_is_a_hazard(text):
    assert not fallback.hazards(fromstring(CIB), parse(conf(quorum="wait_for_all: 1")))
    assert len(fallback.hazards(fromstring(CIB), parse(text))) == 1


@pytest.mark.parametrize(("action", "status"), [("monitor", 0), ("metadata", 0), ("on", 1)])
def test_actions_that_fence_nobody(monkeypatch, action, status):
    monkeypatch.setattr("sys.argv", ["fence_muster_watchdog"])
    monkeypatch.setattr("sys.stdin", io.StringIO(f"action={action}\nnodename=n3\n"))
    assert fence.main() == status


def test_each_refusal_changes_the_cib_so_that_pacemaker_retries(survivor, monkeypatch):
    monkeypatch.setattr(fence, "HardenedRunner", lambda: survivor.run)
    monkeypatch.setattr(fence, "Files", lambda _: survivor.files)
    monkeypatch.setattr("sys.argv", ["agent"])
    values = set()
    for _ in range(2):
        monkeypatch.setattr("sys.stdin", io.StringIO("action=reboot\nnodename=stranger\n"))
        assert fence.main() == 1
        values.add(fallback.transient(survivor.cib, 1)["muster-not-assumed"])
    assert len(values) == 2


def test_loss_of_quorum_during_the_announcement_fails(survivor, monkeypatch):
    monkeypatch.setattr(survivor.corosync, "announce_fence", lambda *_: survivor.corosync.form(1))
    assert "quorate" in unmet(survivor)


def test_stall_during_the_announcement_fails(survivor, monkeypatch):
    def stall(*_):
        survivor.corosync.stalled = True

    monkeypatch.setattr(survivor.corosync, "announce_fence", stall)
    assert unmet(survivor)


@pytest.mark.parametrize("action", ["off", "reboot"])
@pytest.mark.parametrize(("record", "status"), [("16:1,2,3", 0), (None, 1)])
def test_agent_succeeds_only_with_the_assumption(survivor, monkeypatch, action, record, status):
    survivor.set_record(3, record)
    monkeypatch.setattr(survivor.corosync, "close", lambda: None, raising=False)
    monkeypatch.setattr(fence, "Connection", lambda: survivor.corosync)
    monkeypatch.setattr(fence, "HardenedRunner", lambda: survivor.run)
    monkeypatch.setattr(fence, "Files", lambda _: survivor.files)
    monkeypatch.setattr("sys.argv", ["agent"])
    monkeypatch.setattr("sys.stdin", io.StringIO(f"action={action}\nnodename=n3\n"))
    assert fence.main() == status


def test_member_is_not_asked_to_reset_by_an_outdated_cib(survivor):
    survivor.corosync.form(1, 2, 3)
    survivor.cib.find("status/node_state").set("join", "pending")
    assert unmet(survivor)
    assert not survivor.corosync.announced


def test_member_that_withdraws_its_record_is_no_longer_asked(survivor):
    survivor.corosync.form(1, 2, 3)
    survivor.events[survivor.now + 5] = lambda: survivor.set_record(3, None)
    assert unmet(survivor) == ["target-armed"]


def test_member_that_returns_unarmed_is_not_asked_to_reset(survivor):
    def come_back():
        survivor.corosync.form(1, 2, 3)
        survivor.set_record(3, None)

    survivor.events[survivor.now + 5] = come_back
    assert (unmet(survivor), survivor.corosync.announced) == (["target-armed"], [])
