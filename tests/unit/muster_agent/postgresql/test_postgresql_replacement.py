"""A copy replaces a standby's files: what is kept, what is deleted, and what a power cut leaves."""

import os
import shutil

import pytest

from muster_agent.postgresql import sessions
from muster_agent.postgresql.directory import replaced, storage
from muster_agent.postgresql.replication.rebuild import Rebuild
from muster_agent.postgresql.rules import Position, Voters
from muster_agent.postgresql.server import State
from muster_agent.postgresql.timelines import name_history
from muster_common.process import Result
from played_database import write_database
from played_pgbackrest import fork

COPIED = "pg_basebackup"


@pytest.fixture
def space(db):
    """Make b the primary of a database with a tablespace, and return its location."""
    db.demote()
    db.change_record(primary="b", voters=Voters.of("c"))
    db.states["b"] = State("7", True, Position(1, 9), Position(1, 9))
    location = db.add_tablespace()
    db.answers["pg_tblspc"] = [["9", str(location)]]
    return location


def copy(db):
    return Rebuild(db.server, lambda _: None).copy(db.record)


def read_rows(data):
    """Return the rows of a database, and those of its tablespace."""
    return [path.read_text() for path in (*data.glob("rows"), *data.glob("pg_tblspc/9/*15_1/rows"))]


def read_kept(db):
    return [read_rows(each) for each in sorted(db.server.directory.glob("replaced-*"))]


@pytest.mark.parametrize("has_tablespace", [False, True])
def test_data_is_not_deleted_unless_the_primarys_pages_were_verified(
    db, space, monkeypatch, has_tablespace
):
    """This pg_basebackup has no --target, as before PostgreSQL 15."""

    def run_client(argv, *more, real=sessions.run_client):
        if "--help" in argv or "--pgdata=-" in argv:
            db.tell(" ".join(argv))
            return Result(argv, 0, "", "")
        return real(argv, *more)

    monkeypatch.setattr(sessions, "run_client", run_client)
    db.answers = {"pg_tablespace_size": [["9", "1000"]], "pg_stat_replication": [["c"]]}
    db.answers["pg_tblspc"] = [["9", str(space)]] * has_tablespace
    is_waiting = copy(db).startswith("waiting;postgresql-no-room;")
    assert (is_waiting, db.rows == "present") == (has_tablespace, has_tablespace)
    assert bool(db.find("--pgdata=-")) != has_tablespace


def test_each_replaced_database_is_kept_whole_with_its_tablespace(db, space):
    (other := space / "PG_14_1").mkdir()
    copy(db)
    copy(db)
    assert read_rows(db.data) == [COPIED] * 2
    assert read_kept(db) == [["present"] * 2, [COPIED] * 2]
    assert other.exists()


def test_tablespace_inside_the_data_stays_with_the_replaced_database(db, space):
    inside = space.rename(db.data / "space")
    (db.data / "pg_tblspc/9").unlink()
    (db.data / "pg_tblspc/9").symlink_to(inside)
    db.answers["pg_tblspc"] = [["9", str(inside)]]
    copy(db)
    assert (read_rows(db.data), read_kept(db)) == ([COPIED] * 2, [["present"] * 2])


def test_server_is_stopped_and_each_move_is_durable_before_the_next(db, space):
    db.running.add(db.data)
    copy(db)
    directory = f"sync {db.server.directory}\n"
    old = ("mv ", f"sync -- {space}/replaced", "ln ", f"sync {db.data}/pg_tblspc", directory)
    assert db.has_sequence("<shutdown>", *old, "mv ", "generation", directory, directory)


def test_data_that_has_lost_its_tablespace_is_unusable_until_the_copy_is_repeated(db, space):
    db.fail(f"ln -sfn -- {space}")
    copy(db)
    assert not storage.is_usable(db.server, db.record)
    db.pass_time(5)
    copy(db)
    assert read_kept(db) == [["present"] * 2]
    assert [*replaced.generations(db.server).values()] == ["aa"]


def test_tablespace_is_not_moved_twice_after_an_interruption(db, space):
    db.fail(f"sync {db.data}/pg_tblspc")
    copy(db)
    copy(db)
    assert [path.read_text() for path in space.glob("replaced-*/PG_15_1/rows")] == ["present"]


def test_tablespace_whose_location_is_gone_keeps_its_link(db, space):
    db.answers["pg_tblspc"] = []
    space.rename(away := db.root / "away")
    copy(db)
    assert not space.exists()
    away.rename(space)
    assert read_kept(db) == [["present"] * 2]


@pytest.mark.usefixtures("space")
def test_generation_stays_known_through_repeated_interruptions(db):
    for _ in range(2):
        db.fail("mv --target")
        copy(db)
    assert storage.last_generation(db.server) == "aa"


def test_failed_copy_replaces_nothing_even_if_it_looks_complete(db, space):
    db.fail("pg_basebackup has ended")
    copy(db)
    assert read_rows(db.data) == ["present"] * 2
    assert [path.name for path in space.iterdir()] == ["PG_15_1"]


def test_files_of_an_interrupted_copy_do_not_enter_the_next(db, space):
    for folder in (db.server.directory / "staging", space / "muster-staging"):
        (folder / "stale").mkdir(parents=True)
    copy(db)
    assert (db.rows, [*db.root.rglob("stale")]) == (COPIED, [])


@pytest.mark.parametrize("trouble", ["unmounted", "another owner"])
def test_nothing_is_copied_to_an_unusable_location(db, space, trouble):
    db.unmount(space) if trouble == "unmounted" else db.fail("test -O")
    copy(db)
    assert read_rows(db.data) == ["present"] * 2


def test_tablespace_without_its_data_directory_is_kept(db, space):
    shutil.rmtree(db.data)
    copy(db)
    assert (read_kept(db), (space / "PG_15_1/rows").read_text()) == ([["present"]], COPIED)


def test_tablespace_of_the_distributions_database_is_not_touched(db, space):
    os.renames(db.data, other := db.root / "var/lib/postgresql/15/main")
    copy(db)
    assert read_rows(other) == ["present"] * 2
    assert not any(space.glob("replaced-*"))


@pytest.mark.usefixtures("space")
def test_copy_reserves_the_timelines_that_its_history_has_skipped(db):
    history = db.server.directory / "staging/pg_wal" / name_history(3)
    db.before("pg_basebackup has ended", lambda: history.write_text(fork((1, 6))))
    copy(db)
    assert (db.data / "pg_wal" / name_history(2)).exists()


@pytest.mark.parametrize("state", ["redundant", "running", "unlabelled", "other generation"])
def test_replaced_database_makes_room_only_if_it_is_redundant_and_idle(
    db, space, monkeypatch, state
):
    if state == "other generation":
        db.change_record(generation="bb")
    copy(db)
    [first] = db.server.directory.glob("replaced-*")
    if state == "running":
        (first / "postmaster.pid").write_text(f"{os.getpid()}\n")
        monkeypatch.chdir(first)
    if state == "unlabelled":
        (db.server.directory / "generations" / first.name).unlink()
    db.free = 100
    copy(db)
    assert read_kept(db) == ([] if state == "redundant" else [["present"] * 2])
    assert db.find(f"rm -rf --one-file-system -- {space}/replaced-")


def test_deletion_follows_no_link_to_the_live_tablespace(db, space):
    copy(db)
    [first] = db.server.directory.glob("replaced-*")
    (first / "pg_tblspc/10").symlink_to(space)
    db.free = 100
    copy(db)
    assert (read_kept(db), read_rows(db.data)) == ([], [COPIED] * 2)


@pytest.mark.usefixtures("space")
def test_replaced_database_that_somebody_has_moved_away_is_not_deleted(db):
    copy(db)
    [first] = db.server.directory.glob("replaced-*")
    first.symlink_to(first.rename(db.root / "elsewhere"))
    db.free = 100
    copy(db)
    assert read_rows(first) == ["present"] * 2


@pytest.mark.usefixtures("space")
def test_unlabelled_directory_of_the_same_second_is_not_reused(db):
    write_database(replaced.create(db.server), "earlier")
    copy(db)
    assert read_kept(db) == [["earlier"], ["present"] * 2]
