"""Every member reports within two minutes that a change in AWS would make a failover fail."""

import asyncio
from dataclasses import replace
from functools import partial

import pytest

from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cluster.aws_changes import ADDRESS_CANNOT_MOVE, DISK_CANNOT_MOVE
from muster_common.messages.cluster.running import FENCING_RIGHT_LOST
from muster_common.messages.message import Problem
from muster_sim.members import whole
from muster_spec.spec.sections.addresses import DnsName
from muster_spec.spec.sections.shared_disks import NewVolume, SharedDisk

DUE, CLEARED = 120.0, 45.0


async def settled(boot, size, **spec):
    """Return a cluster whose members have all just begun a period: the worst moment."""
    region = boot(1, size, **spec)
    await whole(region)
    await asyncio.sleep(20.0)
    return region


def errors(region, message=FENCING_RIGHT_LOST):
    """Return the error's text on each running member, "" where it is missing."""
    return [
        " ".join(one.what for one in node.status.findings if one.code == message.code)
        for node in region.nodes
        if node.engine is not None
    ]


def untag(region, node, is_broken):
    (region.estate.untagged.add if is_broken else region.estate.untagged.discard)(node.instance_id)
    node.becomes(tagged=not is_broken)
    return "muster:cluster"


def protect(region, node, is_broken):
    region.estate.protected = {node.instance_id} if is_broken else set()
    return node.instance_id


def deny(region, _node, is_broken):
    region.estate.denied = {"ec2:StopInstances"} if is_broken else set()
    return "ec2:StopInstances"


def detach_profile(_region, node, is_broken):
    node.profile = "" if is_broken else type(node).profile
    node.becomes()
    return node.instance_id


@pytest.mark.parametrize(
    ("change", "size", "lost"), [(untag, 3, 1), (protect, 2, 1), (detach_profile, 2, 0)]
)
async def test_change_is_an_error_on_every_member_until_it_is_undone(boot, change, size, lost):
    region = await settled(boot, size)
    named = change(region, region.nodes[1], True)
    assert await region.until(lambda: all(named in text for text in errors(region)), DUE)
    assert {len(node.status.fencing.proved) for node in region.nodes} == {size - lost}
    change(region, region.nodes[1], False)
    assert await region.until(lambda: not any(errors(region)), CLEARED)
    assert {len(node.status.fencing.proved) for node in region.nodes} == {size}


async def test_others_take_the_share_of_a_stopped_musterd(boot):
    region = await settled(boot, 3)
    region.nodes[0].kill()
    deny(region, None, True)
    assert await region.until(lambda: all(errors(region)), DUE)
    assert not region.nodes[1].status.fencing.proved


async def test_member_with_another_profile_tests_its_own_rights(boot):
    region = await settled(boot, 3)
    node = region.nodes[2]

    async def refuse(action, *_, **__):
        raise CloudError(CloudErrorKind.REFUSED, Problem("made-up", action))

    node.profile, node.rehearse = "arn:aws:iam::123456789012:instance-profile/other", refuse
    node.becomes()
    assert await region.until(lambda: all(errors(region)), DUE)


async def test_outage_neither_raises_nor_clears_the_error(boot):
    region = await settled(boot, 2)

    async def fail(*_, **__):
        raise CloudError(CloudErrorKind.UNREACHABLE, Problem("made-up", "no response"))

    for node in region.nodes:
        node.attributes = fail
    assert not await region.until(lambda: any(errors(region)), DUE)
    deny(region, None, True)
    assert await region.until(lambda: all(errors(region)), DUE)
    for node in region.nodes:
        node.rehearse = fail
    assert not await region.until(lambda: not all(errors(region)), CLEARED)


async def test_members_make_less_than_one_call_a_minute(boot):
    region, calls = await settled(boot, 3), []

    def count(name, call, *arguments):
        calls.append(name)
        return call(*arguments)

    for node in region.nodes:
        for name in ("rehearse", "attributes", "described"):
            setattr(node, name, partial(count, name, getattr(node, name)))
    await asyncio.sleep(DUE)
    assert sorted(calls) == [*["attributes"] * 3, "described", "rehearse"]


async def test_volume_that_cannot_be_attached_again_is_an_error(boot):
    region = await settled(boot, 2, shared_disk=(SharedDisk(name="d", create=NewVolume(4, 100)),))
    [volume], kept = region.estate.made.values(), region.nodes[0].instance_id
    region.estate.denied = {"AttachVolume"}
    region.estate.put(replace(volume, attachments={kept: "attached"}))
    assert await region.until(lambda: all(errors(region, DISK_CANNOT_MOVE)), DUE)
    region.estate.denied = set()
    assert await region.until(lambda: not any(errors(region, DISK_CANNOT_MOVE)), CLEARED)


async def test_one_member_probes_a_dns_name_once_in_ten_minutes(boot):
    region, calls = boot(1, 2, address=(DnsName("dns", "db.example.com", "Z1"),)), []
    region.cluster.wanted += ("dns-db.example.com",)
    await whole(region)
    probe = region.estate.probe_change
    region.estate.probe_change = lambda name: calls.append(name) or probe(name)
    await asyncio.sleep(1100.0)
    assert len(calls) == 1
    region.estate.denied = {"ChangeResourceRecordSets"}
    assert await region.until(lambda: all(errors(region, ADDRESS_CANNOT_MOVE)), DUE)
    region.estate.denied = set()
    assert await region.until(lambda: not any(errors(region, ADDRESS_CANNOT_MOVE)), CLEARED)
