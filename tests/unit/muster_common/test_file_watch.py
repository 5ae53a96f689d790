"""A watch signals each way in which its files change, and says when it cannot."""

import select
import shutil

import pytest

from muster_common import atomic_files
from muster_common.host.file_watch import FileWatch


def has_signalled(watch):
    return bool(select.select([watch.descriptor], [], [], 0)[0])


@pytest.mark.parametrize(
    "change",
    [
        lambda file: file.write_text("new"),
        lambda file: atomic_files.replace(file, b"new", 0o600),
        lambda file: file.unlink(),
    ],
)
def test_change_is_signalled_until_the_watch_is_armed_again(tmp_path, change):
    (file := tmp_path / "view.xml").write_text("old")
    watch = FileWatch(file)
    assert watch.arm()
    file.read_text()
    assert not has_signalled(watch)
    change(file)
    assert has_signalled(watch)
    assert watch.arm()
    assert not has_signalled(watch)


def test_write_to_a_file_that_stays_open_is_signalled(tmp_path):
    watch = FileWatch(file := tmp_path / "view.xml")
    with file.open("wb", buffering=0) as writer:
        assert watch.arm()
        writer.write(b"new")
        assert has_signalled(watch)


def test_directory_may_come_and_go(tmp_path):
    watch = FileWatch(file := tmp_path / "watch/view.xml")
    for _ in range(2):
        assert not watch.arm()
        file.parent.mkdir()
        assert watch.arm()
        shutil.rmtree(file.parent)
        assert has_signalled(watch)
