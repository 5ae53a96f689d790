"""A store's records, and what the CIB and EC2's tags say about it, open whole."""

import json
from dataclasses import asdict
from datetime import datetime

import pytest

from muster.aws import tag
from muster.data.disk import ebs
from muster_agent import disabled_data, ocf
from muster_agent.data import continuity, likeness, older_copy
from muster_agent.data import record as store_record
from muster_common.aws import new_secrets
from muster_common.host.paths import Paths
from muster_common.model.reports import local_data
from muster_common.pacemaker import attributes
from muster_common.pacemaker.cib_reader import pairs
from muster_common.records import data_ledger, volume_switches
from muster_common.records.copies import Copies
from muster_common.records.snapshot import Snapshot
from muster_spec.spec import agent_sets, loader
from muster_spec.spec.schema import Tags
from muster_spec.tables import shared_disks
from muster_spec.tables.data import stores
from muster_spec.tables.facts import Facts
from musterd.adapters.aws import ec2_provisioning
from stored_samples import CIB, V0_4, V0_5, V0_6, is_contained, read_cib, read_json, read_values

VOLUME = "vol-e8871ce6cca63d847"
DATABASE, DIRECTORY = f"{attributes.REPLICATION}db", "/srv/files"
ORIGINAL, RESTORED = "vol-edd35ce7e1a458080", "vol-203f9cb67cf6bfd5b"


def assert_rewrites(properties, root):
    for pair in properties:
        old = root.find(f".//*[@id='{properties.get('id')}']/*[@id='{pair.get('id')}']")
        assert is_contained(json.loads(old.get("value")), json.loads(pair.get("value")))


def test_store_is_mounted_by_the_same_resources_at_the_same_paths():
    live = read_cib(V0_4 / "cib.xml")
    settings = loader.load(Tags(), V0_4 / "none", V0_4 / "muster.toml")
    settings = settings.for_cluster(agent_sets.of_cib(live))
    facts = Facts(disks={"data": shared_disks.path(VOLUME)})
    derived = {each.id: each.options for each in stores.primitives(settings.spec, facts)}
    assert derived == {
        each.get("id"): {
            pair.get("name"): pair.get("value") for pair in each.find("instance_attributes")
        }
        for each in live.iterfind(".//group[@id='data-store']/primitive")
    }


def test_store_record_is_found_and_prevents_a_second_copy():
    file = store_record.file_of(V0_4, "/var/lib/mysql")
    record = store_record.read(file)
    assert record.is_complete
    assert is_contained(read_json(V0_4 / file.name), asdict(record))


def test_formatted_volume_is_still_marked():
    live = read_cib(V0_4 / "cib.xml")
    mark = attributes.FORMATTED + shared_disks.serial(VOLUME)
    assert live.find(f"configuration/nodes//nvpair[@name='{mark}']") is not None


def test_ledger_loads_completely_and_a_fresh_start_stays_spent():
    root = read_cib(V0_5 / "cib-fresh-start.xml")
    entries = data_ledger.read(root)
    assert entries.keys() == {"/var/lib/mysql", "/srv/notes"}
    assert not entries["/var/lib/mysql"].is_unspent("1798741480")
    assert_rewrites(data_ledger.to_element(*entries.values()), root)


def test_files_are_recognized_by_their_hashed_names(tmp_path):
    for name in ("ibdata1", "mysql", "app"):
        (tmp_path / name).touch()
    remembered = frozenset(data_ledger.read(read_cib(V0_5 / "cib.xml"))["/var/lib/mysql"].names)
    assert likeness.score(likeness.read_names(tmp_path), [remembered]) == 3


def test_store_record_loads_completely():
    file = store_record.file_of(V0_5, "/new")
    assert is_contained(read_json(file), asdict(store_record.read(file)))


def test_files_that_stay_behind_are_still_an_error_under_the_same_name():
    nodes = read_cib(V0_5 / "cib-local-data.xml").iterfind("configuration/nodes/node")
    attributes = {each.get("uname"): pairs(each, "instance_attributes") for each in nodes}
    [report] = local_data.parse_attributes(attributes)
    assert (report.resource, report.directory, report.is_error) == (
        "mariadb",
        "/var/lib/mysql",
        True,
    )
    assert report.value.startswith(attributes[report.node][report.name])


def test_restore_and_undo_of_a_disk_keep_their_order():
    root = read_cib(V0_5 / "cib.xml")
    switches = volume_switches.read(root, "data")
    assert [each.new for each in switches] == [RESTORED, ORIGINAL]
    assert volume_switches.is_restored(root, "data")
    for each in switches:
        assert_rewrites(volume_switches.to_element(each), root)


def test_tags_of_volumes_and_snapshots_keep_their_meaning():
    volumes = {each["VolumeId"]: each for each in read_json(V0_5 / "volumes.json")["Volumes"]}
    restore, _ = volume_switches.read(read_cib(V0_5 / "cib.xml"), "data")
    assert tag(volumes[ORIGINAL], ebs.DISK) == tag(volumes[RESTORED], ebs.COPY_OF) == "data"
    assert tag(volumes[RESTORED], ebs.PURPOSE) == restore.id
    [snapshot] = read_json(V0_5 / "snapshots.json")["Snapshots"]
    snapshot["StartTime"] = datetime.fromisoformat(snapshot["StartTime"])
    point = ebs._to_snapshot(snapshot).point
    assert (point.id, point.label) == (restore.source, "first")


@pytest.mark.parametrize("name", [attributes.DATA_LEDGER, attributes.VOLUME_SWITCHES, DATABASE])
def test_stamp_copy_and_announcement_of_a_record_agree(name):
    snapshot, copy = Snapshot.of(CIB), Copies(Paths(V0_6 / "node")).load()[name]
    assert snapshot.get(name) == copy
    assert (copy.is_numbered, copy.is_deferred) == (True, name == DATABASE)
    assert snapshot.list_keeping(name) == snapshot.list_answering("7c1e") == {"a"}


def test_ledger_loads_completely_and_recognizes_earlier_files(tmp_path):
    entry, [stored] = data_ledger.read(CIB)[DIRECTORY], read_values(attributes.DATA_LEDGER)
    [pair] = data_ledger.to_element(entry)
    assert is_contained(json.loads(stored), json.loads(pair.get("value")))
    for name in ("one", "two"):
        (tmp_path / name).touch()
    assert likeness.read_names(tmp_path) == {*entry.earlier_names}


def test_volume_that_the_spec_has_named_overrides_the_restored_one():
    assert [each.new for each in volume_switches.read(CIB, "d")] == ["vol-0b"]
    in_service = volume_switches.parse_in_service(read_values(attributes.VOLUME_SWITCHES))
    assert (in_service["d"].new, volume_switches.find_overrides(CIB)) == ("vol-0c", {})


def test_report_with_an_appended_cause_is_an_error_under_the_same_name():
    stored = pairs(CIB.find("configuration/nodes/node"), "instance_attributes")
    [report] = local_data.parse_attributes({"a": stored})
    assert (report.cause, report.is_error) == (local_data.Cause.DATABASE, True)
    assert (report.resource, report.directory) == ("wiki", "/var/lib/wiki")
    assert report.name in stored


def test_store_record_loads_completely_and_shows_an_emptied_directory(tmp_path):
    known = store_record.read(file := store_record.file_of(V0_6, DIRECTORY))
    assert is_contained(read_json(file), asdict(known))
    (known.folder(tmp_path) / ".hidden").mkdir(parents=True)
    assert continuity.is_remnant(tmp_path, known)


def test_notes_of_a_stop_show_files_and_an_older_copy(monkeypatch):
    commands = []
    monkeypatch.setattr(ocf, "STATE", str(V0_6 / "resource-agents"))
    monkeypatch.setattr(older_copy.process, "run", lambda argv, **_: commands.append(argv))
    assert disabled_data.had_visible_files(DIRECTORY)
    known = store_record.read(store_record.file_of(V0_6, DIRECTORY))
    for reports in (0, 1):
        older_copy.check_start(data_ledger.Binding("/mnt/muster/d", DIRECTORY), known, lambda: CIB)
        assert len(commands) == reports
        known.stamp -= 1


def test_tags_of_the_security_group_announce_the_snapshots():
    resources = {
        (x["type"], x["name"]): x for x in read_json(V0_6 / "main.tfstate.json")["resources"]
    }
    tags = resources["aws_security_group", "node"]["instances"][0]["attributes"]["tags"]
    assert ec2_provisioning._parse_interval(tags) == 12
    assert tags[ec2_provisioning._DATA_DEVICE].startswith("/dev/")


def test_tag_of_an_instance_names_the_key_for_secrets():
    assert read_json(V0_6 / "tags.json")["instance"][new_secrets.KEY_TAG].startswith("arn:aws:kms:")
