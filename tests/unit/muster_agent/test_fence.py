"""fence_muster against the fake region, with the nodes' real policy."""

import asyncio
from xml.etree import ElementTree

import pytest

from fake_ec2.model import State
from muster_agent.fence import power
from muster_common.messages.cloud import aws
from muster_common.messages.cloud import fence_agent as messages


async def test_off_skips_the_shutdown_and_ends_when_the_instance_is_stopped(pair):
    assert await pair.run("status") == 0
    assert await pair.run("off") == 0
    assert (pair.peer.state, pair.own.state) == (State.STOPPED, State.RUNNING)
    assert pair.stops() == [("ok", True)]
    assert await pair.run("status") == 2
    assert await pair.run("off") == 0
    assert await pair.command("-o", "on", "--plug", pair.peer.instance_id) == 0
    assert pair.peer.state is State.RUNNING


async def test_a_type_that_refuses_the_flag_is_stopped_without_it(pair):
    pair.peer.instance_type = "m4.large"
    assert await pair.run("off") == 0
    assert pair.peer.state is State.STOPPED
    assert pair.stops()[:2] == [("OperationNotPermitted", True), ("ok", False)]


async def test_the_flag_can_be_turned_off(pair):
    assert await pair.run("off", skip_os_shutdown="false") == 0
    assert set(pair.stops()) == {("ok", False)}


@pytest.mark.parametrize(
    "fault",
    [
        {"hang": True},
        {"status": 503},
        {"code": "RequestLimitExceeded", "status": 503},
    ],
)
async def test_a_lost_stop_is_repeated_with_the_flag(pair, monkeypatch, fault):
    monkeypatch.setattr(power, "_STOP_ANSWER", 1.0)
    pair.fault(action="StopInstances", count=1, **fault)
    assert await pair.run("off", api_timeout=10) == 0
    assert pair.peer.state is State.STOPPED
    assert pair.stops()[-1] == ("ok", True)


async def test_a_stop_whose_answer_was_lost_still_ends_the_fence(pair):
    pair.fault(action="StopInstances", status=500, after=True)
    assert await pair.run("off") == 0
    assert pair.peer.state is State.STOPPED


async def test_a_stop_that_was_accepted_without_effect_is_repeated(pair, monkeypatch):
    stop = pair.region.lifecycle.stop
    ignored = [lambda *_, **__: None]
    monkeypatch.setattr(
        pair.region.lifecycle, "stop", lambda *a, **k: (ignored.pop() if ignored else stop)(*a, **k)
    )
    assert await pair.run("off") == 0
    assert (ignored, pair.peer.state) == ([], State.STOPPED)


async def test_terminated_is_off_and_needs_no_stop(pair):
    await pair.region.terminate_instance(pair.peer.instance_id)
    await pair.region.settled(pair.peer.instance_id)
    assert [await pair.run(action) for action in ("off", "reboot", "status", "on")] == [0, 0, 2, 1]
    assert pair.stops() == []


@pytest.mark.parametrize(
    ("state", "then"),
    [
        (State.STOPPING, State.STOPPED),
        (State.SHUTTING_DOWN, State.TERMINATED),
        (State.PENDING, State.RUNNING),
    ],
)
async def test_transitional_state_is_no_proof_and_is_awaited(pair, capsys, state, then):
    pair.peer.state = state
    assert await pair.run("status") == 0
    assert await pair.run("off", power_timeout=1) == 1
    assert messages.FENCE_STATE_NOT_REACHED.code in capsys.readouterr().err
    fencing = asyncio.create_task(pair.run("off"))
    await pair.reads(3)
    assert not fencing.done()
    pair.peer.state = then
    assert await fencing == 0
    assert pair.peer.state in {State.STOPPED, State.TERMINATED}


async def test_a_read_from_the_previous_stop_is_no_proof(pair, monkeypatch):
    await pair.restart_unseen(pair.peer)
    assert await pair.run("status") == 2
    monkeypatch.setattr(
        type(pair.region.lifecycle), "_power_off", lambda *_, **__: asyncio.sleep(0)
    )
    assert await pair.run("off", power_timeout=1) == 1
    assert pair.peer.state is State.STOPPING


async def test_reads_that_a_stop_has_contradicted_never_become_proof(pair, monkeypatch):
    stale = {pair.peer.instance_id: "stopped", pair.own.instance_id: "running"}
    monkeypatch.setattr(power.Instances, "states", lambda *_: stale)

    def then_denied(*_, **__):
        pair.fault(action="StopInstances", code="UnauthorizedOperation", status=403)

    monkeypatch.setattr(pair.region.lifecycle, "stop", then_denied)
    assert await pair.run("off") == 1
    assert pair.stops()[0] == ("ok", True)


async def test_stale_running_reads_do_not_delay_the_proof(pair, monkeypatch):
    stale = dict.fromkeys((pair.peer.instance_id, pair.own.instance_id), "running")
    monkeypatch.setattr(power.Instances, "states", lambda *_: stale)
    assert await pair.run("off") == 0
    assert pair.peer.state is State.STOPPED


FAILED_STOPS = {
    "throttled": {"code": "RequestLimitExceeded", "status": 503},
    "timed out": {"hang": True},
    "server error": {"status": 500},
    "wrong state": {"code": "IncorrectInstanceState", "status": 400},
    "denied": {"code": "UnauthorizedOperation", "status": 403},
    "protected": {"code": "OperationNotPermitted", "status": 400},
}


@pytest.mark.parametrize("fault", FAILED_STOPS.values(), ids=FAILED_STOPS)
async def test_a_stale_stopped_is_no_proof_while_stops_fail(pair, fault):
    await pair.restart_unseen(pair.peer)
    pair.fault(action="StopInstances", **fault)
    assert await pair.run("off", power_timeout=1) == 1
    assert pair.peer.state is State.RUNNING


async def test_a_read_that_shows_both_instances_stopped_is_no_proof(pair, capsys):
    await pair.restart_unseen(pair.peer, pair.own)
    assert await pair.run("off") == 1
    assert messages.FENCE_OWN_INSTANCE_DOWN.code in capsys.readouterr().err
    assert pair.stops() == []


async def test_a_stop_that_was_requested_during_the_fence_needs_no_right_to_stop(pair, monkeypatch):
    monkeypatch.setattr(power, "_REFUSED_FOR", 10.0)
    pair.fault(action="StopInstances", **FAILED_STOPS["denied"])
    fencing = asyncio.create_task(pair.run("off"))
    await pair.reads(2)
    await pair.region.stop_instance(pair.peer.instance_id, force=True)
    assert await fencing == 0


async def test_plug_that_contradicts_pacemakers_target_stops_nothing(pair, capsys):
    assert await pair.run("off", plug=pair.own.instance_id) == 1
    assert messages.FENCE_OPTION_WRONG.code in capsys.readouterr().err
    assert pair.stops() == []


@pytest.mark.parametrize("action", ["off", "reboot", "status", "on"])
async def test_an_unknown_instance_is_not_off(pair, capsys, action):
    assert await pair.run(action, port="i-0123456789abcdef0") == 1
    assert messages.FENCE_INSTANCE_UNKNOWN.code in capsys.readouterr().err


async def test_an_empty_answer_is_no_proof(pair):
    pair.fault(action="DescribeInstances", omit=frozenset({"*"}))
    assert await pair.run("off") == 1
    assert pair.stops() == []


@pytest.mark.parametrize("state", [State.STOPPING, State.SHUTTING_DOWN])
async def test_node_that_is_being_stopped_fences_no_peer(pair, capsys, state):
    pair.own.state = state
    assert await pair.run("off") == 1
    assert messages.FENCE_OWN_INSTANCE_DOWN.code in capsys.readouterr().err
    assert pair.stops() == []


async def test_its_own_state_is_read_again_before_a_stop_is_repeated(pair):
    def loses_the_race(call):
        if call.action == "StopInstances":
            pair.own.state = State.STOPPING

    pair.region.calls.listen(loses_the_race)
    pair.fault(action="StopInstances", code="RequestLimitExceeded", status=503, count=1)
    assert await pair.run("off") == 1
    assert (len(pair.stops()), pair.peer.state) == (1, State.RUNNING)


@pytest.mark.parametrize(
    ("fault", "message"),
    [
        ({"hang": True}, aws.UNREACHABLE),
        ({"status": 503}, aws.AWS_SERVICE_FAILED),
        ({"code": "UnauthorizedOperation", "status": 403}, aws.DENIED),
        ({"action": "StopInstances", "status": 503}, aws.AWS_SERVICE_FAILED),
        ({"action": "StopInstances", "code": "UnauthorizedOperation", "status": 403}, aws.DENIED),
        ({"service": "imds", "status": 503}, messages.FENCE_NO_METADATA),
    ],
)
async def test_without_ec2_it_fails_instead_of_waiting_for_the_stop(pair, capsys, fault, message):
    pair.fault(**fault)
    assert await pair.run("off", api_timeout=1, power_timeout=600) == 1
    assert message.code in capsys.readouterr().err
    assert pair.peer.state is State.RUNNING


async def test_stop_protection_fails_the_fence_with_ec2s_reason(pair, capsys):
    pair.peer.stop_disabled = True
    assert await pair.run("off") == 1
    assert "disableApiStop" in capsys.readouterr().err


async def test_a_reboot_succeeds_even_if_the_start_fails(pair):
    assert await pair.run("reboot") == 0
    assert (pair.peer.state, bool(pair.stops())) == (State.RUNNING, True)
    pair.fault(action="StartInstances", code="InsufficientInstanceCapacity", status=400)
    assert await pair.run("reboot") == 0
    assert pair.peer.state is State.STOPPED


async def test_list_and_monitor(pair, capsys):
    await pair.region.run_instances(1, tags={"muster:cluster": "other"})
    await pair.stop_peer()
    assert await pair.run("list-status", filter="tag:muster:cluster=web") == 0
    own, peer = pair.own.instance_id, pair.peer.instance_id
    assert capsys.readouterr().out.split() == [f"{own},,ON", f"{peer},,OFF"]
    assert await pair.run("list") == 0
    assert len(capsys.readouterr().out.split()) == 3
    assert await pair.run("monitor") == 0
    pair.fault(code="UnauthorizedOperation", status=403)
    assert await pair.run("monitor") == 1


@pytest.mark.parametrize(
    "arguments",
    [
        ("-o", "off"),
        ("-o", "off", "-n", "i-*"),
        ("-o", "explode"),
        ("-o", "status", "--no-such-option"),
        ("-o", "validate-all", "--power-timeout", "soon"),
        ("-o", "validate-all", "--api-timeout", "0"),
        ("-o", "validate-all", "--region", "example.org/"),
        ("-o", "validate-all", "--filter", "web"),
        ("-o", "validate-all", "--skip-os-shutdown", "maybe"),
    ],
)
async def test_wrong_options_fail_before_any_call(pair, capsys, arguments):
    assert await pair.command(*arguments) == 1
    assert messages.FENCE_OPTION_WRONG.code in capsys.readouterr().err
    assert pair.region.calls.list() == []


async def test_metadata_and_validation_need_no_network(pair, capsys):
    assert await pair.run("validate-all", port="node1") == 0
    assert await pair.run("metadata") == 0
    root = ElementTree.fromstring(capsys.readouterr().out)
    assert {"plug", "port", "region"} <= {each.get("name") for each in root.iter("parameter")}
    assert {"on", "off", "reboot", "monitor"} <= {each.get("name") for each in root.iter("action")}
    assert pair.region.calls.list() == []
