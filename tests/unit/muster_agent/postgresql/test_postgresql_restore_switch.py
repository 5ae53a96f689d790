"""The switch to a restored copy, from the command's step through the monitor to its job."""

from dataclasses import replace

import pytest

from muster_agent import ocf
from muster_agent.postgresql import timelines
from muster_agent.postgresql.actions import Instance
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import demotion
from muster_agent.postgresql.jobs import Task
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import NEVER, PRIMARY, SCORE
from muster_agent.postgresql.restore.restoration import Plan
from muster_agent.postgresql.rules import Position, Voters
from muster_agent.postgresql.server import State
from muster_agent.postgresql.settings import configuration
from muster_agent.postgresql.standby import Standby
from played_database import BACKUP, RECORD, set_control
from played_pgbackrest import name


@pytest.fixture
def switch(db):
    plan = db.prepare()
    db.events.clear()
    return lambda: db.step("switch", **plan)


def assert_refused(db, reply):
    assert "error" in reply
    assert (db.rows, db.record.generation) == ("present", RECORD.generation)


def test_switch_serves_the_copy_and_keeps_the_present_data(db, switch):
    assert "error" not in switch()
    [kept] = db.server.directory.glob("replaced-*/rows")
    assert (db.rows, kept.read_text(), db.server.state().is_primary) == (BACKUP, "present", True)
    assert not db.server.markers.read_memo(Memo.RESTORE)


def test_no_node_with_the_replaced_data_can_be_promoted_or_rewound(db, switch):
    switch()
    assert db.record.generation != RECORD.generation
    assert (db.record.holders, db.record.floor, db.record.timeline) == ({"a"}, (2, 0x7000028), 2)
    assert [db.attributes[each].get(f"{SCORE}db") for each in "bc"] == [NEVER, NEVER]


def test_first_commit_after_a_restore_waits_for_a_new_standby(db, switch):
    configuration.write_replication(db.server, voters=RECORD.voters)
    switch()
    assert 'ANY 1 ("no standby")' in (db.server.run / "replication.conf").read_text()


def test_backup_is_due_after_a_restore(db, switch):
    db.server.markers.write_stamp(Task.BACK_UP, "", 300)
    switch()
    assert not db.server.markers.read_stamps()


def test_last_commits_are_archived_for_undo_before_the_commit(db, switch):
    db.before("<shutdown>", lambda: db.repository.keep(name(1, 7), "ready"))
    switch()
    assert db.has_sequence("<shutdown>", f"archive-push {db.data}/pg_wal/{name(1, 7)}", "<commit>")


def test_present_data_serves_on_if_its_last_commits_cannot_be_archived(db, switch):
    db.repository.keep(name(1, 7), "ready")
    db.fail("archive-push")
    assert_refused(db, switch())
    assert not db.incoming.folder.exists()
    assert db.server.state().is_primary


def test_no_switch_follows_the_removal_of_the_archive(db, switch):
    db.server = replace(db.server, options=replace(db.server.options, archive=""))
    assert_refused(db, switch())


def test_server_that_crashes_in_its_shutdown_is_neither_replaced_nor_restarted(db, switch):
    db.before(
        "<shutdown>", lambda: set_control(db.data, {"Database cluster state": "shutting down"})
    )
    assert_refused(db, switch())
    assert not db.server.is_running


def test_data_that_was_marked_as_a_standbys_is_not_started_as_the_primary(db, switch):
    db.before("<shutdown>", (db.data / "standby.signal").touch)
    db.fail("<commit>")
    assert_refused(db, switch())
    assert not db.server.is_running


def test_no_switch_follows_the_end_of_the_server(db, switch):
    db.before("<record>", lambda: db.server.stop(1))
    assert_refused(db, switch())


def test_server_that_lingers_after_its_last_checkpoint_ends_before_the_commit(
    db, switch, monkeypatch
):
    state = {"Database cluster state": "shut down"}
    monkeypatch.setattr(demotion, "shut_down", lambda *_: set_control(db.data, state))
    switch()
    assert db.has_sequence("<shutdown>", "<commit>")


def test_timeline_is_reserved_in_the_record_that_a_power_cut_could_bring_back(db, switch):
    seen = []
    db.before("<commit>", lambda: seen.append(db.record.last_timeline))
    switch()
    assert seen == [db.record.timeline]


def test_no_other_job_can_write_the_record_during_the_switch(db, switch):
    seen, voters = [], Task.UPDATE_VOTERS.lock
    db.jobs.add(Task.APPLY_SETTINGS.lock)
    db.later(4, lambda: db.jobs.add(voters))  # after the monitor, before its job
    db.before("<shutdown>", lambda: db.jobs.add(voters))
    for event in ("<record>", "<commit>"):
        db.before(event, lambda: seen.append(voters in db.jobs))
    switch()
    assert seen == [False, False]


def test_neither_a_monitor_nor_a_cleanup_disturbs_the_switch(db, switch):
    def disturb():
        db.fail("width_bucket")
        assert Instance(db.server, 30).monitor() == ocf.RUNNING_PROMOTED
        assert "error" in db.step("cleanup")

    db.before("<shutdown>", disturb)
    switch()
    assert db.rows == BACKUP


def test_demoted_instance_ignores_the_request(db):
    generation = db.prepare()["generation"]
    db.server.markers.mark_demoted()
    db.server.markers.write_memo(Memo.RESTORE, f"{generation} inf")
    for task, subject in ((Task.APPLY_SETTINGS, "{}"), (Task.KEEP_WAL, "f")):
        db.server.markers.write_stamp(task, subject, 300)
    Instance(db.server, 30).monitor()
    db.pass_time(5)
    assert (db.rows, db.record) == ("present", RECORD)


def test_promotion_during_the_shutdown_is_not_overwritten(db, switch):
    db.before("<shutdown>", lambda: db.change_record(primary="b", timeline=3))
    assert_refused(db, switch())


def test_history_names_the_replaced_timeline_until_after_its_last_commit(db, switch):
    ended = []
    db.before("<shutdown>", lambda: ended.append(db.server.runtime.wall()))
    switch()
    note = timelines.read_newest(db.data).replacement
    assert note is not None
    assert (note.timeline, note.time > ended[0]) == (1, True)


def test_finished_wal_of_the_copy_is_durably_marked_for_the_archiver(db, switch):
    switch()
    ready = {path.stem for path in db.data.glob("pg_wal/archive_status/*.ready")}
    assert ready == {"00000002.history", name(2, 6)}
    wal = db.incoming.server.data / "pg_wal"
    assert db.has_sequence(
        ".ready", f"sync {wal}/00000002.history {wal}/archive_status", "<commit>"
    )


def test_restored_data_is_unusable_under_each_record_that_it_has_replaced(db, switch):
    switch()
    first = db.record
    assert "error" not in db.step("switch", **db.prepare())
    assert not any(storage.is_usable(db.server, each) for each in (RECORD, first))


# --- without a primary ---


def test_restore_that_has_promised_an_undo_needs_its_primary(db, switch):
    db.demote()
    assert_refused(db, switch())


@pytest.mark.parametrize("obstacle", ["promoted voter", "silent primary", "fence", "lost record"])
def test_standby_does_not_commit_beside_a_possible_primary(db, obstacle):
    db.demote()
    plan = db.prepare()
    db.is_settled = obstacle != "fence"
    if obstacle == "promoted voter":
        db.states["b"] = State("7", True, Position(2, 1), Position(2, 1))
    if obstacle == "silent primary":
        db.attributes["a"][f"{SCORE}db"] = PRIMARY
    if obstacle == "lost record":
        db.record = None
    assert "error" in db.step("switch", **plan)
    assert not db.find("--append")
    assert db.record in {None, RECORD}


def test_standby_does_not_commit_a_copy_that_is_being_changed(db):
    db.demote()
    plan = db.prepare()
    with db.incoming.lock():
        assert_refused(db, db.step("switch", **plan))


def test_commit_that_arrives_after_its_timeout_counts_as_a_restore(db):
    db.demote()
    plan = db.prepare()
    db.fail("<commit>")
    db.before("<record>", lambda: setattr(db, "record", Plan(db.server).record))
    db.fail("<record>")
    assert "error" not in db.step("switch", **plan)
    Standby(db.server).step()
    assert db.rows == BACKUP


def test_copy_is_not_installed_without_the_volume_of_its_tablespace(db):
    location = db.add_tablespace()
    db.demote()
    db.step("switch", **db.prepare())
    (db.incoming.server.data / "pg_tblspc/9").symlink_to(location)
    db.unmount(location)
    Standby(db.server).step()
    assert (db.rows, db.server.is_running) == ("present", False)


# --- afterwards ---


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize("awaited", ["is_archived", "is_committing"])
def test_command_waits_for_the_archive_and_a_standby_or_says_so(db, awaited, is_late):
    def arrive():
        db.answers[".done"], db.record = [["0"]], RECORD

    if awaited == "is_archived":
        db.answers[".done"] = [[""]]
    else:
        db.change_record(voters=Voters())
    db.later(900 if is_late else 130, arrive)
    assert db.step("await", generation="aa", seconds=140)[awaited] != is_late


def test_reverted_restore_is_not_reported_as_complete(db):
    assert "error" in db.step("await", generation="bb", seconds=5)
