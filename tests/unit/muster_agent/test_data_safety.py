"""The data agent's actions when something fails or interferes, and the order of their writes."""

import json
import os
import shutil
import struct
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from data_cibs import write_entry
from data_node import DataNode, drain, fill
from muster_agent.data import files, history, owners, record
from muster_common import atomic_files, process
from muster_common.host import mounts
from muster_common.messages.stores import data as messages
from muster_common.model.reports.local_data import OF_MOUNTS, Cause, LocalData
from muster_common.records import data_ledger

FAILED = messages.PREPARATION_FAILED.code
as_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can change a file's owner")


@pytest.fixture
def node(tmp_path, monkeypatch):
    created = DataNode(tmp_path, monkeypatch)
    created.place = created.add("db", "rows", path="/a/db")
    return created


@pytest.fixture
def used(node):
    assert node.start("db") == ""
    (node.place / "rows").write_text("committed")
    return node


def trace(monkeypatch, events, owner, name, describe):
    """Add an event for each call."""
    real = getattr(owner, name)
    monkeypatch.setattr(owner, name, lambda *given: events.append(describe(*given)) or real(*given))


def has_order(events, *wanted):
    rest = iter(events)
    return all(each in rest for each in wanted)


def lose_cib(monkeypatch):
    real = process.run

    def run(words, **options):
        failed = CompletedProcess(words, 102, "<pacemaker-result/>", "not connected")
        return failed if "--query" in words else real(words, **options)

    monkeypatch.setattr(process, "run", run)


def test_copy_is_durable_before_it_gets_its_name_and_its_record(node, monkeypatch):
    events = []
    monkeypatch.setattr(owners, "of_tree", lambda _: {"user:absent": 54321})
    trace(monkeypatch, events, record.Record, "save", lambda x, _: (bool(x.owners), x.is_complete))
    trace(monkeypatch, events, files, "flush", lambda _: "flush")
    trace(monkeypatch, events, atomic_files, "sync_file", lambda path: path.name)
    trace(monkeypatch, events, atomic_files, "sync_folder", lambda x: (x.name, node.place.exists()))
    assert node.start("db") == ""
    copied = ((True, False), "flush", "rows", ("store", False))
    assert has_order(events, *copied, ("a", True), (True, True))


@pytest.mark.parametrize("is_late", [False, True])
def test_writer_at_either_end_of_a_copy_discards_it(node, monkeypatch, is_late):
    with monkeypatch.context() as patch:
        patch.setattr(
            files, "user_of", lambda _: "db" * (any(node.store.glob("*.copy")) == is_late)
        )
        assert (node.start("db"), node.place.exists()) == (messages.DIRECTORY_IN_USE.code, False)
    (node.image / "db/rows").rename(node.image / "db/newer")
    assert (node.start("db"), os.listdir(node.place)) == ("", ["newer"])


def test_copy_to_a_disk_must_keep_the_attributes(node):
    mounts.parse("")[0].type = "xfs"
    node.start("db")
    assert any(word.startswith("--preserve=xattr") for each in node.commands for word in each)


def test_first_start_fails_until_its_record_is_complete(node, monkeypatch):
    def save(known, store, real=record.Record.save):
        real(known, store / "missing" if known.is_complete else store)

    with monkeypatch.context() as patch:
        patch.setattr(record.Record, "save", save)
        assert node.start("db") == FAILED
    assert node.start("db") == ""
    assert record.read_all(node.store)[0].is_complete


def test_blank_volume_gets_no_copy_while_the_cib_is_unavailable(used, monkeypatch):
    drain(used.store)
    lose_cib(monkeypatch)
    assert (used.start("db"), os.listdir(used.store)) == (FAILED, [])


def test_unrelated_files_get_no_record_while_the_cib_is_unavailable(used, monkeypatch):
    drain(used.store)
    fill(used.place, "unrelated")
    lose_cib(monkeypatch)
    assert (used.start("db"), record.read_all(used.store)) == (FAILED, [])


def test_label_counts_only_if_the_cluster_confirms_that_it_is_new(used, monkeypatch):
    used.stop("db")
    drain(used.add("db", path="/a/db", fresh_start="one"))
    lose_cib(monkeypatch)
    assert used.start("db") == messages.PATH_EMPTIED.code


@pytest.mark.parametrize("memory", ["store", "cluster"])
def test_later_fresh_start_keeps_earlier_labels_used(used, memory):
    for label, result in (("one", False), ("two", False), ("one", True)):
        used.add("db", path="/a/db", fresh_start=label)
        shutil.rmtree(used.place)
        used.forget_ledger() if memory == "store" else drain(used.store)
        assert bool(used.start("db")) is result


def test_request_does_not_allow_a_first_copy_from_an_outdated_node(node):
    fill(node.store, "unknown")
    node.add("db", fresh_start="one")
    node.mark_as_run("db", "b")
    assert node.start("db") == messages.DIRECTORY_ELSEWHERE.code


def test_copy_of_files_that_a_service_has_used_counts_as_data(node):
    node.mark_as_run("db")
    node.start("db")
    node.stop("db")
    node.add("db", path="/mistyped")
    assert node.start("db") == messages.FILES_MISSING.code


def test_files_of_a_first_run_count_as_data_after_a_power_cut(node):
    place = node.add("cache", path="/cache")
    node.start("cache")
    fill(place, "dump")
    node.add("cache", path="/mistyped")
    assert node.start("cache") == messages.FILES_MISSING.code


def test_stop_does_not_revive_a_directory_that_was_given_up(used):
    [entry] = data_ledger.read(used.cib).values()
    write_entry(used.cib, given_up := entry.give_up("one", 1))
    used.stop("db")
    assert [*data_ledger.read(used.cib).values()] == [given_up]


def test_place_of_another_directory_is_refused(used):
    used.add("web", "index", path="/web")
    used.start("web")
    os.utime(record.file_of(used.store, "/a/db"), (1, 1))
    drain(used.add("db", path="/web"))
    assert used.start("db") == messages.FILES_MISSING.code
    fill(used.store / "web", "index")
    assert used.start("db") == messages.FILES_DIFFER.code


def test_similar_parent_of_the_restored_files_is_refused(used):
    fill(used.place, "index")
    fill(fill(used.add("db", path="/restore"), "rows") / "inner", "rows", "index")
    assert used.start("db") == messages.FILES_DIFFER.code


def test_former_place_that_is_gone_was_not_empty(used):
    shutil.rmtree(used.place)
    used.add("db", path="/mistyped")
    assert used.start("db") == messages.FILES_MISSING.code


def test_snapshot_with_a_damaged_record_is_not_restored(used):
    record.file_of(used.store, "/a/db").write_text("damaged")
    [problem] = json.loads(used.call("examine", str(used.store), str(used.store)))["objections"]
    assert problem["code"] == FAILED


def test_copy_withdraws_no_report_about_other_files(node, monkeypatch):
    own = LocalData("a", "db", Cause("database"), "/srv", f"{node.image}/db/rows", 1)
    others = (own._replace(example="/srv/other"), own._replace(cause=min(OF_MOUNTS)))
    monkeypatch.setattr(history.local_data, "read", lambda _: [own, *others])
    node.start("db")
    assert sum("--delete" in each for each in node.commands) == 1


@as_root
def test_change_of_owner_is_recorded_flushed_and_confined(node, monkeypatch):
    outside, events = fill(node.image / "outside", "file") / "file", []
    for each in (outside, node.image / "db/rows"):
        os.chown(each, 1, 0)
    (node.image / "db/link").symlink_to(outside.parent)
    node.start("db")
    rows, capability = node.place / "rows", struct.pack("<5I", 0x02000000, 1 << 10, 0, 0, 0)
    os.setxattr(rows, "security.capability", capability)
    monkeypatch.setattr(owners, "local_id", lambda _: 0)
    assert (node.start("db"), rows.stat().st_uid) == ("", 1)
    monkeypatch.setattr(owners, "local_id", lambda _: 54321)
    trace(monkeypatch, events, record.Record, "save", lambda known, _: bool(known.moving))
    trace(monkeypatch, events, os, "lchown", lambda *_: "chown")
    trace(monkeypatch, events, files, "flush", lambda _: "flush")
    assert (node.start("db"), rows.stat().st_uid, outside.stat().st_uid) == ("", 54321, 1)
    assert has_order(events, True, "chown", "flush", False)
    assert os.getxattr(rows, "security.capability") == capability


def test_only_a_block_device_is_probed_and_not_from_the_cache(node, monkeypatch):
    monkeypatch.setattr("muster_agent.data.records.require_current_volume", lambda _: None)
    node.add("disk", device=str(node.image / "db/rows"))
    assert (node.start("disk"), node.commands) == (messages.DISK_MISSING.code, [])
    monkeypatch.setattr(Path, "is_block_device", lambda _: True)
    trace(monkeypatch, node.commands, os, "posix_fadvise", lambda *given: given[-1])
    assert (node.start("disk"), node.commands[0]) == ("", os.POSIX_FADV_DONTNEED)
