"""EC2 does not stop the lost primary. It is replaced all the same, and loses no client's rows."""

import time

import pytest
from tests.lab.postgresql.test_total_loss import await_backup

from kinds.databases import POSTGRESQL_IN_CI
from muster_common.messages.cloud.fallback import MEMBER_CANNOT_COMMIT
from postgresql import DIRECTORY, RESOURCE, Database, journal, sh
from repairs import await_failover

pytestmark = [
    *(pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)),
    pytest.mark.kind(POSTGRESQL_IN_CI),
]

CUT_COROSYNC = "iptables -A INPUT -p udp --dport 5405 -j DROP"
SUSPEND_PACEMAKER = "kill -STOP $(pidof pacemakerd pacemaker-execd pacemaker-controld)"
AGENT = "/usr/lib/ocf/resource.d/muster/postgresql"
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


def archive_segment(db, node):
    segment = db.psql(node, "select pg_walfile_name(pg_switch_wal())")
    is_archived = f"select 1 from pg_stat_archiver where last_archived_wal >= '{segment}'"
    db.until(lambda: db.psql(node, is_archived), "the segment is archived")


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


def test_frozen_primary_resumes_after_a_promotion_without_musterd(cluster, db, old):
    units = "musterd musterd-status.socket musterd-admin.socket"
    cluster.everywhere(f"systemctl stop {units}")
    db.lab.freeze(old.id)
    successor = old.await_successor()
    for node in old.survivors.nodes:
        sh(db, node, f"systemctl start {units}")
    resumed = time.time()
    db.lab.thaw(old.id)
    old.await_last_read(resumed)
    old.commits.wait_for_commits(200, timeout=120)
    print(f"without a commit after its return: {old.commits.pauses(resumed)} s")
    assert old.survivors.primary() == successor
    old.stop_and_compare()


def test_refusal_outlasts_a_power_cut_within_reach_of_the_old_primary(db, old):
    standby = old.survivors.nodes[-1]
    count = f"ls {DIRECTORY}/refused 2>/dev/null | grep -c 'conf$' || true"
    earlier = sh(db, standby, count)
    old.run(f"systemctl stop muster-supervisor; {CUT_COROSYNC}; {SUSPEND_PACEMAKER}")
    sh(db, standby, f"while [ $({count}) = {earlier} ]; do sleep 0.05; done")
    db.lab.kill(standby.instance_id)
    db.lab.boot(standby.instance_id)
    db.until(lambda: db.psql(standby, "select 1", check=False), "the standby has returned")
    old.await_successor()
    assert old.is_serving()
    streams = "select count(*) from pg_stat_replication where backend_start > to_timestamp({})"
    assert db.psql(old.node, streams.format(old.since)) == "0"
    old.stop_and_compare()


def test_fence_ends_after_the_dc_has_lost_power_during_it(cluster, db, commits):
    await_backup(db)
    dc = cluster.dc()
    if db.primary() == dc:
        cluster.run(dc, f"muster move {RESOURCE} {db.others(dc)[0].hostname}")
        db.healthy()
    old = OldPrimary(db, commits)
    assert old.node != dc == cluster.dc()
    sh(db, dc, "systemctl stop muster-supervisor")  # so that it confirms nothing before its loss
    old.run(f"{CUT_COROSYNC}; {SUSPEND_PACEMAKER}")
    db.until(lambda: db.lab.node(old.id).state == "stopping", "the fence has begun")
    db.lab.kill(dc.instance_id)
    db.lab.boot(dc.instance_id)
    old.await_successor()
    old.stop_and_compare()


def test_primary_that_shuts_down_and_is_lost_during_a_switchover_is_fenced(db, old):
    witness = old.survivors.nodes[0]

    def await_entry(path, what):
        db.until(lambda: sh(db, witness, f"cibadmin -Q --xpath '{path}'", check=False), what)

    # Pacemaker would fence the node for any other resource there.
    device = f"crm_resource --resource fence-{db.name} --node {old.node.hostname}"
    old.run(f"{device} --ban && crm_resource --wait && {device} --clear")
    old.run(
        f"sed '2i [ $1 = demote ] && sleep 100' {AGENT} >/var/tmp/agent; chmod +x /var/tmp/agent;"
        f" mount --bind /var/tmp/agent {AGENT}"
    )
    sh(db, witness, f"systemd-run --collect muster move {RESOURCE} {witness.hostname}")
    await_entry('//lrm_rsc_op[@operation="demote"][@call-id="-1"]', "the demotion is pending")
    old.run("systemctl stop --no-block pacemaker")
    await_entry('//nvpair[@name="shutdown"][@value>0]', "the node has asked to shut down")
    old.run(f"systemctl stop muster-supervisor; {CUT_COROSYNC}; {SUSPEND_PACEMAKER}")

    def is_fence_begun():
        assert old.survivors.promoted() is None
        return db.lab.node(old.id).state == "stopping"

    db.until(is_fence_begun, "the fence has begun")
    assert old.is_serving()
    old.stop_and_compare()


def test_stop_lands_after_the_old_primary_has_rejoined(db, old):
    old.run(CUT_COROSYNC)
    successor = old.await_successor()
    old.await_last_read(old.since)
    old.run("iptables -F INPUT")
    voters = "select count(*) from pg_stat_replication where sync_state = 'quorum'"
    db.until(lambda: db.psql(successor, voters, check=False) == "2", "it votes again")
    old.stop_and_compare()


@pytest.mark.destructive
def test_restore_has_the_same_rows_although_the_old_primary_has_archived(db):
    await_backup(db)
    with db.client() as commits:
        old = OldPrimary(db, commits)
        old.run(f"systemctl stop muster-supervisor; {CUT_COROSYNC}; {SUSPEND_PACEMAKER}")
        old.await_successor()
        stray = "set synchronous_commit = local; insert into committed values (0)"
        db.psql(old.node, stray, old.dbname)
        archive_segment(db, old.node)
        old.stop_and_compare()
    rows = read_rows(db)
    assert "0" not in rows
    time.sleep(1)  # the time is in whole seconds
    moment = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime())
    db.psql(db.primary(), "delete from committed", old.dbname)
    archive_segment(db, db.primary())
    restore = ("muster", "data", "restore", f"--time={moment}", "--yes")
    db.lab.run(db.primary().instance_id, *restore, timeout=400)
    db.healthy()
    assert read_rows(db) == rows
