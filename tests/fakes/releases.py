"""The source of released commits, so that tests can run it beside today's."""

import fcntl
import os
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
COMPARED = {"0.4.0": "63d17361", "0.5.0": "2caf553e"}  # the last two releases
_PROGRAMS = ("common", "daemon", "client")


def source_of(commit):
    """Return a folder with a commit's files. The test is skipped in a clone that lacks it."""
    folder = ROOT / "build/released" / f"{commit}-source"
    folder.parent.mkdir(parents=True, exist_ok=True)
    with folder.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not folder.exists():
            _extract(commit, folder)
    return folder


def candidate():
    """Return the source under test: this tree, or the commit that MUSTER_CANDIDATE names."""
    commit = os.environ.get("MUSTER_CANDIDATE")
    return source_of(commit) if commit else ROOT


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
