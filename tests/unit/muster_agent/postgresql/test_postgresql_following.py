"""When a standby's job rewinds, gives up or keeps its data. Node b is the primary."""

from contextlib import suppress
from dataclasses import replace

import pytest

from muster_agent.postgresql import standby
from muster_agent.postgresql.directory import replaced, storage
from muster_agent.postgresql.pacemaker import NEVER, OVERRIDE, SCORE
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication import prefix, wal_end
from muster_agent.postgresql.rules import Position, Voters
from muster_agent.postgresql.server import State
from muster_agent.postgresql.settings import configuration
from muster_agent.postgresql.standby import Standby
from muster_agent.postgresql.timelines import name_history
from muster_common.pacemaker.attributes import WAL_END
from played_database import set_control
from played_pgbackrest import SIZE, fork, name

FORK, END = 6 * SIZE + 256, Position(2, 8 * SIZE)
DAMAGE = "FATAL:  invalid page in block 0"


@pytest.fixture(autouse=True)
def following(db):
    db.server.markers.mark_demoted()
    db.change_record(primary="b", voters=Voters.of("ac"), timeline=2)
    db.states["b"] = State("7", True, END, END)
    db.answers["current_database"] = [["postgres", "client backend", "2", "on"]]
    db.outputs["pg_rewind"] = ""
    db.repository.keep(name(1, 6), text="last commits")
    control = {
        "Latest checkpoint's TimeLineID": 1,
        "Latest checkpoint's REDO WAL file": name(1, 6),
        "Minimum recovery ending location": "0/0",
        "Min recovery ending loc's timeline": 0,
    }
    set_control(db.data, control)
    configuration.follow(db.server, db.server.pacemaker.read().record)
    keep_wal_from(db, 5)
    reach(db, 1, FORK)


def keep_wal_from(db, first):
    kept = " ".join(name(2, number)[8:] for number in range(first, 9))
    db.answers["wal_segment_size"] = [[SIZE], [kept], [fork((1, 6))]]


def reach(db, *position):
    db.states["a"] = State("7", False, Position(*position), Position(*position))


def keeps_usable_data(db, steps=1):
    job = Standby(db.server)
    with suppress(standby._EndedError):
        for _ in range(steps):
            job.step()
            db.pass_time(30)
    return db.rows == "present" and storage.is_usable(db.server, db.record)


def end_wal_at(db, monkeypatch, *position):
    def read(server):
        return None if server.is_running else wal_end.WalEnd(Position(*position), True, name(1, 6))

    monkeypatch.setattr(wal_end, "read", read)
    db.answers["sha256"] = [[prefix.hash_segment(db.server, name(1, 6), SIZE)]]


def test_voter_withdraws_its_override_and_its_published_position(db):
    db.answers["pg_stat_wal_receiver"] = [["1"]]
    db.attributes["a"] |= {f"{OVERRIDE}db": "true", f"{WAL_END}db": "7 1 1"}
    Standby(db.server).run()
    assert not db.attributes["a"][f"{OVERRIDE}db"]
    assert not db.attributes["a"][f"{WAL_END}db"]


def test_standby_that_replays_its_own_wal_is_not_judged_yet(db):
    db.states["a"] = State("7", False, None, Position(3, 1))
    assert keeps_usable_data(db)
    assert db.server.is_running


def test_standby_counts_as_a_copy_only_once_it_votes(db):
    db.answers["pg_stat_wal_receiver"] = [["1"]]
    db.change_record(voters=Voters.of("c"))
    assert Standby(db.server).step() == "copying"


# --- WAL that the primary lacks ---


def test_rewind_keeps_the_last_wal(db):
    (db.server.directory / "generations").mkdir()
    label = db.server.directory / "generations" / replaced.new_path(db.server).name
    label.write_text("aa")  # of an interrupted deletion; it would make the WAL deletable
    reach(db, 1, FORK + 1)
    assert keeps_usable_data(db)
    assert db.has_sequence("<shutdown>", "cp ", "pg_rewind")
    assert not replaced.generations(db.server)
    assert [x.read_text() for x in db.server.directory.glob("replaced-*/*")] == ["last commits"]


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="half-rewound data is unusable")
def test_interrupted_rewind_needs_no_full_copy(db):
    reach(db, 1, FORK + 1)
    db.fail("pg_rewind")
    for _ in range(2):
        Standby(db.server).step()
    assert not db.find("pg_basebackup")


@pytest.mark.parametrize(
    "trouble", ["error", "overlooked timeline", "no WAL", "no room", "no archive"]
)
def test_data_stays_unusable_after_an_incomplete_rewind(db, trouble):
    reach(db, 1, FORK + 1)
    if trouble == "error":
        db.fail("pg_rewind")
    elif trouble == "overlooked timeline":
        set_control(db.data, {"Min recovery ending loc's timeline": 3})
    else:
        keep_wal_from(db, 6)
        (db.data / "backup_label").write_text("START WAL LOCATION: 0/5000028")
        db.repository.keep("muster-incoming")
        db.free = SIZE if trouble == "no room" else 9 * SIZE
        db.repository.statuses["archive-get"] = int(trouble == "no WAL")
    if trouble == "no archive":
        db.server = replace(db.server, options=replace(db.server.options, archive=""))
    assert not keeps_usable_data(db)
    assert storage.last_generation(db.server) == "aa"
    assert Standby(db.server).step() == "copying"
    assert db.rows == "pg_basebackup"


@pytest.mark.parametrize("kind", ["longer", "other parent"])
def test_other_wal_under_the_primarys_timeline_is_neither_rewound_nor_continued(db, kind):
    reach(db, 2, END.lsn + (1 if kind == "longer" else -1))
    db.repository.keep(name_history(2), text=fork((1, 6 if kind == "longer" else 5)))
    assert not keeps_usable_data(db)
    assert not db.server.is_running


@pytest.mark.parametrize("event", ["<shutdown>", "sync {}\n"])
def test_divergence_is_remembered_through_an_interruption(db, monkeypatch, event):
    """The primary's WAL grows past it meanwhile, and then nothing else shows it."""

    def interrupt(text):
        if event.format(db.server.directory) in f"{text}\n":
            raise SystemExit

    reach(db, 2, END.lsn + 1)
    with monkeypatch.context() as during:
        during.setattr(db, "tell", interrupt)
        with pytest.raises(SystemExit):
            Standby(db.server).step()
    reach(db, 2, END.lsn - 1)
    db.fail("pg_basebackup")
    assert not keeps_usable_data(db)
    assert not db.server.is_running
    assert db.attributes["a"][f"{SCORE}db"] == NEVER


@pytest.mark.parametrize("is_forced", [False, True])
def test_diverged_data_starts_only_by_force_and_streams_from_nobody(db, is_forced):
    reach(db, 2, END.lsn + 1)
    Standby(db.server).step()
    del db.states["b"]
    db.attributes["a"][f"{OVERRIDE}db"] = str(is_forced).lower()
    assert not keeps_usable_data(db)
    assert db.server.is_running == is_forced
    assert ("no-primary" in (db.server.run / "replication.conf").read_text()) == is_forced


@pytest.mark.parametrize("change", ["demotion", "timeline", "generation", "record"])
def test_divergence_that_a_change_has_overtaken_is_not_acted_on(db, change):
    reach(db, 2, END.lsn + 1)
    event, call = {
        "demotion": ("<state of a>", lambda: db.states.update(b=State("7", False, END, END))),
        "timeline": ("wal_segment_size", lambda: reach(db, 3, END.lsn + 1)),
        "generation": ("<shutdown>", lambda: db.change_record(generation="bb")),
        "record": ("<shutdown>", lambda: setattr(db, "record", None)),
    }[change]
    if event == "<shutdown>":  # of a rewind; a clash is marked before its stop
        reach(db, 1, FORK + 1)
    db.before(event, call)
    Standby(db.server).step()
    assert storage.generation(db.server) == "aa"
    assert (storage.is_diverged(db.server), db.find("pg_rewind")) == (False, [])


@pytest.mark.parametrize("kind", ["prefix", "beyond the fork", "other bytes", "unknown", "forced"])
def test_data_of_another_generation_follows_only_if_the_primary_has_all_of_it(
    db, monkeypatch, kind
):
    db.change_record(generation="bb", voters=Voters.of("c"))
    end_wal_at(db, monkeypatch, 1, FORK + (kind in {"beyond the fork", "forced"}))
    if kind == "other bytes":
        db.answers["sha256"] = [["0"]]
    if kind == "unknown":
        monkeypatch.setattr(wal_end, "read", lambda _: None)
    db.attributes["a"][f"{OVERRIDE}db"] = str(kind == "forced").lower()
    assert keeps_usable_data(db) == (kind == "prefix")
    labels = [path.read_text() for path in db.server.directory.glob("generations/*")]
    assert labels == ([] if kind == "prefix" else ["aa"])


@pytest.mark.parametrize("primary", ["a", "gone"])
def test_only_another_member_counts_as_the_primary_to_copy(db, primary):
    storage.invalidate(db.server)
    db.change_record(primary=primary)
    db.states[primary] = db.states["b"]
    Standby(db.server).step()
    assert db.rows == "present"


@pytest.mark.parametrize("reached", [1, 4])
def test_abandoned_history_is_removed_only_if_the_data_has_not_entered_it(db, monkeypatch, reached):
    db.running.clear()
    for timeline, text in ((2, fork((1, 6))), (3, ""), (4, fork((1, 6), (2, 7)))):
        db.repository.keep(name_history(timeline), text=text)
    end_wal_at(db, monkeypatch, reached, FORK)
    assert keeps_usable_data(db)
    kept = {int(path.stem) for path in db.data.glob("pg_wal/*.history")}
    assert kept == ({2} if reached == 1 else {2, 3, 4})


def test_stopped_server_on_a_namesake_of_the_primarys_timeline_is_not_started(db, monkeypatch):
    db.running.clear()
    db.repository.keep(name_history(2), text=fork((1, 5)))
    end_wal_at(db, monkeypatch, 2, FORK)
    assert not keeps_usable_data(db)
    assert not db.server.is_running


# --- gaps and failures ---


@pytest.mark.parametrize("source", ["archive", "own replay", "none"])
def test_data_behind_a_gap_is_replaced_only_if_nothing_closes_that(db, source):
    keep_wal_from(db, 7)
    db.repository.keep("muster-incoming")
    db.repository.statuses["archive-get"] = int(source != "archive")
    if source == "own replay":
        db.before("archive-get", lambda: reach(db, 2, 7 * SIZE))
    assert keeps_usable_data(db) == (source != "none")


@pytest.mark.parametrize(
    ("log", "copies"), [(DAMAGE, 1), ("FATAL:  out of memory", 0)], ids=["damage", "memory"]
)
def test_server_that_keeps_failing_is_copied_once_and_only_for_damage(db, monkeypatch, log, copies):
    def fail_each_start():
        db.before("pg_ctl start", fail_each_start)
        set_control(db.data, {"Latest checkpoint's TimeLineID": 1})
        raise StepError("the server did not start")

    db.running.clear()
    db.outputs["journalctl"] = log
    end_wal_at(db, monkeypatch, 1, FORK)
    db.before("pg_ctl start", fail_each_start)
    keeps_usable_data(db, 5)
    assert (len(db.find("pg_basebackup has ended")), db.find("pg_rewind")) == (copies, [])


def test_server_that_fails_after_a_rewind_is_not_rewound_again(db):
    db.running.clear()
    db.repository.keep(name_history(2), text=fork((1, 6)))
    db.fail("pg_ctl start")
    db.before("pg_rewind", lambda: db.fail("pg_ctl start"))
    keeps_usable_data(db, 2)
    assert len(db.find("pg_rewind")) == 1


def test_server_that_lacks_a_tablespaces_location_gets_that_and_no_copy(db):
    db.running.clear()
    db.outputs["journalctl"] = f'FATAL:  directory "{db.root}/space" does not exist\n{DAMAGE}'
    db.fail("pg_ctl start")
    assert keeps_usable_data(db, 2)
    assert (db.root / "space").exists()


def test_data_stays_usable_while_pg_rewind_could_not_connect(db):
    reach(db, 1, FORK + 1)
    db.answers["current_database"][0][1] = "walsender"
    db.fail("pg_rewind")
    assert keeps_usable_data(db)


def test_server_that_fails_without_a_primary_is_not_rewound(db):
    set_control(db.data, {"Latest checkpoint location": "0/5000028"})
    db.running.clear()
    db.states["b"] = State("7", False, END, END)
    db.repository.keep(name_history(2), text=fork((1, 6)))
    db.outputs["journalctl"] = DAMAGE
    db.fail("pg_ctl start")
    assert Standby(db.server).step().startswith("waiting;postgresql-data-damaged;")
    assert not db.find("pg_rewind")
