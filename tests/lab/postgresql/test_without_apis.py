"""Behind a balancer, the default PostgreSQL cluster fails over without AWS and the watchdog."""

import time

import pytest

from armed import survives
from kinds.databases import ZONED
from postgresql import lost_rows

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(ZONED)]


def test_primarys_zone_is_lost_while_all_apis_are_down(cluster, db, balanced_commits):
    lab, commits = cluster.lab, balanced_commits
    lost, login = db.primary(), db.login()
    assert survives(cluster, lost) == {node.zone: "yes" for node in db.nodes}
    lab.fault("*", service="[!i]*", status=503)  # all but instance metadata
    since = time.time()
    lab.lose_zone(lost.zone)
    db.until(lambda: db.promoted() not in (None, lost), "another primary")
    commits.wait_for_commits(100, timeout=120)
    print(f"without a commit: {commits.pauses(since)} s")
    assert lab.node(lost.instance_id).state == "running"
    assert lost_rows(lab, db.primary().instance_id, login["dbname"], commits) == []

    lab.clear_faults()
    db.until(lambda: lab.node(lost.instance_id).state == "stopping", "the stop is repeated")
    lab.restore_zone(lost.zone)
    db.assert_recovers(commits)
