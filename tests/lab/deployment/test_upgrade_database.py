"""A database of the last release is upgraded under a committing client."""

import time

import pytest

from clusters import found
from kinds.databases import ARCHIVE, EXAMPLE, database_kind
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from observe import bring
from postgresql import SYSTEM_ID, Database, journal
from releases import last_package
from replication import COPIED, await_slots

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]

STARTED = "select pg_postmaster_start_time()"
# A monitor seldom runs just while the modules are replaced; one of these calls always does.
INSTALL = """
(while [ ! -e /run/installed ]; do
    OCF_RESOURCE_INSTANCE=db /usr/lib/ocf/resource.d/muster/postgresql validate-all || echo failed
done) 2>&1 &
trap 'touch /run/installed; wait; rm /run/installed' EXIT
dpkg --install /root/newer.deb >&2
sync -f /usr/lib/muster
"""
FILES = "md5sum /var/lib/dpkg/info/muster.md5sums"
# Under a job's lock no run of the former release is left, so the new one writes the next stamp.
RUN = "cd /run/muster-postgresql/db"
FORGET_RUNS = (
    f"{RUN}; flock --shared tune.lock rm -f tuned; flock --shared upkeep.lock rm -f upkept"
)
HAVE_RUN = f"{RUN}; test -e tuned && test -e upkept && echo yes || true"


def test_upgrade_restarts_and_copies_nothing_and_mixed_releases_fail_over():
    spec = f'{EXAMPLE}options = {{ archive = "{ARCHIVE}" }}\n'
    kind = database_kind("pgupgrade", spec, suite="bookworm")
    with found(kind, package=last_package()) as cluster:
        db = Database.of(cluster)
        with db.client() as commits:
            first, began = db.primary(), time.time()
            system_id = db.psql(first, SYSTEM_ID)
            db.psql(first, "create table old as select generate_series(1, 100000)", "app")

            upgrade(cluster, db, first)
            await_archiving(db, first)  # the older release has elected it
            second = fail_over(db, commits)  # to the older release
            upgrade(cluster, db, db.others(first, second)[0])
            await_archiving(db, fail_over(db, commits))  # from it
            switch_over(cluster, db, commits, second)  # to the older release
            switch_over(cluster, db, commits, first)  # from it
            upgrade(cluster, db, second)

            await_slots(db)
            db.assert_recovers(commits)
        for node in db.nodes:
            assert COPIED not in journal(db, node, began)
            assert db.psql(node, SYSTEM_ID) == system_id
            assert db.psql(node, "select count(*) from old", "app") == "100000"
        cluster.everywhere("muster plan")


def upgrade(cluster, db, node):
    """Install the package, and wait until its agent has run its periodic jobs."""
    before = [db.psql(each, STARTED) for each in db.nodes]
    files = cluster.run(node, FILES)
    bring(db.lab, node.instance_id, newest_package(CHECKOUT, db.lab.suite), "/root/newer.deb")
    assert cluster.run(node, INSTALL) == "", "a call of the agent failed during the installation"
    assert cluster.run(node, FILES) != files, "the older package is this checkout's"
    cluster.run(node, FORGET_RUNS)
    db.until(lambda: cluster.run(node, HAVE_RUN), "the new agent works")
    db.healthy()
    assert [db.psql(each, STARTED) for each in db.nodes] == before


def await_archiving(db, primary):
    segment = db.psql(primary, "select pg_walfile_name(pg_switch_wal())")
    last = "select last_archived_wal from pg_stat_archiver"
    db.until(lambda: db.psql(primary, last) >= segment, "the segment is archived")


def switch_over(cluster, db, commits, target):
    cluster.run(target, f"muster move db {target.hostname}")
    assert db.primary() == target
    db.assert_recovers(commits)
    print("pauses of commits up to this switchover:", commits.pauses())


def fail_over(db, commits):
    """Cut the primary's power, and return its successor once the cluster is whole again."""
    lost = db.primary()
    db.lab.kill(lost.instance_id)
    db.until(lambda: db.promoted() in db.others(lost), "another primary")
    db.assert_recovers(commits)
    print("pauses of commits up to this failover:", commits.pauses())
    return db.primary()
