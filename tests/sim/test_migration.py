"""A cluster with an earlier CIB is migrated by its conductor, and stays formed and proven."""

import asyncio

from muster_common.messages.migration import MIGRATION_PENDING
from muster_common.model.migration import LEVEL
from muster_common.model.steps import Verb
from muster_sim.members import whole


def waiting(region):
    findings = (each for node in region.nodes for each in node.status.findings)
    return [each.severity for each in findings if each.code == MIGRATION_PENDING.code]


def count(region, verb):
    return [node.host.verbs.count(verb) for node in region.nodes]


async def test_conductor_migrates_once_the_last_member_is_upgraded(boot):
    region = boot(1, 3)
    cluster = region.nodes[0].host.cluster
    cluster.mark, cluster.unupgraded = 4, {region.nodes[2].host.name}
    await whole(region)
    await asyncio.sleep(100)
    assert (waiting(region), cluster.mark) == (["warning"], 4)
    assert sorted(map(bool, count(region, Verb.MIGRATE))) == [False, False, True]
    probes = count(region, Verb.PROBE_FENCING)

    cluster.unupgraded.clear()
    await asyncio.sleep(40)
    assert (waiting(region), cluster.mark) == ([], LEVEL)
    asked = count(region, Verb.MIGRATE)
    await asyncio.sleep(100)
    await whole(region)
    assert (count(region, Verb.MIGRATE), count(region, Verb.PROBE_FENCING)) == (asked, probes)
    assert {node.record.applied["cluster.edition"] for node in region.nodes} == {"6"}


async def test_a_restored_cib_is_migrated_before_the_next_regular_survey(boot):
    region = boot(1, 3)
    cluster = region.nodes[0].host.cluster
    cluster.mark = LEVEL
    await whole(region)
    await asyncio.sleep(100)
    cluster.mark = 5
    await asyncio.sleep(40)
    assert cluster.mark == LEVEL
