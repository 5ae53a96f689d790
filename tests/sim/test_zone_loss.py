"""Whole daemons, root's repairs and an Auto Scaling group, while a zone is lost and afterwards."""

import pytest

import by_commit
from muster_api.constants import PREFLIGHT_SECONDS
from muster_common.messages.cluster.repairs import SPARE_AWAITED
from muster_common.model.cloud import InstanceState
from muster_sim.bad_region import WAIT
from muster_sim.group import GroupRegion
from muster_sim.zone_days import BACK
from muster_sim.zoned_region import (
    ANSWER,
    FAIL,
    HANG,
    HELD,
    HIDDEN,
    REFUSED,
    ROOT_HANGS,
    SILENT,
    ZonedRegion,
)

pytestmark = pytest.mark.long

OUTAGE = 3 * WAIT  # seconds in which every timeout of a repair has passed
HOURS = 7200.0


class Region(GroupRegion, ZonedRegion):
    """Three zones, the fallback and a group."""


@pytest.fixture
def size():
    return 3


@pytest.fixture
def promotable():
    return True


@pytest.fixture
async def region(size, promotable):
    region = Region(3, size, promotable=promotable)
    await region.found()
    await region.must(60, region.is_settled, "the founders go into service")
    yield region
    await region.end()


async def lose_holder(region, **outage):
    """Lose the holder's zone and await the failover; return the former holder and its zone."""
    lost = region.holder()
    zone = region.zones[lost.instance_id]
    region.lose_zone(zone, **outage)
    await region.must(BACK, region.holder, "the service is back")
    return lost, zone


async def keeps_serving(region, seconds):
    holder = region.holder()
    assert not await region.within(seconds, lambda: region.holder() is not holder)


def is_untouched(region):
    """Return True if nothing was launched, condemned or removed."""
    is_healthy = all(one.is_healthy for one in region.group.instances.values())
    return is_healthy and len(region.nodes) == region.size and not region.repairs


DEAD = [(True, HELD, ANSWER), (True, HIDDEN, ANSWER)]
CUT_OFF = [(False, HELD, HANG), (False, REFUSED, FAIL)]
LATE = [(HELD, True, HOURS, False), (HELD, False, OUTAGE, True), (HIDDEN, True, OUTAGE, True)]


@pytest.mark.parametrize(("is_dead", "stops", "reads"), [*by_commit.choose(DEAD, 1), *CUT_OFF])
async def test_member_is_kept_and_returns_with_its_zone(region, is_dead, stops, reads):
    lost, zone = await lose_holder(region, is_dead=is_dead, stops=stops, reads=reads)
    await keeps_serving(region, OUTAGE)
    assert is_untouched(region)
    assert not region.says(SPARE_AWAITED)
    region.restore_zone(zone)
    region.land(lost)
    await region.must(180, region.is_settled, "it is back")
    assert is_untouched(region)
    assert {one for _, one in region.cluster.resets} <= {lost.instance_id}


@pytest.mark.parametrize(("stops", "is_dead", "later", "rejoins"), by_commit.choose(LATE, 1))
async def test_member_returns_after_a_stop_that_lands_late(region, stops, is_dead, later, rejoins):
    lost, zone = await lose_holder(region, stops=stops, is_dead=is_dead)
    await region.within(60)
    region.restore_zone(zone)
    await keeps_serving(region, later)
    assert (lost.host in region.cluster.partition_of(region.holder().host)) == rejoins
    region.land(lost)
    await region.within(2)
    await region.must(180, region.is_settled, "it is back")
    assert lost.instance_id in region.started_at
    assert is_untouched(region)


async def test_time_to_replace_a_member_counts_from_its_stop(region):
    """Capacity is short when a zone returns, and a spare is waiting."""
    lost, zone = await lose_holder(region)
    region.add()
    await keeps_serving(region, OUTAGE)
    region.no_capacity.add(lost.instance_id)
    region.restore_zone(zone)
    region.land(lost)
    await region.within(WAIT - 30)
    assert not region.removed


async def test_stopped_member_is_replaced_once_in_another_zone(region):
    lost = region.holder()
    region.crash(lost, down=None)
    await region.must(30, lambda: lost.state is InstanceState.STOPPED, "it is fenced")
    region.lose_zone(region.zones[lost.instance_id])
    await region.must(OUTAGE, lambda: lost.terminated and region.is_settled(), "it is replaced")
    await keeps_serving(region, OUTAGE)
    assert len(region.nodes) == region.size + 1
    assert not region.cluster.resets


async def test_roll_waits_for_the_zone(region):
    await lose_holder(region)
    region.group.roll()
    await keeps_serving(region, OUTAGE)
    assert (len(region.nodes), region.group.terminated) == (region.size + 1, [])


async def test_reads_that_hang_leave_the_helper_free(region):
    await lose_holder(region, stops=SILENT, reads=HANG)
    await region.within(120)
    before = region.root_hung_for
    await keeps_serving(region, OUTAGE)
    assert region.root_hung_for - before <= 2 * ROOT_HANGS


async def examined(node):
    found = await node.engine.preflight()
    return found, {one.zone: (one.survives, [gap.need for gap in one.gaps]) for one in found.zones}


@pytest.mark.parametrize("promotable", [False])
async def test_doctor_gives_each_zone_its_verdict(region):
    first, second, _ = region.nodes
    found, verdicts = await examined(first)
    assert verdicts == dict.fromkeys("abc", ("yes", []))
    assert found.failed_host.fails_over == "yes"

    region.cluster.unarmed.add(second.instance_id)
    await region.within(10)
    found, verdicts = await examined(first)
    assert verdicts == {"a": ("yes", []), "b": ("no", ["fallback"]), "c": ("yes", [])}
    assert [one.outcome for one in found.checks if one.check == "zone-loss"] == ["warning"]
    assert found.failed_host.code == "host-loss-unarmed"

    region.cluster.unarmed.clear()
    region.lose_zone("c", stops=SILENT, reads=HANG)
    await region.within(60)
    found, verdicts = await examined(first)
    assert (verdicts["a"], verdicts["b"]) == (("no", ["votes"]),) * 2
    assert found.seconds < PREFLIGHT_SECONDS
    failed = [one for one in found.checks if (one.check, one.outcome) == ("permissions", "error")]
    assert len(failed) == 2  # the stop and the start of the lost member


@pytest.mark.parametrize("size", [5])
@pytest.mark.parametrize("reads", [FAIL, HANG])
async def test_terminated_member_is_removed_while_reads_about_a_zone_fail(region, reads):
    """The lost member made the dry runs for all, and the others' daemons have restarted since."""
    first, *others = region.nodes
    for node in others:  # it is alone in its zone
        region.zones[node.instance_id] = "bc"[node.number % 2]
    region.lose_zone(region.zones[first.instance_id], stops=SILENT, reads=reads)
    await region.within(60)
    for node in others:
        node.kill()
        node.boot()
    await region.within(400)
    region.terminate(others[-1])
    await region.must(120, lambda: len(others[0].host.disk.members) == 4, "it is removed")
