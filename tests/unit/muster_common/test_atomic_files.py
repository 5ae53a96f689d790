"""Atomic writes that fail or collide. tests/security/test_helper_files.py kills the writer."""

import errno
import os

import pytest

from muster_common import atomic_files

WRITERS = {
    "replace": lambda path: atomic_files.replace(path, b"new", 0o600),
    "rewrite": lambda path: atomic_files.rewrite(path, b"new"),
    "create": lambda path: atomic_files.create(path, b"new", 0o600),
}


@pytest.fixture
def path(tmp_path):
    path = tmp_path / "file"
    path.write_bytes(b"old")
    path.chmod(0o640)
    return path


@pytest.mark.parametrize("write", WRITERS.values(), ids=WRITERS)
def test_failed_write_keeps_the_old_content_and_leaves_no_temporary_file(path, write, monkeypatch):
    def fail(_descriptor):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(OSError, match="No space"):
        write(path)
    assert (list(path.parent.iterdir()), path.read_bytes()) == ([path], b"old")


def test_create_does_not_replace_an_existing_file(path):
    with pytest.raises(FileExistsError):
        atomic_files.create(path, b"new", 0o600)
    assert (list(path.parent.iterdir()), path.read_bytes()) == ([path], b"old")


def test_rewrite_keeps_the_mode_and_syncs_the_directory(path, monkeypatch):
    synced = []
    monkeypatch.setattr(atomic_files, "sync_folder", synced.append)
    atomic_files.rewrite(path, b"new")
    assert (path.read_bytes(), path.stat().st_mode & 0o777) == (b"new", 0o640)
    assert synced == [path.parent]


def test_rewrite_leaves_the_temporary_file_of_a_concurrent_replace_alone(path):
    other = path.with_name("file.muster-new")
    other.write_bytes(b"half")
    atomic_files.rewrite(path, b"new")
    assert other.read_bytes() == b"half"


def test_appended_line_is_whole_and_durable(path, monkeypatch):
    synced = []
    monkeypatch.setattr(os, "fsync", lambda _: synced.append(path.read_bytes()))
    atomic_files.append(path, ("new",))
    assert synced == [b"old\nnew\n"]
