"""The feeder resets its node in time, and only when it must."""

from types import SimpleNamespace

import pytest

from muster_agent.watchdog import feeder
from muster_agent.watchdog.files import Files, Report
from muster_common import lease
from muster_common.host.paths import Paths
from muster_common.lease import Terms

TERMS = Terms(16, frozenset({1, 2, 3}))


def boot_alone(node):
    node.corosync.form(1)
    node.corosync.first_quorum = 0
    node.files.arm(TERMS)
    node.sleep(2)


def test_member_of_a_majority_is_not_reset(armed):
    armed.corosync.stalled = True  # two other nodes are lost in a row
    armed.sleep(13.2)
    armed.corosync.stalled = False
    armed.corosync.form(1, 2)
    armed.sleep(20)
    assert armed.reset_at is None


@pytest.mark.parametrize(
    "fault",
    [
        lambda corosync: corosync.form(1),
        lambda corosync: corosync.form(1, quorate=True),
        lambda corosync: setattr(corosync, "stalled", True),
        lambda corosync: setattr(corosync, "ring", None),
    ],
    ids=["cut", "forced quorum", "stall", "corosync gone"],
)
def test_member_without_a_majority_is_reset_within_its_timeout(armed, fault):
    lost = armed.now
    fault(armed.corosync)
    armed.sleep(18)
    assert lost < armed.reset_at <= lost + TERMS.timeout


def test_node_that_never_had_quorum_is_not_reset(node):
    boot_alone(node)
    node.sleep(20)
    assert node.device.deadline is not None
    assert node.reset_at is None


def test_quorum_between_two_turns_ends_the_free_feeding(node):
    boot_alone(node)
    node.corosync.form(1, 2)
    node.corosync.form(1)
    node.sleep(18)
    assert node.reset_at is not None


def test_restarted_feeder_does_not_feed_freely(armed):
    lost = armed.now
    armed.corosync.form(1)
    for _ in range(4):
        armed.sleep(5)
        armed.restart_feeder()
    assert armed.reset_at <= lost + TERMS.timeout


def test_late_write_does_not_extend_the_lease(armed):
    armed.device.lag, sent = 12.0, armed.now
    armed.feeder.turn()
    assert armed.device.deadline <= sent + lease.FRESH + TERMS.timeout


def test_member_resets_when_asked(armed):
    asked = armed.now
    armed.corosync.fenced[1] = armed.corosync.ring.number + 1
    armed.sleep(4)
    assert armed.reset_at <= asked + 2


@pytest.mark.parametrize("restarts", [False, True])
def test_member_that_returns_from_a_pause_after_its_fence_resets(armed, restarts):
    without_it = armed.corosync.ring.number + 1
    armed.corosync.form(1, 2, 3)
    if restarts:
        armed.restart_feeder()
    armed.corosync.fenced[1] = without_it
    armed.sleep(4)
    assert armed.reset_at is not None


def test_member_that_has_booted_since_its_fence_does_not_reset(node):
    boot_alone(node)
    without_it = node.corosync.ring.number + 1
    node.corosync.form(1, 2, 3)
    node.corosync.fenced[1] = without_it
    node.sleep(20)
    assert node.reset_at is None


def test_survivor_tells_a_returning_node_of_its_fence(armed):
    armed.corosync.form(1, 2)
    armed.corosync.fenced[3] = 8
    armed.sleep(2)
    assert not armed.corosync.announced
    armed.corosync.form(1, 2, 3)
    armed.sleep(2)
    assert set(armed.corosync.announced) == {(3, 8)}


def test_request_to_an_unarmed_member_is_forgotten(node):
    node.corosync.fenced[1] = node.corosync.ring.number + 1
    node.sleep(2)
    node.promise.reconcile()
    node.sleep(20)
    assert node.reset_at is None


def test_reconciliation_runs_on_changes_and_after_failures(node, monkeypatch):
    statuses = [1, 0, feeder.UNUSED]
    monkeypatch.setattr(
        "muster_common.process.run", lambda *_, **__: SimpleNamespace(returncode=statuses.pop(0))
    )
    reconciler = feeder.Reconciler(node.files, node.corosync)
    for _ in range(5):
        reconciler.turn()
        node.sleep(1)
    assert (len(statuses), reconciler.is_unused) == (1, False)
    node.corosync.form(1, 2)
    reconciler.turn()
    assert reconciler.is_unused


def test_report_survives_its_file(tmp_path):
    files, report = Files(Paths(tmp_path)), Report(1.5, "16:1,2,3", True, 8, 0.5, "")
    assert files.read_report() == Report()
    files.terms.parent.mkdir(parents=True)
    files.write_report(report)
    assert files.read_report() == report
