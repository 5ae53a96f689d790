"""The periodic jobs keep the archive, the secret and other people's slots intact."""

import json
import re
from dataclasses import replace

import pytest

from muster_agent.postgresql import primary, upkeep
from muster_agent.postgresql.pacemaker import REPLICA
from muster_agent.postgresql.replication import slots
from muster_agent.postgresql.rules import Position
from muster_agent.postgresql.server import State
from muster_agent.postgresql.settings import secret
from muster_agent.postgresql.timelines import name_history
from muster_common.messages.stores import postgresql as messages
from played_pgbackrest import fork


def test_primary_takes_no_backup_into_the_archive_of_another_database(db):
    db.repository.backups = []
    db.fail("stanza-create")
    assert not primary.back_up(db.server)
    assert not db.repository.list_calls("backup")
    primary.update_voters(db.server)
    assert messages.ARCHIVE_FAILED.code in db.attributes["a"].get(f"{REPLICA}db", "")


def test_running_snapshot_does_not_fail_the_check_of_the_archive(db):
    db.repository.backups, db.repository.statuses["stanza-create"] = [], 50
    assert primary.back_up(db.server)
    assert not db.repository.list_calls("backup"), "a second full backup could expire the snapshot"


@pytest.mark.parametrize("verb", ["stanza-create", "backup"])
def test_lock_that_cannot_be_created_fails_the_check_of_the_archive(db, monkeypatch, verb):
    db.repository.backups, db.repository.lock_error = [], "Permission denied"
    db.repository.statuses[verb] = 50
    monkeypatch.setattr("time.sleep", lambda _: db.repository.statuses.clear())
    assert not primary.back_up(db.server)


def test_backup_follows_a_checkpoint_and_uses_the_current_retention(db):
    primary.back_up(replace(db.server, options=replace(db.server.options, archive_retention=9)))
    assert db.has_sequence("CHECKPOINT", "stanza-create")
    assert "retention-full=9\n" in (db.server.run / "pgbackrest.conf").read_text()


def test_primary_takes_no_backup_without_a_record(db):
    db.record = None
    assert not primary.back_up(db.server)
    assert not db.repository.calls


def test_primary_backs_up_if_the_newest_backup_is_of_replaced_data(db):
    db.repository.add_backup(1, 9)
    db.repository.keep(name_history(2), text=fork((1, 6)))
    assert primary.back_up(db.server)
    assert db.repository.list_calls("backup")


def test_record_reserves_the_timelines_that_the_archive_has(db):
    db.repository.histories[5] = ""
    primary.back_up(db.server)
    primary.update_voters(db.server)
    assert db.record.last_timeline == 5


# --- the secret ---

STORED = 200, {"SecretString": json.dumps({"username": "owner", "password": "kept"})}
MISSING, EXISTS = ((400, {"__type": f"Resource{x}Exception"}) for x in ("NotFound", "Exists"))


@pytest.fixture
def provide(db, monkeypatch):
    """Return a function that runs the job with these answers of AWS, and returns later requests."""

    def run(*answers, secret_id="db"):
        left, requests = [*answers], []

        def post(_action, _name, parameters):
            if not left:
                requests.append(parameters)
            status, body = left.pop(0) if left else (200, {})
            return status, json.dumps(body).encode()

        monkeypatch.setattr(secret, "_post", post)
        monkeypatch.setattr(secret, "_read_instance_tags", dict)
        primary.back_up(replace(db.server, options=replace(db.server.options, secret_id=secret_id)))
        return requests

    return run


def test_stored_login_is_kept(provide):
    [request] = provide(STORED)
    assert json.loads(request["SecretString"])["password"] == "kept"


@pytest.mark.parametrize(
    "answers",
    [[(500, {})], [(200, {"SecretBinary": ""})], [MISSING, EXISTS, STORED]],
    ids=["outage", "binary", "race"],
)
def test_secret_that_may_have_a_value_is_not_overwritten(provide, answers):
    assert not provide(*answers)


def test_denied_secret_of_another_account_is_not_taken_for_missing(provide):
    assert not provide((400, {"__type": "AccessDeniedException"}), secret_id="arn:aws:x")


# --- slots ---


@pytest.fixture
def keep_slots(db, monkeypatch):
    """Return a function that runs a former primary's job, and returns the slots that it drops."""
    monkeypatch.setattr("os.nice", lambda _: 0)
    db.answers["max_slot_wal_keep_size"] = [
        [900, 800, 100, "t"],
        ["idle", 700, "reserved", "f", "false"],
        ["read", 700, "reserved", "t", "false"],
        ["synced", 700, "reserved", "f", "true"],
        [slots.name("b"), 700, "reserved", "f", "false"],
        [slots.name("gone"), 700, "reserved", "t", "false"],
    ]
    upkeep.run(db.server, is_primary=True)
    db.change_record(primary="b")
    db.states["b"] = State("7", True, Position(2, 900), Position(2, 900))

    def run():
        db.events.clear()
        upkeep.run(db.server, is_primary=False)
        return re.findall(r"pg_drop_replication_slot\('(\w+)", "".join(db.events))

    return run


def test_former_primary_drops_only_the_users_idle_slots_and_only_once(keep_slots):
    assert (keep_slots(), keep_slots()) == (["idle"], [])


def test_standby_keeps_the_wal_that_a_rewind_of_the_primary_needs(db, keep_slots):
    keep_slots()
    assert db.find(f"pg_replication_slot_advance('{slots.name('b')}', '0/320')")


@pytest.mark.parametrize("doubt", ["maintenance", "no record", "no answer", "no successor"])
def test_users_slots_stay_while_the_node_may_be_promoted_again(db, keep_slots, doubt):
    db.is_in_maintenance = doubt == "maintenance"
    db.states["b"] = replace(db.states["b"], is_primary=doubt != "no successor")
    if doubt == "no record":
        db.record = None
    if doubt == "no answer":
        db.fail("starts_with")
    assert keep_slots() == []


def test_slots_cannot_fill_the_volume(db, keep_slots):
    db.free = 100 << 20
    keep_slots()
    assert (db.server.run / slots.SETTINGS).read_text() == "max_slot_wal_keep_size = 50\n"
