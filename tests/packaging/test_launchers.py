"""A launcher passes on its program's output and exit status."""

import subprocess
import sys

import pytest

from muster_packages import tree

MAIN = """import sys
def main():
    print("out", end="")
    print("reason", end="", file=sys.stderr)
    return 7
"""


@pytest.mark.parametrize("form", [tree.LAUNCHER, tree.BRIEF_LAUNCHER])
def test_launcher_loses_no_buffered_output(tmp_path, form):
    (tmp_path / "agent.py").write_text(MAIN)
    text = form.format(python=sys.executable, options="-IS", module="agent", path=[str(tmp_path)])
    command = [sys.executable, "-ISB", "-c", text]
    ran = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (ran.returncode, ran.stdout, ran.stderr) == (7, "out", "reason")
