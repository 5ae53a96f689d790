"""Everything that is new or changed in what 0.6.0 stores opens whole. Never regenerate the samples.

The release's code has written them without nodes: the restore and the drill with played servers,
the state against the fake region, and the rest through each format's writer. The events, tags.json
and the folder `proof` are transcribed from its source. The CIB has only the parts under test.
tests/terraform/test_released_state.py plans the state.
"""

import html
import json
import re
import shutil
import subprocess
from dataclasses import asdict
from pathlib import Path
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from muster.data.disk import restoring
from muster.drill import page
from muster.history.incidents import Event, incidents
from muster_agent import disabled_data, ocf
from muster_agent.data import continuity, likeness, older_copy
from muster_agent.data import record as store_record
from muster_agent.postgresql import archive_command, configuration, refusal, storage, timelines
from muster_agent.postgresql.ownership import Owner
from muster_agent.postgresql.pacemaker import Member, View
from muster_agent.postgresql.restore import copies, restoration, tail
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import Server
from muster_agent.service import guard
from muster_common.aws import new_secrets, owner_tags
from muster_common.host import unit_state
from muster_common.host.paths import Paths
from muster_common.model import local_data, package_reports, refusals, unconfirmed, unit_reports
from muster_common.pacemaker import attributes, data_ledger, fallback, placeholder, volume_switches
from muster_common.pacemaker.cib_reader import pairs
from muster_common.pacemaker.crm_mon import FenceEvent
from muster_common.postgresql_options import Options
from muster_common.records.copies import Copies
from muster_common.records.snapshot import Snapshot
from muster_spec.spec import editions, loader
from muster_spec.spec.schema import Tags
from musterd.adapters.aws import ec2_provisioning
from stored_samples import is_contained

SAMPLES = Path(__file__).parent / "0.6.0"
CIB = ElementTree.parse(SAMPLES / "cib.xml").getroot()
TRANSIENT = pairs(CIB.find("status/node_state"), "transient_attributes/*")
DATABASE, DIRECTORY = f"{attributes.REPLICATION}db", "/srv/files"


def read_json(name):
    return json.loads((SAMPLES / name).read_text())


def read_values(name):
    return Snapshot.of(CIB).get(name).values


def read_report(name):
    [report] = unit_reports.parse_values({"a": TRANSIENT[name]})
    return report


@pytest.fixture
def server():
    return Server("db", "a", Options(str(SAMPLES / "database")))


@pytest.fixture
def record():
    return Record.loads(*read_values(DATABASE))


def test_spec_keeps_its_digest_in_edition_6():
    edition = editions.of_cib(CIB)
    settings = loader.load(Tags(), SAMPLES / "none", SAMPLES / "muster.toml").in_edition(edition)
    assert edition == 6
    assert {"digest": settings.digest, "keys": settings.keys} == read_json("digest.json")


@pytest.mark.parametrize("name", [attributes.DATA_LEDGER, attributes.VOLUME_SWITCHES, DATABASE])
def test_stamp_copy_and_announcement_of_a_record_agree(name):
    snapshot, copy = Snapshot.of(CIB), Copies(Paths(SAMPLES / "node")).load()[name]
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


def test_advisory_report_keeps_its_cause_and_is_no_error():
    stored = pairs(CIB.find("configuration/nodes/node"), "instance_attributes")
    [report] = local_data.parse_attributes({"a": stored})
    assert (report.cause, report.is_error) == (local_data.Cause.DATABASE, False)
    assert report.value.startswith(stored[report.name])


def test_transient_reports_keep_their_details():
    packages, older = read_report(attributes.PACKAGES), read_report(attributes.OLDER_COPY)
    assert packages.kind == package_reports.SECURITY
    assert package_reports.describe(packages) == "libssl3, openssl"
    assert (older.unit, older.at) == ("d", 1798916400)
    assert DIRECTORY in refusals.describe(read_report(attributes.REFUSALS)).sentence
    assert "/var/cache/files" in unconfirmed.describe(read_report(attributes.UNCONFIRMED)).sentence


def test_fence_of_commits_is_told_from_a_stop():
    status = ElementTree.XML('<r><node_attributes><node name="a"/></node_attributes></r>')
    for name, value in TRANSIENT.items():
        ElementTree.SubElement(status.find(".//node"), "attribute", name=name, value=value)
    fence = FenceEvent("b", "reboot", "success", "2027-01-02 19:00:00Z", "", "a", "")
    assert fallback.is_commits_only(status, fence)


def test_member_that_has_not_joined_is_found_by_its_placeholder():
    states = CIB.iterfind("status/node_state")
    assert [x.get("uname") for x in states if x.find(placeholder.path(x)) is not None] == ["b"]


def test_store_record_loads_completely_and_shows_an_emptied_directory(tmp_path):
    known = store_record.read(file := store_record.file_of(SAMPLES, DIRECTORY))
    assert is_contained(read_json(file), asdict(known))
    (known.folder(tmp_path) / ".hidden").mkdir(parents=True)
    assert continuity.is_remnant(tmp_path, known)


def test_notes_of_a_stop_show_files_and_an_older_copy(monkeypatch):
    commands = []
    monkeypatch.setattr(ocf, "STATE", str(SAMPLES / "resource-agents"))
    monkeypatch.setattr(older_copy.process, "run", lambda argv, **_: commands.append(argv))
    assert disabled_data.had_visible_files(DIRECTORY)
    known = store_record.read(store_record.file_of(SAMPLES, DIRECTORY))
    for reports in (0, 1):
        older_copy.check_start(data_ledger.Binding("/mnt/muster/d", DIRECTORY), known, lambda: CIB)
        assert len(commands) == reports
        known.stamp -= 1


def test_start_guard_names_the_directory_that_nothing_mounts(tmp_path, monkeypatch):
    monkeypatch.setattr(unit_state, "GUARDS", str(tmp_path))
    (tmp_path / "files.service.d").mkdir()
    shutil.copy(SAMPLES / "muster-start-guard.conf", tmp_path / "files.service.d")
    assert "/srv/pruned" in guard.find_unmounted("files.service", unit_state.LACKS_MOUNT).sentence


def test_fenceable_primary_stays_refused(server, record):
    assert record.is_fenceable
    assert is_contained(json.loads(*read_values(DATABASE)), json.loads(record.dumps()))
    assert refusal._NO_PORT in configuration.locate_refusal(server, record).read_text()
    assert refusal._locate_note(server, record, 21).exists()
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
    text = (SAMPLES / "muster-owner").read_text()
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
    command = ("sh", tmp_path / "push", "sh", "pgbackrest", SAMPLES, "archive-push")
    assert subprocess.run(command, cwd=tmp_path, check=False).returncode == code


def test_backup_drill_is_drawn_with_its_source_and_checks():
    report = read_json("backup-drill.json")
    drawn = " ".join(html.unescape(re.sub("<[^>]*>", "", page.draw(report))).lower().split())
    [backup] = report["backups"]
    told = (report["summary"], backup["point"], backup["data_time"], *backup["checks"])
    assert [each for each in told if each.lower() not in drawn] == []


def test_history_shows_a_refusal_a_restart_and_a_fence_of_commits():
    events = (Event(1798914400 + at, kind, fields) for at, kind, fields in read_json("events.json"))
    found = {each.kind: each for each in incidents(events)}
    assert found.keys() == {"work", "restart", "fenced"}
    assert found["work"].detail == "no other node can take over"
    assert found["fenced"].commits_only


def test_tags_of_the_security_group_announce_the_snapshots():
    resources = {(x["type"], x["name"]): x for x in read_json("main.tfstate.json")["resources"]}
    tags = resources["aws_security_group", "node"]["instances"][0]["attributes"]["tags"]
    assert ec2_provisioning._parse_interval(tags) == 12
    assert tags[ec2_provisioning._DATA_DEVICE].startswith("/dev/")


def test_tag_of_an_instance_names_the_key_for_secrets():
    assert read_json("tags.json")["instance"][new_secrets.KEY_TAG].startswith("arn:aws:kms:")


def test_copies_that_a_backup_drill_has_left_are_recognized(server):
    assert restoring._is_private({"Tags": owner_tags.to_list(read_json("tags.json")["volume"])})
    assert copies.RestoredCopy(server, copies.PROOF).server.data.exists()
