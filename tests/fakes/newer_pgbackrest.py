"""Debian 13's pgBackRest on any host. Since 2.55, `restore` checks timelines, unlike 2.45.

`MUSTER_PGBACKREST` names another build to use instead, such as one of 2.60, which RHEL gets.
"""

import fcntl
import os
import shutil
import subprocess
from pathlib import Path
from tempfile import TemporaryDirectory

from muster_agent.postgresql import programs
from muster_lab import image, recipe

_ROOT = image.CACHE / "pgbackrest-trixie"  # user postgres may be unable to enter the checkout
_WRAPPER_PATH = _ROOT / "wrapper/pgbackrest"
# It needs its own C library, and starts its workers by its argv[0].
_WRAPPER = '#!/bin/sh\nexec {0} --library-path {0.parent} --argv0 "$0" {1} "$@"\n'


def use(monkeypatch):
    """Have the agent, and the servers that start from now on, run that version."""
    wrapper = Path(other) if (other := os.environ.get("MUSTER_PGBACKREST")) else _WRAPPER_PATH
    _ROOT.parent.mkdir(parents=True, exist_ok=True)
    with _ROOT.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not other and not wrapper.exists():
            _install(wrapper)
    path = f"{wrapper.parent}:{programs.ENVIRONMENT['PATH']}"
    monkeypatch.setitem(programs.ENVIRONMENT, "PATH", path)
    version = programs.output(programs.as_postgres(["pgbackrest", "version"], 30)).split()[1]
    assert [*map(int, version.split("."))] >= [2, 55]


def _install(wrapper):
    shutil.rmtree(_ROOT, ignore_errors=True)
    settings = (f"--aptopt={each}" for each in sorted(image.APT_SOURCES.glob("apt.conf.d/99*")))
    with TemporaryDirectory() as folder:
        sources = image.apt_sources(recipe.SUITES["trixie"], Path(folder))
        options = ("--variant=extract", "--include=pgbackrest", "--quiet", *settings)
        subprocess.run(["mmdebstrap", *options, "trixie", _ROOT, *sources], check=True)
    [loader] = _ROOT.glob("usr/lib/*/ld-linux*")
    wrapper.parent.mkdir()
    wrapper.write_text(_WRAPPER.format(loader, _ROOT / "usr/bin/pgbackrest"))
    wrapper.chmod(0o755)
