"""Everything that 0.4.0 stores opens whole. Never regenerate the samples.

They are from the lab: from a cluster with MariaDB on a shared disk, after a drill, and from a
standby of PostgreSQL. The agent's code wrote `database` outside a node.
tests/terraform/test_released_state.py plans its state.
"""

import json
import shutil
from dataclasses import asdict, replace
from pathlib import Path

import pytest

from muster.drill import page
from muster_agent.data import record as store_record
from muster_agent.postgresql import replaced, startup, storage
from muster_agent.postgresql.server import Server
from muster_common import postgresql_options
from muster_common.host import cluster_files, unit_state
from muster_common.host.paths import Paths
from muster_common.model import unit_reports
from muster_common.model.kill_causes import Kill
from muster_common.pacemaker import attributes
from muster_helper.cluster import cib
from muster_helper.repair.memory import Memory
from muster_spec.shapes import adapter
from muster_spec.spec import editions, loader
from muster_spec.spec.schema import Tags
from muster_spec.tables import shared_disks
from muster_spec.tables.data import stores
from muster_spec.tables.facts import Facts
from muster_supervisor.units import guards
from musterd.adapters.node.record_file import FileStore
from stored_samples import is_contained

SAMPLES = Path(__file__).parent / "0.4.0"
VOLUME = "vol-e8871ce6cca63d847"


def stored(name):
    return json.loads((SAMPLES / name).read_text())


@pytest.fixture
def live():
    return cib.parse((SAMPLES / "cib.xml").read_text())


@pytest.fixture
def settings(live):
    written = loader.load(Tags(), SAMPLES / "none", SAMPLES / "muster.toml")
    return written.in_edition(editions.of_cib(live))


def test_record_loads_completely(tmp_path):
    FileStore(tmp_path / "again").save(FileStore(SAMPLES / "record.json").load())
    assert is_contained(stored("record.json"), json.loads((tmp_path / "again").read_text()))


def test_repair_note_loads_completely():
    memory = adapter(Memory).validate_json((SAMPLES / "repair.json").read_text())
    assert is_contained(stored("repair.json"), json.loads(adapter(Memory).dump_json(memory)))


def test_spec_is_still_the_applied_one(settings):
    record = FileStore(SAMPLES / "record.json").load()
    assert settings.digest == record.durable.decided.spec_digest
    assert settings.keys == record.applied


def test_store_is_mounted_by_the_same_resources_at_the_same_paths(live, settings):
    facts = Facts(disks={"data": shared_disks.path(VOLUME)})
    derived = {each.id: each.options for each in stores.primitives(settings.spec, facts)}
    assert derived == {
        each.get("id"): {
            pair.get("name"): pair.get("value") for pair in each.find("instance_attributes")
        }
        for each in live.iterfind(".//group[@id='data-store']/primitive")
    }


def test_store_record_is_found_and_prevents_a_second_copy():
    file = store_record.file_of(SAMPLES, "/var/lib/mysql")
    record = store_record.read(file)
    assert record.is_complete
    assert is_contained(stored(file.name), asdict(record))


def test_formatted_volume_is_still_marked(live):
    mark = attributes.FORMATTED + shared_disks.serial(VOLUME)
    assert live.find(f"configuration/nodes//nvpair[@name='{mark}']") is not None


def test_start_guard_is_found_and_removed(tmp_path):
    (tmp_path / "mariadb.service.d").mkdir()
    shutil.copy(SAMPLES / "muster-start-guard.conf", tmp_path / "mariadb.service.d")
    assert [*guards.read(tmp_path)] == ["mariadb.service"]
    guards.write(tmp_path, {})
    assert not [*tmp_path.iterdir()]


def test_files_that_were_intact_are_missed(tmp_path):
    paths = Paths(tmp_path)
    for name, path in {
        "corosync.conf": paths.corosync_conf,
        "managed-cluster": paths.cluster_mark,
        "intact-files.json": paths.state / "intact-files.json",
    }.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(SAMPLES / name, path)
    missing = stored("intact-files.json").keys() - {"/etc/corosync/corosync.conf"}
    assert set(cluster_files.damaged(paths)) == missing


def test_database_settings_load_completely_and_keep_their_fingerprint():
    memory = startup.Memory.load(SAMPLES)
    assert is_contained(stored("settings.json"), asdict(memory))
    options = postgresql_options.parse(lambda name: memory.options.get(name, ""), "db")
    assert startup.fingerprint(options) == memory.fingerprint  # a new one restarts the servers


def test_interrupted_rebuild_and_replaced_data_keep_their_generation():
    values = startup.Memory.load(SAMPLES).options
    options = postgresql_options.parse(lambda name: values.get(name, ""), "db")
    server = Server("db", "node", replace(options, directory=str(SAMPLES / "database")))
    assert storage.generation(server) == storage.REWINDING
    assert storage.last_generation(server) == "71c3bc930d0f"
    assert [*replaced.generations(server).values()] == ["71c3bc930d0f"]


def test_kills_keep_their_unit_cause_and_time():
    kills = unit_reports.parse_values({"node": unit_state.read_kills(SAMPLES / "kills")})
    assert [(each.unit, each.kind, each.at) for each in kills] == [
        ("client.service", Kill.OPERATION_TIMEOUT, 1798548822.949),
        ("vendor.service", Kill.OPERATION_TIMEOUT, 1798548820.488),
    ]


def test_drill_report_is_drawn():
    report = stored("last-drill.json")
    drawn = page.draw(report)
    assert f"{report['longest_outage_seconds']:.1f}" in drawn
    assert report["data"]["places"][0] in drawn
