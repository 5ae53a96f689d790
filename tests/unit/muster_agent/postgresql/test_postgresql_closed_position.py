"""The position that a closed server publishes for an election is exact, or there is none."""

from dataclasses import replace

import pytest

from muster_agent.postgresql.pacemaker import NEVER, SCORE
from muster_agent.postgresql.rules import Position, Voters, format_lsn
from muster_agent.postgresql.server import Server, State
from muster_agent.postgresql.standby import Standby
from muster_agent.postgresql.timelines import name_history
from muster_common.pacemaker.attributes import WAL_END
from played_database import set_control
from played_pgbackrest import SIZE, fork, name

LAST = 6 * SIZE + 1024  # the start of the last record, which has 64 bytes
CONTROL = {
    "Database cluster state": "in archive recovery",
    "Bytes per WAL segment": SIZE,
    "WAL block size": 8192,
    "Latest checkpoint location": "0/5000028",
    "Latest checkpoint's REDO location": "0/5000028",
    "Latest checkpoint's REDO WAL file": name(1, 5),
    "Latest checkpoint's TimeLineID": 1,
    "Minimum recovery ending location": "0/5000028",
    "Min recovery ending loc's timeline": 1,
    "Backup start location": "0/0",
}


@pytest.fixture(autouse=True)
def closed(db, monkeypatch):
    db.demote()
    monkeypatch.setattr(Server, "is_running", True)
    monkeypatch.setattr(Server, "is_closed", True)
    monkeypatch.setattr(Server, "_status", lambda _: "starting")
    set_control(db.data, CONTROL)
    for number in (5, 6):
        db.repository.keep(name(1, number))
    end_with(db, LAST)


def end_with(db, start, manager="Transaction", kind="COMMIT"):
    db.errors["pg_waldump"] = f"error in WAL record at {format_lsn(start)}: invalid record length"
    db.outputs["pg_waldump"] = f"rmgr: {manager} len (rec/tot): 64/ 64, tx: 1, desc: {kind}"


def publish(db):
    job = Standby(db.server)
    for _ in range(2):
        job.step()
        db.pass_time(5)
    text = db.attributes["a"].get(f"{WAL_END}db")
    assert (db.attributes["a"].get(f"{SCORE}db") != NEVER) == bool(text)
    return tuple(map(int, text.split()[1:])) if text else None


def test_position_is_the_end_of_the_last_record(db):
    assert publish(db) == (1, LAST + 64)


def test_switch_record_ends_with_its_segment(db):
    end_with(db, LAST, "XLOG", "SWITCH")
    assert publish(db) == (1, 7 * SIZE)


@pytest.mark.parametrize(
    "change",
    [
        {"Database cluster state": "in crash recovery"},
        {"Backup start location": "0/5000028"},
        {"Minimum recovery ending location": "0/7000000"},
        {"Min recovery ending loc's timeline": 2},
        {"Latest checkpoint location": "0/4000028"},
    ],
    ids=["crash", "backup", "minimum", "history", "checkpoint"],
)
def test_incomplete_data_has_no_position(db, change):
    db.attributes["a"][f"{WAL_END}db"] = "7 1 5"
    set_control(db.data, change)
    assert publish(db) is None


def test_scan_that_a_restartpoint_has_disturbed_gives_no_position(db):
    db.before(
        "pg_waldump", lambda: set_control(db.data, {"Latest checkpoint location": "0/6000028"})
    )
    assert publish(db) is None


def test_server_that_still_replays_has_no_position(db, monkeypatch):
    monkeypatch.setattr(Server, "read_replay_segment", lambda _: name(1, 5)[8:])
    assert publish(db) is None


@pytest.mark.parametrize("stream", ["outputs", "errors"])
def test_failed_scan_gives_no_position(db, stream):
    getattr(db, stream)["pg_waldump"] = "Input/output error"
    assert publish(db) is None


@pytest.mark.parametrize(
    ("start", "has_segment", "timeline"), [(LAST, True, 2), (LAST, False, 1), (LAST - 960, True, 1)]
)
def test_timeline_counts_only_with_a_record_of_its_own(db, start, has_segment, timeline):
    db.repository.keep(name_history(2), text=fork((1, 6)))
    if has_segment:
        db.repository.keep(name(2, 6))
    end_with(db, start)
    assert publish(db) == (timeline, start + 64)


def test_scan_reads_the_segments_that_recovery_would(db):
    db.repository.keep(name_history(2), text=fork((1, 6)))
    db.repository.keep(name_history(3), text=fork((1, 5)))  # a sibling
    set_control(db.data, {"Min recovery ending loc's timeline": 2})
    for segment in (name(2, 5), name(2, 6), name(1, 7), name(3, 6)):
        db.repository.keep(segment)
    scanned = []
    links = (path.readlink().name for path in db.server.run.glob("*/0*") if path.is_symlink())
    db.before("pg_waldump", lambda: scanned.extend(sorted(links)))
    publish(db)
    assert scanned == [name(1, 5), name(2, 6)]


@pytest.mark.parametrize(
    ("state", "replayed"), [("streaming", LAST), ("catchup", LAST), ("streaming", 1)]
)
def test_closed_voter_counts_as_a_copy_only_if_it_is_consistent_and_streams(db, state, replayed):
    db.change_record(primary="b", voters=Voters.of("a"))
    db.states["b"] = State("7", True, Position(1, LAST), Position(1, LAST))
    db.answers["replay_lsn"] = [["a", state, replayed]]
    Standby(db.server).step()
    is_current = Standby(db.server).step().startswith("current")
    assert is_current == ((state, replayed) == ("streaming", LAST))


def test_closed_standby_is_not_judged_by_a_primary_that_was_just_demoted(db, monkeypatch):
    monkeypatch.setattr(Server, "stop", lambda *_: pytest.fail("it gives its data up"))
    db.change_record(primary="b")
    db.states["b"] = State("7", True, Position(1, 1), Position(1, 1))
    db.answers["wal_segment_size"] = [[SIZE], [""]]
    db.before("pg_waldump", lambda: db.states.update(b=replace(db.states["b"], is_primary=False)))
    job = Standby(db.server)
    for _ in range(3):
        job.step()
        db.pass_time(5)
    assert db.find("pg_waldump")


@pytest.mark.parametrize("has", ["label", "checkpoint", "neither"])
def test_closed_standby_is_replaced_only_if_its_replay_cannot_begin(db, monkeypatch, has):
    monkeypatch.setattr(Server, "stop", lambda *_: None)
    db.change_record(primary="b")
    db.states["b"] = State("7", True, Position(1, 9 * SIZE), Position(1, 9 * SIZE))
    db.answers["wal_segment_size"] = [[SIZE], [""]]
    db.repository.statuses["archive-get"] = 1
    if has != "checkpoint":
        (db.data / "pg_wal" / name(1, 5)).unlink()
    if has == "label":
        (db.data / "backup_label").touch()
    job = Standby(db.server)
    for _ in range(2):
        job.step()
    assert (db.rows == "present") == (has != "neither")
