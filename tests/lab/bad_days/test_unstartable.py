"""A fenced member cannot be started: a spare takes its place, and the old one never runs again."""

import time

import pytest

from bad_day import bad_day, record
from muster_common.messages.cluster import repairs as messages
from observe import ids, status
from repairs import codes, forget, is_quorate, keeps_waiting, repairs, served_after

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]

WAIT = 600  # seconds; the default of `[replace] start_timeout_s`


def test_a_spare_replaces_a_member_that_cannot_be_started():
    with bad_day("start") as day:
        lost = day.holder()
        members = day.others(lost)
        day.lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)
        began = time.time()
        day.lab.kill(lost.instance_id)
        forget(day, lost)
        [spare] = day.launch()
        outage = day.outage(began)
        dc = day.dc()
        day.until(lambda: messages.START_AWAITED.code in codes(day.lab, dc), "status says why")
        day.healthy(WAIT + 180)
        seconds = time.time() - began

        assert seconds > WAIT
        assert repairs(day.lab, dc) == [messages.UNSTARTABLE_REMOVED.code]
        assert day.lab.node(lost.instance_id).state == "stopped"
        assert day.interruptions(began) == [outage]
        record(
            "A fenced node cannot be started, and a spare is launched",
            f"outage {outage:.0f} s; the spare is a member after {seconds:.0f} s",
        )

        day.lab.clear_faults()
        booted = time.time()
        day.lab.start_node(lost.instance_id)
        day.lab.wait_boot(lost.instance_id)

        def knows():
            return status(day.lab, lost.instance_id).get("phase")

        day.until(lambda: knows() == "leaving", "it learns of its removal")
        assert not is_quorate(day.lab, lost)
        assert day.interruptions(booted) == []

        # Every member of its old list ends, and no hello tells it of their successor.
        day.lab.partition(lost.instance_id)
        day.lab.run(lost.instance_id, "systemctl", "restart", "musterd")
        ended = time.time()
        for one in ids(members):
            day.lab.terminate(one, wait=False)
        forget(day, *members)
        day.until(lambda: repairs(day.lab, spare), "the successor restores quorum", 300)
        served_after(day, ended, 300)
        keeps_waiting(day.until, day.lab, lost, messages.SUCCESSOR_POSSIBLE)
        assert day.holder() == spare
        record(
            "A removed node boots with its old member list, and those members are terminated",
            "it never gets quorum; its successor is unaffected",
        )
