"""Everything that 0.5.0 stores opens whole. Never regenerate the samples.

They are from the lab: from MariaDB on a shared disk after a restore and its undo, after a fresh
start, and with a wrong directory; and from PostgreSQL's primary during and after a restore.
tests/terraform/test_released_state.py plans its state.
"""

import json
from dataclasses import asdict, replace
from datetime import datetime
from pathlib import Path

import pytest

from muster.aws import tag
from muster.data.disk import ebs
from muster_agent.data import likeness
from muster_agent.data import record as store_record
from muster_agent.postgresql import startup, storage, timelines
from muster_agent.postgresql.restore import restoration
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import Server
from muster_common import postgresql_options
from muster_common.model import local_data
from muster_common.pacemaker import data_ledger, volume_switches
from muster_common.pacemaker.cib_reader import pairs
from muster_helper.cluster import cib
from muster_spec.spec import editions, loader
from muster_spec.spec.schema import Tags
from musterd.adapters.node.record_file import FileStore
from stored_samples import is_contained

SAMPLES = Path(__file__).parent / "0.5.0"
ORIGINAL, RESTORED = "vol-edd35ce7e1a458080", "vol-203f9cb67cf6bfd5b"


def read_json(name):
    return json.loads((SAMPLES / name).read_text())


def read_cib(name="cib.xml"):
    return cib.parse((SAMPLES / name).read_text())


def assert_rewrites(properties, root):
    for pair in properties:
        old = root.find(f".//*[@id='{properties.get('id')}']/*[@id='{pair.get('id')}']")
        assert is_contained(json.loads(old.get("value")), json.loads(pair.get("value")))


@pytest.fixture
def server():
    values = startup.Memory.load(SAMPLES / "database").options
    options = postgresql_options.parse(lambda name: values.get(name, ""), "db")
    return Server("db", "ip-10-0-0-11", replace(options, directory=str(SAMPLES / "database")))


def test_record_loads_completely_and_its_spec_is_still_the_applied_one(tmp_path):
    record = FileStore(SAMPLES / "record.json").load()
    FileStore(tmp_path / "again").save(record)
    assert is_contained(read_json("record.json"), read_json(tmp_path / "again"))
    edition = editions.of_cib(read_cib())
    settings = loader.load(Tags(), SAMPLES / "none", SAMPLES / "muster.toml").in_edition(edition)
    assert (edition, settings.keys) == (5, record.applied)
    assert settings.digest == record.durable.decided.spec_digest


def test_ledger_loads_completely_and_a_fresh_start_stays_spent():
    root = read_cib("cib-fresh-start.xml")
    entries = data_ledger.read(root)
    assert entries.keys() == {"/var/lib/mysql", "/srv/notes"}
    assert not entries["/var/lib/mysql"].is_unspent("1798741480")
    assert_rewrites(data_ledger.to_element(*entries.values()), root)


def test_files_are_recognized_by_their_hashed_names(tmp_path):
    for name in ("ibdata1", "mysql", "app"):
        (tmp_path / name).touch()
    remembered = frozenset(data_ledger.read(read_cib())["/var/lib/mysql"].names)
    assert likeness.score(likeness.read_names(tmp_path), [remembered]) == 3


def test_store_record_loads_completely():
    file = store_record.file_of(SAMPLES, "/new")
    assert is_contained(read_json(file), asdict(store_record.read(file)))


def test_files_that_stay_behind_are_still_an_error_under_the_same_name():
    nodes = read_cib("cib-local-data.xml").iterfind("configuration/nodes/node")
    attributes = {each.get("uname"): pairs(each, "instance_attributes") for each in nodes}
    [report] = local_data.parse_attributes(attributes)
    assert (report.resource, report.directory, report.is_error) == (
        "mariadb",
        "/var/lib/mysql",
        True,
    )
    assert report.value.startswith(attributes[report.node][report.name])


def test_restore_and_undo_of_a_disk_keep_their_order():
    root = read_cib()
    switches = volume_switches.read(root, "data")
    assert [each.new for each in switches] == [RESTORED, ORIGINAL]
    assert volume_switches.is_restored(root, "data")
    for each in switches:
        assert_rewrites(volume_switches.to_element(each), root)


def test_tags_of_volumes_and_snapshots_keep_their_meaning():
    volumes = {each["VolumeId"]: each for each in read_json("volumes.json")["Volumes"]}
    restore, _ = volume_switches.read(read_cib(), "data")
    assert tag(volumes[ORIGINAL], ebs.DISK) == tag(volumes[RESTORED], ebs.COPY_OF) == "data"
    assert tag(volumes[RESTORED], ebs.PURPOSE) == restore.id
    [snapshot] = read_json("snapshots.json")["Snapshots"]
    snapshot["StartTime"] = datetime.fromisoformat(snapshot["StartTime"])
    point = ebs._to_snapshot(snapshot).point
    assert (point.id, point.label) == (restore.source, "first")


def test_database_settings_keep_their_fingerprint():
    memory = startup.Memory.load(SAMPLES / "database")
    assert is_contained(read_json("database/settings.json"), asdict(memory))
    options = postgresql_options.parse(lambda name: memory.options.get(name, ""), "db")
    assert startup.fingerprint(options) == memory.fingerprint  # a new one restarts the servers


def test_interrupted_restore_of_a_database_is_recognized(server):
    plan = restoration.Plan(server)
    assert (plan.replaced_timeline, plan.had_primary) == (2, True)
    assert plan.record.generation == storage.generation(server)
    assert not restoration.is_committed(server, plan.former)
    spaces = Path("/var/lib/muster-data/spaces")
    built = [spaces / name / "muster-restore" for name in ("early", "late")]
    assert [*plan.copy._open_sandbox().locations.values()] == built
    expected = (plan.copy.folder / restoration._EXPECTED).read_text()
    assert is_contained(json.loads(expected), json.loads(Record.loads(expected).dumps()))


def test_restored_data_does_not_pass_for_the_superseded_database(server):
    former = restoration.Plan(server).former
    assert server.node in former.holders
    assert not storage.is_usable(server, former)


def test_timeline_history_names_the_target_of_an_undo(server):
    assert timelines.read_newest(server.data).replacement == (2, 1798744015)
