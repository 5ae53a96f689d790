"""Which starts the data agent accepts and refuses, through its actions."""

import errno
import json
import os
import shutil
from dataclasses import replace

import pytest

from data_cibs import write_entry
from data_node import DataNode, drain, fill
from muster_agent import disabled_data
from muster_agent.data import likeness, preview, record
from muster_common.messages.stores import data as messages
from muster_common.records import data_ledger
from muster_common.records.data_query import StoreQuery

ROWS = tuple(f"table-{number}" for number in range(6))


@pytest.fixture
def node(tmp_path, monkeypatch):
    return DataNode(tmp_path, monkeypatch)


def use(node, name, *image, **options):
    """Return the place of a service that has written files, and has been started on them."""
    place = node.add(name, *image, **options)
    assert node.start(name) == ""
    fill(place, *ROWS)
    node.stop(name)
    assert node.start(name) == ""
    return place


@pytest.mark.parametrize("image", [(), ("README",)])
@pytest.mark.parametrize("end", ["power cut", "stop", "0.4.0"])
def test_directory_that_became_empty_under_its_service_starts_empty(node, image, end):
    drain(place := use(node, "spool", *image))
    if end == "stop":
        node.stop("spool")
    if end == "0.4.0":
        node.downgrade()
    assert [node.start("spool"), node.start("spool"), *place.iterdir()] == ["", ""]


@pytest.mark.parametrize("is_mounted", [False, True])
def test_directory_that_was_emptied_while_its_service_was_stopped(node, is_mounted):
    place = use(node, "db")
    if is_mounted:
        disabled_data.note_files(str(node.image / "db"))
        drain(place)
    node.stop("db")
    drain(place)
    for _ in range(2):
        assert node.start("db") == messages.PATH_EMPTIED.code
        node.stop("db")
    node.add("db", may_be_empty="true")
    assert (node.start("db"), disabled_data.had_files(str(node.image / "db"))) == ("", False)
    node.add("db")
    assert node.start("db") == ""


def test_blank_volume_is_refused_also_for_an_empty_spool(node):
    drain(use(node, "spool"))
    node.stop("spool")
    drain(node.store)
    assert (node.start("spool"), [*node.store.iterdir()]) == (messages.FILES_MISSING.code, [])


def test_volume_from_before_the_first_file_is_refused(node):
    node.add("db")
    node.start("db")
    snapshot = shutil.copytree(node.store, node.store.with_name("snapshot"))
    use(node, "db")
    shutil.rmtree(node.store)
    snapshot.rename(node.store)
    assert node.start("db") == messages.PATH_EMPTIED.code


@pytest.mark.parametrize("is_released", [True, False])
def test_snapshot_of_an_emptied_directory_is_not_restored(node, is_released):
    drain(use(node, "db", "settings"))
    if is_released:
        node.downgrade()
    [problem] = json.loads(node.call("examine", str(node.store), str(node.store)))["objections"]
    assert problem["code"] == messages.PATH_EMPTIED.code


def test_spool_that_has_filled_its_store_fails_over_once_it_is_empty(node, monkeypatch):
    def fail(*_):
        raise OSError(errno.ENOSPC, "full")

    place = node.add("spool")
    node.start("spool")
    fill(place, *ROWS)
    with monkeypatch.context() as full:
        full.setattr(record.Record, "save", fail)
        node.stop("spool")
        assert node.start("spool") == ""
    drain(place)
    assert node.start("spool") == ""


@pytest.mark.parametrize("users", ["busy", "new"])
def test_first_copy_beside_a_service_that_deletes_files(node, monkeypatch, users):
    busy, real = node.add("busy", *ROWS, users=users), likeness.list_entries

    def list_and_delete(folder, limit):
        entries = real(folder, limit)
        if folder == busy and entries:
            os.unlink(entries[0])
        return entries

    node.start("busy")
    monkeypatch.setattr(likeness, "list_entries", list_and_delete)
    place = node.add("new", "settings")
    assert (node.start("new"), os.listdir(place)) == ("", ["settings"])
    assert node.start("busy") == ""  # on EFS, another client may delete its own files


def test_first_copy_beside_a_directory_that_is_stale(node, monkeypatch):
    other, real = fill(node.store / "other", "file"), likeness.list_entries

    def list_or_fail(folder, limit):
        if folder == other:
            raise OSError(errno.ESTALE, "stale")
        return real(folder, limit)

    monkeypatch.setattr(likeness, "list_entries", list_or_fail)
    node.add("new", "settings", path="/new")
    assert node.start("new") == ""


def test_new_service_beside_a_removed_one_whose_record_names_no_directory(node):
    use(node, "removed")
    node.remove("removed")
    node.downgrade()
    node.add("renamed", *ROWS)
    assert node.start("renamed") == messages.FILES_LEFT_BEHIND.code
    node.add("new", "settings")
    assert node.start("new") == messages.FILES_LEFT_BEHIND.code


def test_new_path_beside_similar_files(node):
    fill(node.store / "aws-backup-restore_1/db", *ROWS)
    node.add("db", *ROWS, path="/new")
    assert node.start("db") == messages.STORE_HAS_OTHER_FILES.code
    (node.store / "aws-backup-restore_1").rename(node.store / "old")
    assert node.start("db") == messages.STORE_HAS_OTHER_FILES.code


@pytest.mark.parametrize("image", [(), ROWS])
def test_existing_files_with_a_subdirectory_that_could_be_meant(node, image):
    fill(fill(node.add("db", *image, path="/files"), *ROWS[1:]) / "db", *ROWS)
    assert node.start("db") == messages.PATH_BESIDE_FILES.code


def test_parent_of_the_services_files_is_refused(node):
    fill(node.add("db", *ROWS, path="/files") / "copy", *ROWS)
    assert node.start("db") == messages.PATH_BESIDE_FILES.code


def test_parent_of_a_former_directory(node):
    use(node, "part", directory=node.image / "app/part")
    node.add("app", "settings")
    assert node.start("app") == messages.PATH_HAS_PART.code
    (node.image / "app/settings").unlink()
    assert node.start("app") == messages.PATH_HAS_PART.code


@pytest.mark.parametrize("has_ledger", [True, False])
def test_other_path_leaves_no_file_behind(node, has_ledger):
    old = use(node, "spool")
    if not has_ledger:
        node.forget_ledger()
    node.add("spool", path="/new")
    assert node.start("spool") == messages.FILES_MISSING.code
    drain(old)
    assert node.start("spool") == messages.FILES_MISSING.code


@pytest.mark.parametrize("is_released", [True, False])
def test_return_to_an_empty_former_path_is_refused(node, is_released):
    old = use(node, "spool", path="/old")
    if is_released:
        node.downgrade()
    os.utime(record.file_of(node.store, "/old"), (1, 1))
    shutil.copytree(old, node.add("spool", path="/new"))
    assert node.start("spool") == ""
    drain(node.add("spool", path="/old"))
    assert node.start("spool") == messages.FILES_MISSING.code


def test_unrelated_files_are_not_mounted_over_those_that_the_service_has_used(node):
    fill(node.add("db", *ROWS), "unrelated")
    node.mark_as_run("db")
    assert node.start("db") == messages.FILES_DIFFER.code


def test_used_label_stays_used_on_another_volume(node):
    use(node, "db", fresh_start="one")
    drain(node.store)
    assert node.start("db") == messages.FILES_MISSING.code
    node.add("db", fresh_start="two")
    assert node.start("db") == ""


def test_used_label_stays_used_in_a_new_cluster_on_a_restored_file_system(node):
    use(node, "db", fresh_start="one")
    backup = node.store.rename(node.store.with_name("backup"))
    backup.rename(fill(node.store) / "aws-backup-restore_1")
    node.forget_ledger()
    assert node.start("db") == messages.STORE_HAS_OTHER_FILES.code


def test_bare_mount_point_of_the_former_store_is_no_empty_spool(node, tmp_path):
    use(node, "db")
    [entry] = data_ledger.read(node.cib).values()
    write_entry(node.cib, replace(entry, store=str(fill(tmp_path / "unmounted")), place="/"))
    drain(node.store)
    assert node.start("db") == messages.FILES_MISSING.code


def test_newer_record_of_another_cluster_is_no_move(node):
    use(node, "db", cluster="own", path="/own")
    os.utime(record.file_of(node.store, "/own"), (1, 1))
    record.Record("/other", "other", is_complete=True).save(node.store)
    fill(node.add("db", cluster="own", path="/other"), "theirs")
    assert node.start("db") == messages.FILES_DIFFER.code


def test_request_fills_a_directory_that_became_empty_under_its_service(node):
    drain(use(node, "db", "settings"))
    place = node.add("db", fresh_start="one")
    assert (node.start("db"), os.listdir(place)) == ("", ["settings"])
    drain(place)
    assert (node.start("db"), os.listdir(place)) == ("", [])


def test_mistyped_path_is_refused_after_the_files_were_moved(node):
    (old := use(node, "db")).rename(node.store / "moved")
    fill(node.add("db", path="/other"), "unrelated")
    assert node.start("db") == messages.FILES_DIFFER.code
    old.mkdir()
    node.add("db", path="/mistyped")
    assert node.start("db") == messages.FILES_MISSING.code


def test_renamed_spool_whose_names_have_changed(node):
    drain(old := use(node, "spool", "README"))
    node.mark_as_run("spool")
    fill(old, "later").rename(node.add("spool", path="/new"))
    assert node.start("spool") == messages.FILES_DIFFER.code


def test_backup_is_recognized_although_the_stop_has_seen_other_names(node):
    shutil.copytree(place := use(node, "db"), node.store / "backup")
    drain(place)
    fill(place, "later")
    node.stop("db")
    node.add("db", path="/backup")
    assert node.start("db") == ""


def test_plan_does_not_take_an_empty_spool_for_unused(node):
    place, query = use(node, "spool"), StoreQuery("a", leaves=(str(node.image / "spool"),))
    assert preview.examine(query, node.cib).unused == ()
    drain(place)
    assert preview.examine(query, node.cib).unused == ()
