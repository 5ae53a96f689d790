"""`muster-aws` between the distribution's agents and the aws command."""

import pytest

from agent_node import IP
from fake_ec2 import Fault
from muster_agent.address import aws_command, grace

DESCRIBE = ("ec2", "describe-instances")
FAILED = "--fail --resource vip --node here\n"


@pytest.fixture
async def holder(nodes, monkeypatch):
    """The node that has the address, with the options of awsvip."""
    [node, _] = nodes
    await node.run("start")
    monkeypatch.setattr(grace, "PERIOD", 0.0)
    node.options = {"secondary_private_ip": IP}
    return node


@pytest.fixture
async def overlay(nodes, monkeypatch):
    """The same with the options of aws-vpc-move-ip."""
    [node, other] = nodes
    table = node.options["route_tables"] = other.options["route_tables"] = node.route()
    await node.run("start")
    monkeypatch.setattr(grace, "PERIOD", 0.0)
    node.options = {"ip": IP, "routing_table": table, "interface": "eth0"}
    node.interval = 300_000  # every monitor asks for the routes
    return node


async def test_an_answer_and_its_status_pass_through(holder, capfd):
    asked = holder.tool("aws", "echo answer; exit 3")
    assert await holder.aws("start", "ec2", "assign-private-ip-addresses") == 3
    assert (asked.read_text(), capfd.readouterr().out) == (
        "ec2 assign-private-ip-addresses\n",
        "answer\n",
    )


async def test_a_command_that_hangs_is_ended(holder, monkeypatch):
    monkeypatch.setattr(aws_command, "DEADLINE", 0.2)
    holder.tool("aws", "exec sleep 60")
    assert await holder.aws("stop", *DESCRIBE) == 124


@pytest.mark.parametrize("interval", [0, 60_000])
async def test_without_the_api_a_monitor_finds_the_address_where_the_kernel_has_it(
    region, holder, capfd, interval
):
    holder.interval = interval
    holder.tool("aws", "exit 254")
    reported = holder.tool("crm_resource", "")
    region.faults.add(Fault(service="ec2", status=503))
    assert (await holder.aws("monitor", *DESCRIBE), capfd.readouterr().out) == (0, f"{IP}\n")
    holder.kernel.held.clear()
    assert (await holder.aws("monitor", *DESCRIBE), capfd.readouterr().out) == (1, "")
    assert reported.read_text() == ""


async def test_only_a_probe_makes_pacemaker_plan_anew(holder):
    holder.tool("aws", "")
    changed = holder.tool("attrd_updater", "")
    await holder.aws("monitor", *DESCRIBE)
    assert changed.read_text() == ""
    holder.interval = 0
    await holder.aws("monitor", *DESCRIBE)
    assert [line.split()[1] for line in changed.read_text().splitlines()] == [
        "--update=1",
        "--delete",
    ]


async def test_an_address_that_was_moved_in_ec2_is_reported_to_pacemaker(nodes, holder):
    holder.tool("aws", "")
    reported = holder.tool("crm_resource", "")
    await holder.aws("monitor", *DESCRIBE)
    assert reported.read_text() == ""
    await nodes[1].run("start")
    await holder.aws("monitor", *DESCRIBE)
    assert reported.read_text() == FAILED


async def test_without_the_api_the_route_of_an_overlay_address_leads_here(overlay, capfd):
    overlay.tool("aws", "exit 254")
    assert await overlay.aws("monitor", "ec2", "describe-route-tables") == 0
    assert capfd.readouterr().out == f"{overlay.instance.instance_id}\n"


@pytest.mark.parametrize("lost", ["route", "kernel"])
async def test_a_lost_overlay_address_is_reported_to_pacemaker(nodes, overlay, lost):
    reported = overlay.tool("crm_resource", "")
    if lost == "route":
        await nodes[1].run("start")
    else:
        overlay.kernel.held.clear()
    await overlay.aws("monitor", "ec2", "describe-route-tables")
    assert reported.read_text() == FAILED


async def test_a_probe_removes_an_overlay_address_that_a_failed_stop_left(nodes, overlay):
    overlay.interval = 0
    overlay.tool("aws", "")
    await overlay.aws("monitor", "ec2", "describe-route-tables")
    assert overlay.kernel.held == {IP}
    await nodes[1].run("start")
    await overlay.aws("monitor", "ec2", "describe-route-tables")
    assert overlay.kernel.held == set()
