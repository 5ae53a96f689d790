"""Fences under difficulties: a survivor without EC2, a hung kernel, a terminated holder."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from bad_day import GROUP, Day, bad_day, record, spec
from muster_common.messages.fence_agent import SHUTDOWN_NOT_SKIPPED
from muster_demo.cluster import CLUSTER
from muster_lab.views import Node
from observe import ids, stops

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]

DEVICE = f"fence-{CLUSTER}"
DISTRIBUTION = "distribution's agents"
SOCKETS = ("musterd-status.socket", "musterd-admin.socket")
TROUBLES = {
    "cannot reach EC2": None,
    "gets no answer from EC2": {"hang": True},
    "is denied by EC2": {"code": "UnauthorizedOperation", "status": 403},
}


def setup_of(suite, distribution=False):
    agents = DISTRIBUTION if distribution else "defaults"
    return f"{agents}, Debian 13" if suite == "trixie" else agents


def place(day: Day, resource: str, node: Node) -> None:
    """Move a resource to a node, and leave no constraint behind."""

    def run(*words):
        return day.lab.run(node.instance_id, "crm_resource", *words, check=False).stdout

    run("--resource", resource, "--move", "--node", node.hostname)
    day.until(lambda: node.hostname in run("--resource", resource, "--locate"), "it has moved")
    run("--wait")
    run("--resource", resource, "--clear")


@contextmanager
def without_musterd(day: Day) -> Iterator[None]:
    for node in ids(day.nodes):
        day.lab.run(node, "systemctl", "stop", *SOCKETS, "musterd")
    yield
    for node in day.lab.nodes():
        if node.machine == "up":
            day.lab.run(node.instance_id, "systemctl", "start", *SOCKETS, "musterd")


def crash_with_one_cut_off(day: Day, trouble: str, *, dc: bool, limit: float) -> float:
    """Crash the holder while the survivor that Pacemaker asks first has trouble with EC2."""
    lab, coordinator = day.lab, day.dc()
    holder, spare = day.others(coordinator)
    cut, good = (coordinator, spare) if dc else (spare, coordinator)
    place(day, GROUP, holder)
    place(day, DEVICE, cut)  # Pacemaker prefers the node that monitors the device
    day.until(lambda: day.holder().hostname == holder.hostname, "the service has moved")
    if TROUBLES[trouble] is None:
        lab.partition(cut.instance_id, cut="api")
    else:
        lab.fault("*", caller=cut.instance_id, **TROUBLES[trouble])
    earlier, since = len(lab.calls(action="StopInstances")), time.time()
    lab.kill(holder.instance_id)
    day.until(lambda: day.holder().hostname != holder.hostname, "the service is back", limit)
    outage = day.outage(since)
    sent = lab.calls(action="StopInstances")[earlier:]
    assert {call.caller for call in sent if call.outcome == "ok"} == {good.instance_id}
    log = lab.run(cut.instance_id, "journalctl", "-u", "pacemaker", f"--since=@{since:.0f}").stdout
    assert f"targeting {holder.hostname} using {DEVICE} returned 1" in log, log
    lab.heal()
    lab.clear_faults()
    return outage


@pytest.mark.parametrize(
    ("suite", "distribution"), [(None, False), ("trixie", False), (None, True)]
)
def test_another_survivor_fences_when_one_has_no_ec2(suite, distribution):
    limit, setup = 300 if distribution else 60, setup_of(suite, distribution)
    with bad_day("fences", spec(distribution=distribution), suite=suite) as day:
        for number, trouble in enumerate(TROUBLES):
            dc = number % 2 == 0
            outage = crash_with_one_cut_off(day, trouble, dc=dc, limit=limit)
            day.healthy()
            who = "The DC" if dc else "A spare node"
            record(f"{who} {trouble}, then the holder crashes", f"back in {outage:.0f} s", setup)
        doctor = day.lab.run(day.nodes[0].instance_id, "muster", "doctor", "--json", check=False)
        assert (SHUTDOWN_NOT_SKIPPED.code in doctor.stdout) == distribution


@pytest.mark.parametrize("suite", [None, "trixie"])
def test_fencing_needs_no_musterd(suite):
    with bad_day("fences", suite=suite) as day:
        lab, coordinator = day.lab, day.dc()
        day.dc = lambda: coordinator  # `muster status` would start musterd
        with without_musterd(day):
            outage = crash_with_one_cut_off(day, "cannot reach EC2", dc=False, limit=60)
        day.healthy()
        fault = "musterd is stopped, a spare node cannot reach EC2, then the holder crashes"
        record(fault, f"back in {outage:.0f} s", setup_of(suite))

        holder = day.holder()
        with without_musterd(day):
            since = time.time()
            lab.terminate(holder.instance_id, wait=False)
            outage = day.outage(since, timeout=60)
        # musterd finds the fence done, and only removes the member.
        day.nodes = day.others(holder)
        day.launch()
        day.healthy()
        assert day.interruptions(since) == [outage]
        fault = "musterd is stopped, and the holder is terminated"
        record(fault, f"back in {outage:.0f} s", setup_of(suite))


@pytest.mark.parametrize("suite", [None, "trixie"])
def test_a_hung_holder_is_stopped_without_a_shutdown(suite):
    with bad_day("fences", suite=suite, pace="own") as day:
        lab, holder, since = day.lab, day.holder(), time.time()
        lab.freeze(holder.instance_id)
        outage = day.outage(since, timeout=60)
        day.healthy()
        assert stops(lab, holder.instance_id) == ["StopInstances", "StartInstances"]
        sent = [call.detail for call in lab.calls(action="StopInstances") if call.outcome == "ok"]
        assert all("SkipOsShutdown=true" in detail for detail in sent)
        result = f"back in {outage:.0f} s, of which EC2's stop takes 12"
        record("The holder's kernel hangs", result, setup_of(suite))

        # The agent and musterd both see the end of a terminated node.
        holder, since = day.holder(), time.time()
        lab.terminate(holder.instance_id, wait=False)
        outage = day.outage(since, timeout=60)
        day.nodes = day.others(holder)
        day.launch()
        day.healthy()
        assert day.interruptions(since) == [outage]
        result = f"back in {outage:.0f} s, of which EC2's termination takes 10"
        record("The holder is terminated", result, setup_of(suite))


@pytest.mark.parametrize("suite", [None, "trixie"])
def test_a_device_that_an_outage_has_stopped_fences_and_starts_again(suite):
    with bad_day("fences", suite=suite) as day:
        lab, holder = day.lab, day.holder()
        survivor = day.others(holder)[0].instance_id

        def failed_everywhere():
            shown = lab.run(survivor, "crm_mon", "--output-as=xml").stdout
            return shown.count('fail-count="INFINITY"') == len(day.nodes)

        # Without expiry the device stays stopped, so that the fence cannot owe anything to a start.
        meta = (
            "crm_resource",
            "--resource",
            DEVICE,
            "--meta",
            "--set-parameter",
            "failure-timeout",
        )
        expiry = lab.run(survivor, *meta[:4], "--get-parameter", meta[-1]).stdout.strip()
        lab.run(survivor, *meta, "--parameter-value", "0")
        lab.fault("*", status=503)
        lab.run(survivor, "crm_resource", "--resource", DEVICE, "--restart", check=False)
        day.until(failed_everywhere, "the device has failed on every node")
        lab.kill(holder.instance_id)
        history = ("stonith_admin", "--history", holder.hostname)
        day.until(lambda: "failed" in lab.run(survivor, *history).stdout, "a fence has failed")
        lab.clear_faults()
        back = time.time()
        day.until(lambda: day.holder().hostname != holder.hostname, "the service is back", 60)
        waited = time.time() - back
        lab.run(survivor, *meta, "--parameter-value", expiry)
        day.healthy(timeout=240)
        fault = "EC2 answers 503 until the fence device has stopped, and the holder crashes"
        record(fault, f"back {waited:.0f} s after EC2", setup_of(suite))
