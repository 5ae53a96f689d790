"""One member of a pair is off. tests/sim/test_bad_days.py has each condition of these repairs."""

import time

import pytest

from guides import read_recipe
from incidents import disturbances_of, served_by
from kinds.web import PAIR, spec
from muster_common.messages.cluster import repairs as messages
from muster_common.messages.cluster.spreading import SPEC_INHERITED
from repairs import is_quorate, keeps_waiting, looks, repaired, repairs, reported
from spec_changes import FILE
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(PAIR)]

UNBLOCK, _, _ = read_recipe("recovery", "Force quorum")


def leave_alone(cluster, last):
    """Shut the peer down, and wait until root on `last` has seen that."""
    lab, [first] = cluster.lab, cluster.others(last)
    lab.stop(first.instance_id)
    before = looks(lab, last)
    served_by(cluster, [last])
    cluster.until(lambda: looks(lab, last) >= before + 2, "root has looked")
    assert lab.node(first.instance_id).state == "stopped", "a clean shutdown is not fenced"


def test_only_the_node_that_ran_last_continues_alone_unless_quorum_is_forced(cluster):
    lab, began = cluster.lab, time.time()
    [last] = cluster.others(first := cluster.holder())
    leave_alone(cluster, last)
    lab.kill(last.instance_id)
    lab.boot(last.instance_id)
    served_by(cluster, [last], 180)
    repaired(cluster, last, messages.RESUMED_ALONE.code, began)
    assert lab.node(first.instance_id).state == "stopped"

    lab.stop(last.instance_id)
    stopped = time.time()
    lab.start_node(first.instance_id)
    lab.wait_boot(first.instance_id)
    keeps_waiting(cluster.until, lab, first, messages.PEER_AWAITED)
    assert cluster.visits.answers()[-1][0] < stopped
    assert lab.node(last.instance_id).state == "stopped"

    lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)  # it stays off
    type_on(lab, first, UNBLOCK)
    served_by(cluster, [first])
    assert lab.node(last.instance_id).state == "stopped"
    lab.clear_faults()
    lab.aws("ec2", "start-instances", "--instance-ids", last.instance_id)
    cluster.healthy(180)


@pytest.mark.destructive
@pytest.mark.timeout(900)
def test_spare_replaces_a_member_that_cannot_start_and_the_old_one_gets_no_quorum(cluster):
    lab, text = cluster.lab, spec(size=2, more="[replace]\nstart_timeout_s = 120")
    cluster.configure(text)
    [lost] = cluster.others(keeper := cluster.holder())
    mark = cluster.mark()
    lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)
    lab.kill(lost.instance_id)
    cluster.nodes = [keeper]
    [spare] = cluster.launch()
    reported(cluster, messages.RETIRING.code, [keeper], 180)
    cluster.healthy(360)
    assert messages.UNSTARTABLE_REMOVED.code in repairs(lab, keeper, mark.at)
    assert lab.node(lost.instance_id).state == "stopped"
    # The spare was launched with the first spec.
    assert cluster.run(spare, f"cat {FILE}") == text.strip()
    assert SPEC_INHERITED.code in repairs(lab, spare)

    lab.clear_faults()
    lab.partition(lost.instance_id)  # so that no hello tells it of its removal
    lab.start_node(lost.instance_id)
    lab.wait_boot(lost.instance_id)
    keeps_waiting(cluster.until, lab, lost, messages.PEER_NOT_STOPPED)
    assert is_quorate(lab, keeper)
    assert disturbances_of(cluster, keeper, mark) == []
