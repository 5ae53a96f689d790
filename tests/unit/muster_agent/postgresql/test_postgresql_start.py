"""What the standby's job ensures before it starts a server, or gives a cluster its database."""

import os
import shutil

import pytest

from muster_agent.postgresql import upkeep
from muster_agent.postgresql.actions import Instance
from muster_agent.postgresql.pacemaker import HOLDING, NEVER, OVERRIDE, REPLICA, SCORE
from muster_agent.postgresql.rules import Position, Record
from muster_agent.postgresql.server import State
from muster_agent.postgresql.settings.startup import Memory
from muster_agent.postgresql.settings.tuning import Tuning
from muster_agent.postgresql.standby import Standby
from muster_agent.postgresql.timelines import name_history
from muster_common.pacemaker.attributes import OPTIONS_READ, SETTINGS_STAGE
from muster_common.postgresql import settings as postgresql_settings
from muster_common.postgresql.options import OptionError, digest
from played_database import RECORD, write_database
from played_pgbackrest import SIZE, fork, name


@pytest.fixture(autouse=True)
def demoted(db):
    db.demote()


def step(db):
    return Standby(db.server).step()


def read_settings(db):
    lines = (db.server.run / "postgresql.conf").read_text().splitlines()
    return postgresql_settings.of_file("\n".join(x for x in lines if not x.startswith("include")))


def test_damaged_data_without_a_primary_waits_and_is_tried_again(db):
    db.outputs["journalctl"] = "PANIC:  could not locate a valid checkpoint record"
    db.attributes["a"][f"{SCORE}db"] = "1000"
    db.fail("pg_ctl start")
    job = Standby(db.server)
    for _ in range(2):
        assert job.step().startswith("waiting;postgresql-data-damaged;could not locate")
    assert (db.server.is_running, db.attributes["a"][f"{SCORE}db"]) == (False, NEVER)
    db.pass_time(61)
    job.step()
    assert db.server.is_running


def test_former_primary_starts_as_a_standby_that_may_not_archive(db):
    step(db)
    assert not db.server.state().is_primary
    assert not (db.server.run / "elected").exists()
    assert db.find("recovery_target_timeline=latest")


def test_server_gets_the_settings_that_make_a_commit_durable(db):
    (automatic := db.data / "postgresql.auto.conf").write_text(
        "fsync = 'off'\nsynchronous_standby_names = ''\nrecovery_target_lsn = '0/1'\nwork_mem = 9\n"
    )
    step(db)
    settings = read_settings(db)
    assert {
        settings[x] for x in ("fsync", "synchronous_commit", "wal_log_hints", "archive_mode")
    } == {"on"}
    assert settings["archive_timeout"] == "60"
    assert automatic.read_text() == "work_mem = 9\n"
    assert 'ANY 1 ("no standby")' in (db.server.run / "replication.conf").read_text()
    assert "retention-full=4\n" in (db.server.run / "pgbackrest.conf").read_text()


@pytest.mark.parametrize("timeline", [0, 1])
def test_only_a_database_from_the_archive_replays_it(db, timeline):
    db.change_record(timeline=timeline)
    step(db)
    command = read_settings(db)["restore_command"]
    assert command.startswith("test ! -e pg_wal/%f.abandoned &&") if not timeline else not command


def test_orphans_are_killed_before_the_lock_file_is_removed(db, monkeypatch):
    monkeypatch.setattr("muster_agent.postgresql.processes.kill", lambda *_: db.tell("<kill>"))
    step(db)
    assert db.has_sequence("<kill>", "postmaster.pid", "pg_ctl start")


def test_lock_file_of_another_server_stays(db):
    (lock := db.root / ".s.PGSQL.5432.lock").write_text("1\n/other/data\n")
    step(db)
    assert db.server.is_running
    assert lock.exists()


def test_start_removes_only_the_unused_reservations(db):
    for timeline, text in ((2, ""), (3, fork((1, 6))), (4, "")):
        db.repository.keep(name_history(timeline), text=text)
    step(db)
    assert {path.name for path in db.data.glob("pg_wal/*.history")} == {*map(name_history, (2, 3))}


def test_data_is_not_started_without_its_major_version(db):
    (db.root / "postgres").unlink()
    step(db)
    assert not db.server.is_running


def test_server_does_not_start_without_the_volume_of_a_tablespace(db):
    db.change_record(primary="b")
    db.states["b"] = State("7", True, Position(1, 9), Position(1, 9))
    db.answers |= {"pg_tblspc": [["9", f"{db.root}/space"]], "wal_segment_size": [[SIZE], [""]]}
    db.unmount(db.root / "space")
    step(db)
    assert not db.server.is_running


@pytest.mark.parametrize("port", [5432, 5433])
@pytest.mark.parametrize("file", ["base/5/1259", "base/16384", "base/5/16384", "pg_tblspc/16384"])
def test_distributions_database_is_stopped_only_if_it_is_empty_and_in_the_way(
    db, monkeypatch, file, port
):
    write_database(other := db.root / "var/lib/postgresql/15/main", "other")
    for folder in (other / file, db.root / "etc/postgresql/15/main"):
        folder.mkdir(parents=True)
    (other / "postmaster.pid").write_text(f"{os.getpid()}\n\n\n{port}\n")
    monkeypatch.chdir(other)
    db.outputs["pg_ctlcluster"] = ""
    step(db)
    is_stopped = bool(db.find("pg_ctlcluster"))
    assert is_stopped == ((file, port) == ("base/5/1259", 5432))
    assert db.server.is_running == (is_stopped or port != 5432)


@pytest.mark.parametrize("exists", [False, True])
def test_missing_last_segment_is_supplied_durably_and_overwrites_nothing(db, exists):
    db.change_record(timeline=0)
    db.repository.keep(name_history(2), text=fork((1, 6)))
    db.repository.keep(name(2, 6), text="successor")
    if exists:
        db.repository.keep(name(1, 6), text="own")
    db.outputs["journalctl"] = f"FATAL:  requested WAL segment pg_wal/{name(1, 6)} has already been"
    step(db)
    assert (db.data / "pg_wal" / name(1, 6)).read_text() == ("own" if exists else "successor")
    assert db.has_sequence(".done", "cp --", "sync --", "mv --") != exists


def test_another_database_in_the_place_of_the_own_is_left_alone(db):
    db.change_record(primary="b", system_id="8")
    db.states["b"] = State("8", True, Position(1, 9), Position(1, 9))
    step(db)
    assert (db.rows, db.server.is_running, db.find("pg_basebackup")) == ("present", False, [])


# --- the first database ---


def hold(db, *holdings, record=None):
    """Say what a, b and c hold."""
    db.record = record
    for attributes, held in zip(db.attributes.values(), holdings, strict=True):
        attributes |= {f"{HOLDING}db": held, f"{REPLICA}db": "copying"}
    if holdings[0] == "none":
        shutil.rmtree(db.data)


def test_empty_database_has_checksums_and_spends_the_override(db):
    hold(db, "none", "none", "none")
    db.repository.backups = []
    db.attributes["a"][f"{OVERRIDE}db"] = "true"
    step(db)
    assert db.rows == "initdb"
    assert db.find("--data-checksums")
    assert db.find("--lc-collate=C ")
    assert not db.attributes["a"][f"{OVERRIDE}db"]


@pytest.mark.parametrize(
    "record", [RECORD, Record("7", "aa", "gone", is_new=True)], ids=["lost", "new"]
)
def test_only_the_first_member_looks_for_a_lost_database(db, record):
    hold(db, "none", "none", "none", record=record)
    db.attributes["0"] = db.attributes["b"]
    (db.server.run / "pgbackrest.conf").unlink()  # a restore on this node would need it
    assert (step(db), db.record, db.repository.calls) == ("copying", record, [])
    assert (db.server.run / "pgbackrest.conf").exists()


def test_data_that_attrd_has_not_published_yet_is_not_replaced(db, monkeypatch):
    hold(db, "7", "none", "none")
    db.attributes["a"][f"{HOLDING}db"] = "none"
    monkeypatch.setattr(type(db.server.pacemaker), "publish", lambda *_: None)
    step(db)
    assert (db.rows, db.record) == ("present", None)


@pytest.mark.parametrize("held", ["none", "7"], ids=["created", "imported"])
def test_version_whose_wal_is_unknown_gets_no_database(db, held):
    def upgrade():
        (db.server.directory / ("data" if held == "7" else "staging") / "PG_VERSION").write_text(
            "20"
        )

    hold(db, held, "none", "none")
    db.repository.stanzas, db.repository.backups = [], []
    upgrade() if held == "7" else db.before("initdb has ended", upgrade)
    job = Standby(db.server)
    for _ in range(2):
        assert job.step().startswith("waiting;postgresql-version-unknown;")
    assert (db.record, len(db.find("initdb has ended"))) == (None, held == "none")


def test_running_cluster_starts_a_version_whose_wal_is_unknown(db):
    (db.data / "PG_VERSION").write_text("20")
    step(db)
    assert db.server.is_running


def test_node_without_data_imports_nothing(db):
    hold(db, "none", "7", "none")
    step(db)
    assert db.record is None


def test_data_is_imported_beside_an_empty_archive(db):
    hold(db, "7", "none", "7")
    db.repository.stanzas, db.repository.backups = [], []
    step(db)
    assert (db.rows, db.record.holders) == ("present", {"a", "c"})


def test_unreadable_data_is_not_imported(db):
    hold(db, "unreadable", "none", "none")
    (db.data / "global/pg_control").unlink()
    step(db)
    assert db.record is None


@pytest.mark.parametrize("archived", [7, 8])
def test_imported_data_must_reach_the_end_of_its_own_archive(db, archived):
    hold(db, "7", "none", "none")
    db.repository.info["db"][0]["system-id"] = archived
    step(db)
    assert db.record.floor == ((1, 6 * SIZE + 1) if archived == 7 else (0, 0))
    assert db.record.archived == (archived == 7)


def test_garbled_listing_is_not_taken_for_an_empty_archive(db, monkeypatch):
    hold(db, "none", "none", "none")
    monkeypatch.setattr(db.repository, "_answer", lambda *_: "<html>")
    step(db)
    assert (db.record, db.data.exists()) == (None, False)


def test_reload_does_not_cut_a_restore_off_from_the_archive(db):
    db.change_record(timeline=0)
    step(db)
    Tuning(db.server, {}).run()
    assert "archive-get" in read_settings(db)["restore_command"]


def test_invalid_option_does_not_displace_the_last_valid_one(db):
    step(db)
    Tuning(db.server, valid := {"archive": "s3://data/db"}).run()
    Tuning(db.server, {"archive": "data"}, OptionError("archive", "")).run()
    assert Memory.load(db.server.directory).options == valid


def test_options_count_as_read_only_after_the_report_on_them(db, monkeypatch):
    monkeypatch.setattr(upkeep, "run", lambda *_, **__: 300)
    step(db)
    given = {"archive": "s3://data/db"}
    Instance(db.server, 30, given).monitor()
    db.pass_time(5)
    published = [*db.attributes["a"]]
    assert db.attributes["a"][f"{OPTIONS_READ}db"] == digest(given)
    assert published.index(f"{SETTINGS_STAGE}db") < published.index(f"{OPTIONS_READ}db")
