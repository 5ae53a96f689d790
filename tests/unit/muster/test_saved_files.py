"""Backups and reports are on the disk when the command says that it wrote them."""

import errno
import os
import stat

import pytest

from muster.errors import ClientError
from muster.report import archive


def test_content_and_name_are_synced(tmp_path, monkeypatch):
    path, synced = tmp_path / "backup", []
    monkeypatch.setattr(os, "fsync", lambda descriptor: synced.append(os.fstat(descriptor)))
    archive.save(path, b"content")
    assert [one.st_ino for one in synced] == [path.stat().st_ino, tmp_path.stat().st_ino]
    assert synced[0].st_size == len(b"content")


def fail_sync(monkeypatch, is_affected, number):
    def sync(descriptor):
        if is_affected(os.fstat(descriptor).st_mode):
            raise OSError(number, os.strerror(number))

    monkeypatch.setattr(os, "fsync", sync)


@pytest.mark.parametrize("kind", [stat.S_ISREG, stat.S_ISDIR])
def test_failed_sync_is_reported_and_leaves_no_file(tmp_path, monkeypatch, kind):
    fail_sync(monkeypatch, kind, errno.EIO)
    with pytest.raises(ClientError, match="cannot write"):
        archive.save(tmp_path / "backup", b"content")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("kind", [stat.S_ISREG, stat.S_ISDIR])
@pytest.mark.parametrize("number", [errno.EINVAL, errno.ENOTSUP])
def test_file_system_without_sync_still_gets_the_file(tmp_path, monkeypatch, kind, number):
    fail_sync(monkeypatch, kind, number)
    archive.save(tmp_path / "backup", b"content")
    assert (tmp_path / "backup").read_bytes() == b"content"


def test_directory_that_denies_its_sync_still_gets_the_file(tmp_path, monkeypatch):
    fail_sync(monkeypatch, stat.S_ISDIR, errno.EACCES)
    archive.save(tmp_path / "backup", b"content")
    assert (tmp_path / "backup").read_bytes() == b"content"
