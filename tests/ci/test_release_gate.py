"""The gate accepts no skip but a declared one, and keeps each cluster's tests in one lane."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
SEARCHED = os.pathsep.join(str(ROOT / name) for name in ("tests/fakes", "tests/lab/support"))
LANES = """
import os, types, pytest

@pytest.fixture
def cluster(): pass

@pytest.mark.kind(types.SimpleNamespace(name="trio"))
def test_shared(cluster): print("LANE trio", os.environ["MUSTER_LAB"])

def test_first(): print("LANE", __name__, os.environ["MUSTER_LAB"])
def test_second(): print("LANE", __name__, os.environ["MUSTER_LAB"])
"""


def run(folder, *options):
    command = [sys.executable, "-m", "pytest", "--disable-plugin-autoload", *options]
    environment = {"PYTHONPATH": SEARCHED}
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)


@pytest.mark.parametrize(
    ("source", "passes"),
    [
        ("def test_a(): pytest.skip('no root')", False),
        ("@pytest.mark.skipif(True, reason='no root')\ndef test_a(): pass", False),
        ("pytest.importorskip('absent')\ndef test_a(): pass", False),
        ("@host_limits.unless(False, 'a capability')\ndef test_a(): pass", True),
        ("@pytest.mark.xfail(strict=True)\ndef test_a(): assert False", True),
    ],
)
def test_only_host_limitations_and_known_faults_are_excused(tmp_path, source, passes):
    (tmp_path / "test_a.py").write_text(f"import host_limits, pytest\n{source}\n")
    (tmp_path / "test_b.py").write_text("def test_b(): pass\n")
    assert run(tmp_path).returncode == 0
    assert (run(tmp_path, "-p", "release_gate").returncode == 0) == passes


def test_each_kind_and_each_file_stays_in_one_of_two_labs(tmp_path):
    for number in range(6):
        (tmp_path / f"test_{number}.py").write_text(LANES)
    plugins = ("-pxdist.plugin", "-ppytest_timeout", "-plab_plugin")
    done = run(tmp_path, *plugins, "--dist=loadgroup", "--numprocesses=2", "-rP")
    assert done.returncode == 0, done.stdout
    lanes = dict(pairs := set(re.findall(r"^LANE (\S+) (\S+)$", done.stdout, re.MULTILINE)))
    assert len(lanes) == len(pairs) == 7
    assert len(set(lanes.values())) == 2
