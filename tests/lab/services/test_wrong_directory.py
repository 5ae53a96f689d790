"""MariaDB writes to a root disk, because `data` names another directory."""

import json
import re

import pytest

import mariadb
from data_findings import NOT_ON_STORE, await_finding, await_no_finding
from kinds import misplaced
from kinds.misplaced import MISPLACED, RESOURCE
from kinds.services import holder_of
from muster_api.constants import Exit
from muster_cli import attempt, refusal
from muster_common.messages.cluster.last_copy import AWAITS_NODE
from muster_common.messages.drill import DRILL_DATA_ELSEWHERE
from muster_common.safety.only_copy import Hold
from muster_demo.cluster import PRIVATE

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(MISPLACED)]

DAEMONS = "musterd-status.socket musterd-admin.socket musterd muster-supervisor"


def test_drill_fails_and_does_not_touch_the_service(cluster):
    holder = cluster.named(holder_of(cluster, RESOURCE))
    await_finding(cluster, holder, NOT_ON_STORE, mariadb.DIRECTORY)
    mark = cluster.mark()
    done = attempt(cluster, cluster.others(holder)[-1], "muster drill --yes --json --output=-")
    report = json.loads(done.stdout)
    assert (done.returncode, report["data"]["code"]) == (Exit.FAILED, DRILL_DATA_ELSEWHERE.code)
    assert mariadb.DIRECTORY in report["data"]["detail"]
    results = [(step["name"], step["result"]) for step in report["steps"]]
    assert results == [("move", "failed"), ("kill", "not-run"), ("crash", "not-run")]
    assert (cluster.disturbances(mark), report["restored"]) == ([], True)


@pytest.mark.destructive
def test_holder_is_kept_until_the_corrected_spec_has_taken_its_files(cluster):
    holder, mark = cluster.named(holder_of(cluster, RESOURCE)), cluster.mark()
    other = cluster.others(holder)[0]
    with mariadb.committing(cluster.lab, PRIVATE) as commits:
        commits.wait_for_commits(timeout=60)
        error = await_finding(cluster, other, NOT_ON_STORE, mariadb.DIRECTORY)
        assert error["severity"] == "error"
        assert holder.hostname in error["what"]
        of_node = (f"{verb} {holder.hostname}" for verb in ("standby", "reboot", "leave"))
        for command in (f"move {RESOURCE}", *of_node):
            assert mariadb.DIRECTORY in refusal(cluster, other, f"muster {command}"), command
        commits.wait_for_commits(timeout=60)
        assert cluster.disturbances(mark) == []

        crash_without_failover(cluster, holder)
        commits.wait_for_commits(timeout=120)
        assert mariadb.lost_rows(cluster.lab, holder.instance_id, commits) == []
        mark = cluster.mark()

        [advised_line] = re.findall(r"`(data = [^`]*)`", error["cure"])
        cluster.configure(replace_data(advised_line))
        await_no_finding(cluster)
        cluster.healthy()
        cluster.run(other, f"muster move {RESOURCE} {other.hostname}")
        commits.wait_for_commits(timeout=120)
        assert mariadb.lost_rows(cluster.lab, other.instance_id, commits) == []
    assert cluster.mark().boots == mark.boots


@pytest.mark.destructive
def test_hold_outlasts_a_restart_of_the_cluster_and_does_not_return_with_a_push(cluster):
    holder = cluster.named(holder_of(cluster, RESOURCE))
    other = cluster.others(holder)[0]
    await_finding(cluster, other, NOT_ON_STORE, mariadb.DIRECTORY)
    cluster.run(other, "pcs cluster stop --all")
    cluster.run(other, "pcs cluster start --all --wait=120")
    cluster.until(lambda: holder_of(cluster, RESOURCE) == holder.hostname, "it is back", 240)
    cluster.ready()

    cluster.run(other, "pcs cluster cib /root/held.xml")
    cluster.run(other, f"muster move {RESOURCE} {other.hostname} --accept-data-loss")
    cluster.settle()
    mark, hold = cluster.mark(), f'id="{Hold(RESOURCE, holder.hostname).constraint}"'
    assert hold in cluster.run(other, "cat /root/held.xml")
    cluster.run(other, "pcs cluster cib-push /root/held.xml --config")
    query = "cibadmin --query --scope constraints"
    cluster.until(lambda: hold not in cluster.run(other, query), "the old hold is deleted")
    cluster.ready()
    assert (holder_of(cluster, RESOURCE), cluster.disturbances(mark)) == (other.hostname, [])


def crash_without_failover(cluster, holder):
    """Pacemaker alone must keep the service off the survivors, until its node is back."""
    survivors, since = cluster.others(holder), cluster.mark().at
    for node in survivors:
        cluster.run(node, f"systemctl stop {DAEMONS}")
    cluster.lab.kill(holder.instance_id)
    fenced = f"nodes/node[@name='{holder.hostname}'][@online='false'][@unclean='false']"
    cluster.until(lambda: cluster.state().find(fenced) is not None, "the holder is fenced", 180)
    cluster.settle()
    assert holder_of(cluster, RESOURCE) is None

    # The DC's musterd would start the node at once.
    dc = cluster.dc()
    [witness] = cluster.others(holder, dc)
    cluster.run(witness, f"systemctl start {DAEMONS}")
    cluster.until(lambda: AWAITS_NODE.code in cluster.codes(witness, "error"), "status says why")
    assert "--accept-data-loss" in refusal(cluster, witness, f"muster move {RESOURCE}")
    cluster.lab.start_node(holder.instance_id)
    cluster.run(dc, f"systemctl start {DAEMONS}")
    cluster.until(lambda: holder_of(cluster, RESOURCE) == holder.hostname, "it is back", 240)
    cluster.ready()
    for node in survivors:
        assert "Start" not in cluster.run(node, f"journalctl -qu mariadb -S @{since:.6f}")


def replace_data(line):
    return re.sub(r"(?m)^data = .*", line, misplaced.spec())
