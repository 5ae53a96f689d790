"""Behind a balancer, the default PostgreSQL cluster fails over without AWS and the watchdog."""

import time

import pytest
from tests.lab.zone_loss.test_postgresql_behind_balancer import SPEC, zoned_kind

import balancer
from armed import survives
from muster_bench.commits import committing
from postgresql import Database, lost_rows

UNARMED = zoned_kind("pg-unarmed", SPEC, suite=None)
pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(UNARMED)]


@pytest.mark.timeout(900)
def test_primarys_zone_is_lost_while_all_apis_are_down(cluster):
    db, lab = Database.of(cluster), cluster.lab
    lost, login = db.primary(), db.login()
    assert survives(cluster, lost) == {node.zone: "yes" for node in db.nodes}
    with committing(lab, [balancer.find(lab).dns_name], login) as commits:
        commits.wait_for_commits(timeout=120)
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
