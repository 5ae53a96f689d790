"""fence_muster ends early only if the whole ring confirms, and EC2 is still asked afterwards."""

import asyncio
import sys
import threading
import time
from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace
from xml.etree.ElementTree import XML, tostring

import pytest
from tests.unit.muster_spec.tables.test_commit_fence import build, spec

from agent_node import lenient_timeouts
from fake_ec2.model import State
from muster_agent import cluster
from muster_agent.ec2 import Ec2
from muster_agent.fence import __main__ as fence
from muster_agent.fence import commits, late_stop
from muster_agent.fence.power import Instances
from muster_common import fence_options
from muster_common.aws.imds import Metadata
from muster_common.corosync.quorumtool import Membership
from muster_common.host.runner import RunResult
from muster_common.model.fence_exchange import Request

RING = Membership(7, True, frozenset({"Quorate"}), {1: 1, 2: 1}, 1, 2, 2)
WHOLE = replace(RING, ring=8, votes={1: 1, 2: 1, 3: 1})
RECORD = """<crm_config><cluster_property_set id="record">
<nvpair name="muster-replication-db" value="{}"/></cluster_property_set></crm_config>"""
HISTORY = """<lrm><lrm_resources><lrm_resource id="db">
<lrm_rsc_op call-id="9" interval="0" operation="{}" rc-code="{}"/>
</lrm_resource></lrm_resources></lrm>"""


class Members:
    """Node 1 fences node 3. This is its runner and its channel."""

    own_id, members, mark, expected = 1, frozenset({1, 2}), "6", "member"
    ring, next_ring, maintenance = RING, RING, "off"
    last_result = None  # of the database on node 3
    own_status, sender, is_confirmed, tag, request = 0, 2, True, "", None

    def __call__(self, argv, **_):
        if argv[0] != "cibadmin":
            return RunResult(self.own_status, "", "")
        cib = build(spec())
        cib.find(".//nvpair[@name='muster-edition']").set("value", self.mark)
        cib.find("configuration").append(XML(RECORD))
        cib.find(".//node").append(XML(f'<nvpair name="maintenance" value="{self.maintenance}"/>'))
        history = HISTORY.format(*self.last_result) if self.last_result else ""
        state = f'<node_state id="3" uname="c" expected="{self.expected}">{history}</node_state>'
        cib.append(XML(f"<status>{state}</status>"))
        return RunResult(0, tostring(cib, encoding="unicode"), "")

    def send(self, message):
        self.request, self.ring = Request.decode(message), self.next_ring
        return True

    def receive(self, wait):
        if not wait:
            return []
        self.own_id = 0  # nothing else will arrive
        answered = self.request._replace(tag=self.tag or self.request.tag)
        return [(self.sender, answered.encode_reply(is_confirmed=self.is_confirmed))]


@pytest.fixture
def members(monkeypatch):
    monkeypatch.setattr(cluster, "membership", lambda: played.ring)
    played = Members()
    return played


def fail():
    raise TimeoutError("EC2")


def test_fence_ends_whether_ec2_hangs_or_fails(members):
    hang = threading.Event()
    for stop in (hang.wait, fail):
        members.own_id = 1
        assert commits.CommitFence("c", members, members).race(stop)
    hang.set()


@pytest.mark.parametrize("last_result", [("promote", 0), ("start", 0), ("monitor", 8)])
def test_fence_ends_although_a_new_dc_has_marked_the_lost_node_as_down(members, last_result):
    members.expected, members.last_result = "down", last_result
    assert commits.CommitFence("c", members, members).race(fail)


@pytest.mark.parametrize(
    ("change", "asks"),
    [
        ({"own_status": 1}, True),
        ({"is_confirmed": False}, True),
        ({"sender": 4}, True),
        ({"tag": "00"}, True),
        ({"next_ring": WHOLE}, True),
        ({"ring": WHOLE, "members": {1, 2, 3}}, False),
        ({"members": {1}}, False),
        ({"expected": "down"}, False),
        ({"expected": "down", "last_result": ("stop", 0)}, False),
        ({"mark": "5"}, False),
        ({"maintenance": "on"}, False),
    ],
)
def test_without_the_proof_ec2_decides(members, change, asks):
    vars(members).update(change)
    with pytest.raises(TimeoutError, match="EC2"):
        commits.CommitFence("c", members, members).race(fail)
    assert (members.request is not None) == asks


@pytest.mark.parametrize(
    ("ring", "age", "stops"),
    [
        (RING, -5, True),
        (RING, 3600, False),  # it was started after the fence
        (WHOLE, -5, False),
        (replace(RING, quorate=False), -5, False),
    ],
)
async def test_late_stop_spares_a_node_that_may_be_back(pair, members, ring, age, stops):
    def request():
        with lenient_timeouts(pair.region), Ec2(Metadata(), time.monotonic() + 30) as ec2:
            instances = Instances(ec2, fence_options.validate({"action": "monitor"}))
            return late_stop.request(instances, pair.peer.instance_id, 3, time.monotonic() - age)

    members.ring = ring
    assert (await asyncio.to_thread(request), len(pair.stops())) == (ring.quorate, stops)


async def fence_without_ec2(pair, members, monkeypatch):
    """Run fence_muster until the members have confirmed; return the arguments of its late stop."""
    ran = []

    def run(argv, **_):
        ran.append(argv)
        return members(argv)

    with monkeypatch.context() as patch:
        patch.setattr("muster_common.host.runner.HardenedRunner", lambda: run)
        patch.setattr("muster_common.host.channel.Channel", lambda _: members)
        patch.setattr(fence, "_may_fence_commits", lambda _: True)
        patch.setattr(fence, "_perform", lambda _: fail())
        patch.setattr(fence, "os", SimpleNamespace(_exit=lambda _: None))
        await pair.run("off", nodename="c")
    program = "/usr/libexec/muster/muster-late-stop"
    [unit] = (each for each in ran if program in each)
    return unit[unit.index(program) :]


async def test_stop_is_repeated_after_the_fence_until_ec2_is_back(pair, members, monkeypatch):
    def pause(_):
        states.append(pair.peer.state)
        assert len(states) <= 2, "it does not end"
        if len(states) == 2:
            pair.region.faults.clear()

    states = []
    pair.peer.launch_time -= timedelta(hours=1)
    monkeypatch.setattr(sys, "argv", await fence_without_ec2(pair, members, monkeypatch))
    monkeypatch.setattr(late_stop, "time", SimpleNamespace(monotonic=time.monotonic, sleep=pause))
    pair.fault(action="DescribeInstances", code="UnauthorizedOperation", status=403)
    with lenient_timeouts(pair.region):
        await asyncio.to_thread(late_stop.main)
    await pair.region.settled(pair.peer.instance_id)
    assert (states, pair.peer.state) == ([State.RUNNING] * 2, State.STOPPED)
    assert pair.stops() == [("ok", True)]
