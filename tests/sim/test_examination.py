"""Diagnostics on whole daemons: mutual checks between peers, and the report of a stuck founding."""

import asyncio
from collections.abc import Mapping
from dataclasses import replace

import pytest

from muster_api.models import Preflight
from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cloud.aws import VOLUME_KEY_UNPROVEN
from muster_common.messages.host import PACKAGE_MISSING
from muster_common.messages.message import Problem
from muster_common.messages.peers import PORT_BLOCKED
from muster_common.model.steps import Verb
from muster_sim.members import whole
from muster_sim.stage import Simulate
from muster_sim.world import SimNode, SimRegion
from musterd.actions.observe import PREFLIGHT_AFTER, PREFLIGHT_EVERY
from surroundings import Surroundings


@pytest.fixture
async def region(boot: Simulate) -> SimRegion:
    """Three nodes, the first one way deaf to the second."""
    region = boot(1)
    first, second, _ = region.nodes
    region.faults.cut = {(second.instance_id, first.instance_id)}
    return region


async def examined(node: SimNode) -> Preflight:
    assert node.engine is not None
    return await node.engine.preflight()


def errors(found: Preflight, check: str) -> list[str]:
    return [c.what for c in found.checks if (c.check, c.outcome) == (check, "error")]


def blocked(protocol: str, port: int, source: str, target: SimNode) -> str:
    name = target.host.name
    return PORT_BLOCKED(protocol=protocol, port=port, source=source, target=name).sentence


async def test_each_direction_is_reported_by_the_node_that_can_try_it(region: SimRegion) -> None:
    await asyncio.sleep(10.0)
    first, second, third = region.nodes
    # The second cannot ask the first which of its datagrams arrived.
    assert errors(await examined(second), "ports") == [
        blocked("TCP", port, second.host.name, first) for port in (2224, 7224)
    ]
    # The first has never heard the second, so it does not know its name.
    assert errors(await examined(first), "ports") == [
        blocked(protocol, port, second.instance_id, first)
        for protocol, port in (("TCP", 2224), ("TCP", 7224), ("UDP", 5405))
    ]
    assert errors(await examined(third), "ports") == []


async def test_a_peer_that_answers_slowly_is_not_behind_a_shut_port(region: SimRegion) -> None:
    """On a busy machine the peer begins to send datagrams seconds after it was asked to."""
    await asyncio.sleep(10.0)
    region.faults.cut, region.faults.latency = set(), (4.0, 4.0)
    assert errors(await examined(region.nodes[2]), "ports") == []


async def test_a_newcomer_calls_no_port_shut_that_corosync_has(boot: Simulate) -> None:
    """The members neither listen on it nor send from it for the examination."""
    region = boot(1)
    newcomer = region.launch(2000.0)
    newcomer.boot()
    waits = ["founding"] * 3 + ["waiting"]
    assert await region.until(lambda: region.phases() == waits, 300.0)
    assert errors(await examined(newcomer), "ports") == []


async def test_the_one_peer_that_cannot_be_fenced_is_named(region: SimRegion) -> None:
    """EC2 refuses a request for several instances if one of them is denied."""
    await asyncio.sleep(10.0)
    first, second, third = region.nodes
    region.estate.untagged = {second.instance_id}
    found = errors(await examined(third), "permissions")
    assert [second.instance_id in each for each in found] == [True]
    assert first.instance_id not in found[0]


async def test_a_role_that_cannot_read_status_checks_gets_a_warning(region: SimRegion) -> None:
    await asyncio.sleep(10.0)
    action = "ec2:DescribeInstanceStatus"
    region.estate.denied.add(action)
    found = await examined(region.nodes[2])
    assert [one.outcome for one in found.checks if action in one.what] == ["warning"]


async def test_a_key_that_volumes_need_is_unproven_until_a_real_fence(
    boot: Simulate, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A dry run of StartInstances does not try it."""

    async def keys(_: object, instances: tuple[str, ...]) -> Mapping[str, str]:
        return dict.fromkeys(instances, "arn:aws:kms:eu-west-1:123456789012:key/1")

    monkeypatch.setattr(Surroundings, "volume_keys", keys)
    region = boot(1)
    await asyncio.sleep(60.0)
    found = (await examined(region.nodes[0])).checks
    told = [each for each in found if each.code == VOLUME_KEY_UNPROVEN.code]
    assert [each.outcome for each in told] == ["unproven"] * len(region.nodes)


async def test_preflight_sees_recent_package_changes(region: SimRegion) -> None:
    """It does not wait for the daemon's next survey."""
    await asyncio.sleep(10.0)
    third = region.nodes[2]
    pcs = PACKAGE_MISSING(what="pcs", command="apt install pcs")
    third.host.lacks = (pcs,)
    assert errors(await examined(third), "software") == [pcs.sentence]
    third.host.lacks = ()
    assert errors(await examined(third), "software") == []


async def test_a_founding_that_is_stuck_shows_why_by_itself(region: SimRegion) -> None:
    second = region.nodes[1]
    await asyncio.sleep(PREFLIGHT_AFTER / 2)
    assert second.status is not None
    assert PORT_BLOCKED.code not in {f.code for f in second.status.findings}
    await asyncio.sleep(PREFLIGHT_AFTER + 20.0)
    assert PORT_BLOCKED.code in {f.code for f in second.status.findings}
    region.faults.cut = set()
    await asyncio.sleep(PREFLIGHT_EVERY + 60.0)
    assert region.phases() == ["formed"] * 3
    assert second.status.findings == ()


async def test_doctor_does_not_hang_when_peers_are_silent(region: SimRegion) -> None:
    await asyncio.sleep(10.0)
    first = region.nodes[0]
    silent = CloudError(
        CloudErrorKind.UNREACHABLE, Problem("made-up", "no response to ec2:X", fix="an endpoint")
    )
    region.ec2.errors[first.instance_id] = silent
    region.faults.lose = 1.0
    began = first.monotonic()
    found = await examined(first)
    assert first.monotonic() - began < 20.0
    assert errors(found, "endpoints") == ["no response to ec2:X"]


async def test_concurrent_requests_share_one_examination(region: SimRegion) -> None:
    await asyncio.sleep(10.0)
    first = region.nodes[0]
    before = first.counts.reads
    await asyncio.gather(*(examined(first) for _ in range(5)))
    assert first.counts.reads - before <= 2


@pytest.mark.parametrize("earlier", [1, 3])
async def test_an_answer_is_never_older_than_its_question(region: SimRegion, earlier: int) -> None:
    """The administrator opens a port and asks again, while other looks are under way."""
    await asyncio.sleep(10.0)
    second = region.nodes[1]
    async with asyncio.TaskGroup() as others:
        for _ in range(earlier):
            others.create_task(examined(second))
            await asyncio.sleep(0.5)
        region.faults.cut = set()
        assert errors(await examined(second), "ports") == []


async def test_a_waiting_founder_reads_ec2_every_ten_seconds_its_checks_included(
    simulate: Simulate,
) -> None:
    waiting = simulate(1, 2).nodes[0]
    waiting.boot()
    await asyncio.sleep(300.0)
    assert waiting.counts.reads <= 30


async def test_a_plan_is_never_older_than_its_question(boot: Simulate) -> None:
    """Somebody changes the cluster with pcs and asks, while another comparison is under way."""
    region = boot(1)
    await whole(region)
    node = region.nodes[0]
    assert node.engine is not None
    node.host.durations = {**node.host.durations, Verb.COMPARE: 10.0}
    earlier = asyncio.create_task(node.engine.plan())
    await asyncio.sleep(5.0)
    asked = node.monotonic()
    await asyncio.gather(earlier, *(node.engine.plan() for _ in range(5)))
    assert node.monotonic() - asked == pytest.approx(5.0 + 10.0, abs=1.0)


@pytest.mark.parametrize(
    ("seconds", "code"), [(0.5, "differs"), (3.0, "differs"), (5.5, "differs"), (40.0, "unknown")]
)
async def test_a_slow_survey_does_not_hide_an_edited_corosync_conf(boot, seconds, code):
    region = boot(1)
    await whole(region)
    node, slow, _ = region.nodes

    async def survey(params, plain=slow.host.survey):
        await asyncio.sleep(seconds)
        return replace(await plain(params), corosync_digest="edited")

    slow.host.survey = survey
    codes = [check.code for check in (await examined(node)).checks]
    assert [one for one in codes if one.startswith("corosync-conf-")] == [f"corosync-conf-{code}"]
