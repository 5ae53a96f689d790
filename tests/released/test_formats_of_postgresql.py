"""PostgreSQL's record, its directory on a node and its archive open whole."""

import json
import shutil
import subprocess
from dataclasses import asdict, replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from muster.data.disk import restoring
from muster_agent.postgresql import timelines
from muster_agent.postgresql.archive import archive_command
from muster_agent.postgresql.archive.ownership import Owner
from muster_agent.postgresql.archive.pgbackrest import Archive
from muster_agent.postgresql.directory import replaced, storage
from muster_agent.postgresql.election import refusal
from muster_agent.postgresql.pacemaker import Member, View
from muster_agent.postgresql.restore import copies, restoration, tail
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration, startup
from muster_common.aws import owner_tags
from muster_common.pacemaker import attributes
from muster_common.postgresql import options as postgresql_options
from muster_common.postgresql.options import Options
from stored_samples import (
    TRANSIENT,
    V0_3,
    V0_4,
    V0_5,
    V0_6,
    is_contained,
    read_cib,
    read_json,
    read_values,
)

DATABASE = f"{attributes.REPLICATION}db"


@pytest.fixture
def restoring_server():
    values = startup.Memory.load(V0_5 / "database").options
    options = postgresql_options.parse(lambda name: values.get(name, ""), "db")
    return Server("db", "ip-10-0-0-11", replace(options, directory=str(V0_5 / "database")))


@pytest.fixture
def server():
    return Server("db", "a", Options(str(V0_6 / "database")))


@pytest.fixture
def record():
    return Record.loads(*read_values(DATABASE))


def test_database_record_loads_completely_and_owns_the_data():
    live = read_cib(V0_3 / "cib.xml")
    text = live.find(".//nvpair[@name='muster-replication-db']").get("value")
    record = Record.loads(text)
    assert is_contained(json.loads(text), json.loads(record.dumps()))
    assert storage.is_usable(SimpleNamespace(directory=V0_3, node="another"), record)


@pytest.mark.parametrize("folder", [V0_4, V0_5 / "database"], ids=["0.4.0", "0.5.0"])
def test_database_settings_load_completely_and_keep_their_fingerprint(folder):
    memory = startup.Memory.load(folder)
    stored = read_json(folder / "settings.json")
    stored.pop("edition", None)  # it selects nothing
    assert is_contained(stored, asdict(memory))
    options = postgresql_options.parse(lambda name: memory.options.get(name, ""), "db")
    assert startup.fingerprint(options) == memory.fingerprint  # a new one restarts the servers


def test_interrupted_rebuild_and_replaced_data_keep_their_generation():
    values = startup.Memory.load(V0_4).options
    options = postgresql_options.parse(lambda name: values.get(name, ""), "db")
    server = Server("db", "node", replace(options, directory=str(V0_4 / "database")))
    assert storage.generation(server) == storage.REWINDING
    assert storage.last_generation(server) == "71c3bc930d0f"
    assert [*replaced.generations(server).values()] == ["71c3bc930d0f"]


def test_interrupted_restore_of_a_database_is_recognized(restoring_server):
    plan = restoration.Plan(restoring_server)
    assert (plan.replaced_timeline, plan.had_primary) == (2, True)
    assert plan.record.generation == storage.generation(restoring_server)
    assert not restoration.is_committed(restoring_server, plan.former)
    spaces = Path("/var/lib/muster-data/spaces")
    built = [spaces / name / "muster-restore" for name in ("early", "late")]
    assert [*plan.copy.open_sandbox().locations.values()] == built
    expected = (plan.copy.folder / restoration.EXPECTED).read_text()
    assert is_contained(json.loads(expected), json.loads(Record.loads(expected).dumps()))


def test_restored_data_does_not_pass_for_the_superseded_database(restoring_server):
    former = restoration.Plan(restoring_server).former
    assert restoring_server.node in former.holders
    assert not storage.is_usable(restoring_server, former)


def test_timeline_history_names_the_target_of_an_undo(restoring_server):
    assert timelines.read_newest(restoring_server.data).replacement == (2, 1798744015)


@pytest.mark.system
def test_backups_keep_the_label_in_their_annotation(tmp_path, monkeypatch):
    if not shutil.which("pgbackrest"):
        pytest.skip("needs Debian's pgbackrest")

    def run(command, timeout):
        return subprocess.run(command, timeout=timeout, capture_output=True, text=True, check=False)

    repository = shutil.copytree(V0_5 / "pgbackrest", tmp_path / "repository")
    (repository / "archive/muster/15-1").mkdir()
    monkeypatch.setattr(Archive, "_locate", lambda _: {"repo1-path": repository})
    places = {"config": tmp_path / "config", "data": tmp_path, "socket_directory": tmp_path}
    archive = Archive("s3://data/db", retention=4, port=5432, run=run, **places)
    archive.configure()
    catalog = archive.read_catalog()
    assert catalog.system_id == "7726068014397919427"
    assert [(x.label, x.is_full, x.time, x.end.timeline, x.note) for x in catalog.backups] == [
        ("20270102-045000F", True, 1798865403, 1, ""),
        ("20270102-045000F_20270102-045005D", False, 1798865407, 1, "before-upgrade"),
    ]


def test_fenceable_primary_stays_refused(server, record):
    assert record.is_fenceable
    assert is_contained(json.loads(*read_values(DATABASE)), json.loads(record.dumps()))
    assert refusal._NO_PORT in configuration.locate_refusal(server, record).read_text()
    view = View("db", {"a": Member("a", True, True, TRANSIENT)}, record)
    assert server.pacemaker.list_refusing(view, record) == {"a"}


def test_diverged_data_is_unusable_despite_its_generation(server, record):
    assert storage.generation(server) == record.generation
    assert (storage.is_diverged(server), storage.is_usable(server, record)) == (True, False)


def test_restore_keeps_the_end_of_the_replaced_wal_and_its_accepted_damage(server):
    plan = restoration.Plan(server)
    data, catalog = plan.copy.server.data, SimpleNamespace(list_replacements=lambda _: ())
    history = timelines.read_newest(data)
    noted = tail.of_replaced(catalog, history, history.replacement.timeline)
    assert noted.segment == plan.last_segment == "000000010000000000000006"
    assert (data / f"{storage.DAMAGE_ACCEPTED}{plan.record.generation}").exists()


def test_owner_of_an_archive_loads_completely():
    text = (V0_6 / "muster-owner").read_text()
    old, new = (each.partition(" ") for each in (text, Owner.loads(text).dumps()))
    assert old[0] == new[0]
    assert is_contained(json.loads(old[2]), json.loads(new[2]))


@pytest.mark.parametrize(("uuid", "code"), [("5d1f0c7e9a3b4e6f8c2d7b1a04e9f365", 0), ("clone", 1)])
def test_only_that_owner_may_archive(tmp_path, uuid, code):
    (tmp_path / "pg_wal/archive_status").mkdir(parents=True)
    for name, text in {
        "push": archive_command.SCRIPT,
        "elected": "",
        "archive-writer": f"{uuid}/db",
        "pgbackrest": '[ "$2" != repo-get ] || cat "$1/$4"',
    }.items():
        (tmp_path / name).write_text(text)
    command = ("sh", tmp_path / "push", "sh", "pgbackrest", V0_6, "archive-push")
    assert subprocess.run(command, cwd=tmp_path, check=False).returncode == code


def test_copies_that_a_backup_drill_has_left_are_recognized(server):
    assert restoring._is_private(
        {"Tags": owner_tags.to_list(read_json(V0_6 / "tags.json")["volume"])}
    )
    assert copies.RestoredCopy(server, copies.PROOF).server.data.exists()
