"""A failure that expires during a long action is found, and no other."""

from xml.etree import ElementTree

import pytest

from muster_supervisor.duties import expiry

FAILED = '<failure op_key="web_monitor_2000" node="a" call="12"/>'
STARTED = '<operation_history call="10" task="start"/>'


def status(failure="", operations=STARTED, count=""):
    counted = f'fail-count="{count}"' if count else ""
    history = f'<resource_history id="web" {counted}>{operations}</resource_history>'
    return ElementTree.fromstring(
        f'<r><node_history><node name="a">{history if operations else ""}</node></node_history>'
        f"<failures>{failure}</failures></r>"
    )


def lost(*statuses):
    unhandled, found = {}, []
    for each in statuses:
        unhandled, vanished = expiry.follow(unhandled, each)
        found += vanished
    return found


def test_a_failure_that_vanishes_without_a_recovery_is_reported_once():
    waiting = status(FAILED, count=1)
    assert lost(waiting, waiting) == []
    assert lost(waiting, status(), status()) == [("a", "web")]


def test_the_fail_count_may_expire_before_the_failure_leaves_the_list():
    assert lost(status(FAILED, count=1), status(FAILED), status()) == [("a", "web")]


@pytest.mark.parametrize(
    "afterwards",
    [
        '<operation_history call="14" task="start"/>',
        '<operation_history call="13" task="stop"/>',
        '<operation_history call="-1" task="stop"/>',
        '<operation_history call="15" task="probe"/>',
        "",  # cleaned up, or the node was fenced
    ],
)
def test_a_failure_that_was_handled_may_expire(afterwards):
    assert lost(status(FAILED, count=1), status(operations=afterwards)) == []


def test_an_ignored_failure_may_expire():
    assert lost(status(FAILED), status()) == []
