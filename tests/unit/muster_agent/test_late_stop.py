"""muster-late-stop ends only the boot that was fenced, and releases a hold only on a proof.

EC2 is the fake region. Node a follows up the fence of node c, which is the pair's peer.
"""

import asyncio
import copy
import os
import re
import sys
import threading
import time
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from xml.etree.ElementTree import XML

import pytest

from agent_node import lenient_timeouts
from fake_ec2 import views
from fake_ec2.model import State
from muster_agent import cluster
from muster_agent.ec2 import Ec2Error
from muster_agent.fence import late_stop
from muster_agent.fence.aftermath import Aftermath
from muster_common.corosync.quorumtool import Membership
from muster_common.host.runner import RunResult
from muster_common.model import late_stop_unit
from muster_common.pacemaker.attributes import COMMITS_FENCED
from muster_common.safety import fence_holds
from muster_common.safety.fence_holds import Hold

RING = Membership(7, True, frozenset({"Quorate"}), {1: 1, 2: 1}, 1, 2, 2)
WHOLE = replace(RING, ring=8, votes={1: 1, 2: 1, 3: 1})
PROBED = '<lrm_resource id="app"><lrm_rsc_op call-id="5" operation="monitor"/></lrm_resource>'
BACK = {"ring": WHOLE, "flags": 'online="true"', "history": PROBED}
PENDING = '<fence_event target="c" action="reboot" status="pending" origin="{}"/>'


def event(at, action="reboot", delegate="b", client="pacemaker-controld", target="c"):
    return f"""<fence_event target="{target}" action="{action}" status="success" client="{client}"
    delegate="{delegate}" completed="{datetime.fromtimestamp(at, UTC):%Y-%m-%d %H:%M:%SZ}"/>"""


def confirmation(at, **changes):
    return event(at, **{"action": "off", "delegate": "a human", "client": "pcs"} | changes)


class Survivor(late_stop.Member):
    """The program's real ports, with played tools and clocks. The fence was a minute ago."""

    def __init__(self, pair):
        self.pair, self.since, self.now, self.clock_error = pair, int(time.time()) - 60, 0.0, 0
        self.members, self.flags, self.history = RING, 'online="false"', ""
        self.hold, self.noted, self.events = None, self.since, event(self.since)
        self.device = {"pcmk_host_map": f"a:{pair.own.instance_id};C:{pair.peer.instance_id}"}
        self.join, self.has_dc, self.dc_state, self.fencer = "member", "true", "S_INTEGRATION", ""
        self.is_listed, self.copy, self.environment = True, None, ""
        super().__init__("c", self.since, self.run)
        self.aftermath = Aftermath(self)

    def change(self, ring=None, **changes):
        vars(self).update(changes, members=ring or self.members)

    def monotonic(self):
        return self.now

    def wall(self):
        return time.time() + self.clock_error

    def run(self, argv, **_):
        if argv[:2] == ("cibadmin", "--delete"):
            if self.hold is not None and argv == fence_holds.release(self.hold):
                self.hold = None
            return RunResult(0, "", "")
        if argv == fence_holds.delete_copy("c"):
            self.copy = None
            return RunResult(0, "", "")
        if argv[:2] == ("cibadmin", "--modify"):
            self.hold = fence_holds.read(XML(argv[-1]))["c"]
            return RunResult(0, "", "")
        if argv[0] == "systemctl":
            return RunResult(0, f"Environment={self.environment}" * ("--value" not in argv), "")
        answers = {"cibadmin": self.cib, "crm_mon": self.status, "crmadmin": self.controller}
        return RunResult(0, answers[argv[0]](), "")

    def cib(self):
        options = "".join(f'<nvpair name="{k}" value="{v}"/>' for k, v in self.device.items())
        hold = self.hold and (
            f"""<rsc_ticket id="{self.hold.constraint}" ticket="{self.hold.ticket}">
            <resource_set><resource_ref id="app"/></resource_set></rsc_ticket>"""
        )
        copied = self.copy and (
            f'<ticket_state id="{self.copy.constraint}" hold="{self.copy.ticket} app"/>'
        )
        return f"""<cib><configuration><nodes><node id="3" uname="c"/></nodes><resources>
        <primitive id="fence" class="stonith" type="fence_muster">
        <instance_attributes>{options}</instance_attributes></primitive><primitive id="app"/>
        </resources><constraints>{hold or ""}</constraints></configuration><status>
        <tickets>{copied or ""}</tickets>
        <node_state id="1" uname="a" join="{self.join}" crmd="online"/><node_state id="3" uname="c">
        <lrm><lrm_resources>{self.history}</lrm_resources></lrm></node_state></status></cib>"""

    def status(self):
        target = f'<node name="c" {self.flags}/>' * self.is_listed
        return f"""<r><summary><current_dc present="{self.has_dc}" name="b" with_quorum="true"/>
        </summary><nodes><node name="b" online="true"/><node name="d" online="false"/>{target}
        </nodes><node_attributes><node name="b">
        <attribute name="{COMMITS_FENCED}c" value="{self.noted}"/></node></node_attributes>
        <fence_history {self.fencer}>{self.events}</fence_history></r>"""

    def controller(self):
        return f'<r><crmd state="{self.dc_state}"/></r>'

    async def play(self, rounds=3):
        """Return True if the program ends within so many rounds, which are 20 s apart."""

        def work():
            for _ in range(rounds):
                self.now += 20
                if self.aftermath.look() is None:
                    return True
                self.aftermath.ask()
            return False

        with lenient_timeouts(self.pair.region):
            return await asyncio.to_thread(work)

    def after_reads(self, count, change):
        """Make a change just as EC2 answers that read."""
        describe, reads = views.instance, []

        def answer(estate, instance):
            if instance is self.pair.peer:
                reads.append(instance)
                if len(reads) == count:
                    change()
            return describe(estate, instance)

        self.pair.patch.setattr(views, "instance", answer)

    def freeze_reads(self):
        before, describe = copy.deepcopy(self.pair.region.estate.instances), views.instance
        self.pair.patch.setattr(views, "instance", lambda e, x: describe(e, before[x.instance_id]))

    async def stop(self, instance, *, lands=True):
        self.pair.region.lifecycle.hold_stops(instance)
        await self.pair.region.stop_instance(instance.instance_id, force=True)
        if lands:
            await self.land(instance)

    async def land(self, instance):
        self.pair.region.lifecycle.land_stops(instance)
        await self.pair.region.settled(instance.instance_id)

    async def start_peer(self):
        await self.pair.region.start_instance(self.pair.peer.instance_id)
        await self.pair.region.settled(self.pair.peer.instance_id)

    def count_stops(self):
        return len(self.pair.stops())


@pytest.fixture
def node(pair, monkeypatch):
    survivor = Survivor(pair)
    monkeypatch.setattr(cluster, "membership", lambda: survivor.members)
    pair.peer.launch_time -= timedelta(minutes=10)
    with survivor.connections:
        yield survivor


@pytest.fixture
def held(node):
    """The same with a hold. The node's host has failed, so no stop lands by itself."""
    node.hold = Hold("c", "first", node.since, frozenset({"app"}))
    node.pair.region.lifecycle.hold_stops(node.pair.peer)
    return node


# --- what a stop could destroy ---------------------------------------------------------------


@pytest.mark.parametrize(
    ("change", "ends"),
    [
        pytest.param(BACK, True, id="rejoined"),
        pytest.param({"ring": WHOLE}, False, id="only in the ring"),
        pytest.param({"history": PROBED}, True, id="rejoined, and left for maintenance"),
        pytest.param({"is_listed": False}, True, id="removed"),
        pytest.param({"device": {"pcmk_host_map": "a:i-1"}}, True, id="no longer mapped"),
        pytest.param({"flags": 'online="false" unclean="true"'}, False, id="being fenced"),
        pytest.param({"ring": replace(RING, quorate=False)}, False, id="with the majority"),
        pytest.param({"join": "pending"}, False, id="own CIB is old"),
        pytest.param({"has_dc": "false"}, False, id="no DC"),
        pytest.param({"fencer": 'status="102"'}, False, id="no history"),
    ],
)
async def test_late_stop_spares_a_node_that_may_be_back(node, change, ends):
    node.change(**change)
    assert (await node.play(), node.count_stops()) == (ends, 0)


@pytest.mark.parametrize("clock_error", [0, -3600, 3600])
async def test_next_boot_is_spared(node, clock_error):
    node.clock_error = clock_error
    node.pair.peer.launch_time += timedelta(minutes=9, seconds=30)
    assert (await node.play(), node.count_stops()) == (True, 0)


async def test_next_boot_is_spared_although_the_fencing_nodes_clock_is_ahead(node):
    node.noted += 3600
    node.pair.peer.launch_time += timedelta(minutes=9, seconds=30)
    assert (await node.play(), node.count_stops()) == (True, 0)


@pytest.mark.parametrize("later", [confirmation, event])
async def test_old_note_stops_no_node_that_a_later_fence_has_dealt_with(node, later):
    node.events += later(node.since + 50)
    assert (await node.play(), node.count_stops()) == (True, 0)


@pytest.mark.parametrize("read", [1, 2, 3])
async def test_node_that_returns_during_a_read_is_spared(node, read):
    node.after_reads(read, lambda: node.change(ring=WHOLE))
    await node.play()
    assert node.count_stops() == 0


async def test_stale_read_after_the_stop_does_not_end_the_next_boot(held):
    held.freeze_reads()
    await held.play()
    await held.land(held.pair.peer)
    await held.start_peer()
    await held.play()
    assert (held.count_stops(), held.pair.peer.state) == (1, State.RUNNING)


async def test_member_that_is_stopping_leaves_the_stop_to_another(node):
    await node.stop(node.pair.own, lands=False)
    assert (await node.play(), node.count_stops()) == (False, 0)


# --- the stop --------------------------------------------------------------------------------


async def test_member_sends_the_stop_that_the_fencing_node_has_not(node):
    assert await node.play()
    assert node.pair.stops() == [("ok", True)]


async def test_stop_that_is_under_way_is_not_repeated(node):
    await node.stop(node.pair.peer, lands=False)
    assert (await node.play(), node.count_stops()) == (True, 0)


async def test_stop_has_the_options_of_the_nodes_own_device(node):
    plug = node.pair.peer.instance_id
    node.device = {"pcmk_host_list": "c", "plug": plug, "skip_os_shutdown": "false"}
    assert await node.play()
    assert node.pair.stops() == [("ok", False)]


async def test_running_unit_takes_up_a_later_fence(node):
    node.pair.peer.launch_time += timedelta(minutes=9, seconds=10)
    node.change(flags='online="false" unclean="true"')
    assert not await node.play()
    node.change(flags='online="false"', noted=node.since + 50, events=event(node.since + 50))
    assert (await node.play(), node.count_stops()) == (True, 1)


async def test_refused_stop_is_repeated_but_not_at_every_read(node):
    node.pair.fault(action="StopInstances", code="UnauthorizedOperation", status=403)
    with pytest.raises(Ec2Error):
        await node.play()
    await asyncio.to_thread(node.aftermath.ask)
    assert node.count_stops() == 1
    node.pair.region.faults.clear()
    assert (await node.play(), node.count_stops()) == (True, 2)


# --- the hold --------------------------------------------------------------------------------


async def test_hold_lasts_until_the_stop_lands(held):
    assert not await held.play(5)
    assert (held.hold.token, held.pair.peer.state) == ("first", State.STOPPING)
    await held.land(held.pair.peer)
    await held.play(1)
    assert held.hold is None
    assert (await held.play(), held.count_stops()) == (True, 1)


@pytest.mark.parametrize("age", [0, 1, 86400])
async def test_response_confirms_a_stop_from_before_the_hold(held, age):
    await held.stop(held.pair.peer)
    at = datetime.fromtimestamp(held.since - age, UTC)
    held.pair.peer.transition_reason = f"User initiated ({at:%Y-%m-%d %H:%M:%S} GMT)"
    await held.play(1)
    assert (held.hold, held.count_stops()) == (None, 1)


async def test_stale_read_of_an_earlier_stop_is_no_proof(held):
    peer = held.pair.peer
    await held.stop(peer)
    peer.transition_reason = "User initiated (2026-01-01 00:00:00 GMT)"
    held.freeze_reads()
    await held.start_peer()
    held.pair.region.lifecycle.hold_stops(peer)
    await held.play()
    assert (held.hold.token, peer.state) == ("first", State.STOPPING)
    await held.land(peer)
    await held.play(1)
    assert held.hold is None


async def test_restart_that_was_quicker_than_the_poll_is_a_proof(held):
    await held.stop(held.pair.peer)
    await held.start_peer()
    held.pair.peer.launch_time -= timedelta(seconds=5)
    held.change(noted="", events="")  # as after a restart of the whole cluster
    await held.play(1)
    assert (held.hold, held.count_stops()) == (None, 0)


@pytest.mark.parametrize("wrong", ["fencing node", "this node", "both"])
async def test_wrong_clock_does_not_pass_the_fenced_boot_off_as_the_next(held, wrong):
    held.clock_error = {"fencing node": 0, "this node": 3600, "both": -3600}[wrong]
    held.events = event(held.since + held.clock_error)
    held.hold = held.hold._replace(since=held.since - 3600 * (wrong != "this node"))
    await held.play()
    assert held.hold is not None


@pytest.mark.parametrize("lands", [False, True])
async def test_termination_is_a_proof_once_it_is_complete(held, lands):
    held.is_listed = False  # removed with pcs
    held.pair.region.lifecycle.terminate(held.pair.peer)
    if lands:
        await held.land(held.pair.peer)
    await held.play()
    assert (held.hold is None, held.count_stops()) == (lands, 0)


@pytest.mark.parametrize("ports", ["c:i-0123456789abcdef0", "a:i-1"])
async def test_hold_of_an_unknown_instance_waits_for_a_confirmation(held, ports):
    held.device = {"pcmk_host_map": ports}
    assert not await held.play()
    assert held.hold is not None
    held.events += confirmation(held.since + 30)
    assert await held.play()
    assert held.hold is None


async def test_proof_releases_no_hold_that_was_renewed_during_the_read(held):
    await held.stop(held.pair.peer)
    held.after_reads(2, lambda: held.change(hold=held.hold._replace(token="second")))
    await held.play(1)
    assert held.hold.token == "second"


async def test_renewed_hold_needs_a_proof_of_its_own(held):
    peer = held.pair.peer
    await held.stop(peer)
    held.freeze_reads()
    await held.play(1)
    await held.start_peer()
    held.pair.region.lifecycle.hold_stops(peer)
    held.hold = Hold("c", "second", int(time.time()) + 1, frozenset({"app"}))
    await held.play()
    assert held.hold is not None


@pytest.mark.parametrize(
    ("events", "is_released"),
    [
        pytest.param(lambda at: event(at) + confirmation(at + 5), True, id="confirmed"),
        pytest.param(lambda at: confirmation(at) + event(at + 1), True, id="during the fence"),
        pytest.param(lambda at: confirmation(at - 1), False, id="before the hold"),
        pytest.param(lambda at: confirmation(at) + event(at + 40), False, id="of an earlier loss"),
        pytest.param(lambda at: confirmation(at + 5, target="d"), False, id="of another node"),
        pytest.param(lambda at: confirmation(at + 5, delegate="b"), False, id="fence --off"),
    ],
)
def test_only_a_confirmation_of_this_fence_releases_the_hold(held, events, is_released):
    held.events = events(held.since)
    held.aftermath.look()
    assert (held.hold is None) == is_released


@pytest.mark.parametrize(
    ("change", "is_released"),
    [
        pytest.param({}, True, id="probed"),
        pytest.param({"history": "", "dc_state": "S_IDLE"}, True, id="never to be probed"),
        pytest.param({"events": PENDING.format("d")}, True, id="requester is lost"),
        pytest.param({"history": ""}, False, id="not probed"),
        pytest.param({"history": PROBED.replace('"5"', '"-1"')}, False, id="being probed"),
        pytest.param({"events": PENDING.format("b")}, False, id="fence may yet succeed"),
        pytest.param({"events": "", "fencer": 'status="102"'}, False, id="no history"),
        pytest.param({"flags": 'online="true" pending="true"'}, False, id="pending"),
        pytest.param({"flags": 'online="true" unclean="true"'}, False, id="failed stop"),
        pytest.param({"ring": RING}, False, id="loss is not noticed yet"),
        pytest.param({"ring": RING, "flags": 'online="false"'}, False, id="marked as down"),
    ],
)
def test_rejoin_releases_the_hold_once_its_resources_are_known(held, change, is_released):
    held.change(**BACK | change)
    for _ in range(3):
        held.aftermath.look()
    assert (held.hold is None) == is_released


def test_rejoin_that_the_fences_result_undoes_releases_nothing(held):
    held.change(**BACK)
    held.aftermath.look()
    held.change(flags='online="false"', history="")
    held.aftermath.look()
    assert held.hold is not None


@pytest.mark.parametrize("pushed", [None, Hold("c", "older", 1, frozenset({"app"}))])
async def test_hold_that_pcs_has_reverted_is_written_back_until_the_proof(held, pushed):
    held.copy, held.hold = held.hold, pushed
    assert not await held.play()
    assert held.hold == held.copy
    await held.land(held.pair.peer)
    assert await held.play(4)
    assert (held.hold, held.copy) == (None, None)


async def test_reads_slow_down_while_nothing_changes(held):
    await held.play(2)
    pauses = []
    for seconds in (0, 1000, 86400):
        held.now += seconds
        pauses.append(await asyncio.to_thread(held.aftermath.ask))
    assert pauses == [2, 5, 30]


# --- the program -----------------------------------------------------------------------------


@pytest.fixture
def program(node, monkeypatch):
    """Return a function that runs the unit's command without pauses, and returns its status."""
    command, exits, over = late_stop_unit.command("c", node.since), [], threading.Event()

    def pause(_):
        if over.wait(0.02):
            threading.Event().wait()  # the real exit would have ended this thread

    monkeypatch.setattr(sys, "argv", command[command.index(late_stop_unit.PROGRAM) :])
    monkeypatch.setattr(late_stop, "HardenedRunner", lambda: node.run)
    monkeypatch.setattr(late_stop, "ExitStack", lambda: node.connections)
    monkeypatch.setattr(late_stop, "os", SimpleNamespace(_exit=exits.append, environ=os.environ))
    clock = SimpleNamespace(monotonic=time.monotonic, time=time.time, sleep=pause)
    monkeypatch.setattr(late_stop, "time", clock)

    async def run():
        with lenient_timeouts(node.pair.region):
            await asyncio.wait_for(asyncio.to_thread(late_stop.main), 30)
        over.set()
        return exits

    yield run
    over.set()


async def test_stop_is_repeated_after_the_fence_until_ec2_is_back(node, program):
    pair = node.pair
    pair.fault(action="DescribeInstances", code="UnauthorizedOperation", status=403)
    running = asyncio.create_task(program())
    await pair.reads(3)
    assert (running.done(), pair.peer.state) == (False, State.RUNNING)
    pair.region.faults.clear()
    assert await running == [0]
    await pair.region.settled(pair.peer.instance_id)
    assert (pair.peer.state, pair.stops()) == (State.STOPPED, [("ok", True)])


async def test_program_has_the_environment_of_pacemakers_unit(node, program, monkeypatch):
    monkeypatch.setenv("NO_PROXY", "")
    node.change(environment="NO_PROXY=*", **BACK)
    assert (await program(), os.environ["NO_PROXY"]) == ([0], "*")


async def test_confirmation_takes_effect_while_a_call_of_ec2_hangs(held, program, monkeypatch):
    answer = threading.Event()

    def hang(*_, **__):
        held.events += confirmation(held.since + 5)
        answer.wait()
        raise TimeoutError

    monkeypatch.setattr("muster_agent.ec2.Ec2.call", hang)
    try:
        assert (await program(), held.hold) == ([0], None)
    finally:
        answer.set()


async def test_defect_makes_systemd_restart_the_program(program, monkeypatch):
    monkeypatch.setattr("muster_agent.ec2.Ec2.call", lambda *_, **__: 1 / 0)
    assert await program() == [1]


def test_each_target_has_one_unit():
    def name(*fence):
        return re.search(r"--unit=(\S+)", " ".join(late_stop_unit.command(*fence)))[1]

    assert name("c", 1) == name("c", 2) != name("d", 1)
