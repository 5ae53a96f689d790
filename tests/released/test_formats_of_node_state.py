"""The files in which a node's services keep their state open whole."""

import json
import shutil
from pathlib import Path

import pytest

from fake_node import FakeNode
from muster_agent.service import guard
from muster_agent.watchdog.files import Files
from muster_common.host import cluster_files, cluster_mark, unit_state
from muster_common.host.paths import Paths
from muster_common.model.reports import unit_reports
from muster_common.model.reports.kill_causes import Kill
from muster_common.pacemaker import fallback
from muster_helper.migration.member import mark_member
from muster_helper.repair.memory import Memory
from muster_monitor.outbox import Outbox
from muster_monitor.settings import Target
from muster_spec.shapes import adapter
from muster_supervisor import store
from muster_supervisor.space.ring_id import RingId
from muster_supervisor.units import guards
from stored_samples import (
    V0_2,
    V0_3,
    V0_4,
    V0_5,
    V0_6,
    is_contained,
    read_cib,
    read_json,
)


@pytest.fixture
def paths(tmp_path):
    """A node with the samples in their places."""
    paths = Paths(tmp_path)
    for name, path in {
        "corosync.conf": paths.corosync_conf,
        "managed-cluster": paths.cluster_mark,
        "promise": paths.below("/var/lib/muster-watchdog/promise"),
        "restarts.json": paths.below(store.RESTARTS_FILE),
    }.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(V0_3 / name, path)
    return paths


@pytest.mark.parametrize("folder", [V0_2, V0_3, V0_4], ids=lambda folder: folder.name)
def test_repair_note_loads_completely(folder):
    memory = adapter(Memory).validate_json((folder / "repair.json").read_text())
    assert is_contained(
        read_json(folder / "repair.json"), json.loads(adapter(Memory).dump_json(memory))
    )


def test_queued_notifications_are_delivered_completely(tmp_path):
    entries, sent = read_json(V0_2 / "outbox.json")["entries"], []

    def send(_target, notice, at, cluster):
        sent.append([at, cluster, list(notice)])
        return ""

    outbox = Outbox(Path(shutil.copy(V0_2 / "outbox.json", tmp_path)), send)
    target = Target("ops", "muster-alert-webhook", "/etc/muster-hook-url", {}, {})
    outbox.deliver([target], wall=entries[-1][1], now=0.0)
    assert sent == [entry[1:] for entry in entries]
    assert len(sent) == 2


def test_upgrade_marks_the_member_for_the_supervisor(tmp_path):
    paths = FakeNode(tmp_path).paths
    record = paths.below("/var/lib/musterd/record.json")
    record.parent.mkdir(exist_ok=True)
    shutil.copy(V0_2 / "record-founder.json", record)
    shutil.copy(V0_2 / "corosync.conf", paths.corosync_conf)
    shutil.copy(V0_2 / "cib.xml", paths.cib)
    mark_member(paths, "ip-10-0-0-11")
    assert cluster_mark.is_valid(paths)


def test_watchdog_promise_matches_the_cib(paths):
    live = read_cib(V0_3 / "cib.xml")
    promise = Files(paths).read_promise()
    assert fallback.is_enabled(live)
    assert promise is not None
    assert [fallback.record(live, node) for node in (1, 2, 3)] == [promise] * 3


def test_supervisor_manages_the_cluster_and_keeps_its_counts(paths):
    counted = read_json(V0_3 / "restarts.json") | {"attempts": 2}  # zero is also the default
    paths.below(store.RESTARTS_FILE).write_text(json.dumps(counted))
    memory, _ = store.Store(paths).load(0.0)
    assert (cluster_mark.is_valid(paths), memory.attempts) == (True, 2)


def test_start_guard_is_found_and_removed(tmp_path):
    (tmp_path / "mariadb.service.d").mkdir()
    shutil.copy(V0_4 / "muster-start-guard.conf", tmp_path / "mariadb.service.d")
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
        shutil.copy(V0_4 / name, path)
    missing = read_json(V0_4 / "intact-files.json").keys() - {"/etc/corosync/corosync.conf"}
    assert set(cluster_files.damaged(paths)) == missing


def test_kills_keep_their_unit_cause_and_time():
    kills = unit_reports.parse_values({"node": unit_state.read_kills(V0_4 / "kills")})
    assert [(each.unit, each.kind, each.at) for each in kills] == [
        ("client.service", Kill.OPERATION_TIMEOUT, 1798548822.949),
        ("vendor.service", Kill.OPERATION_TIMEOUT, 1798548820.488),
    ]


def test_start_guard_of_a_directory_with_files_is_found_and_removed(tmp_path):
    (tmp_path / "mariadb.service.d").mkdir()
    guard = Path(shutil.copy(V0_5 / "muster-start-guard.conf", tmp_path / "mariadb.service.d"))
    assert guards.read(tmp_path) == {"mariadb.service": guard.read_text()}
    guards.write(tmp_path, {})
    assert not [*tmp_path.iterdir()]


def test_ring_number_that_was_parked_on_a_full_disk_returns(tmp_path):
    paths = Paths(tmp_path)
    paths.corosync_state.mkdir(parents=True)
    shutil.copy(V0_5 / "ringid_spare", paths.corosync_state)
    (file := paths.corosync_state / "ringid_1").symlink_to(tmp_path / "run/muster-ringid")
    RingId(paths).restore()
    assert not file.is_symlink()
    assert int.from_bytes(file.read_bytes(), "little") == 21 + 2**16


def test_start_guard_names_the_directory_that_nothing_mounts(tmp_path, monkeypatch):
    monkeypatch.setattr(unit_state, "GUARDS", str(tmp_path))
    (tmp_path / "files.service.d").mkdir()
    shutil.copy(V0_6 / "muster-start-guard.conf", tmp_path / "files.service.d")
    assert "/srv/pruned" in guard.find_unmounted("files.service", unit_state.LACKS_MOUNT).sentence
