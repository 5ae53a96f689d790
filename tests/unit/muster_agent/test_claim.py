"""An address moves in EC2 beside a promotion, and never before Pacemaker has given it up."""

import asyncio
from contextlib import asynccontextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from xml.etree.ElementTree import XML

import pytest

from agent_node import IP
from fake_ec2 import Fault
from muster_agent import ocf
from muster_agent.address import claim, claimed
from muster_agent.postgresql.programs import StepError
from muster_common.pacemaker import live
from muster_common.pacemaker.transition import Action

ASSIGN = "AssignPrivateIpAddresses"
BOUND = 'with-rsc="db-clone" with-rsc-role="Promoted" score="INFINITY"'
CIB = """<cib><configuration><resources>
<group id="front"><primitive id="address" provider="muster" type="awsaddress">
<instance_attributes>{options}</instance_attributes></primitive></group>
<clone id="db-clone"><primitive id="vip" provider="muster" type="postgresql"/></clone>
</resources><constraints><rsc_colocation rsc="front" {link}/></constraints></configuration></cib>"""
START = Action("start", "address", "here")


@pytest.fixture
async def holder(nodes):
    """The former primary's node, which has the address in EC2."""
    assert await nodes[1].run("start") == ocf.SUCCESS
    return nodes[1]


@pytest.fixture
def candidate(nodes, holder, monkeypatch):
    assert holder.assigned
    monkeypatch.setattr(claim, "log", print)
    monkeypatch.setattr(claimed, "CALL", 30.0)
    with TemporaryDirectory() as short:  # for a socket's path
        nodes[0].folder = Path(short)
        yield nodes[0]


async def until(wanted):
    async with asyncio.timeout(60):
        while not wanted():  # noqa: ASYNC110 - the job is a thread
            await asyncio.sleep(0.01)


@asynccontextmanager
async def preparing(node, *planned):
    """Run the job until it has connected; yield it and its lock. The block's end is a demotion."""

    def read_cib(_):
        pairs = (f'<nvpair name="{name}" value="{value}"/>' for name, value in node.options.items())
        return XML(CIB.format(options="".join(pairs), link=BOUND))

    def schedule(*_):
        if None in planned:
            raise StepError("crm_simulate failed")
        return planned

    node.patch.setattr(live.Tools, "cib", read_cib)
    node.patch.setattr(live.Tools, "pending", schedule)
    assert await node.run("monitor") == ocf.NOT_RUNNING  # it sets the environment
    with (lock := node.folder / "claim.lock").open("w") as file:
        job = asyncio.create_task(asyncio.to_thread(claim.run, file.fileno()))
        calls = node.region.calls
        await until(lambda: any("credentials/" in each.action for each in calls.list(**own(node))))
        try:
            yield job, lock
        finally:
            lock.unlink(missing_ok=True)
            await job


def own(node):
    return {"caller": node.instance.instance_id}


def calls(node):
    return [each.action for each in node.region.calls.list(service="ec2", **own(node))]


async def promote(lock):
    lock.write_text("\n")
    await until(Path(claimed.socket_path(IP)).exists)


async def test_abandoned_preparation_leaves_the_address_alone(candidate, holder):
    async with preparing(candidate, START):
        await asyncio.sleep(0.1)
    assert (calls(candidate), holder.assigned) == ([], True)


async def test_job_ends_if_no_promotion_comes(candidate, monkeypatch):
    monkeypatch.setattr(claim, "_PROMOTION", 0.1)
    async with preparing(candidate, START) as (job, _):
        await job
    assert calls(candidate) == []


@pytest.mark.parametrize(
    "planned",
    [
        pytest.param([], id="disabled, unmanaged or banned"),
        pytest.param([Action("move", "address", "there", "here")], id="still active"),
        pytest.param([Action("start", "address", "there")], id="wanted elsewhere"),
        pytest.param([Action("start", "other", "here")], id="another resource"),
        pytest.param([None], id="no answer"),
    ],
)
async def test_promotion_claims_nothing_without_the_schedulers_word(candidate, holder, planned):
    async with preparing(candidate, *planned) as (job, lock):
        await promote(lock)
        await job
    assert (calls(candidate), holder.assigned) == ([], True)


async def test_address_that_has_changed_meanwhile_is_not_claimed(candidate):
    async with preparing(candidate, START) as (job, lock):
        candidate.options = {"ip": "127.10.0.101"}
        await promote(lock)
        await job
    assert calls(candidate) == []


@pytest.mark.parametrize(
    ("link", "expected"),
    [
        (BOUND, ["address"]),
        (BOUND.replace("Promoted", "Master"), ["address"]),
        (BOUND.replace("Promoted", "Unpromoted"), []),
        (BOUND.replace("INFINITY", "100"), []),
        (BOUND.replace("INFINITY", "-INFINITY"), []),
        (BOUND.replace("db-clone", "other"), []),
        (f'{BOUND} node-attribute="zone"', []),
    ],
)
def test_only_an_address_that_cannot_leave_the_primary_is_claimed(link, expected):
    cib = XML(CIB.format(options="", link=link))
    assert [name for name, _ in claim.find_followers(cib, "vip")] == expected


async def test_only_the_start_admits_clients_and_needs_no_call(candidate):
    async with preparing(candidate, START) as (job, lock):
        await promote(lock)
        await until(lambda: candidate.assigned)
        assert candidate.kernel.held == set()
        assert await candidate.run("start") == ocf.SUCCESS
        await job
    assert (calls(candidate), candidate.kernel.announced) == ([ASSIGN], [IP])
    assert await candidate.run("monitor") == ocf.SUCCESS


async def test_start_waits_for_a_call_under_way_and_adds_the_elastic_ip(candidate):
    public, allocation = candidate.allocate()
    candidate.options |= {"elastic_ip": public, "allocation_id": allocation}
    candidate.region.faults.add(Fault(action=ASSIGN, delay=0.5))
    async with preparing(candidate, START) as (_, lock):
        await promote(lock)
        await asyncio.sleep(0.1)
        assert await candidate.run("start") == ocf.SUCCESS
    assert (calls(candidate), candidate.leads(public)) == ([ASSIGN, "AssociateAddress"], True)


async def test_claim_of_a_demoted_node_counts_no_more(candidate, holder):
    async with preparing(candidate, START) as (_, lock):
        await promote(lock)
        await until(lambda: candidate.assigned)
    assert await holder.run("start") == await candidate.run("start") == ocf.SUCCESS
    assert (calls(candidate), candidate.assigned) == ([ASSIGN, ASSIGN], True)


async def test_start_with_other_options_does_its_own_work(candidate):
    async with preparing(candidate, START) as (_, lock):
        await promote(lock)
        await until(lambda: candidate.assigned)
        candidate.options |= {"route_tables": candidate.route()}
        assert await candidate.run("start") == ocf.SUCCESS
    assert calls(candidate) == [ASSIGN, "ReplaceRoute"]


async def test_start_reports_a_refusal_that_the_claim_has_met(candidate):
    candidate.region.faults.add(Fault(action=ASSIGN, code="UnauthorizedOperation", status=403))
    async with preparing(candidate, START) as (_, lock):
        await promote(lock)
        assert await candidate.run("start") == ocf.ERR_PERM
    assert candidate.kernel.held == set()
