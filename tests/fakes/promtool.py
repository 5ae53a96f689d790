"""Prometheus's promtool: from PATH, or unpacked from Debian's package into build/.

Installing that package would start a Prometheus server on this machine.
"""

import shutil
import subprocess
import tempfile
from functools import cache
from pathlib import Path

_KEPT = Path(__file__).resolve().parents[2] / "build" / "promtool"
# It has a package of its own from Debian 13 on.
_DOWNLOAD = """
fetch() { apt-get download promtool || apt-get download prometheus; }
{ fetch || { apt-get update && fetch; }; } && dpkg-deb -x *.deb .
"""


@cache
def _program():
    if found := shutil.which("promtool"):
        return found
    if not _KEPT.exists():
        _KEPT.parent.mkdir(exist_ok=True)
        with tempfile.TemporaryDirectory(dir=_KEPT.parent) as folder:
            done = subprocess.run(
                ["sh", "-c", _DOWNLOAD], cwd=folder, capture_output=True, check=False
            )
            assert done.returncode == 0, f"put promtool on PATH: {done.stderr}"
            Path(folder, "usr/bin/promtool").replace(_KEPT)
    return str(_KEPT)


def promtool(*words, stdin=""):
    """Run promtool; return its exit code and all of its output."""
    done = subprocess.run(
        [_program(), *map(str, words)], input=stdin, capture_output=True, text=True, check=False
    )
    return done.returncode, done.stdout + done.stderr
