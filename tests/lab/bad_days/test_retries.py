"""Retries disturb no working service.

On Debian 13, whose Pacemaker restores a failure's deleted record (ADR 51).
"""

import pytest

from incidents import MUSTERD, failed_on
from kinds.web import GROUP, TRIO13
from muster_common.messages.cluster import retries as messages
from muster_common.messages.phases import RESOURCE_FAILED
from observe import status
from repairs import repaired

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

# Its start fails while the file /run/faulty.start exists.
AGENT = """#!/bin/sh
own=/run/faulty
case $1 in
meta-data) echo '<resource-agent name="faulty"><version>1.0</version><parameters/><actions>
    <action name="start" timeout="120s"/><action name="stop" timeout="20s"/>
    <action name="monitor" timeout="20s" interval="2s"/></actions></resource-agent>' ;;
start) echo >> $own.attempts; test ! -e $own.start && touch $own.runs ;;
stop) rm -f $own.runs ;;
monitor) test -e $own.runs || exit 7 ;;
esac
"""


def create(cluster, options):
    cluster.write({"/usr/lib/ocf/resource.d/lab/faulty": AGENT})
    cluster.everywhere("rm -f /run/faulty.attempts /run/faulty.runs")
    cluster.defer(cluster.everywhere, "rm -f /run/faulty.start")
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
