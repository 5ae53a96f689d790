"""A service that is killed or cannot start, and a short outage of EC2, with musterd stopped too.

The first two stories are part of `make test`.
"""

import time

import pytest

from bad_day import ADDRESS, SERVICE, bad_day, record
from observe import ids, said

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

VIP = f"vip-{ADDRESS.replace('.', '-')}"
DOWN = "/run/dependency-down"
FILES = {
    f"/etc/systemd/system/{SERVICE}.service.d/dependency.conf": (
        f"[Service]\nExecStartPre=test ! -e {DOWN}\n"
    )
}


@pytest.fixture(scope="module")
def day():
    with bad_day("svc", files=FILES) as found:
        yield found


def kill(day):
    """Kill the service; return when."""
    holder = day.holder()
    since = time.time()
    day.lab.run(holder.instance_id, "systemctl", "kill", "--signal=KILL", SERVICE)
    return since


def settle(day):
    """Wait for Pacemaker: a service that is killed right after its start has failed to start."""
    day.lab.run(day.nodes[0].instance_id, "crm_resource", "--wait")


def service_pid(day, node):
    return said(day.lab, node.instance_id, "systemctl", "show", "-P", "MainPID", SERVICE)


def everywhere(day, *command):
    for node in ids(day.nodes):
        day.lab.run(node, *command)


def test_a_short_outage_of_the_api_and_imds_interrupts_nothing(day):
    holder = day.holder()
    before = service_pid(day, holder)
    for service in ("ec2", "imds"):
        day.lab.fault("*", service=service, status=503)
    # Exits 0 only if the agent finds the address running.
    day.lab.run(holder.instance_id, "crm_resource", "--force-check", "--resource", VIP)
    day.lab.run(holder.instance_id, "crm_resource", "--refresh", "--resource", VIP)
    settle(day)
    day.lab.clear_faults()
    assert day.holder() == holder
    # The service follows the address in its group: it would have been restarted with it.
    assert service_pid(day, holder) == before


def test_a_killed_service_is_restarted_on_its_node(day):
    holder = day.holder()
    settle(day)
    before = service_pid(day, holder)
    kill(day)
    day.until(lambda: service_pid(day, holder) not in {"0", before}, "it is restarted")
    assert day.holder() == holder


@pytest.mark.long
def test_a_service_that_keeps_crashing_leaves_its_node(day):
    holder = day.holder()
    day.lab.run(holder.instance_id, "crm_resource", "--cleanup")
    for _ in range(3):
        assert day.holder() == holder
        settle(day)
        day.outage(kill(day), timeout=30)
    assert day.holder() != holder
    since, shown = time.time(), ("crm_mon", "--one-shot", "--include=none,failures")
    day.until(lambda: SERVICE not in said(day.lab, holder.instance_id, *shown), "they expire", 180)
    assert day.interruptions(since) == []
    record("the service crashes three times", "moves to another node, and stays there")


@pytest.mark.long
def test_a_service_returns_when_it_can_start_again(day):
    everywhere(day, "systemctl", "stop", "musterd")
    everywhere(day, "touch", DOWN)
    since = kill(day)
    time.sleep(100)  # the fault's duration
    everywhere(day, "rm", DOWN)
    back = day.outage(since, timeout=180) - 100
    everywhere(day, "systemctl", "start", "musterd")
    day.healthy(timeout=180)
    record(
        "the service cannot start on any node for 100 s",
        f"back {back:.0f} s after the cause has ended",
        "defaults, musterd stopped",
    )


@pytest.mark.long
def test_a_failure_that_expires_during_a_slow_action_is_recovered(day):
    """The slow resource is made by hand, so `failure-timeout` does not cover its start."""
    node, slow = day.holder().instance_id, "/etc/systemd/system/slow.service"
    unit = "[Service]\nExecStartPre=sleep 70\nExecStart=sleep infinity\n"
    everywhere(day, "sh", "-c", f"echo '{unit}' >{slow} && systemctl daemon-reload")
    day.lab.run(node, "pcs", "resource", "meta", SERVICE, "failure-timeout=30s")
    settle(day)
    day.lab.run(node, "pcs", "resource", "create", "slow", "systemd:slow")
    day.until(lambda: "Starting" in said(day.lab, node, "crm_mon", "--one-shot"), "it starts")
    outage = day.outage(kill(day), timeout=150)
    assert "repair-resource-refreshed" in said(
        day.lab, day.dc().instance_id, "muster", "history", "--json"
    )
    record(
        "the service is killed, and its failure expires during another resource's start of 70 s",
        f"back after {outage:.0f} s",
    )
