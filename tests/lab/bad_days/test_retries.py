"""Retries disturb no working service, and a failure that needs a fence stays.

On Debian 13, whose Pacemaker restores a failure's deleted record (ADR 51).
"""

import time

import pytest

from incidents import MUSTERD, failed_on, served_by, spare_of, stays, went_down
from kinds.web import GROUP, SERVICE, TRIO, TRIO13
from muster_common import patience
from muster_common.messages.cluster import retries as messages
from muster_common.messages.phases import RESOURCE_FAILED
from observe import status
from repairs import repaired, repairs, reported

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

KILL = f"systemctl kill --signal=KILL {SERVICE}"
# The file /run/faulty.start or /run/faulty.stop makes that action fail, and /run/faulty.slow holds
# up the start. After a failed stop a probe says "not running", as for a service whose main process
# is gone while its workers are stuck.
AGENT = """#!/bin/sh
own=/run/faulty
case $1 in
meta-data) echo '<resource-agent name="faulty"><version>1.0</version><parameters/><actions>
    <action name="start" timeout="120s"/><action name="stop" timeout="20s"/>
    <action name="monitor" timeout="20s" interval="2s"/></actions></resource-agent>' ;;
start) echo >> $own.attempts; while [ -e $own.slow ]; do sleep 1; done
    test ! -e $own.start && touch $own.runs ;;
stop) rm -f $own.runs; test ! -e $own.stop ;;
monitor) test -e $own.runs || exit 7 ;;
esac
"""


def create(cluster, options=""):
    cluster.write({"/usr/lib/ocf/resource.d/lab/faulty": AGENT})
    cluster.everywhere("rm -f /run/faulty.attempts /run/faulty.runs")
    cluster.defer(cluster.everywhere, "cd /run; rm -f faulty.start faulty.stop faulty.slow")
    cluster.run(cluster.dc(), f"pcs resource create faulty ocf:lab:faulty {options}")


def attempts(cluster, *nodes):
    return sum(int(cluster.run(node, "cat /run/faulty.attempts | wc -l")) for node in nodes)


def advised(cluster, observer, message, node):
    """Wait until the status has this advice for the failure on a node."""
    fix = message(resource="faulty", node=node.hostname).fix

    def is_shown():
        findings = status(cluster.lab, observer.instance_id)["findings"]
        return any(e["code"] == RESOURCE_FAILED.code and e["cure"].endswith(fix) for e in findings)

    cluster.until(is_shown, f"the advice {message.code}", 90)


def test_resource_that_can_start_nowhere_is_retried_without_moving_its_group(cluster):
    create(cluster, f"--group {GROUP}")
    cluster.settle()
    cluster.everywhere("touch /run/faulty.start; rm -f /run/faulty.runs")
    cluster.until(lambda: len(failed_on(cluster, "faulty", "start")) == 3, "each node was tried")
    cluster.settle()
    holder, mark = cluster.holder(), cluster.mark()
    others = cluster.others(holder)
    elsewhere = attempts(cluster, *others)
    advised(cluster, others[1], messages.RETRY_PLANNED, holder)
    advised(cluster, others[1], messages.RETRY_WOULD_DISTURB, others[0])
    repaired(cluster, cluster.dc(), messages.RESOURCE_RETRIED.code, mark.at)

    cluster.everywhere(f"systemctl stop {MUSTERD}")
    cluster.run(holder, "rm /run/faulty.start")
    cluster.until(lambda: cluster.run(holder, "ls /run/faulty.runs || true"), "it runs again")
    assert attempts(cluster, *others) == elsewhere
    assert set(cluster.disturbances(mark)) <= {f"{holder.hostname}: stop faulty"}


def test_service_that_keeps_crashing_moves_and_its_failure_is_cleared_once(cluster):
    holder, dc, began = cluster.holder(), cluster.dc(), time.time()
    # A failure is kept for longer than the monitor's timeout.
    cluster.run(dc, f"pcs resource update {SERVICE} op monitor interval=2s timeout=15s")
    cluster.settle()
    for count in (1, 2, 3):
        assert cluster.holder() == holder
        cluster.run(holder, KILL)
        path = f".//resource_history[@id='{SERVICE}'][@fail-count='{count}']"
        cluster.until(lambda path=path: cluster.state().findall(path), "the crash is noticed", 45)
        cluster.settle()
    assert cluster.holder() != holder
    mark, cleared = cluster.mark(), messages.FAILURE_CLEARED.code
    reported(cluster, RESOURCE_FAILED.code, [dc])
    repaired(cluster, dc, cleared, began, 150)
    stays(lambda: repairs(cluster.lab, dc, began).count(cleared) == 1, 5)
    assert RESOURCE_FAILED.code not in cluster.codes(dc)
    assert cluster.disturbances(mark) == []


@pytest.mark.kind(TRIO)
def test_failed_stop_lasts_until_its_node_is_fenced(cluster):
    node = spare_of(cluster)
    others = cluster.others(node)
    create(cluster)
    cluster.run(node, f"pcs constraint location faulty prefers {node.hostname}")
    cluster.settle()
    before, mark = attempts(cluster, *others), cluster.mark()
    cluster.lab.fault("StopInstances", code="ServiceUnavailable", status=503)
    cluster.run(node, "touch /run/faulty.stop; rm /run/faulty.runs")
    advised(cluster, others[0], messages.RETRY_AFTER_FAILED_STOP, node)
    stays(lambda: attempts(cluster, *others) == before, patience.RETRY_PAUSE.scaled(0.2))
    cluster.lab.clear_faults()
    cluster.until(lambda: attempts(cluster, *others) > before, "it starts elsewhere")
    cluster.healthy(150)
    assert went_down(cluster, mark) == [node]


@pytest.mark.soak
@pytest.mark.kind(TRIO)
def test_failure_that_expires_during_a_slow_action_is_recovered(cluster):
    holder, began, expiry = cluster.holder(), time.time(), 10
    cluster.run(holder, f"crm_resource -r {SERVICE} --meta -p failure-timeout -v {expiry}s")
    cluster.everywhere("touch /run/faulty.slow")
    create(cluster)
    cluster.until(lambda: attempts(cluster, *cluster.nodes), "the slow start has begun", 30)
    cluster.run(holder, KILL)
    cluster.until(lambda: failed_on(cluster, SERVICE), "the crash is noticed", 45)
    failed = time.time()
    stays(lambda: cluster.visits.answers()[-1][0] < failed, expiry)
    cluster.everywhere("rm /run/faulty.slow")
    served_by(cluster, cluster.nodes, 90)
    repaired(cluster, cluster.dc(), "repair-resource-refreshed", began, 30)
