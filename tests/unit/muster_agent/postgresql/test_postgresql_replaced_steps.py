"""Lists and deletes replaced data: what is called a second copy, and what is never deleted."""

import subprocess

import pytest

from muster_agent.postgresql.directory import replaced
from muster_agent.postgresql.timelines import Replacement
from played_database import set_control, write_database
from played_pgbackrest import fork, name


@pytest.fixture
def aside(db):
    """The data of timeline 1, which has shut down after its last archived segment."""
    db.add_tablespace()
    aside = replaced.set_aside(db.server, "aa")
    write_database(db.data, "restored")
    set_control(aside, {"Database cluster state": "shut down", "Latest checkpoint's TimeLineID": 1})
    set_control(aside, {"Latest checkpoint location": "0/7000028"})
    set_control(aside, {"Minimum recovery ending location": "0/0"})
    db.repository.histories[2] = fork((1, 5)) + Replacement(1, 2_000_000_000).format()
    db.repository.segments.add(name(2, 5))
    return aside


DOUBTS = {
    "crashed": lambda _, x: set_control(x, {"Database cluster state": "in production"}),
    "used-since": lambda _, x: set_control(x, {"Latest checkpoint location": "0/7000A28"}),
    "replayed-more": lambda _, x: set_control(x, {"Minimum recovery ending location": "0/7100000"}),
    "other-database": lambda _, x: (x / "global/pg_control").write_bytes(b"12345678"),
    "no-database": lambda _, x: (x / "global/pg_control").unlink(),
    "gap": lambda db, _: db.repository.segments.remove(name(1, 5)),
    "unarchived-end": lambda db, _: db.repository.segments.remove(name(1, 6)),
    "expired": lambda db, _: db.repository.backups.clear(),
    "damaged": lambda db, _: db.repository.backups[0].update(error=True),
    "no-s3": lambda db, _: db.fail("pgbackrest"),
}


@pytest.mark.parametrize("doubt", DOUBTS)
def test_archive_counts_as_a_copy_only_with_every_commit(db, aside, doubt):
    assert db.step("list-replaced")["replaced"][0]["point"].startswith("before-")
    DOUBTS[doubt](db, aside)
    [listed] = db.step("list-replaced")["replaced"]
    assert (listed["name"], listed["point"]) == (aside.name, "")


def test_deletion_takes_the_tablespaces_and_nothing_else(db, aside):
    (live := db.root / "space/PG_15_1").mkdir()
    (unlabelled := db.server.directory / "replaced-by-hand").mkdir()
    for typed in ("data", "", f"{aside.name}/../data", "replaced-*"):
        assert "error" in db.step("delete-replaced", name=typed)
    for each in (aside, unlabelled):
        assert db.step("delete-replaced", name=each.name) == {}
    assert db.step("list-replaced") == {"replaced": []}
    assert (db.rows, [*live.parent.iterdir()]) == ("restored", [live])


def test_data_that_somebody_has_put_to_use_is_not_deleted(db, aside):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, cwd=aside) as server:
        (aside / "postmaster.pid").write_text(f"{server.pid}\n")
        assert "error" in db.step("delete-replaced", name=aside.name)
    (db.data / "pg_tblspc/9").symlink_to(db.root / "space" / aside.name)
    assert "error" in db.step("delete-replaced", name=aside.name)
    assert (aside / "pg_tblspc/9/PG_15_1/rows").read_text() == "present"


def test_tablespace_that_other_replaced_data_shares_is_not_deleted(db, aside):
    (links := aside.with_name("replaced-later") / "pg_tblspc").mkdir(parents=True)
    (links / "9").symlink_to(db.root / "space" / aside.name)
    assert db.step("delete-replaced", name=aside.name) == {}
    assert (links / "9/PG_15_1/rows").read_text() == "present"
    assert db.step("delete-replaced", name="replaced-later") == {}
    assert not (db.root / "space" / aside.name).exists()
