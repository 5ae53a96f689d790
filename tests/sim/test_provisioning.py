"""EC2 resources are created once, however nodes are killed, and disks only where that is safe."""

import asyncio
from dataclasses import replace
from ipaddress import IPv4Address

import pytest

from muster_common.messages.cloud.aws import STOP_PROTECTED
from muster_common.messages.cluster.running import EC2_RESOURCE_AMBIGUOUS
from muster_common.messages.phases import DISK_NOT_IN_KERNEL, ELASTIC_IP_AWAITED
from muster_common.messages.tables.shared_disks import (
    VOLUME_ATTACHED_ELSEWHERE,
    VOLUME_WITHOUT_MULTI_ATTACH,
)
from muster_common.model.cloud import Volume
from muster_sim.stage import Simulate
from muster_sim.world import SimNode, SimRegion
from muster_spec.spec.sections.addresses import ALLOCATE, Address, DnsName
from muster_spec.spec.sections.fencing import Fencing, Proof
from muster_spec.spec.sections.shared_disks import NewVolume, SharedDisk

LONG = 300.0  # virtual seconds
FLOATING = "10.0.0.100"
VOLUME = "vol-0123456789abcdef0"
SOUND = Volume(VOLUME, "io2", "eu-west-1a", "available", True)


def shows_elastic(node: SimNode) -> str:
    """The elastic address in a node's status."""
    addresses = node.status.addresses if node.status is not None else ()
    return addresses[0].elastic_ip if addresses else ""


def reasons(region: SimRegion) -> str:
    return "\n".join(node.status.reason for node in region.nodes if node.status is not None)


ALLOCATED = {"address": (Address(IPv4Address(FLOATING), elastic_ip=ALLOCATE),)}
OWN_TAGS = {"muster:cluster": "web", "muster:address": FLOATING}


@pytest.mark.parametrize("seed", range(4))
async def test_one_elastic_ip_is_allocated_and_every_node_finds_it(
    seed: int, boot: Simulate
) -> None:
    region = boot(seed, **ALLOCATED)
    region.estate.lag = 1.5
    known = lambda: all(shows_elastic(node) for node in region.nodes)  # noqa: E731
    assert await region.until(known, LONG)
    [(public, tags, _)] = region.estate.allocations.values()
    assert tags == OWN_TAGS
    assert {shows_elastic(node) for node in region.nodes} == {public}


@pytest.mark.parametrize("seed", range(6))
async def test_allocation_of_a_killed_conductor_is_reused(seed: int, boot: Simulate) -> None:
    region = boot(seed, **ALLOCATED)
    region.estate.lag = 1.5
    assert await region.until(lambda: bool(region.estate.allocations), LONG)
    conductor = next(node for node in region.nodes if node.status and node.status.self.conductor)
    conductor.kill()
    await asyncio.sleep(20.0)
    conductor.boot()
    known = lambda: all(shows_elastic(node) for node in region.nodes)  # noqa: E731
    assert await region.until(known, LONG)
    assert len(region.estate.allocations) == 1


async def test_existing_tagged_elastic_ip_is_reused(boot: Simulate) -> None:
    region = boot(1, **ALLOCATED)
    region.estate.allocations["eipalloc-7"] = ("203.0.113.77", OWN_TAGS, 0.0)
    known = lambda: shows_elastic(region.nodes[2]) == "203.0.113.77"  # noqa: E731
    assert await region.until(known, LONG)
    assert list(region.estate.allocations) == ["eipalloc-7"]


NAMED = {"address": (DnsName("dns", "db.example.com", "Z123"),)}


@pytest.mark.parametrize("seed", range(4))
async def test_a_dns_name_has_a_record_before_pacemaker_moves_it(seed: int, boot: Simulate) -> None:
    """Without one the agent's probe says on every node that the name is there."""
    region = boot(seed, **NAMED)
    region.cluster.wanted += ("dns-db.example.com",)
    assert await region.until(lambda: bool(region.cluster.configured_at), LONG)
    [first] = region.estate.records["db.example.com"]
    assert first not in {"", *(node.address for node in region.nodes)}  # no probe finds it running
    assert await region.until(lambda: formed(region), LONG)


async def test_deleted_dns_record_is_recreated(boot: Simulate) -> None:
    region = boot(1, **NAMED)
    region.cluster.wanted += ("dns-db.example.com",)
    assert await region.until(lambda: formed(region), LONG)
    region.estate.records.clear()
    assert await region.until(lambda: bool(region.estate.records), LONG)
    [name] = region.nodes[0].status.names if region.nodes[0].status is not None else ()
    [home] = [node.address for node in region.nodes if node.host.name == name.node]
    assert region.estate.records == {"db.example.com": [home]}


async def test_a_founding_waits_for_a_zone_that_it_may_read(boot: Simulate) -> None:
    region = boot(1, **NAMED)
    region.cluster.wanted += ("dns-db.example.com",)
    region.estate.denied = {"ListResourceRecordSets"}
    assert not await region.until(lambda: "founding" in region.phases(), 60.0)
    assert "may not call" in reasons(region)
    region.estate.denied = set()
    assert await region.until(lambda: formed(region), LONG)


async def test_duplicate_tagged_resources_need_an_operator(boot: Simulate) -> None:
    region = boot(1, **ALLOCATED)
    for number in (7, 8):
        address = f"203.0.113.{number}"
        region.estate.allocations[f"eipalloc-{number}"] = (address, OWN_TAGS, 0.0)
    several = EC2_RESOURCE_AMBIGUOUS(
        what=f"Elastic IP for {FLOATING}", found="203.0.113.7, 203.0.113.8"
    )
    assert await region.until(lambda: several.sentence in reasons(region), LONG)
    assert len(region.estate.allocations) == 2


async def test_refused_allocation_is_reported_and_retried(boot: Simulate) -> None:
    region = boot(1, **ALLOCATED)
    region.estate.denied = {"AllocateAddress"}
    waiting = ELASTIC_IP_AWAITED(address=FLOATING).sentence
    refused = f"{waiting}; the role may not call ec2:AllocateAddress"
    assert await region.until(lambda: refused in reasons(region), LONG)
    region.estate.denied = set()
    assert await region.until(lambda: bool(region.estate.allocations), LONG)


# --- shared disks -----------------------------------------------------------------------------

GIVEN = {"shared_disk": (SharedDisk(VOLUME, name="data"),)}
WANTED = {"shared_disk": (SharedDisk(name="data", create=NewVolume(size=10, iops=100)),)}


def formed(region: SimRegion) -> bool:
    return region.phases() == ["formed"] * 3


def attached(region: SimRegion) -> set[str]:
    return {each for volume in region.estate.made.values() for each in volume.attachments}


def strange(region: SimRegion) -> Volume:
    """Attach the volume to a stranger as well; return it as it was."""
    volume = region.estate.made[VOLUME]
    region.estate.put(replace(volume, attachments={**volume.attachments, "i-x": "attached"}))
    return volume


def proved_by(node: SimNode) -> set[str]:
    """The names of those of whom a node knows that they can be fenced."""
    proved = node.engine.status().fencing.proved if node.engine is not None else ()
    return {proof.node for proof in proved}


@pytest.mark.parametrize("seed", range(4))
async def test_a_volume_is_made_once_and_attached_to_every_node_by_itself(
    seed: int, boot: Simulate
) -> None:
    region = boot(seed, **WANTED)

    def never_unproven() -> bool:
        for node in region.nodes:
            proved = node.engine.status().fencing.proved if node.engine is not None else ()
            assert proved or node.instance_id not in attached(region)
        return formed(region)

    assert await region.until(never_unproven, LONG)
    assert len(region.estate.made) == 1
    assert attached(region) == {node.instance_id for node in region.nodes}


async def test_volume_above_the_roles_size_limit_is_reported_in_advance(
    boot: Simulate,
) -> None:
    small = SharedDisk(name="small", create=NewVolume(size=10, iops=5000))
    large = SharedDisk(name="large", create=NewVolume(size=2048, iops=100))
    region = boot(1, shared_disk=(large, small))
    region.estate.denied, region.estate.largest = {"CreateVolume"}, 1024
    await asyncio.sleep(30.0)
    engine = region.nodes[0].engine
    assert engine is not None
    found = [check.what for check in (await engine.preflight()).checks if check.outcome == "error"]
    assert [what for what in found if "ec2:CreateVolume" in what]


@pytest.mark.parametrize("seed", range(4))
async def test_volume_of_a_killed_conductor_is_reused(seed: int, boot: Simulate) -> None:
    region = boot(seed, **WANTED)
    assert await region.until(lambda: bool(region.estate.made), LONG)
    killed = next(node for node in region.nodes if node.status and node.status.self.conductor)
    killed.kill()
    await asyncio.sleep(15.0)
    killed.boot()
    assert await region.until(lambda: formed(region), LONG)
    assert len(region.estate.made) == 1


async def test_failed_founder_does_not_block_the_others_disks(boot: Simulate) -> None:
    region = boot(1, **WANTED)
    await region.await_moment("decided")
    down = next(node for node in region.nodes if not (node.status and node.status.self.conductor))
    down.crash()
    others = [node for node in region.nodes if node is not down]

    def both() -> bool:
        return [node.status.phase for node in others if node.status] == ["formed"] * 2

    assert await region.until(both, LONG)
    assert attached(region) == {node.instance_id for node in others}


@pytest.mark.parametrize("seed", range(4))
async def test_joining_node_starts_only_with_disks_attached_and_fencing_proven(
    seed: int, boot: Simulate
) -> None:
    region = boot(seed, **WANTED)
    assert await region.until(lambda: formed(region), LONG)
    founders = list(region.nodes)
    newcomer = region.launch(2000.0)
    newcomer.boot()

    def never_too_early() -> bool:
        has = newcomer.instance_id in attached(region)
        assert has or newcomer.host.started_at is None
        if has and newcomer.host.started_at is None:
            assert all(newcomer.host.name in proved_by(node) for node in founders)
        return newcomer.status is not None and newcomer.status.phase == "formed"

    assert await region.until(never_too_early, LONG)
    assert newcomer.instance_id in attached(region)


async def test_node_that_cannot_attach_the_disks_is_not_admitted(boot: Simulate) -> None:
    region = boot(1, **GIVEN)
    region.estate.put(SOUND)
    assert await region.until(lambda: formed(region), LONG)
    volume = strange(region)
    newcomer = region.launch(2000.0)
    newcomer.boot()

    def told_why() -> bool:
        status = newcomer.status
        return status is not None and status.phase == "joining" and "i-x" in status.reason

    assert await region.until(told_why, LONG)
    await asyncio.sleep(60.0)
    assert all(len(node.host.disk.members) == 3 for node in region.nodes[:3])
    region.estate.put(volume)
    assert await region.until(lambda: region.phases() == ["formed"] * 4, LONG)


async def test_unsafe_volume_blocks_the_founding_until_corrected(boot: Simulate) -> None:
    region = boot(1, **GIVEN)
    region.estate.put(replace(SOUND, multi_attach=False))
    assert await region.until(lambda: "without Multi-Attach" in reasons(region), LONG)
    await asyncio.sleep(60.0)
    engine = region.nodes[0].engine
    assert engine is not None
    examined = await engine.preflight()
    assert VOLUME_WITHOUT_MULTI_ATTACH.code in {check.code for check in examined.checks}
    assert not region.foundings.decided
    assert attached(region) == set()
    region.estate.put(SOUND)
    assert await region.until(lambda: formed(region), LONG)


async def test_unfenceable_founder_blocks_the_founding_until_corrected(
    boot: Simulate,
) -> None:
    region = boot(2)
    protected = region.nodes[1].instance_id
    region.estate.protected.add(protected)
    told = STOP_PROTECTED(instance=protected).what
    everywhere = lambda: reasons(region).count(told) == len(region.nodes)  # noqa: E731
    assert await region.until(everywhere, 60.0)
    await asyncio.sleep(60.0)
    assert set(region.phases()) == {"waiting"}
    region.estate.protected.clear()
    assert await region.until(lambda: formed(region), LONG)


async def test_unfenceable_node_joins_once_corrected(boot: Simulate) -> None:
    region = boot(3)
    assert await region.until(lambda: formed(region), LONG)
    newcomer = region.launch(2000.0)
    region.estate.protected.add(newcomer.instance_id)
    newcomer.boot()
    told = STOP_PROTECTED(instance=newcomer.instance_id).what
    assert await region.until(lambda: told in reasons(region), LONG)
    region.estate.protected.clear()
    assert await region.until(lambda: region.phases() == ["formed"] * 4, LONG)


async def test_joining_node_reports_a_member_with_new_stop_protection(boot: Simulate) -> None:
    region = boot(4)
    assert await region.until(lambda: formed(region), LONG)
    protected = region.nodes[1].instance_id
    region.estate.protected.add(protected)
    newcomer = region.launch(2000.0)
    newcomer.boot()
    told = STOP_PROTECTED(instance=protected).what
    assert await region.until(lambda: told in reasons(region), LONG)
    region.estate.protected.clear()
    assert await region.until(lambda: region.phases() == ["formed"] * 4, LONG)


async def test_a_disk_with_another_serial_is_never_taken_for_the_volume(boot: Simulate) -> None:
    region = boot(1, **GIVEN)
    region.estate.put(SOUND)
    region.estate.odd = {VOLUME}
    hidden = [
        DISK_NOT_IN_KERNEL(volume=VOLUME, node=node.host.name, serial=VOLUME.replace("-", ""))
        for node in region.nodes
    ]
    assert await region.until(lambda: any(one.sentence in reasons(region) for one in hidden), LONG)
    await asyncio.sleep(60.0)
    assert "formed" not in region.phases()


async def test_foreign_instance_on_the_shared_disk_is_a_finding(boot: Simulate) -> None:
    region = boot(1, **GIVEN, fencing=Fencing(prove=Proof.PERMISSIONS))
    region.estate.put(SOUND)
    assert await region.until(lambda: formed(region), LONG)
    strange(region)

    def found() -> bool:
        status = region.nodes[1].status
        codes = {f.code for f in status.findings} if status is not None else set()
        return VOLUME_ATTACHED_ELSEWHERE.code in codes

    assert await region.until(found, LONG)
