"""EC2 does not stop the lost primary. It is replaced all the same, and loses no client's rows."""

import time

import pytest

from kinds.databases import POSTGRESQL
from muster_common.messages.cloud.fallback import MEMBER_CANNOT_COMMIT
from postgresql import Database, journal, sh
from repairs import await_failover
from replication import await_backup

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]

CUT_COROSYNC = "iptables -A INPUT -p udp --dport 5405 -j DROP"
SUSPEND_PACEMAKER = "kill -STOP $(pidof pacemakerd pacemaker-execd pacemaker-controld)"
NOW = "extract(epoch from clock_timestamp())"
LOCAL_CLIENTS = {
    "rows": f"insert into committed values (-1e6 * {NOW}) returning n",
    "reads": f"select {NOW}",
}


class OldPrimary:
    """The primary, whose stops EC2 holds back. A writer and a reader run on the node itself."""

    def __init__(self, db, commits):
        self.db, self.commits, self.node = db, commits, db.primary()
        self.id, self.dbname = self.node.instance_id, db.login()["dbname"]
        self.survivors = Database(db.lab, None, db.text, nodes=db.others(self.node))
        for name, sql in LOCAL_CLIENTS.items():
            self.run(
                f"printf '%s \\\\watch 0.1\\n' '{sql}' >/run/{name}.sql; chmod 644 /run/{name}.sql;"
                f" systemd-run --collect --uid=postgres -p StandardOutput=truncate:/run/{name}"
                f" -p StandardError=null psql -p 5432 -XqtA -d {self.dbname} -f /run/{name}.sql"
            )
        db.until(lambda: self.read("rows") and self.read("reads"), "the local clients work")
        db.lab.hold_stops(self.id)
        self.since = time.time()

    def run(self, script):
        return sh(self.db, self.node, script)

    def read(self, name):
        return self.run(f"cat /run/{name}").split()

    def is_serving(self):
        return self.db.psql(self.node, "select pg_is_in_recovery()", check=False) == "f"

    def await_successor(self):
        successor = self.survivors.primary()
        self.commits.wait_for_commits(timeout=180)
        assert self.db.lab.node(self.id).state == "stopping"
        print(f"without a commit: {self.commits.pauses(self.since)} s")
        return successor

    def await_last_read(self, since):
        self.db.until(lambda: not self.is_serving(), "the old primary has ended")
        print(f"last read after {float(self.read('reads')[-1]) - since:.1f} s")

    def stop_and_compare(self):
        db, rows = self.db, set(self.read("rows"))
        db.lab.land_stops(self.id)
        db.until(lambda: db.lab.node(self.id).state != "stopping", "the stop has landed")
        db.until(lambda: db.lab.node(self.id).state == "running", "muster has started it")
        db.assert_recovers(self.commits)
        assert rows <= read_rows(db)


def read_rows(db):
    return set(db.psql(db.primary(), "select n from committed", db.login()["dbname"]).split())


@pytest.fixture
def old(db, commits):
    await_backup(db)
    return OldPrimary(db, commits)


def test_primary_without_corosync_and_pacemaker_commits_nothing_and_stops(cluster, db, old):
    old.run(f"{CUT_COROSYNC}; {SUSPEND_PACEMAKER}")
    successor = old.await_successor()
    old.await_last_read(old.since)
    assert "lost quorum and its standbys" in journal(db, old.node, old.since)
    db.until(lambda: MEMBER_CANNOT_COMMIT.code in cluster.codes(successor), "status says so")
    assert await_failover(cluster, successor, old.node, old.since)["commits_only"] is True
    old.stop_and_compare()
