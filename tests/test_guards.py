"""The runner of guards tells the outcomes apart."""

import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[1]
SOURCE = "LIMIT = 1\nUNUSED = 1\n"
TESTS = """
import subprocess, sys
from product import LIMIT

def test_child():
    subprocess.run([sys.executable, "-Ic", "import product; assert product.LIMIT == 1"], check=True)

def test_broken():
    assert LIMIT == 3
"""
GUARDS = """
[[source]]
file = "common/product.py"
tests = "-k child"
guard = [
    { protects = "a", text = "LIMIT = 1", replacement = "LIMIT = 2" },
    { protects = "b", text = "UNUSED = 1", replacement = "UNUSED = 2" },
    { protects = "c", text = "UNUSED = 1", replacement = "", tests = "-k broken" },
    { protects = "d", text = "LIMIT = 1", replacement = "" },
    { protects = "e", text = "= 1", replacement = "= 2" },
]
"""


def test_only_a_failure_that_the_removal_causes_counts_as_noticed(tmp_path):
    (tmp_path / "common").mkdir()
    (tmp_path / "common/product.py").write_text(SOURCE)
    (tmp_path / "test_product.py").write_text(TESTS)
    (tmp_path / "own.toml").write_text(GUARDS)
    (tmp_path / ".gitignore").write_text("build\n")
    environment = {"PYTHONPATH": str(ROOT / "tools")}
    subprocess.run(["git", "init", "--quiet", tmp_path], env=environment, check=True)

    command = [sys.executable, "-m", "muster_guards", "own.toml"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)

    verdicts = [line.partition(" own/")[0].strip() for line in done.stdout.splitlines()[:-1]]
    assert verdicts == ["noticed", "UNNOTICED", "FAILS ANYWAY", "ERROR", "ERROR"], done.stderr
    assert done.returncode == 1
    assert (tmp_path / "common/product.py").read_text() == SOURCE
