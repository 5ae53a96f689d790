"""MariaDB writes to a root disk, because `data` names another directory."""

import re

import pytest

import mariadb
from data_findings import NOT_ON_STORE, await_finding, await_no_finding, findings
from kinds import misplaced
from kinds.misplaced import MISPLACED, RESOURCE
from kinds.services import holder_of
from muster_cli import refusal
from muster_demo.cluster import PRIVATE

pytestmark = [
    *(pytest.mark.lab, pytest.mark.long),
    *(pytest.mark.kind(MISPLACED), pytest.mark.destructive),
]


@pytest.fixture
def commits(cluster):
    with mariadb.committing(cluster.lab, PRIVATE) as seen:
        seen.wait_for_commits(timeout=60)
        yield seen


def test_holder_is_kept_until_the_corrected_spec_has_taken_its_files(cluster, commits):
    holder, mark = cluster.named(holder_of(cluster, RESOURCE)), cluster.mark()
    other = cluster.others(holder)[0]
    error = await_finding(cluster, other, NOT_ON_STORE, mariadb.DIRECTORY)
    assert error["severity"] == "error"
    assert holder.hostname in error["what"]
    of_node = (f"{verb} {holder.hostname}" for verb in ("standby", "reboot", "leave"))
    for command in (f"move {RESOURCE}", *of_node):
        assert mariadb.DIRECTORY in refusal(cluster, other, f"muster {command}"), command
    commits.wait_for_commits(timeout=60)
    assert cluster.disturbances(mark) == []

    [advised_line] = re.findall(r"`(data = [^`]*)`", error["cure"])
    cluster.configure(re.sub(r"(?m)^data = .*", advised_line, misplaced.spec()))
    await_no_finding(cluster)
    cluster.healthy()
    cluster.run(other, f"muster move {RESOURCE} {other.hostname}")
    commits.wait_for_commits(timeout=120)
    assert mariadb.lost_rows(cluster.lab, other.instance_id, commits) == []
    assert cluster.mark().boots == mark.boots


@pytest.mark.soak
def test_power_cut_fails_over_and_the_returned_node_cannot_leave(cluster, commits):
    holder = cluster.named(holder_of(cluster, RESOURCE))
    other = cluster.others(holder)[0]
    await_finding(cluster, other, NOT_ON_STORE, mariadb.DIRECTORY)
    cluster.lab.kill(holder.instance_id)
    cluster.until(lambda: holder_of(cluster, RESOURCE) not in {None, holder.hostname}, "a failover")
    commits.wait_for_commits(timeout=120)
    online = f"nodes/node[@name='{holder.hostname}'][@online='true']"
    cluster.until(lambda: cluster.state().findall(online), "the node is back", 300)
    cluster.ready()

    def names_former_holder():
        errors = (each for each in findings(cluster, other) if each["code"] == NOT_ON_STORE)
        return any(holder.hostname in each["what"] for each in errors)

    cluster.until(names_former_holder, "the node reports its files again")
    assert mariadb.DIRECTORY in refusal(cluster, other, f"muster leave {holder.hostname}")
