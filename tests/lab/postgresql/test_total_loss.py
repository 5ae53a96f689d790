"""The loss of all nodes, and outages of S3."""

import re

import pytest

from guides import fill, read_recipe
from kinds.databases import ARCHIVE, POSTGRESQL, UNARCHIVED
from muster_common.messages.stores import postgresql as messages
from observe import said, status
from postgresql import DIRECTORY, SYSTEM_ID, sh
from repairs import codes

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]

_, DUMP, _ = read_recipe("postgresql", "Restore beside the database")
SPACES = "/var/lib/muster-data/spaces"


def replace_all(db):
    db.terminate(*db.nodes)
    db.launch(3)
    db.lab.wait_boot()


def wait_for_finding(db, message):
    db.until(lambda: message.code in codes(db.lab, db.nodes[0]), f"status has {message.code}")


def holders(db):
    return [node for node in db.nodes if sh(db, node, f"ls {DIRECTORY}/data || true")]


def archived(db, name):
    return name in db.lab.aws("s3", "ls", "--recursive", ARCHIVE, check=False).stdout


def archive_segment(db):
    segment = db.psql(db.primary(), "select pg_walfile_name(pg_switch_wal())")
    db.until(lambda: archived(db, f"/{segment}-"), "the segment is archived")


def await_backup(db):
    db.until(lambda: archived(db, "backup.history"), "the first backup")


@pytest.mark.destructive
@pytest.mark.parametrize("losses", [1, pytest.param(2, marks=pytest.mark.soak)])
def test_new_nodes_wait_for_s3_and_restore_up_to_the_last_segment(db, losses):
    await_backup(db)
    system_id = db.psql(db.primary(), SYSTEM_ID)
    for _ in range(losses):
        with db.client() as commits:
            commits.wait_for_commits(timeout=120)
            acknowledged = {str(row.number) for row in commits.acknowledged()}
        archive_segment(db)
        db.lab.fault("*", service="s3", status=503)
        replace_all(db)
        wait_for_finding(db, messages.ARCHIVE_UNREADABLE)
        assert holders(db) == []
        db.lab.clear_faults()
        db.healthy()
        assert [db.psql(node, SYSTEM_ID) for node in db.nodes] == [system_id] * 3
        assert acknowledged <= set(db.psql(db.primary(), "table committed", "app").split())


@pytest.mark.soak
def test_outage_of_s3_holds_up_no_failover_and_leaves_no_gap(db):
    await_backup(db)
    with db.client() as commits:
        db.lab.fault("*", service="s3", hang=True)
        lost = db.others(db.primary())[0]
        said(db.lab, lost.instance_id, "muster", "move", "db", lost.hostname)
        assert db.primary() == lost
        commits.wait_for_commits(timeout=120)
        db.healthy()
        assert [db.psql(node, "show restore_command") for node in db.nodes] == [""] * 3
        db.psql(lost, "select pg_switch_wal()")  # only the standbys will have this segment
        commits.wait_for_commits(timeout=120)
        db.lab.kill(lost.instance_id)
        db.until(lambda: db.promoted() in db.others(lost), "another primary")
        commits.wait_for_commits(timeout=120)
        db.healthy()
        db.until(lambda: messages.ARCHIVE_FAILED.code in codes(db.lab, lost), "a warning", 600)
        db.lab.clear_faults()
        db.until(lambda: messages.ARCHIVE_FAILED.code not in codes(db.lab, lost), "archived")
        db.assert_nothing_lost(commits)
    archive_segment(db)
    listing = db.lab.aws("s3", "ls", "--recursive", ARCHIVE).stdout
    numbers = {int(each, 16) for each in re.findall(r"/\w{16}(\w{8})-", listing)}
    assert numbers == set(range(min(numbers), max(numbers) + 1))


def create_tablespace(cluster, db, name):
    """Create it with a table of the same name that has 10 rows."""
    cluster.everywhere(f"install -d -o postgres -m 700 {SPACES}/{name}")
    db.psql(db.primary(), f"create tablespace {name} location '{SPACES}/{name}'")
    table = f"create table {name} tablespace {name} as select generate_series(1, 10) n"
    db.psql(db.primary(), table, "app")


@pytest.mark.destructive
def test_restore_leaves_live_tablespaces_alone_until_it_switches(cluster, db):
    def data(*words):
        return db.lab.run(primary.instance_id, "muster", "data", *words, timeout=600).stdout

    await_backup(db)
    primary, rows = db.primary(), "select max(early.n), max(late.n) from early, late"
    create_tablespace(cluster, db, "early")
    data("snapshot")
    create_tablespace(cluster, db, "late")  # only the WAL knows of it
    db.psql(primary, "set role app; create table orders as select 'first order' as item", "app")
    moment = sh(db, primary, "sleep 1; date --utc +%FT%T.%6N")
    for table in ("early", "late"):
        db.psql(primary, f"insert into {table} select generate_series(11, 40)", "app")
    db.psql(primary, "drop table orders", "app")
    db.psql(primary, "vacuum freeze early, late", "app")
    db.psql(primary, "checkpoint")
    checksums = f"find {SPACES}/*/PG_* -type f | sort | xargs md5sum"
    live = sh(db, primary, checksums)

    printed = data("restore", "--time", moment, "--beside")
    psql = re.search(r"psql -h \S+ -p \d+", printed)[0]
    query = (
        f"runuser -u postgres -- {psql} -qAt app -c '{rows}' -c 'delete from late' -c checkpoint"
    )
    assert sh(db, primary, query) == "10|10"
    dump = f"cd /root; PGPASSWORD=$(cat) {fill(DUMP, PORT=psql.split()[-1])}; cat orders.sql"
    assert "first order" in cluster.run(primary, dump, db.login()["password"])
    data("cleanup")
    assert sh(db, primary, checksums) == live

    data("restore", "--time", moment, "--yes")
    db.healthy()
    assert [db.psql(node, rows, "app") for node in db.nodes] == ["10|10"] * 3


@pytest.mark.soak
@pytest.mark.destructive
@pytest.mark.kind(UNARCHIVED)
def test_without_an_archive_new_nodes_wait_until_told_to_start_anew(db):
    with db.client():
        system_id = db.psql(db.primary(), SYSTEM_ID)
    replace_all(db)
    wait_for_finding(db, messages.DATA_LOST)
    assert (holders(db), db.promoted()) == ([], None)

    findings = status(db.lab, db.nodes[0].instance_id)["findings"]
    fix = next(each["cure"] for each in findings if each["code"] == messages.DATA_LOST.code)
    [(command, name)] = re.findall(r"`sudo ([^`]+)` on ([\w-]+)", fix)
    sh(db, db.lab.node(name), command)
    db.healthy()
    with db.client() as commits:
        db.assert_nothing_lost(commits)
    [created] = {db.psql(node, SYSTEM_ID) for node in db.nodes}
    assert created != system_id
