"""An interrupted build of the node image leaves no mounts, and its removal spares the host."""

import fcntl
import os
import subprocess

import pytest

from fake_ec2.ports import MachineError
from muster_lab import image, recipe

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]


@pytest.fixture
def point(tmp_path):
    """The place in an unfinished image where mmdebstrap mounts the host's /dev/shm."""
    (tmp_path / "shm").mkdir()
    (tmp_path / "shm/segment").write_text("in use")
    yield tmp_path / "the cache/base.partial/dev/shm"
    # A build renames the image. A mount that stays here crashes later runs of pytest.
    for point in tmp_path.glob("the cache/*/dev/shm"):
        subprocess.run(["umount", point], capture_output=True, check=False)


@pytest.fixture
def build(tmp_path, monkeypatch):
    """Build the base layer, with a shell script in the place of mmdebstrap."""
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.chdir(tmp_path)

    def build(script):
        (tmp_path / "mmdebstrap").write_text(f"#!/bin/sh -e\n{script}\n")
        (tmp_path / "mmdebstrap").chmod(0o755)
        image._build_base(recipe.suite(), [], tmp_path / "the cache/base")

    return build


@pytest.mark.parametrize("step", ["build", "purge"])
def test_leftover_mount_is_removed_without_its_files(step, point, build, tmp_path):
    point.mkdir(parents=True)
    subprocess.run(["mount", "--bind", tmp_path / "shm", point], check=True)
    (tmp_path / "link").symlink_to(tmp_path)
    if step == "build":
        build("mkdir -p 'the cache/base.partial'")
    else:
        image.purge(tmp_path / "link/the cache")
    assert (tmp_path / "shm/segment").read_text() == "in use"
    assert not point.exists()


def test_aborted_build_leaves_no_mount_and_no_process(point, build, tmp_path):
    script = f"""
        mkdir -p '{point}'; mount --bind shm '{point}'
        exec 9> lock; flock 9; sleep 20 > /dev/null 2>&1 &
        echo aborted >&2; exit 1
    """
    with pytest.raises(MachineError, match="aborted"):
        build(script)
    assert list(point.iterdir()) == []
    with (tmp_path / "lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)  # a surviving process would hold it
