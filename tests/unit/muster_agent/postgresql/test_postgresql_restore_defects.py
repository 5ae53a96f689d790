"""What the examination of a restored copy refuses, with played servers."""

from dataclasses import replace

import pytest

from muster_agent.postgresql import upkeep
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Position
from muster_agent.postgresql.server import State
from muster_agent.postgresql.timelines import Replacement
from played_database import BACKUP, set_control, write_segment
from played_pgbackrest import SIZE, fork, name

BAD_PAGE = 'checksum verification failed in file "base/1/9", block 0'


@pytest.mark.parametrize("overshoot", [-8, 8])
def test_replay_that_misses_its_position_is_never_accepted(db, overshoot):
    db.overshoot = overshoot
    assert "instead of" in db.prepare(accepts_defects=True)["error"]


@pytest.mark.parametrize("fault", ["missing", "unreadable"])
@pytest.mark.parametrize("number", [8, 9])
def test_lost_segment_matters_only_up_to_the_first_later_commit(db, fault, number):
    began = int(db.server.runtime.wall()) - 60
    db.commits = {each: began + each for each in range(6, 11)}
    db.repository.segments |= {name(1, each) for each in db.commits}
    (db.repository.segments.remove if fault == "missing" else db.unreadable.add)(name(1, number))
    db.prepare(time=began + 7.5)
    if number == 8:
        db.prepare(time=db.reply["alternative"]["time"])
    assert db.reply["last_commit"] == began + 7
    assert db.repository.list_calls("backup")  # `undo` would have needed that segment


def test_lost_history_file_is_not_taken_for_an_idle_database(db):
    db.change_record(timeline=2)
    db.answers["pg_switch_wal"] = [[name(2, 6)]]
    assert "00000002.history" in db.prepare(time=db.server.runtime.wall())["error"]


@pytest.mark.parametrize("doubt", ["", "no own WAL", "own commit", "member ahead", "timeline"])
def test_end_of_the_archive_needs_a_witness_without_a_primary(db, doubt):
    db.demote()
    for number in {"no own WAL": (), "own commit": (6, 7)}.get(doubt, (6,)):
        write_segment(db.data / "pg_wal" / name(1, number), number, 1e9)
    ahead = Position(1, 7 * SIZE + 80 * (doubt == "member ahead"))
    db.states["b"] = State("7", False, ahead, ahead)
    db.change_record(timeline=1 + (doubt == "timeline"))
    assert ("error" in db.prepare(time=db.server.runtime.wall())) == bool(doubt)


@pytest.mark.parametrize("row", ["73686f70\tt\tt\tpostgres\tf", '"shop"'])
def test_time_within_a_drop_is_refused_with_an_earlier_point(db, row):
    db.outputs["psql"] = row
    refusal = db.prepare(time=db.server.runtime.wall())
    assert ('"shop" is unusable' in refusal["error"], refusal["alternative"]["id"]) == (
        True,
        BACKUP,
    )


@pytest.mark.parametrize("fault", ["restore --set", "pg_checksums"])
def test_older_backup_is_replayed_to_the_end_of_a_bad_one(db, fault):
    db.repository.add_backup(1, 6)
    db.fail(fault)
    db.prepare("full-1-6")
    assert db.reply["backup"]["id"] == BACKUP
    assert "--recovery_target_lsn=0/6000001" in db.find("postgres -D")[-1]


def test_standbys_may_copy_bad_pages_only_after_consent(db):
    db.errors["pg_checksums"] = BAD_PAGE
    assert "base/1/9" in db.prepare()["error"]
    generation = db.prepare(accepts_defects=True)["generation"]
    assert (db.incoming.server.data / f"muster-damage-accepted-{generation}").exists()


@pytest.mark.parametrize("is_overwritten", [False, True])
def test_backup_with_a_bad_page_is_unpacked_and_then_judged(db, is_overwritten):
    db.repository.backups[0]["error"] = True
    db.errors["pg_checksums"] = "" if is_overwritten else BAD_PAGE
    assert db.prepare().get("cause") == (None if is_overwritten else "defect")
    assert "generation" in db.prepare(accepts_defects=True)


def test_database_without_checksums_is_restored_with_a_note(db):
    disabled = {"Data page checksum version": 0}
    db.before("promoted copy", lambda: set_control(db.incoming.server.data, disabled))
    db.prepare()
    assert "not verified" in str(db.reply["checks"])


@pytest.mark.parametrize("min_copies", [1, 2])
def test_restore_needs_a_standby_if_commits_do(db, min_copies):
    db.server = replace(db.server, options=replace(db.server.options, min_copies=min_copies))
    db.refused.add("TO PROGRAM")
    assert ("error" in db.prepare()) == (min_copies == 2)
    assert db.incoming.folder.exists() == (min_copies == 1)


@pytest.mark.parametrize("phase", ["restore --set", "postgres -D", "pg_checksums", "TO PROGRAM"])
def test_cancellation_ends_the_preparation_and_tries_no_other_backup(db, phase):
    db.repository.add_backup(1, 6)
    db.before(phase, (cancel := db.root / "cancel").touch)
    reply = db.prepare("full-1-6", progress_file=db.root / "progress", cancel_file=cancel)
    assert ("cancelled" in reply["error"], db.incoming.folder.exists()) == (True, False)
    assert len(db.find("restore --set")) == 1


def test_switch_takes_only_the_copy_that_its_command_has_examined(db):
    db.demote()
    first, _ = db.prepare(), db.prepare()
    assert "error" in db.step("switch", **first)
    assert (db.find("<commit>"), db.incoming.server.data.exists()) == ([], True)


@pytest.mark.parametrize("free", [10, 900])
def test_full_volume_costs_a_copy_for_reading_but_never_a_committed_one(db, monkeypatch, free):
    db.demote()
    db.step("switch", **db.prepare())
    db.beside.server.data.mkdir(parents=True)
    db.free = free
    db.refused.add("SELECT")
    monkeypatch.setattr("os.nice", lambda _: None)
    upkeep.run(db.server, is_primary=True)
    assert (db.beside.folder.exists(), db.incoming.server.data.exists()) == (free == 900, True)


def test_proof_tells_the_age_of_the_unarchived_commits_and_changes_nothing(db):
    write_segment(db.data / "pg_wal" / name(1, 7), 7, db.server.runtime.wall() - 40)
    reply = db.step("prove")
    assert (round(reply["lost_seconds"]), reply["defects"]) == (40, [])
    assert (db.find("pg_switch_wal"), (db.server.directory / "proof").exists()) == ([], False)
    db.errors["pg_checksums"] = BAD_PAGE
    assert db.step("prove")["defects"]


@pytest.mark.parametrize("older", ["gap", "bad page"])
@pytest.mark.parametrize(
    ("error", "may_pass"),
    [
        ("[039]: HTTP request failed with 503 (Service Unavailable):", True),
        ("[039]: failed\n<Code>SlowDown</Code><Message>Reduce your rate.</Message>", True),
        ("[049]: unable to connect to 's3:443': [111] Connection refused", True),
        ("[055]: unable to open missing file 'bundle/1' for read", False),
    ],
    ids=["503", "throttled", "unreachable", "missing"],
)
def test_outage_during_the_unpacking_is_no_reason_to_accept_less(db, older, error, may_pass):
    def refuse():
        raise StepError(f"ERROR: {error}")

    db.repository.add_backup(1, 6)
    db.before("restore --set", refuse)
    if older == "gap":
        short = "recovery ended before configured recovery target was reached"
        db.replays = [(1, f"consistent recovery state reached\n{short}")]
    else:
        db.errors["pg_checksums"] = BAD_PAGE
    reply = db.prepare("full-1-6", accepts_defects=True)
    assert reply.get("cause") == "unreadable" if may_pass else "generation" in reply


def test_undo_does_not_skip_a_restore_whose_history_is_lost(db):
    db.repository.histories[2] = (
        fork((1, 5)) + Replacement(1, int(db.server.runtime.wall())).format()
    )
    db.repository.segments.add(name(2, 5))
    db.change_record(timeline=3)
    assert "timeline 3" in db.prepare(db.step("list")["points"][0]["id"])["error"]


def test_backup_without_its_own_wal_leads_to_the_one_before(db):
    db.repository.add_backup(1, 6)
    short = "consistent recovery state reached\n"
    short += "recovery ended before configured recovery target was reached"
    db.replays = [(1, "FATAL:  could not locate required checkpoint record"), (1, short)]
    assert db.prepare("full-1-6")["alternative"]["id"] == BACKUP
