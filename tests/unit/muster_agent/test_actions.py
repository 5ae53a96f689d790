"""The address agent's effects in EC2 and the kernel, and its results for Pacemaker."""

from dataclasses import replace

import pytest

from agent_node import IP, Node
from fake_ec2 import Fault, Region
from muster_agent import ocf
from muster_agent.address import actions, grace
from muster_common.aws import imds
from muster_common.messages.cloud import aws
from muster_common.messages.cluster import running as running_cluster
from muster_common.messages.message import Message

ASSIGN, ASSOCIATE = "AssignPrivateIpAddresses", "AssociateAddress"


def told(capsys: pytest.CaptureFixture[str], message: Message) -> bool:
    """Whether the agent gave this message as its reason."""
    return f"\n{message.code}: " in capsys.readouterr().err


def elastic(node: Node) -> str:
    """Give the resource an Elastic IP; return that."""
    public, allocation = node.allocate()
    node.options |= {"elastic_ip": public, "allocation_id": allocation}
    return public


async def running(node: Node) -> None:
    """Start the address, and end its grace period by a monitor."""
    assert await node.run("start") == await node.run("monitor") == ocf.SUCCESS


def beside(node: Node, other: str, failure: str = "") -> None:
    """Let crm_mon show a second node with these attributes, and a failed action there."""
    shown = f"""<pacemaker-result>
    <nodes><node name="here" online="true"/><node name="there" {other}/></nodes>
    <failures><failure op_key="{failure}" node="there"/></failures></pacemaker-result>"""
    node.tool("crm_mon", f"echo '{shown}'")


# --- start, monitor, stop ---------------------------------------------------------------------


async def test_start_moves_the_address_here_with_one_call(nodes: list[Node]) -> None:
    [node, _] = nodes
    assert await node.run("monitor") == ocf.NOT_RUNNING
    assert await node.run("start") == ocf.SUCCESS
    assert (node.assigned, node.kernel.held, node.kernel.announced) == (True, {IP}, [IP])
    assert await node.run("monitor") == ocf.SUCCESS
    assert node.calls() == [ASSIGN]


async def test_start_and_stop_are_idempotent(nodes: list[Node]) -> None:
    [node, _] = nodes
    assert [await node.run("start") for _ in range(2)] == [ocf.SUCCESS] * 2
    assert [await node.run("stop") for _ in range(2)] == [ocf.SUCCESS] * 2
    assert await node.run("monitor") == ocf.NOT_RUNNING


async def test_a_move_takes_the_address_from_where_it_was_left(nodes: list[Node]) -> None:
    [node, other] = nodes
    public = elastic(node)
    other.options = node.options
    assert await node.run("start") == ocf.SUCCESS
    assert await node.run("stop") == ocf.SUCCESS
    assert (node.assigned, node.kernel.held) == (True, set())
    assert await other.run("start") == ocf.SUCCESS
    assert (node.assigned, other.assigned, other.leads(public)) == (False, True, True)
    assert await other.run("monitor") == ocf.SUCCESS
    assert node.calls().count(ASSIGN) == 2


async def test_an_interface_that_has_the_address_already_may_refuse_it(
    region: Region, nodes: list[Node]
) -> None:
    [node, _] = nodes
    await node.run("start")
    region.faults.add(Fault(action=ASSIGN, code="InvalidParameterValue", status=400))
    assert await node.run("start") == ocf.SUCCESS


async def test_disabled_resource_releases_its_address(nodes: list[Node]) -> None:
    [node, _] = nodes
    await node.run("start")
    node.tool("crm_resource", "echo Stopped")
    assert await node.run("stop") == ocf.SUCCESS
    assert (node.assigned, node.kernel.held) == (False, set())
    assert await node.run("stop") == ocf.SUCCESS  # again, with nothing left


# --- what a monitor must notice ---------------------------------------------------------------


async def test_external_reassignment_in_ec2_is_detected(
    nodes: list[Node], capsys: pytest.CaptureFixture[str]
) -> None:
    [node, other] = nodes
    await running(node)
    await other.run("start")
    assert await node.run("monitor") == ocf.ERR_GENERIC
    assert told(capsys, running_cluster.AGENT_ADDRESS_TAKEN)
    assert await node.run("stop") == await node.run("start") == ocf.SUCCESS
    assert (node.assigned, await node.run("monitor")) == (True, ocf.SUCCESS)


async def test_an_elastic_ip_that_leads_elsewhere_is_noticed(nodes: list[Node]) -> None:
    [node, _] = nodes
    public = elastic(node)
    await running(node)
    assert node.leads(public)
    node.free(public)
    assert await node.run("monitor") == ocf.ERR_GENERIC
    assert await node.run("start") == ocf.SUCCESS
    assert node.leads(public)


async def test_metadata_that_lag_behind_are_no_failure(region: Region, nodes: list[Node]) -> None:
    [node, _] = nodes
    await running(node)
    region.faults.add(Fault(service="imds", action="*/local-ipv4s", status=404))
    assert await node.run("monitor") == ocf.SUCCESS
    assert node.calls() == [ASSIGN, "DescribeNetworkInterfaces"]


async def test_an_address_that_is_not_shown_yet_fails_only_after_the_grace_period(
    nodes: list[Node], monkeypatch: pytest.MonkeyPatch
) -> None:
    [node, other] = nodes
    await node.run("start")
    await other.run("start")  # to the first node, as if EC2 and its metadata were behind
    assert await node.run("monitor") == ocf.SUCCESS
    monkeypatch.setattr(grace, "PERIOD", 0.0)
    assert await node.run("monitor") == ocf.ERR_GENERIC


async def test_metadata_that_catch_up_overrule_ec2(region: Region, nodes: list[Node]) -> None:
    [node, _] = nodes
    await running(node)
    region.faults.add(Fault(service="imds", action="*/local-ipv4s", status=404, count=1))
    node.patch.setattr(actions, "_addresses", lambda *_: {"127.10.0.4": ""})
    assert await node.run("monitor") == ocf.SUCCESS


async def test_a_node_without_ec2_believes_metadata_that_the_address_has_moved(
    region: Region, nodes: list[Node]
) -> None:
    [node, other] = nodes
    await running(node)
    await other.run("start")
    region.faults.add(Fault(service="ec2", status=503))
    assert await node.run("monitor") == ocf.ERR_GENERIC


OUTAGES = {
    "unavailable": Fault(service="ec2", status=503),
    "silent": Fault(service="ec2", hang=True),
    "denied": Fault(service="ec2", code="UnauthorizedOperation", status=403),
    "throttled": Fault(service="ec2", code="RequestLimitExceeded", status=503),
    "expired credentials": Fault(service="ec2", code="RequestExpired", status=400),
    "no metadata": Fault(service="imds", status=503),
    "silent metadata": Fault(service="imds", hang=True),
}


@pytest.mark.parametrize("outage", OUTAGES)
async def test_aws_errors_fail_neither_monitor_nor_stop(
    region: Region, nodes: list[Node], outage: str
) -> None:
    [node, _] = nodes
    await running(node)
    node.tool("crm_resource", "echo Stopped")  # so that the stop calls EC2
    node.patch.setattr(actions, "_RELEASE", 0.5)
    node.patch.setattr(imds, "_TIMEOUT", 0.3)
    region.faults.add(OUTAGES[outage])
    region.faults.add(Fault(service="imds", action="*/local-ipv4s", status=503))
    assert await node.run("monitor") == ocf.SUCCESS
    assert await node.run("stop") == ocf.SUCCESS
    assert node.kernel.held == set()


# --- trouble while it starts ------------------------------------------------------------------

TROUBLE = {
    "throttled": Fault(action=ASSIGN, code="RequestLimitExceeded", status=503, count=3),
    "a server error": Fault(action=ASSIGN, status=500, count=2),
    "an answer that is lost": Fault(action=ASSIGN, status=502, count=1, after=True),
    "no answer": Fault(action=ASSIGN, hang=True, count=1),
    "keys that have ended": Fault(action=ASSIGN, code="RequestExpired", status=400, count=1),
    "metadata that fail once": Fault(service="imds", action="*/mac", status=503, count=1),
    "an address not known everywhere yet": Fault(
        action=ASSOCIATE, code="InvalidParameterValue", status=400, count=2
    ),
}


@pytest.mark.parametrize("case", TROUBLE)
async def test_start_overcomes(region: Region, nodes: list[Node], case: str) -> None:
    [node, _] = nodes
    public = elastic(node)
    region.faults.add(TROUBLE[case])
    assert await node.run("start") == ocf.SUCCESS
    assert (node.assigned, node.leads(public), node.kernel.held) == (True, True, {IP})


@pytest.mark.parametrize(
    ("other", "failure", "status"),
    [
        ('online="true"', "", ocf.ERR_GENERIC),
        ('online="true"', "web_start_0", ocf.ERR_GENERIC),
        ('online="true"', "vip_start_0", ocf.SUCCESS),
        ('online="true" standby="true"', "", ocf.SUCCESS),
        ('online="false"', "", ocf.SUCCESS),
    ],
)
async def test_only_the_last_candidate_waits_for_ec2(
    region: Region, nodes: list[Node], other: str, failure: str, status: int
) -> None:
    [node, _] = nodes
    node.quick = 0.1  # one try
    beside(node, other, failure)
    region.faults.add(Fault(action=ASSIGN, status=503, count=1))
    assert await node.run("start") == status
    assert node.assigned == bool(node.kernel.held) == (status == ocf.SUCCESS)


@pytest.mark.parametrize("case", ["throttled", "an address not known everywhere yet"])
async def test_start_waits_where_another_node_would_do_no_better(
    region: Region, nodes: list[Node], case: str
) -> None:
    [node, _] = nodes
    public, node.quick = elastic(node), 0.1
    beside(node, 'online="true"')
    region.faults.add(replace(TROUBLE[case], count=2))
    assert await node.run("start") == ocf.SUCCESS
    assert node.leads(public)


async def test_an_address_starts_without_ec2_only_where_it_is_still_assigned(
    region: Region, nodes: list[Node]
) -> None:
    [node, other] = nodes
    await running(node)
    await node.run("stop")
    node.quick = other.quick = 0.1
    region.faults.add(Fault(service="ec2", status=503))
    assert (await other.run("start"), other.kernel.held) == (ocf.ERR_GENERIC, set())
    assert (await node.run("start"), node.kernel.held) == (ocf.SUCCESS, {IP})


async def test_start_gives_up_before_pacemaker_does(
    region: Region, nodes: list[Node], capsys: pytest.CaptureFixture[str]
) -> None:
    [node, _] = nodes
    node.timeout = 4_000
    region.faults.add(Fault(action=ASSIGN, status=503))
    assert await node.run("start") == ocf.ERR_GENERIC
    assert told(capsys, aws.AWS_SERVICE_FAILED)
    assert node.kernel.held == set()


async def test_a_role_without_permission_fails_at_once(
    region: Region, nodes: list[Node], capsys: pytest.CaptureFixture[str]
) -> None:
    [node, _] = nodes
    region.faults.add(Fault(action=ASSIGN, code="UnauthorizedOperation", status=403))
    assert await node.run("start") == ocf.ERR_PERM
    assert told(capsys, aws.DENIED)
    assert node.calls() == [ASSIGN]


async def test_a_kernel_that_refuses_fails_start_and_stop(
    nodes: list[Node], capsys: pytest.CaptureFixture[str]
) -> None:
    [node, _] = nodes
    node.kernel.refuses = PermissionError(1, "not allowed")
    assert await node.run("start") == ocf.ERR_PERM
    node.kernel.held.add(IP)
    assert await node.run("stop") == ocf.ERR_PERM
    assert told(capsys, running_cluster.AGENT_KERNEL_REFUSED)


# --- overlay addresses ------------------------------------------------------------------------


async def test_the_routes_to_an_overlay_address_follow_it(nodes: list[Node]) -> None:
    [node, other] = nodes
    node.patch.setattr(grace, "PERIOD", 0.0)
    node.options["route_tables"] = other.options["route_tables"] = node.route()
    node.interval = other.interval = 0  # a probe always asks EC2
    assert await node.run("start") == ocf.SUCCESS
    assert await node.run("monitor") == ocf.SUCCESS
    assert await other.run("start") == ocf.SUCCESS
    assert await node.run("monitor") == ocf.ERR_GENERIC
    assert await node.run("stop") == ocf.SUCCESS
    assert await other.run("monitor") == ocf.SUCCESS


@pytest.mark.parametrize("tables", ["rtb-dead,{0}", "{0},rtb-dead", "{0},{0}"])
async def test_a_deleted_or_duplicate_route_table_hides_nothing(nodes, tables, capsys):
    [node, other] = nodes
    node.patch.setattr(grace, "PERIOD", 0.0)
    node.options["route_tables"] = other.options["route_tables"] = tables.format(node.route())
    node.interval = other.interval = 0
    await running(node)
    assert ("rtb-dead of" in capsys.readouterr().err) == ("dead" in tables)
    assert await other.run("start") == ocf.SUCCESS
    assert await node.run("monitor") == ocf.ERR_GENERIC


async def test_slow_metadata_does_not_hide_a_moved_route(region, nodes):
    [node, other] = nodes
    node.patch.setattr(grace, "PERIOD", 0.0)
    node.options["route_tables"] = other.options["route_tables"] = node.route()
    node.interval = 0
    await running(node)
    await other.run("start")
    region.faults.add(Fault(service="imds", action="*/placement/region", delay=1.8, count=1))
    assert await node.run("monitor") == ocf.ERR_GENERIC


# --- options and actions ----------------------------------------------------------------------


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"ip": "10.0.0"},
        {"ip": IP, "elastic_ip": "203.0.113.9"},
        {"ip": IP, "allocation_id": "eipalloc-1"},
        {"ip": IP, "elastic_ip": "x", "allocation_id": "eipalloc-1"},
        {"ip": IP, "elastic_ip": "203.0.113.9", "allocation_id": "e", "route_tables": "rtb-1"},
    ],
)
async def test_wrong_options_are_named_and_keep_no_node_from_stopping(
    nodes: list[Node], capsys: pytest.CaptureFixture[str], options: dict[str, str]
) -> None:
    [node, _] = nodes
    node.options = options
    for action in ("validate-all", "start"):
        assert await node.run(action) == ocf.ERR_CONFIGURED
        assert told(capsys, running_cluster.AGENT_PARAMETER_WRONG)
    assert await node.run("stop") == ocf.SUCCESS


async def test_other_actions_are_unknown(nodes: list[Node]) -> None:
    [node, _] = nodes
    assert await node.run("validate-all") == ocf.SUCCESS
    assert await node.run("promote") == await node.run("") == ocf.ERR_UNIMPLEMENTED
