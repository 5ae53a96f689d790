"""Fencing permission is rechecked daily: losing it is a finding, but an EC2 outage is not."""

import asyncio

import pytest

from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cluster.running import FENCING_RIGHT_LOST
from muster_common.messages.message import Problem
from muster_sim.members import whole
from muster_sim.stage import Simulate
from muster_sim.world import SimRegion
from musterd.actions import fencing_recheck

DAY, AGAIN = 200.0, 30.0  # shortened: every virtual second has its price
CHECKED = DAY + 3 * AGAIN


@pytest.fixture
async def region(boot: Simulate, monkeypatch: pytest.MonkeyPatch) -> SimRegion:
    """Two members that have passed their first check."""
    monkeypatch.setattr(fencing_recheck, "DAY", DAY)
    monkeypatch.setattr(fencing_recheck, "AGAIN", AGAIN)
    monkeypatch.setattr(fencing_recheck, "FIRST", 60.0)
    monkeypatch.setattr(fencing_recheck, "STAGGER", 5.0)
    region = boot(1, 2)
    await whole(region)
    await asyncio.sleep(70.0)
    return region


def lost(region: SimRegion) -> list[str]:
    """The finding of each member that has it."""
    findings = (one for node in region.nodes for one in node.status.findings)
    return [
        f"{one.severity}: {one.what}" for one in findings if one.code == FENCING_RIGHT_LOST.code
    ]


def dry_runs_fail(region: SimRegion, kind: CloudErrorKind | None, times: int = 1000) -> list[float]:
    """Have so many dry runs of each member fail; return the times of all, as they come."""
    asked = []
    for node in region.nodes:
        left = iter(range(times))

        async def may_fence(_ids, left=left):
            asked.append(region.now())
            if kind is not None and next(left, None) is not None:
                raise CloudError(kind, Problem("made-up", f"EC2: {kind}", fix="mend the role"))

        node.may_fence = may_fence
    return asked


async def test_each_member_repeats_the_dry_run_once_a_day(region: SimRegion) -> None:
    asked = dry_runs_fail(region, None)
    before = region.nodes[0].record.proofs
    await asyncio.sleep(2 * DAY)
    assert len(asked) == 4
    assert all(at > before[one][1] for one, (_, at) in region.nodes[0].record.proofs.items())


async def test_a_lost_right_is_a_finding_that_an_outage_does_not_clear(region: SimRegion) -> None:
    dry_runs_fail(region, CloudErrorKind.REFUSED)
    assert await region.until(lambda: len(lost(region)) == 2, CHECKED)
    dry_runs_fail(region, CloudErrorKind.UNREACHABLE)
    assert not await region.until(lambda: len(lost(region)) < 2, 2 * AGAIN)
    dry_runs_fail(region, None)
    assert await region.until(lambda: not lost(region), 2 * AGAIN)


@pytest.mark.parametrize(
    ("kind", "times"),
    [(CloudErrorKind.UNREACHABLE, 3), (CloudErrorKind.THROTTLED, 3), (CloudErrorKind.REFUSED, 1)],
)
async def test_a_passing_outage_is_no_finding(region: SimRegion, kind, times) -> None:
    asked = dry_runs_fail(region, kind, times)

    def findings():
        return any(node.status.findings for node in region.nodes)

    assert not await region.until(findings, CHECKED + AGAIN)
    assert len(asked) == 2 * (times + 1)
