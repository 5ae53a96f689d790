"""What `muster move`, history and status say, beside what a client of MariaDB sees."""

import time

import pytest

import mariadb
from kinds.data import DATA
from muster_bench.commits import longest_pause
from muster_common.messages.cluster.fence_causes import FENCED_AFTER_FAILURE
from muster_common.pacemaker import crm_mon
from muster_demo.cluster import PRIVATE
from observe import status
from repairs import history

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(DATA)]

ACCURACY = 2.5  # seconds; Pacemaker records whole ones, for both ends
KEEP_MOUNTS = "systemd-run -q unshare --mount --propagation private sleep infinity"


@pytest.fixture
def commits(cluster):
    cluster.run(holder(cluster), "mariadb -e 'truncate app.committed'")
    with mariadb.committing(cluster.lab, PRIVATE) as seen:
        seen.wait_for_commits(timeout=60)
        yield seen


def holder(cluster):
    [db] = (each for each in crm_mon.resources(cluster.state()) if each.id == "db")
    return cluster.named(db.nodes[0])


def move_to(cluster, node):
    if holder(cluster) != node:
        cluster.run(node, f"muster move db {node.hostname}")


def assert_true_outage(cluster, commits, nodes, kind, began):
    """Compare the latest entry of each node's history with the client's pause; return its end."""
    commits.wait_for_commits(timeout=120)
    stopped, resumed = longest_pause(commits.acknowledged(), began)
    for node in nodes:

        def outages(node=node):
            entries = history(cluster.lab, node, kind, began)
            return [each["outage"] for entry in entries[-1:] for each in entry["started"]]

        cluster.until(lambda outages=outages: any(outages()), "history has the outage", 30)
        print(f"{kind}: the client paused for {resumed - stopped:.1f} s, history says {outages()}")
        assert outages() == [pytest.approx(resumed - stopped, abs=ACCURACY)]
    return resumed


def happened(cluster, node):
    return [each["code"] for each in status(cluster.lab, node.instance_id)["unseen"]]


def test_dc_that_keeps_the_disk_is_fenced_before_the_next_mount_and_the_cause_is_named(
    cluster, commits
):
    former = cluster.dc()
    move_to(cluster, former)
    commits.wait_for_commits()
    others, mark, began = cluster.others(former), cluster.mark(), time.time()
    cluster.run(former, KEEP_MOUNTS)
    moved = cluster.run(others[0], "muster move db").splitlines()
    done = time.time()
    print(*moved, sep="\n")
    assert assert_true_outage(cluster, commits, others, "failover", began) < done
    assert all(word in moved[-2] for word in (former.hostname, "data-disk", "still in use"))
    assert mariadb.lost_rows(cluster.lab, holder(cluster).instance_id, commits) == []
    cluster.healthy()
    assert cluster.mark().boots[former.instance_id] != mark.boots[former.instance_id]
    for node in cluster.nodes:

        def causes(node=node):
            kind = "fenced" if node == former else "failover"
            entries = history(cluster.lab, node, kind, began)
            return [each["detail"] for each in entries if each["cause"] == "failed-action"]

        cluster.until(causes, f"{node.hostname} knows the cause", 60)
        assert "data-disk" in causes()[-1]
        assert "still in use" in causes()[-1]
    for node in others:
        assert happened(cluster, node)[0] == FENCED_AFTER_FAILURE.code
    print(cluster.run(others[0], "muster history; muster status | grep -A1 ^Happened"))
