"""The last release, from which upgrades are tested, and the source of released commits."""

import fcntl
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
[LAST] = re.findall(r"(?m)^LAST_RELEASE := (\w+)$", (ROOT / "Makefile").read_text("utf-8"))
_PROGRAMS = ("common", "daemon", "client")


def last_package():
    """Return the last release's package for Debian 12."""
    file = f"build/released/{LAST}.deb"
    assert (ROOT / file).exists(), f"the last release's package is not built. Run: make {file}"
    return ROOT / file


def source_of(commit):
    """Return a folder with a commit's files. The test is skipped in a clone that lacks it."""
    folder = ROOT / "build/released" / f"{commit}-source"
    folder.parent.mkdir(parents=True, exist_ok=True)
    with folder.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not folder.exists():
            _extract(commit, folder)
    return folder


def environment(source):
    """Return the environment in which Python imports muster from that source."""
    return {**os.environ, "PYTHONPATH": os.pathsep.join(str(source / x) for x in _PROGRAMS)}


def _extract(commit, folder):
    command = ("git", "-C", ROOT, "archive", commit, *_PROGRAMS, "packaging", "pyproject.toml")
    archive = subprocess.run(command, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f"this clone lacks commit {commit}. Run: git fetch --unshallow")
    staging = folder.with_suffix(".partial")
    shutil.rmtree(staging, ignore_errors=True)
    staging.mkdir()
    subprocess.run(("tar", "-x", "-C", staging), input=archive.stdout, check=True)
    staging.rename(folder)
