"""`repair` takes quorum only with evidence that no other node runs, or has newer data."""

import json
import re
from dataclasses import replace

import pytest
from tests.unit.muster_helper.membership.test_repair import IMPAIRED, OWN, STOPPED, TERMINATED
from tests.unit.muster_helper.membership.test_repair import survivor as survivor

from formed import OTHER
from guides import fill, read_recipe
from muster_common.host.runner import RunResult
from muster_common.messages.cluster import repairs as messages
from muster_helper.checks.snapshot import Snapshot
from muster_helper.membership import repair, repair_facts
from muster_helper.repair.facts import Facts
from muster_helper.repair.hung import IMPAIRED_FOR


def edit_status(survivor, old, new):
    show = survivor.node.answers["crm_mon"]
    survivor.node.answers["crm_mon"] = lambda x: RunResult(0, show(x).out.replace(old, new), "")


def assert_waits(survivor, message):
    waiting = survivor.look().waiting
    assert (survivor.changes(), waiting.code) == ([], message.code)


DOUBTS = {
    "unclean": lambda x: edit_status(x, '"false" unclean="false"', '"false" unclean="true"'),
    "no fencing": lambda x: edit_status(
        x, "</su", '<cluster_options stonith-enabled="false"/></su'
    ),
    "Pacemaker's quorum": lambda x: edit_status(x, 'quorum="true"', 'quorum="false"'),
    "Corosync's quorum": lambda x: (
        setattr(x.node, "quorate", False),
        edit_status(x, 'quorum="false"', 'quorum="true"'),
    ),
    "peer ran": lambda x: setattr(x, "peer", replace(STOPPED, state="running")),
}


@pytest.mark.parametrize("doubt", DOUBTS)
def test_running_alone_is_no_evidence_while_the_peer_may_have_run_too(survivor, doubt):
    show = survivor.node.answers["crm_mon"]
    DOUBTS[doubt](survivor)
    survivor.runs_alone()
    survivor.node.answers["crm_mon"], survivor.peer = show, STOPPED
    survivor.loses_quorum(reboots=True)
    assert_waits(survivor, messages.PEER_AWAITED)


@pytest.mark.parametrize(("rings", "launched"), [(20, 100.0), (-8, 100.0), (0, 200.0)])
def test_evidence_ends_once_the_peer_may_have_run_again(survivor, rings, launched):
    survivor.runs_alone()
    survivor.loses_quorum(reboots=True)
    survivor.node.ring += rings
    survivor.peer = replace(STOPPED, launched=launched)
    assert_waits(survivor, messages.PEER_AWAITED)


def test_ring_with_the_peer_does_not_extend_the_evidence(survivor):
    survivor.runs_alone()
    survivor.loses_quorum(reboots=True)
    survivor.node.nodes[OTHER.name] = {"online": "true", "unclean": "false"}
    survivor.look()
    survivor.loses_quorum(reboots=True)
    assert_waits(survivor, messages.PEER_AWAITED)


@pytest.mark.parametrize("gap", ["no record", "not promoted", "no history", "peer came back"])
def test_copy_that_is_not_known_to_be_the_newest_gets_no_quorum(survivor, gap):
    survivor.has_database(promoted=OWN.name, operation="start")
    if gap == "not promoted":
        survivor.resources = survivor.resources.replace("Promoted", "Unpromoted")
    elif gap != "no record":
        survivor.node.live = re.sub(r"<lrm_rsc_op[^>]*>", "", survivor.node.live)
    if gap == "peer came back":
        survivor.runs_alone()
        survivor.node.ring += 20
    elif gap != "no record":
        survivor.look()
    survivor.loses_quorum(reboots=False)
    survivor.peer = TERMINATED
    survivor.look()
    survivor.now += 120
    assert_waits(survivor, messages.REPLICA_MAY_BE_BEHIND)


@pytest.mark.parametrize("absence", ["reboot", "hibernation", "unknown run"])
def test_node_that_may_have_been_replaced_waits_for_the_list(survivor, monkeypatch, absence):
    survivor.run = "" if absence == "unknown run" else survivor.run
    survivor.look()
    survivor.loses_quorum(reboots=absence == "reboot")
    survivor.peer = TERMINATED
    monkeypatch.setattr(repair_facts, "uptime", lambda: (1000, 60 * (absence == "hibernation")))
    assert_waits(survivor, messages.LIST_AWAITED)


@pytest.mark.parametrize("gap", ["pause", "boot", "full disk", "peer existed"])
def test_wait_for_the_list_begins_again_after_a_gap(survivor, monkeypatch, gap):
    def fail(*_):
        raise OSError(28, "No space left on device")

    survivor.loses_quorum(reboots=True)
    survivor.peer = STOPPED if gap == "peer existed" else TERMINATED
    survivor.look()
    survivor.peer = TERMINATED
    survivor.now += 1000 if gap == "pause" else 120
    if gap == "boot":
        monkeypatch.setattr(Snapshot, "boot_id", "another")
    elif gap == "full disk":
        monkeypatch.setattr(repair.atomic_files, "replace", fail)
    assert_waits(survivor, messages.LIST_AWAITED)


def test_only_the_dc_takes_quorum(survivor):
    survivor.runs_alone()
    survivor.loses_quorum(reboots=True)
    survivor.node.dc = OTHER.name
    assert_waits(survivor, messages.DC_DECIDES)


def test_no_quorum_is_taken_beside_a_quorum_device(survivor):
    survivor.node._pcs(["quorum", "device", "add", "model", "net", "host=10.0.0.9"], b"")
    survivor.runs_alone()
    survivor.loses_quorum(reboots=True)
    assert_waits(survivor, messages.REPAIR_UNSUPPORTED)


def test_no_quorum_is_taken_if_a_fence_leaves_the_instance_running(survivor, monkeypatch):
    monkeypatch.setattr(repair.fence_agents, "stops_instances", lambda _: False)
    survivor.runs_alone()
    survivor.loses_quorum(reboots=True)
    assert (survivor.look().repair, survivor.changes()) == (None, [])


def test_quorum_with_a_former_third_member_is_not_running_alone(survivor):
    survivor.runs_alone()
    [path] = survivor.node.paths.state.glob("repair-*.json")
    note = json.loads(path.read_text())
    note["last"]["present"].append("third")
    path.write_text(json.dumps(note))
    survivor.loses_quorum(reboots=True)
    assert_waits(survivor, messages.PEER_AWAITED)


@pytest.mark.parametrize("is_pair", [True, False])
def test_lagging_survivor_is_told_the_manuals_commands(survivor, monkeypatch, is_pair):
    unblock, *steps = read_recipe("recovery", "Force quorum")
    monkeypatch.setattr(Facts, "is_half_of_pair", is_pair)
    survivor.has_database(promoted=OTHER.name, operation="start")
    survivor.look()
    survivor.loses_quorum(reboots=False)
    survivor.peer = TERMINATED
    assert_waits(survivor, messages.REPLICA_MAY_BE_BEHIND)
    commands = [unblock] if is_pair else [fill(each, NODE=OTHER.name) for each in steps]
    assert f"`{'; '.join(commands)}`" in survivor.look().waiting.fix


def test_wait_for_a_hung_majority_says_why_and_advises_no_termination(survivor, monkeypatch):
    monkeypatch.setattr(Facts, "is_half_of_pair", False)
    survivor.check = None  # EC2 denies the read
    waiting = survivor.waits_for_hung_peer().waiting
    assert waiting.code == messages.MAJORITY_AWAITED.code
    assert "status check unknown: denied" in waiting.why
    assert "aws ec2 stop-instances" in waiting.fix
    assert "terminate-instances" not in waiting.fix

    survivor.check = IMPAIRED
    assert_waits(survivor, messages.HUNG_AWAITED)
    survivor.now += IMPAIRED_FOR - 1
    assert_waits(survivor, messages.HUNG_AWAITED)
    survivor.now += 1
    assert survivor.look().repair.code == messages.HUNG_RESTARTED.code
