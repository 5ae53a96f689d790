"""A pair of which one member is off: the one that ran last may start alone, the other may not.

The stories share one cluster, and each leaves it healthy.
"""

import time

import pytest

from bad_day import bad_day, record, spec
from muster_common.messages.cluster import repairs as messages
from repairs import forget, is_quorate, keeps_waiting, repairs, served_after

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

SETUP = "two nodes"
LATER = 25.0  # seconds between the two faults


@pytest.fixture(scope="module")
def day():
    text = spec(size=2, more="[replace]\nstart_timeout_s = 120")
    with bad_day("pair", text, size=2) as started:
        yield started


def test_the_node_that_ran_last_serves_again_after_a_crash(day):
    first = day.holder()
    [last] = day.others(first)
    day.lab.stop(first.instance_id)
    time.sleep(LATER)
    assert day.holder() == last
    assert day.lab.node(first.instance_id).state == "stopped", "a clean shutdown is not fenced"
    crashed = time.time()
    day.lab.kill(last.instance_id)
    day.lab.boot(last.instance_id)
    seconds = served_after(day, crashed, 180)

    assert day.holder() == last
    day.until(lambda: messages.RESUMED_ALONE.code in repairs(day.lab, last), "it is in the history")
    time.sleep(LATER)  # musterd starts a fenced member within seconds
    assert day.lab.node(first.instance_id).state == "stopped"
    day.lab.start_node(first.instance_id)
    day.healthy()
    record(
        "One node is shut down; 25 s later the other crashes and boots",
        f"service after {seconds:.0f} s; the stopped node stays stopped",
        SETUP,
    )


def test_the_node_that_stopped_first_waits_for_the_other(day):
    """It ran alone in the story before, and must not take that for evidence."""
    first = day.holder()
    [last] = day.others(first)
    day.lab.stop(first.instance_id)
    time.sleep(LATER)
    day.lab.stop(last.instance_id)
    stopped = time.time()
    day.lab.start_node(first.instance_id)
    day.lab.wait_boot(first.instance_id)
    keeps_waiting(day.until, day.lab, first, messages.PEER_AWAITED)

    assert all(at < stopped for at, _ in day.visits.answers())
    assert day.lab.node(last.instance_id).state == "stopped"
    day.lab.start_node(last.instance_id)
    day.healthy()
    record(
        "Both nodes are stopped; the one that stopped first boots first",
        "it waits, and status names the other; service resumes when that one starts",
        SETUP,
    )


def test_node_that_boots_after_its_peer_was_terminated_resumes_service(day):
    lost = day.holder()
    [survivor] = day.others(lost)
    began = time.time()
    day.lab.kill(survivor.instance_id)
    day.lab.kill(lost.instance_id)
    day.lab.terminate(lost.instance_id)
    forget(day, lost)
    day.lab.boot(survivor.instance_id)
    day.launch()
    seconds = served_after(day, began, 300)
    day.healthy()

    assert messages.QUORUM_RESTORED.code in repairs(day.lab, survivor)
    record(
        "One node is terminated and replaced while the other reboots",
        f"service after {seconds:.0f} s, healthy after {time.time() - began:.0f} s",
        SETUP,
    )


def test_a_spare_replaces_one_of_two_and_the_old_one_gets_no_quorum(day):
    keeper = day.holder()
    [lost] = day.others(keeper)
    day.lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)
    began = time.time()
    day.lab.kill(lost.instance_id)
    forget(day, lost)
    day.launch()
    day.healthy(420)
    seconds = time.time() - began
    assert messages.UNSTARTABLE_REMOVED.code in repairs(day.lab, keeper)

    day.lab.clear_faults()
    day.lab.partition(lost.instance_id)  # so that no hello tells it of its removal
    day.lab.start_node(lost.instance_id)
    day.lab.wait_boot(lost.instance_id)
    keeps_waiting(day.until, day.lab, lost, messages.PEER_NOT_STOPPED)
    assert is_quorate(day.lab, keeper)
    assert day.interruptions(began) == []
    record(
        "A fenced node cannot be started, and a spare is launched",
        f"healthy after {seconds:.0f} s; the old node gets no quorum when it boots",
        "two nodes, `start_timeout_s = 120`",
    )
