"""What `muster move`, history and status say, beside what a client of MariaDB sees."""

import time

import pytest

import mariadb
from kinds.data import DATA, GROUPED
from muster_bench.commits import longest_pause
from muster_cli import attempt, refusal
from muster_common.messages import phases
from muster_common.messages.cluster.fence_causes import FENCED_AFTER_FAILURE
from muster_common.messages.cluster.maintenance import LEFT_RUNNING
from muster_common.pacemaker import crm_mon
from muster_demo.cluster import PRIVATE
from observe import status
from repairs import finding, history, reported

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(DATA)]

ACCURACY = 2.5  # seconds; Pacemaker records whole ones, for both ends
KEEP_MOUNTS = "systemd-run -q unshare --mount --propagation private sleep infinity"
GATE = "/run/start-allowed"
SLOW_START = f"[Service]\nExecStartPre=sh -c 'until [ -e {GATE} ]; do sleep 0.2; done'\n"


@pytest.fixture
def commits(cluster):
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


def acknowledge(cluster):
    cluster.run(cluster.dc(), "muster history --acknowledge")


def fail_stop(cluster, commits, former):
    """Move the database from a node that cannot release the volume, and check every report."""
    others, began = cluster.others(former), time.time()
    cluster.run(former, KEEP_MOUNTS)
    moved = cluster.run(others[0], "muster move db").splitlines()
    done = time.time()
    print(*moved, sep="\n")
    assert assert_true_outage(cluster, commits, others, "failover", began) < done
    assert all(word in moved[-2] for word in (former.hostname, "data-disk", "still in use"))
    cluster.healthy()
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


def test_move_ends_when_the_client_commits_again(cluster, commits):
    node, began = cluster.others(holder(cluster))[0], time.time()
    cluster.run(node, "muster move db")
    done = time.time()
    assert assert_true_outage(cluster, commits, cluster.nodes, "moved", began) < done


def test_fence_of_the_dc_after_a_failed_stop_is_named_with_its_cause(cluster, commits):
    move_to(cluster, cluster.dc())
    commits.wait_for_commits()
    fail_stop(cluster, commits, cluster.dc())


@pytest.mark.soak
def test_fence_that_a_node_requests_by_command_stays_manual(cluster):
    acknowledge(cluster)
    node, mark = cluster.others(holder(cluster), cluster.dc())[0], cluster.mark()
    cluster.run(node, f"systemd-run -q pcs stonith fence {node.hostname}")
    for other in cluster.others(node):
        cluster.until(lambda other=other: history(cluster.lab, other, "fenced", mark.at), "a fence")
    cluster.healthy()
    for other in cluster.others(node):
        assert history(cluster.lab, other, "fenced", mark.at)[-1]["cause"] == "manual"
        assert happened(cluster, other) == []


@pytest.mark.soak
def test_status_shows_a_slow_start_on_the_dc_while_the_crashed_node_returns(cluster, commits):
    dc = cluster.dc()
    lost, spare = cluster.others(dc)
    move_to(cluster, lost)
    cluster.write({"/etc/systemd/system/mariadb.service.d/slow.conf": SLOW_START})
    cluster.defer(cluster.everywhere, f"touch {GATE}")
    cluster.run(dc, f"pcs constraint location add not-there db {spare.hostname} -- -1")
    cluster.defer(cluster.run, dc, "pcs constraint delete not-there")
    began = time.time()
    cluster.lab.kill(lost.instance_id)
    reported(cluster, phases.RESOURCE_NOT_RUNNING.code, [dc])

    def is_back():
        nodes = status(cluster.lab, dc.instance_id)["findings"]
        return not any(each["code"].startswith("member-") for each in nodes)

    cluster.until(is_back, "the crashed node is back")
    for node in cluster.nodes:

        def is_starting(node=node):
            resources = status(cluster.lab, node.instance_id).get("resources", ())
            shown = [(each["role"], each["node"]) for each in resources if each["id"] == "db"]
            return shown == [("Starting", dc.hostname)]

        cluster.until(is_starting, f"{node.hostname} shows the start", 20)
        assert "cleanup" not in finding(cluster.lab, node, phases.RESOURCE_NOT_RUNNING)["cure"]
    cluster.run(dc, f"touch {GATE}")
    assert_true_outage(cluster, commits, [dc, spare], "failover", began)


def test_maintenance_does_not_end_while_the_holders_pacemaker_is_stopped(cluster):
    former, mark = holder(cluster), cluster.mark()
    node = cluster.others(former)[0]
    cluster.run(node, "muster maintenance on --wait")
    cluster.defer(attempt, cluster, node, "pcs property set maintenance-mode=false")
    cluster.run(former, "pcs cluster stop")
    reported(cluster, LEFT_RUNNING.code, [node])
    assert phases.RESOURCE_MISSING.code not in cluster.codes(node)
    assert "pcs cluster start" in refusal(cluster, node, "muster maintenance off")
    cluster.run(former, "pcs cluster start --wait=60")
    cluster.settle()
    cluster.run(node, "muster maintenance off --wait")
    cluster.healthy()
    assert (cluster.disturbances(mark), holder(cluster)) == ([], former)
    assert history(cluster.lab, node, "moved", mark.at) == []


@pytest.mark.soak
@pytest.mark.kind(GROUPED)
def test_outage_lasts_beyond_the_start_of_an_address_in_the_services_group(cluster, commits):
    began = time.time()
    cluster.run(
        cluster.dc(),
        f"muster move front {cluster.others(holder(cluster), cluster.dc())[0].hostname}",
    )
    assert_true_outage(cluster, commits, cluster.nodes, "moved", began)
    fail_stop(cluster, commits, holder(cluster))
