"""Pacemaker's repeated attempts to fence one node."""

import time
from dataclasses import replace
from types import SimpleNamespace

import pytest

from fake_ec2.model import State
from muster_agent import cluster
from muster_agent.fence import attempts
from muster_agent.fence.attempts import Attempts
from muster_common.corosync.quorumtool import Membership

DENIED = {"action": "StopInstances", "code": "UnauthorizedOperation", "status": 403}
ALONE = Membership(9, True, frozenset({"2Node", "Quorate"}), {1: 1}, own_id=1, total=1, quorum=1)
TWO_OF_THREE = Membership(9, True, frozenset({"Quorate"}), {1: 1, 2: 1}, 1, total=2, quorum=2)


@pytest.fixture
def node(monkeypatch):
    """The node's membership and monotonic clock, and the errors that it has reported."""
    node = SimpleNamespace(membership=TWO_OF_THREE, now=100.0, reported=[])
    monkeypatch.setattr(cluster, "membership", lambda: node.membership)
    monkeypatch.setattr(cluster, "report_fence_error", lambda *told: node.reported.append(told))
    monkeypatch.setattr(attempts, "time", SimpleNamespace(monotonic=lambda: node.now))
    return node


async def stopped_between_two_attempts(pair):
    pair.fault(**DENIED)
    assert await pair.run("off") == 1
    await pair.stop_peer()
    pair.peer.transition_reason = time.strftime(
        "(%Y-%m-%d %H:%M:%S GMT)", time.gmtime(time.time() + 5)
    )
    pair.fault(action="none", skew=10)


async def test_a_stop_between_two_attempts_ends_the_fence_and_the_report(pair, node):
    await stopped_between_two_attempts(pair)
    assert await pair.run("off") == 0
    [(target, error), withdrawn] = node.reported
    assert (target, "UnauthorizedOperation" in error, withdrawn) == ("peer", True, ("peer", ""))


@pytest.mark.parametrize(
    "since",
    [
        {"membership": replace(ALONE, ring=13, flags=frozenset())},
        {"membership": None},
        {"now": 200},
    ],
)
async def test_earlier_stop_is_no_proof_if_the_target_may_have_rejoined(pair, node, since):
    await stopped_between_two_attempts(pair)
    vars(node).update(since)
    assert await pair.run("off") == 1


async def test_a_fence_that_succeeds_at_once_runs_no_program(pair, monkeypatch):
    monkeypatch.setattr(attempts, "LEAD", 60)
    monkeypatch.setattr(cluster, "_run", pytest.fail)
    assert await pair.run("off") == 0


async def test_a_node_of_a_split_pair_sends_no_stop_out_of_turn(pair, node):
    node.membership = ALONE
    pair.fault(**DENIED)
    assert await pair.run("off") == 1
    pair.region.faults.clear()
    node.now += attempts.LEAD
    assert await pair.run("off", power_timeout=1) == 1
    assert pair.peer.state is State.RUNNING


def sending_times(node, own, target, first):
    """Return the tenths of seconds at which a node may send a stop."""
    node.now = first
    fence, allowed = Attempts(target, "peer"), set()
    for tenth in range(round(first * 10), 1200):
        node.now = tenth / 10
        allowed |= {tenth} if fence.is_turn(own, node.now + 1_798_000_001) else set()
    return allowed


@pytest.mark.parametrize("ids", [("i-1", "i-2"), ("i-2", "i-1")])
@pytest.mark.parametrize("favoured", range(5))
@pytest.mark.parametrize("other", [10, 12, 14])
def test_the_stops_of_a_split_pair_are_always_three_seconds_apart(node, ids, favoured, other):
    node.membership = ALONE
    ours, theirs = sending_times(node, *ids, favoured), sending_times(node, *ids[::-1], other)
    assert not {tenth + near for tenth in ours for near in range(-30, 31)} & theirs
    assert min(max(ours), max(theirs)) >= 1200 - attempts.ROUND * 10


@pytest.mark.parametrize(
    "membership", [TWO_OF_THREE, replace(TWO_OF_THREE, flags=ALONE.flags), None]
)
def test_a_node_without_a_rival_never_waits(node, membership):
    node.membership = membership
    assert sending_times(node, "i-1", "i-2", 0) == set(range(1200))
