"""After the loss of all nodes, the database returns only by `muster data restore`."""

import shutil
from dataclasses import replace

import pytest
from tests.unit.muster_agent.postgresql.test_postgresql_data_command import data as data

from muster.data.text import format_time
from muster_agent.postgresql.archive import succession
from muster_agent.postgresql.archive.ownership import Owner
from muster_agent.postgresql.pacemaker import HOLDING, OVERRIDE, REPLICA
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.standby import Standby
from muster_agent.postgresql.timelines import read_newest
from muster_common.messages.stores import postgresql as messages
from played_database import BACKUP, LAST_SEGMENT, RECORD, set_control, write_segment
from played_pgbackrest import fork, name

OWNER = Owner("old/db", "postgres", "s3://data/db", "1/region", ("i-1",), 1, LAST_SEGMENT)
AWAITED = f"waiting;{messages.RESTORE_AWAITED.code};"


def replace_nodes(db, held="none", record=None):
    db.demote()
    db.record = record
    for attributes in db.attributes.values():
        attributes |= {f"{HOLDING}db": held, f"{REPLICA}db": "copying"}
    if held == "none":
        shutil.rmtree(db.server.directory)


def step(db):
    """Take a step of the standby's job, and publish its report."""
    db.attributes["a"][f"{REPLICA}db"] = report = Standby(db.server).step()
    return report


@pytest.fixture
def lost(db):
    replace_nodes(db)
    assert step(db).startswith(AWAITED)


def restore(db, **options):
    """Return the reply of the preparation or of the switch."""
    plan = db.prepare("", **options)
    if "error" in plan or "error" in (plan := db.step("switch", **plan)):
        return plan
    step(db)
    return db.reply


@pytest.mark.parametrize("override", [None, "true"])
@pytest.mark.parametrize("record", [None, RECORD], ids=["new cluster", "empty volumes"])
def test_nothing_is_restored_unasked(db, monkeypatch, record, override):
    monkeypatch.setattr(succession, "list_kept_volumes", lambda *_: ["vol-1", "vol-2"])
    replace_nodes(db, record=record)
    db.attributes["a"][f"{OVERRIDE}db"] = override
    job = Standby(db.server)
    report, calls = job.step(), len(db.repository.calls)
    assert report.startswith(AWAITED)
    assert f"{format_time(db.repository.arrival)}; kept volumes: vol-1, vol-2" in report
    assert (job.step(), len(db.repository.calls)) == (report, calls)
    assert (db.record, db.data.exists(), db.find("restore --set")) == (record, False, [])


@pytest.mark.usefixtures("lost")
def test_command_asks_and_then_restores_the_archives_end(db, data):
    db.commits[6] = committed = db.repository.arrival - 40
    asked = data("restore")
    assert (asked.code != 0, "never archived" in asked.output, db.record) == (True, True, None)
    ran = data("restore", "--yes")
    assert (
        f"the last replayed commit is of {format_time(committed)[:-1]}" in ran.output + ran.errors
    )
    step(db)
    assert (db.rows, db.record.primary, db.server.state().is_primary) == (BACKUP, "a", False)
    assert read_newest(db.data).replacement is None  # `undo` still means the restore before


@pytest.mark.usefixtures("lost")
def test_earlier_time_can_be_undone(db):
    db.commits[6] = db.repository.arrival
    restore(db, time=db.repository.arrival - 60)
    assert read_newest(db.data).replacement.timeline == 1


@pytest.mark.usefixtures("lost")
@pytest.mark.parametrize("known_to", ["archive", "owner"])
def test_restored_database_avoids_used_timelines(db, known_to):
    if known_to == "archive":
        db.repository.histories[2] = fork((1, 3))
    else:
        db.repository.owner = replace(OWNER, timeline=2)
    restore(db)
    assert (db.rows, db.record.timeline, db.record.floor.timeline) == (BACKUP, 3, 3)
    assert db.find("recovery_target_timeline=1")


@pytest.mark.usefixtures("lost")
@pytest.mark.parametrize("loss", ["gap", "history", "last segment", "last timeline"])
def test_archive_that_lacks_a_file_is_restored_only_as_imperfect(db, loss):
    if loss in {"gap", "history"}:
        db.repository.segments.add(name(1, 8) if loss == "gap" else name(2, 7))
    else:
        db.repository.owner = replace(OWNER, end=name(1 + (loss == "last timeline"), 7))
    assert "the archive lacks" in restore(db)["error"]
    assert (db.record, db.data.exists()) == (None, False)
    assert restore(db, accepts_defects=True)["defects"]
    assert db.rows == BACKUP


def test_proof_of_the_backup_notices_the_loss_of_the_last_segment(db):
    db.repository.owner = OWNER
    assert not db.step("prove")["defects"]
    db.repository.segments.remove(LAST_SEGMENT)
    assert LAST_SEGMENT in db.step("prove")["defects"][0]


@pytest.mark.usefixtures("lost")
def test_outage_is_never_accepted(db):
    db.unreadable.add(LAST_SEGMENT)
    assert restore(db, accepts_defects=True)["cause"] == "unreadable"


@pytest.mark.usefixtures("lost")
def test_new_node_may_use_its_whole_volume(db):
    db.repository.backups[0]["info"]["size"] = db.free - 1
    assert not restore(db)["defects"]


@pytest.mark.parametrize("other", ["7", None])
def test_no_restore_begins_while_a_member_may_bring_the_database(db, other):
    replace_nodes(db)
    db.attributes["b"][f"{HOLDING}db"] = other
    assert not step(db).startswith(AWAITED)
    assert "no database yet" in restore(db)["error"]


@pytest.mark.usefixtures("lost")
def test_restored_copy_gives_way_to_an_import(db):
    imported = Record("7", "bb", voters=RECORD.voters)
    db.before("restore --set", lambda: setattr(db, "record", imported))
    assert "error" in restore(db)
    assert (db.record, db.data.exists(), db.incoming.folder.exists()) == (imported, False, False)


@pytest.mark.usefixtures("lost")
def test_copy_from_before_the_originals_end_does_not_inherit_its_archive(db):
    db.repository.owner, heir = OWNER, replace(OWNER, identity="new/db")
    db.before("restore --set", lambda: setattr(db.repository, "owner", heir))
    assert "owner has changed" in restore(db)["error"]
    assert "error" not in restore(db)


@pytest.mark.usefixtures("lost")
def test_failed_commit_leaves_the_cluster_waiting_for_another_restore(db):
    plan = db.prepare("")
    db.before("<commit>", lambda: db.fail("<commit>"))  # the second write
    assert "error" in db.step("switch", **plan)
    assert step(db).startswith(AWAITED)
    restore(db)
    assert db.rows == BACKUP


@pytest.mark.parametrize("volume", ["checkpoint", "segment", "snapshot", "forced snapshot"])
def test_volume_is_imported_unasked_only_if_it_has_the_archives_end(db, volume):
    replace_nodes(db, "7")
    if volume != "checkpoint":
        set_control(db.data, {"Latest checkpoint location": "0/5000028"})
        number = 6 if volume == "segment" else 5
        write_segment(db.data / "pg_wal" / name(1, number), number, 1e9)
    db.attributes["a"][f"{OVERRIDE}db"] = "true" if volume == "forced snapshot" else None
    assert step(db).startswith(AWAITED) == (db.record is None) == (volume == "snapshot")
    assert not db.attributes["a"][f"{OVERRIDE}db"]


def test_restore_keeps_an_older_volumes_data(db):
    replace_nodes(db, "7")
    set_control(db.data, {"Latest checkpoint location": "0/5000028"})
    step(db)
    restore(db)
    [kept] = db.server.directory.glob("replaced-*/rows")
    assert (db.rows, kept.read_text()) == (BACKUP, "present")
