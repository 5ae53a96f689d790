"""The lab fills a disk up to the requested remainder."""

import errno
import os

import pytest

from muster_lab import disks, space

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes, pytest.mark.long]

MIB = 2**20


@pytest.fixture
def disk(tmp_path, own_mounts):  # noqa: ARG001
    disks.create(point := tmp_path / "disk")
    yield point
    disks.unmount(point)


def test_remainder_stays_free_if_the_last_blocks_need_writes(disk, monkeypatch):
    allocate = os.posix_fallocate

    def count_free():
        return os.statvfs(disk).f_bfree * space.BLOCK

    def refuse_last_blocks(descriptor, offset, size):
        if count_free() - size < 64 * MIB:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        allocate(descriptor, offset, size)

    monkeypatch.setattr(os, "posix_fallocate", refuse_last_blocks)
    space.fill(disk / "filler", 50 * MIB)
    assert count_free() // MIB in range(50, 53)
