"""A service that keeps crashing or cannot start, with musterd stopped too."""

import time

import pytest

from bad_day import SERVICE, bad_day, record
from observe import ids, said

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]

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


def everywhere(day, *command):
    for node in ids(day.nodes):
        day.lab.run(node, *command)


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
