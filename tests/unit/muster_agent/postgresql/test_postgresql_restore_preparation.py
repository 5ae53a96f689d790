"""The steps of `muster data` that build a restored copy: which data it gets, and what it spares."""

from dataclasses import replace

import pytest

from muster_agent.postgresql.restore import copies
from muster_agent.postgresql.restore.restoration import Plan
from muster_agent.postgresql.rules import Position
from muster_agent.postgresql.timelines import Replacement, name_history
from played_database import BACKUP, RECORD, parse_options, set_control
from played_pgbackrest import fork, name

SHORT = (1, "FATAL:  recovery ended before configured recovery target was reached")


def assert_refused(db, reply):
    assert "error" in reply
    assert (db.rows, db.incoming.folder.exists(), db.beside.folder.exists()) == (
        "present",
        False,
        False,
    )


def read_settings(db):
    """Return the command line of the copy's last server."""
    return parse_options(db.find("postgres -D")[-1].replace(" --", "\n--").splitlines())


def add_restore(db):
    """Let timeline 2, with a backup, replace timeline 1 ten minutes ago. Return that time."""
    moment = int(db.server.runtime.wall()) - 600
    db.repository.histories[2] = fork((1, 5)) + Replacement(1, moment).format()
    db.repository.segments |= {name(2, 5), name(2, 6)}
    db.repository.add_backup(2, 6)
    db.change_record(timeline=2)
    db.answers["pg_switch_wal"] = [[name(2, 6)]]
    return moment


@pytest.mark.parametrize("step", ["prepare", "beside"])
def test_nothing_is_restored_from_the_archive_of_another_database(db, step):
    db.repository.info["db"][0]["system-id"] = 8
    assert_refused(db, db.step(step, point=BACKUP, time=None))


def test_nothing_is_restored_below_an_unmounted_volume(db):
    db.unmount(db.root / "volume")
    assert_refused(db, db.prepare())


def test_no_tablespace_is_restored_below_an_unmounted_volume(db):
    db.unmount(db.add_tablespace())
    assert_refused(db, db.prepare())


@pytest.mark.parametrize("target", [{"point": "expired"}, {"time": 5}], ids=["point", "time"])
def test_no_other_backup_stands_in_for_a_missing_one(db, target):
    assert_refused(db, db.prepare(**target))


def test_nothing_is_restored_from_an_empty_archive(db):
    db.repository.stanzas, db.repository.backups = [], []
    assert_refused(db, db.prepare())


def test_nothing_is_restored_before_the_cluster_has_a_database(db):
    db.record = None
    assert_refused(db, db.prepare())


@pytest.mark.parametrize("step", ["prepare", "beside"])
def test_restore_needs_the_last_commits_in_the_archive(db, step):
    db.answers[".done"] = [[""]]
    time = db.server.runtime.wall() if step == "beside" else None
    assert_refused(db, db.step(step, point=BACKUP, time=time))


@pytest.mark.parametrize("step", ["prepare", "beside", "cleanup"])
def test_copy_that_another_command_uses_is_left_alone(db, step):
    copy = db.beside if step == "beside" else db.incoming
    (work := copy.folder / "work").mkdir(parents=True)
    with copy.lock():
        reply = db.step(step, **({} if step == "cleanup" else {"point": BACKUP, "time": None}))
    assert "error" in reply
    assert work.exists()


def test_committed_copy_is_not_replaced_by_the_next_preparation(db):
    db.demote()
    db.step("switch", **db.prepare())
    assert "error" in db.prepare()
    assert Plan(db.server).record == db.record


def test_earlier_copy_is_stopped_and_deleted_before_the_next_one(db):
    db.prepare()
    (stale := db.incoming.server.data / "stale").touch()
    seen = []
    db.before("systemctl stop", lambda: seen.append(stale.exists()))
    assert "generation" in db.prepare()
    assert (seen, stale.exists()) == ([True], False)


@pytest.mark.parametrize(
    "user", ["archived history", "archived segment", "record", "floor", "pg_wal"]
)
def test_copy_takes_a_timeline_that_nobody_has_used(db, user):
    if user == "archived history":
        db.repository.histories[4] = ""
    elif user == "archived segment":
        db.repository.segments.add(name(4, 9))
    elif user == "record":
        db.change_record(archived=4)
    elif user == "floor":
        db.change_record(floor=Position(4, 1))
    else:
        db.repository.keep(name_history(4), text=fork((1, 6)))
    db.prepare()
    assert Plan(db.server).record.timeline == 5


def test_copy_is_durable_before_it_counts_as_complete(db):
    db.prepare()
    assert db.has_sequence("promoted copy", f"sync {db.server.directory}\n", "plan.json")


# --- the way back ---


@pytest.mark.parametrize("has_gap", [False, True])
def test_present_data_is_backed_up_if_the_archive_could_not_restore_it(db, has_gap):
    db.repository.segments.add(name(1, 8 if has_gap else 7))
    assert "generation" in db.prepare()
    assert len(db.repository.list_calls("backup")) == has_gap


@pytest.mark.parametrize("fault", ["missing", "unreadable"])
def test_way_back_needs_the_wal_from_the_beginning_of_its_backup(db, fault):
    db.repository.add_backup(1, 8, first=7)
    db.repository.segments |= {name(1, 7), name(1, 8)}
    (db.repository.segments.remove if fault == "missing" else db.unreadable.add)(name(1, 7))
    assert "generation" in db.prepare()
    assert db.repository.list_calls("backup")


@pytest.mark.parametrize("has_gap", [False, True])
def test_rejected_full_backup_is_replaced_before_another_can_depend_on_it(db, has_gap):
    db.repository.add_backup(1, 6)
    db.repository.segments.add(name(1, 8 if has_gap else 7))
    db.fail("pg_checksums")
    db.before("--type=full", lambda: db.repository.add_backup(1, 9))
    db.prepare("full-1-6")
    assert [words[0] for words in db.repository.list_calls("backup")] == ["--type=full"]
    assert "full-1-9" in db.reply["checks"][-1]
    assert not db.repository.list_calls("expire")


def test_older_way_back_suffices_if_the_rejected_backup_cannot_be_replaced(db):
    db.repository.add_backup(1, 6)
    db.fail("pg_checksums")
    db.fail("backup --type")
    db.prepare("full-1-6")
    assert BACKUP in db.reply["checks"][-1]


def test_snapshot_follows_the_checkpoint_of_a_promotion(db):
    assert "id" in db.step("snapshot", label="x")
    assert db.has_sequence("CHECKPOINT", "backup --type")


def test_way_back_follows_the_checkpoint_of_a_promotion(db):
    db.repository.segments.add(name(1, 8))
    db.prepare()
    assert db.has_sequence("CHECKPOINT", "backup --type")


def test_no_copy_is_kept_without_a_way_back(db):
    db.repository.segments.add(name(1, 8))
    db.fail("backup --type")
    assert_refused(db, reply := db.prepare())
    assert "backup" in reply["error"]


@pytest.mark.parametrize("lacks", ["nothing", "role", "archive"])
def test_snapshot_succeeds_only_with_a_backup_of_the_primary(db, lacks):
    if lacks == "role":
        db.server.markers.mark_demoted()
    if lacks == "archive":
        db.server = replace(db.server, options=replace(db.server.options, archive=""))
    assert ("id" in db.step("snapshot", label="x")) == (lacks == "nothing")
    assert len(db.repository.list_calls("backup")) == (lacks == "nothing")


@pytest.mark.parametrize("is_restored", [False, True])
def test_database_that_may_still_be_discarded_does_not_claim_an_empty_archive(db, is_restored):
    db.record = replace(db.record, is_new=True)
    if not is_restored:
        db.repository.stanzas, db.repository.backups = [], []
    reply = db.step("snapshot", label="x")
    assert ("id" in reply) == is_restored
    assert is_restored or ("standby" in reply["error"] and not db.find("stanza-create"))


def test_snapshot_leaves_the_prefix_of_another_stanza_alone(db):
    db.repository.stanzas = ["main"]
    assert "another pgBackRest stanza" in db.step("snapshot", label="x")["error"]
    assert not db.find("stanza-create")


def test_snapshot_is_taken_after_a_running_backup(db, monkeypatch):
    db.repository.statuses["backup"] = 50
    monkeypatch.setattr("time.sleep", lambda _: db.repository.statuses.clear())
    assert "id" in db.step("snapshot", label="x")
    assert len(db.repository.list_calls("backup")) == 2


# --- the target ---


def test_replay_of_a_backup_ends_with_that_backup(db):
    db.repository.add_backup(1, 6)
    db.prepare()
    assert (db.incoming.server.data / "rows").read_text() == BACKUP
    assert read_settings(db)["recovery_target"] == "immediate"


@pytest.mark.parametrize(("offset", "timeline"), [(-1, "1"), (0, "2")])
def test_time_is_restored_on_the_timeline_that_served_then(db, offset, timeline):
    moment = add_restore(db) + offset
    db.commits[6] = moment
    db.prepare(time=moment)
    settings = read_settings(db)
    assert (db.incoming.server.data / "rows").read_text() == BACKUP
    assert settings["recovery_target_timeline"] == timeline
    assert (settings["recovery_target_lsn"], db.reply["last_commit"]) == ("0/6000028", moment)


def test_undo_replays_the_replaced_timeline_to_its_end(db):
    add_restore(db)
    [point] = [each["id"] for each in db.step("list")["points"] if each["is_replaced"]]
    db.prepare(point)
    assert (db.incoming.server.data / "rows").read_text() == BACKUP
    assert read_settings(db)["recovery_target_lsn"] == "0/6000028"


@pytest.mark.parametrize(
    ("role", "timeline"), [("primary", "1"), ("standby", "2"), ("unarchived", "2")]
)
def test_time_follows_the_primarys_history_or_else_the_archives(db, role, timeline):
    db.repository.histories[2] = fork((1, 6))
    db.repository.segments |= {name(2, number) for number in (6, 7, 8)}
    db.commits[8] = db.server.runtime.wall() + 60
    if role == "standby":
        (db.data / "standby.signal").touch()
    if role == "unarchived":
        db.change_record(timeline=3)
    assert "generation" in db.prepare(time=db.server.runtime.wall())
    assert read_settings(db)["recovery_target_timeline"] == timeline


# --- the replay ---


@pytest.mark.parametrize(
    "replay", [(1, "FATAL:  invalid page"), (0, "stopped"), SHORT], ids=["error", "stop", "short"]
)
def test_unfinished_replay_leaves_no_copy(db, replay):
    db.replays = [replay]
    assert_refused(db, db.prepare())


def test_server_that_fails_after_its_promotion_leaves_no_copy(db):
    db.before("postgres -D", (db.incoming.server.data / "recovery.signal").unlink)
    db.replays = [(1, "PANIC:  could not write")]
    assert_refused(db, db.prepare())


@pytest.mark.parametrize(
    "replays", [[(1, "FATAL:  invalid page")], [SHORT] * 2], ids=["error", "twice"]
)
def test_failed_replay_to_a_time_is_not_repeated_without_that_time(db, replays):
    db.replays = [*replays]
    assert_refused(db, db.prepare(time=db.server.runtime.wall()))


@pytest.mark.parametrize("end", [5, 6])
def test_time_after_the_last_commit_needs_the_last_archived_segment(db, end):
    db.repository.segments = {name(1, 5), name(1, end)}
    assert ("generation" in db.prepare(time=db.server.runtime.wall())) == (end == 6)


def test_copy_is_complete_only_after_a_clean_shutdown(db):
    db.before("promoted copy", db.incoming.server.kill)
    db.prepare()
    assert db.incoming.server.is_shut_down()


def test_backup_of_a_stopped_server_is_replayed_too(db):
    state = {"Database cluster state": "shut down"}
    db.before("recovery.signal", lambda: set_control(db.incoming.server.data, state))
    db.prepare()
    assert Plan(db.server).record.timeline == 2


def test_copy_runs_with_the_limits_that_later_wal_needs(db):
    set_control(db.data, {"max_connections setting": 300})
    db.prepare()
    assert read_settings(db)["max_connections"] == "300"


# --- the live database beside it ---


def test_copy_that_would_take_the_live_servers_reserve_is_not_begun(db):
    db.repository.backups[0]["info"]["size"] = db.free - 1
    assert_refused(db, db.prepare())
    assert not db.repository.list_calls("restore")


@pytest.mark.parametrize("phase", ["restore --set", "postgres -D"])
def test_copy_is_stopped_before_it_fills_the_volume(db, phase):
    db.before(phase, lambda: setattr(db, "free", 10))
    assert_refused(db, db.prepare())
    assert db.events[db.events.index(db.find(phase)[0]) + 1 :].count(db.find("systemctl")[0]) == 2
    assert bool(db.find("postgres -D")) == (phase == "postgres -D")


def test_unpacking_and_replay_can_write_only_to_the_copy(db):
    location, data = db.add_tablespace(), db.incoming.server.data
    db.prepare()
    for [command] in map(db.find, ("restore --set", "postgres -D")):
        assert {
            "--property=ProtectSystem=strict",
            "--property=ProtectHome=read-only",
            f'--property=ReadWritePaths="{data}"',
            f'--property=BindPaths="{location}/muster-restore":"{location}"',
        } <= {*command.split()}
    assert f"pg1-path={data}\n" in (db.incoming.server.run / "pgbackrest.conf").read_text()
    assert "--target-timeline=current" in db.repository.list_calls("restore")[0]


@pytest.mark.parametrize("is_inside", [False, True])
def test_tablespace_from_after_the_backup_gets_a_private_directory(db, is_inside):
    location = (db.data if is_inside else db.root) / "later"
    private = db.incoming.folder / "tablespaces/later" if is_inside else location / "muster-restore"
    db.replays = [(1, f'FATAL:  directory "{location}" does not exist')]
    db.prepare()
    assert f'BindPaths="{private}":"{location}"' in db.find("postgres -D")[-1]


def test_cleanup_deletes_only_the_copys_part_of_a_tablespace(db):
    location = db.add_tablespace()
    db.prepare()
    assert db.step("cleanup") == {}
    assert [path.name for path in location.rglob("*")] == ["PG_15_1", "rows"]
    assert db.find("rm -rf --one-file-system")


def test_replay_is_durable_and_reaches_no_archive_client_or_publisher(db):
    db.prepare()
    assert (
        read_settings(db).items()
        >= {
            "archive_mode": "off",
            "archive_cleanup_command": "",
            "recovery_end_command": "",
            "max_logical_replication_workers": "0",
            "shared_preload_libraries": "",
            "listen_addresses": "",
            "data_directory": str(db.incoming.server.data),
            "unix_socket_directories": str(db.incoming.server.data),
            "fsync": "on",
            "wal_log_hints": "on",
        }.items()
    )


def test_copy_for_reading_reaches_neither_the_archive_nor_the_live_server(db, monkeypatch):
    monkeypatch.setattr(copies, "_is_free", lambda _: True)
    assert db.step("beside", point=BACKUP, time=None)["port"] != db.server.options.port
    command, settings = db.find("postgres -D")[-1], read_settings(db)
    assert "IPAddressDeny=any" in command
    assert f'InaccessiblePaths="{db.server.run}"' in command
    assert (settings["listen_addresses"], settings["max_worker_processes"]) == ("127.0.0.1", "0")
    assert not (db.beside.server.run / "pgbackrest.conf").exists()
    assert (db.rows, db.record) == ("present", RECORD)
