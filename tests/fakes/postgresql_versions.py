"""PostgreSQL's major versions, each with only the programs that muster installs on RHEL."""

import atexit
import fcntl
import functools
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

from muster.init.rhel_postgresql import RHEL_PACKAGES
from muster_common.host import agent_programs
from muster_lab.layout import CACHE

OLDEST, NEWEST = "13", "18"
NEWER = ("16", "17", NEWEST)  # than Debian 12's pgBackRest knows
_INSTALLED = agent_programs.list_servers(Path("/"))[-1]
# From SPECS/postgresql.spec of openela-main/postgresql, stream 15. The server requires the client,
# whose other programs are left out.
RHEL_PROGRAMS = {
    "postgresql": "psql",
    "postgresql-server": "initdb pg_basebackup pg_checksums pg_controldata pg_ctl pg_receivewal"
    " pg_recvlogical pg_resetwal pg_rewind pg_verifybackup postgres",
    "postgresql-contrib": "oid2name pg_amcheck pg_archivecleanup pg_test_fsync pg_test_timing"
    " pg_waldump pgbench vacuumlo",
}
_REQUESTED = os.environ.get("MUSTER_POSTGRESQL", "").split()
VARIANTS = [
    pytest.param(None, id=pytest.HIDDEN_PARAM),
    *(
        pytest.param(major, id=f"pg{major}", marks=pytest.mark.long)
        for major in sorted({OLDEST, "15", NEWEST, *_REQUESTED} - {_INSTALLED.parent.name})
    ),
]


def is_wanted(item):
    """Return whether a test runs with the versions of its parameters.

    With others than the host's, only those with the marker `versions` do, unless the environment
    asks for more. The oldest and the newest server get such a pgBackRest.
    """
    given = item.callspec.params if hasattr(item, "callspec") else {}
    major, pgbackrest = given.get("major"), given.get("repository")
    if not major and pgbackrest != "trixie":
        return True
    unpaired = {(OLDEST, "trixie"), *((each, "installed") for each in NEWER)}
    if (major, pgbackrest) in unpaired or given.get("servers") == "modelled":
        return False
    if major in _REQUESTED or "MUSTER_ALL_CASES" in os.environ:
        return True
    marker = item.get_closest_marker("versions")
    return marker is not None and (not marker.args or (major or pgbackrest) in marker.args)


def list_programs():
    """Return those of the packages that `muster init postgresql` installs."""
    packages = {"postgresql", *RHEL_PACKAGES}
    return {name for each in packages for name in RHEL_PROGRAMS.get(each, "").split()}


@functools.cache
def build_root(major=None):
    """Return a directory whose usr/bin has a version from conda-forge, or else the host's."""
    source = _install(major) if major else _INSTALLED
    root = Path(tempfile.mkdtemp(prefix="muster-pg-programs-", dir="/tmp"))
    atexit.register(shutil.rmtree, root)
    root.chmod(0o755)
    (root / "usr/bin").mkdir(parents=True)
    for name in list_programs():
        (root / "usr/bin" / name).symlink_to(source / name)
    return root


def _install(major):
    prefix = CACHE / f"postgresql-{major}"  # user postgres may be unable to enter the checkout
    CACHE.mkdir(parents=True, exist_ok=True)
    with prefix.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "complete").exists():
            if not shutil.which("micromamba"):
                pytest.skip("needs micromamba")
            shutil.rmtree(prefix, ignore_errors=True)
            options = ("--yes", "--quiet", f"--prefix={prefix}", "--channel=conda-forge")
            subprocess.run(["micromamba", "create", *options, f"postgresql={major}"], check=True)
            (prefix / "complete").touch()
    return prefix / "bin"
