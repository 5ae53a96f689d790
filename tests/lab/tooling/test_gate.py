"""The runner of `make release-check`, on a small repository with real git, make and pytest."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from muster_gate.lanes import choose
from muster_gate.results import Entry, Part

pytestmark = pytest.mark.long

TOOLS = Path(__file__).parents[3] / "tools"
HEADER = """import os, pathlib, signal, time, types, pytest
pytestmark = pytest.mark.long
def count(name):
    with open("build/calls", "a") as file:
        print(name, file=file)
    return pathlib.Path("build/calls").read_text().split().count(name)
def interrupt_once():
    if count("interrupt") == 1:
        os.kill(os.getppid(), signal.SIGTERM)
        time.sleep(60)
"""


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTHONPATH", str(TOOLS))
    monkeypatch.setenv("MUSTER_LAB", f"g{os.getpid()}")
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")  # they take seconds to load
    Path("subject").mkdir()
    Path(".gitignore").write_text("build\n__pycache__\n")
    Path("pytest.ini").write_text("[pytest]\nxfail_strict = true\n")
    subprocess.run(["git", "init", "-q"], check=True)


def commit(tests, make_test="true"):
    Path("subject/test_it.py").write_text(HEADER + tests)
    Path("Makefile").write_text(
        f"release-check-needs soak-needs test-more:\ntest:\n\t{make_test}\n"
    )
    subprocess.run(["git", "add", "."], check=True)
    author = ["-c", "user.name=Test", "-c", "user.email=test@example.org"]
    subprocess.run(["git", *author, "commit", "-qm", "test"], check=True)


def gate(*arguments, goal="release-check"):
    command = [sys.executable, "-m", "muster_gate", goal, *arguments]
    done = subprocess.run(command, capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


def calls():
    return Path("build/calls").read_text().split()


def test_interrupted_run_continues_without_repeating_finished_tests():
    tests = """
def test_a(): count("a")
def test_b(): interrupt_once()
@pytest.mark.xfail(reason="a known fault")
def test_c(): assert False
"""
    commit(tests, make_test="echo make >> build/calls")
    assert gate()[0] == 1
    code, output = gate()
    assert (code, calls()) == (0, ["make", "a", "interrupt", "interrupt"])
    assert "a known fault" in output.partition("Expected failures:")[2]


def test_failure_is_written_at_once_and_outlasts_a_repeat_but_not_a_commit():
    commit("""
@pytest.fixture(scope="module")
def shared(): pass
def test_a(shared): assert count("a") > 1, "only the first time"
def test_b(shared): interrupt_once()
""")
    gate()
    [details] = Path("build").glob("*/*/subject-no-nodes.failed")
    assert "only the first time" in details.read_text()
    assert (gate()[0], calls().count("a")) == (1, 2)
    commit("def test_a(): pass")
    assert gate()[0] == 0


@pytest.mark.parametrize(
    "tests",
    [
        "def test_a(): pytest.skip('no tool')",
        "def test_a(): os._exit(0)",
        "def test_a(): import atexit; atexit.register(os._exit, 1)",
        "@pytest.mark.xfail\ndef test_a(): pass",
        "@pytest.fixture\ndef bad(): yield; 1 / 0\ndef test_a(bad): pass",
        "def test_a(): pathlib.Path('Makefile').write_text('')",
        "import missing",
        "",
    ],
)
def test_doubtful_result_is_no_pass(tests):
    commit(tests)
    code, output = gate()
    assert code == 1
    assert "muster_gate/__main__.py" not in output, "the runner itself has crashed"


def test_selected_parts_do_not_pass_the_commit():
    commit("def test_a(): pass", make_test="false")
    code, output = gate("subject-no-nodes")
    assert (code, "NOT passed" in output) == (0, True)
    assert gate("test")[0] == 1
    code, output = gate("tset")
    assert (code, "subject-no-nodes" in output) == (1, True)


def test_uncommitted_file_is_refused():
    commit("def test_a(): pass")
    Path("new.py").touch()
    code, output = gate()
    assert (code, "new.py" in output, Path("build").exists()) == (1, True, False)


def test_every_long_test_is_in_one_part_of_the_gate_or_the_soak():
    commit("""
@pytest.fixture
def cluster(): pass
@pytest.mark.kind(types.SimpleNamespace(name="pair", suite="trixie", packages=()))
def test_shared(cluster): pass
@pytest.mark.lab
def test_own(): pass
@pytest.mark.lab
@pytest.mark.no_nodes
def test_image(): pass
@pytest.mark.soak
def test_slow(): pass
""")
    gate("--status")
    gate("--status", goal="soak")
    assert sorted(
        (test.partition("::")[2], file.parts[1], part["name"], part["boots_nodes"])
        for file in Path("build").glob("*/*/plan.json")
        for part in json.loads(file.read_text())
        for test in part["tests"]
    ) == [
        ("test_image", "release-check", "subject-no-nodes", False),
        ("test_own", "release-check", "subject", True),
        ("test_shared", "release-check", "kind-pair", True),
        ("test_slow", "soak", "subject-no-nodes", False),
    ]


def test_side_lane_boots_no_nodes_and_waits_for_make_test():
    lab, plain = Part(Path(), "lab", True, {}), Part(Path(), "plain", False, {})
    make = Part(Path(), "test", True, {}, ["make"])
    assert choose("b", [plain, lab], {"a": make}) is lab
    assert choose("c", [plain, lab], {"a": make}) is None
    assert choose("c", [lab, plain], {"a": lab}) is plain
    assert choose("c", [lab], {}) is None


def test_torn_line_hides_no_later_result():
    part = Part(Path(), "part", False, {"a": "a"})
    part.file("jsonl").write_text('{"test": "a", "pha')
    Entry("a", "call", "failed", 1.0).append_to(part.file("jsonl"))
    assert part.outcomes() == {"a": "failed"}
