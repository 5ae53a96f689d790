"""An archive's first cluster, a clone of it, and its successor, under the printed policies."""

import pytest

import archives
from muster_common.messages.stores import postgresql as messages
from postgresql import ADDRESS, CLUSTER, DIRECTORY, Database, database, sh, spec
from repairs import codes

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]

ARCHIVE, SPACE = f"s3://{archives.BUCKET}/db", "/var/lib/muster-data/space"
SETTINGS = "max_prepared_transactions=5 work_mem=9MB"
ORIGINAL = spec(size=2, options=f'archive = "{ARCHIVE}", settings = "{SETTINGS}"')
CLONE = ORIGINAL.replace(f'"{CLUSTER}"', '"clone"').replace(ADDRESS, "10.0.0.101")


def found(db):
    db.launch(2)
    db.lab.wait_boot()
    db.healthy(600)
    print(db.name, "is healthy")
    return db.primary()


def list_archive(db):
    return db.lab.aws("s3", "ls", "--recursive", ARCHIVE, check=False).stdout


def commit(db, primary, number):
    """Return the finished segment that has a new row."""
    db.psql(primary, f"insert into late values ({number})")
    return db.psql(primary, "select pg_walfile_name(pg_switch_wal())")


def await_file(db, name):
    db.until(lambda: name in list_archive(db), f"the archive has {name}")


def await_finding(db, message):
    db.until(lambda: message.code in codes(db.lab, db.nodes[0]), f"status has {message.code}")


def test_clone_cannot_write_and_successor_continues_from_the_good_backup_with_its_settings():
    with database("heir", ORIGINAL, count=0) as db:
        archives.create_bucket(db.lab)
        policy = archives.policy(ORIGINAL)
        policy["Statement"] += archives.policy(CLONE)["Statement"]
        db.lab.enforce(policy)
        primary = found(db)
        await_file(db, "backup.history")
        for node in db.nodes:
            sh(db, node, f"install -d -o postgres -m 700 {SPACE}")
        db.psql(primary, f"create tablespace late location '{SPACE}'")
        db.psql(primary, "create table late (n int) tablespace late")
        db.psql(primary, "begin; insert into late values (0); prepare transaction 'open'")
        db.psql(primary, "create table bad as select 1")
        file = db.psql(primary, "checkpoint; select pg_relation_filepath('bad')")
        sh(db, primary, f"echo damage | dd of={DIRECTORY}/data/{file} bs=1 seek=4000 conv=notrunc")
        assert "damaged" in sh(db, primary, "muster data snapshot 2>&1", check=False)
        await_finding(db, messages.BACKUP_DAMAGED)

        clone = Database(db.lab, None, CLONE)
        cloned = commit(clone, copy := found(clone), 9)
        await_finding(clone, messages.ARCHIVE_FOREIGN)
        assert "muster-owner" in sh(clone, copy, "muster data snapshot 2>&1", check=False)
        assert (
            clone.psql(copy, "select archived_count, failed_count > 0 from pg_stat_archiver")
            == "0|t"
        )
        await_file(db, commit(db, primary, 1))
        assert f"/{cloned[:8]}" not in list_archive(db)

        clone.terminate(*clone.nodes)
        db.terminate(*db.nodes)
        primary = found(db)
        assert db.psql(primary, "select * from late, bad") == "1|1"
        assert db.psql(primary, "select gid from pg_prepared_xacts") == "open"
        assert [db.psql(node, "show work_mem") for node in db.nodes] == ["9MB"] * 2
        await_file(db, commit(db, primary, 2))
