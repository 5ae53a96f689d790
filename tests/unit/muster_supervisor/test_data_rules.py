"""What paths and mount tables say about a service's files."""

import os

import pytest

from muster_common.host import mounts
from muster_common.model.reports.local_data import Cause, LocalData
from muster_supervisor.data import marks, names
from muster_supervisor.data.layout import MountMap, StoredDirectory
from muster_supervisor.data.look import resolve

ROOT = "1 0 8:1 / / rw - xfs /dev/root rw\n"
STORE = "/mnt/muster/files"
ENTRY = StoredDirectory("/srv/app", STORE, "/srv/app", "", "files-srv-app")


@pytest.mark.parametrize(
    "name",
    [
        *("app.log", "app.log.2.gz", "access_log", "error.log-20260101"),
        *("LOG.old", "nohup.out", "host.err", "logs/today"),
        *(".cache/x", "proxy_temp/1", "tmp/upload", "app.pid"),
        *("LOCK", "db.lock", "x.tmp", "tmp.4711"),
        *("core.1", ".muster-drill", "smtp_scache.db", "__pycache__/x"),
        *(".bash_history",),
    ],
)
def test_logs_caches_and_temporary_files_are_disposable(name):
    assert names.is_disposable(f"/opt/app/{name}")


@pytest.mark.parametrize(
    "name",
    [
        *("000003.log", "binlog.1", "ib_logfile0", "catalog"),
        *("blog/post", "kafka-logs/t/00000000.log", "wal/0.wal", "layout"),
        *("block", "templates/a", "appendonly.aof", "logins.db"),
    ],
)
def test_journals_and_similar_names_are_not(name):
    assert not names.is_disposable(f"/opt/app/{name}")


@pytest.mark.parametrize(
    ("file", "directory"),
    [
        ("/var/lib/db/a/b", "/var/lib/db"),
        ("/var/lib/private/db/a", "/var/lib/private/db"),
        ("/etc/app/key", "/etc/app"),
        ("/opt/app/data/a/b", "/opt/app/data"),
        ("/opt/app/state", "/opt/app"),
        ("/home/app/.local/share/app/a", "/home/app/.local/share/app"),
        ("/data/a/b", "/data"),
        ("/srv/taken/other/a", "/srv/taken/other"),
        ("/var/lib/app.db", "/var/lib/app.db"),
    ],
)
def test_advised_directory_is_the_services_own(file, directory):
    assert names.choose_directory(file, ["/srv/taken/data"]) == directory


@pytest.mark.parametrize(
    ("source", "causes"),
    [("/srv/app", []), ("//srv/app", []), ("/", []), ("/srv/old", [Cause.RENAMED])],
)
def test_bind_mount_of_nfs_shows_its_directory_only_in_the_source(source, causes):
    table = f"""{ROOT}2 1 0:50 / {STORE} rw - nfs4 efs:/ rw
3 1 0:50 / /srv/app rw - nfs4 efs:{source} rw"""
    node = MountMap(mounts.parse(table), frozenset({STORE}))
    assert [cause for cause, _ in node.find_mismatches(ENTRY, "/srv/app")] == causes


@pytest.mark.parametrize(("engine", "follows"), [("/var/lib/containers", False), (STORE, True)])
def test_containers_layer_is_where_its_engine_keeps_it(engine, follows):
    table = f"{ROOT}2 1 8:16 / {STORE} rw - xfs /dev/shared rw"
    node = MountMap(mounts.parse(table), frozenset({STORE}))
    [layer] = mounts.parse(f"9 8 0:60 / / rw - overlay overlay rw,upperdir={engine}/1/diff")
    holder, path = node.locate(layer, "/data/dump")
    assert (node.follows(holder), path) == (follows, f"{engine}/1/diff/data/dump")


def test_bind_mount_of_the_root_disk_follows_nothing():
    node = MountMap(mounts.parse(f"{ROOT}2 1 8:1 /a /b rw - xfs /dev/root rw"), frozenset({"/b"}))
    assert node.is_local("/b/file")


@pytest.mark.parametrize(
    ("old", "new", "is_same_run", "result"),
    [
        ("database", "beside", True, "beside"),
        ("database", "beside", False, "database"),
        ("bypassed", "beside", True, "bypassed"),
        ("database", "store-unused", False, "database"),
        ("store-unused", "beside", False, "store-unused"),
        ("store-unused", "beside", True, "beside"),
        ("beside", "database", False, "database"),
        ("unmounted", "renamed", True, "renamed"),
    ],
)
def test_error_about_files_is_lowered_only_in_the_run_that_raised_it(old, new, is_same_run, result):
    mark = LocalData("a", "db", Cause(old), "/d", "/d/f", 1)
    later = mark._replace(cause=Cause(new), since=1 if is_same_run else 100)
    assert marks.merge(mark, later).cause == result


def test_link_that_its_service_deletes_during_a_look_is_no_failure(tmp_path, monkeypatch):
    link, readlink = tmp_path / "current", os.readlink
    link.symlink_to("release")
    monkeypatch.setattr(os, "readlink", lambda path: link.unlink() or readlink(path))
    assert resolve(str(link), MountMap((), frozenset())) == str(link)
