"""`make deb` and `make rpm` give the same files in two clones of one commit, also without root."""

import os
import shutil
import subprocess
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]

ROOT = Path(__file__).resolve().parents[2]
GOALS = (("deb", "RELEASE=13", "ARCH=amd64"), ("rpm", "RELEASE=9", "ARCH=x86_64"))
NOBODY = 65534


def build(clone, *, user=None, umask=0o022, **variables):
    """Clone and build; return dist/ as name -> content. Nothing is cached between clones."""
    subprocess.run(
        ["git", "clone", "--quiet", "--no-hardlinks", ROOT, clone], check=True, umask=umask
    )
    if user is not None:
        subprocess.run(["chown", "-R", f"{user}:{user}", clone], check=True)
    kept = {name: value for name, value in os.environ.items() if not name.startswith("MAKE")}
    kept.pop("SOURCE_DATE_EPOCH", None)
    environment = kept | {"PIP_NO_CACHE_DIR": "1"} | variables
    python = "PYTHON=/usr/bin/python3"  # the virtualenv's own may be in root's home
    for goal in GOALS:
        command = ["make", python, *goal]
        subprocess.run(
            command, cwd=clone, env=environment, user=user, group=user, umask=umask, check=True
        )
    dist = clone / "dist"
    subprocess.run(["sha256sum", "--check", *dist.glob("*.sha256")], cwd=dist, check=True)
    return {path.name: path.read_bytes() for path in dist.iterdir()}


@pytest.mark.skipif(not shutil.which("rpmbuild"), reason="needs rpmbuild")
def test_two_clones_give_the_same_packages():
    with TemporaryDirectory() as name:  # pytest's own folders are closed to other users
        folder = Path(name)
        folder.chmod(0o755)
        first = build(folder / "one")
        clone = folder / "deeper/another"
        clone.parent.mkdir()
        clone.parent.chmod(0o755)
        user = NOBODY if os.geteuid() == 0 else None
        second = build(clone, user=user, umask=0o077, TZ="JST-9", LC_ALL="C", HOME=str(clone))
    assert sorted(Path(name).suffix for name in first) == [".deb", ".rpm", ".sha256", ".sha256"]
    assert [name for name in first if first[name] != second[name]] == []
