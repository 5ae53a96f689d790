"""The runner of `make release-check`, on a small repository with real git, make and pytest."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

import by_commit
from muster_gate import checkpoint, soak
from muster_gate.lanes import choose
from muster_gate.results import Entry, Part

pytestmark = pytest.mark.long

TOOLS = Path(__file__).parents[3] / "tools"
AUTHOR = ("-c", "user.name=Test", "-c", "user.email=test@example.org")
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
    for folder in ("subject", ".ci", soak.RECORD.parent):
        Path(folder).mkdir(parents=True)
    soak.RECORD.write_text("{}")
    Path(".gitignore").write_text("build\n__pycache__\n")
    Path("pytest.ini").write_text("[pytest]\nxfail_strict = true\n")
    subprocess.run(["git", "init", "-q"], check=True)


def commit(tests, ci="true"):
    Path("subject/test_it.py").write_text(HEADER + tests)
    Path("Makefile").write_text("long-deps:\n")
    Path(".ci/run").write_text(f"#!/bin/sh\n{ci}\n")
    Path(".ci/run").chmod(0o755)
    subprocess.run(["git", "add", "."], check=True)
    subprocess.run(["git", *AUTHOR, "commit", "-qm", "test"], check=True)


def gate(*arguments):
    command = [sys.executable, "-m", "muster_gate", *arguments]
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
    commit(tests, ci="echo make >> build/calls")
    assert gate()[0] == 1
    code, output = gate()
    assert (code, calls()) == (0, ["make", "a", "interrupt", "interrupt"])
    assert "a known fault" in output.partition("Expected failures:")[2]


def test_failure_that_the_interruption_causes_is_not_recorded():
    commit("""
def test_a():
    try: interrupt_once()
    except KeyboardInterrupt: assert False, "a command has ended with 130"
""")
    assert gate()[0] == 1
    assert (gate()[0], calls()) == (0, ["interrupt", "interrupt"])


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


def test_failure_keeps_the_logs_that_its_fixtures_print_at_their_end():
    commit("""
@pytest.fixture
def server(request):
    yield
    print("log of", request.node.name)
def test_a(server): assert False
def test_b(server): pass
""")
    gate()
    [details] = Path("build").glob("*/*/subject-no-nodes.failed")
    assert "log of test_a" in details.read_text()
    assert "log of test_b" not in details.read_text()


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
    commit("def test_a(): pass", ci="false")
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
    assert sorted(
        (test.partition("::")[2], part["name"], part["boots_nodes"])
        for file in Path("build").glob("*/*/plan.json")
        for part in json.loads(file.read_text())
        for test in part["tests"]
    ) == [
        ("test_image", "subject-no-nodes", False),
        ("test_own", "subject", True),
        ("test_shared", "kind-pair", True),
        ("test_slow", "soak-subject-no-nodes", False),
    ]


NOT_PASSING = """
@pytest.mark.skip(reason="host limitation: an old kernel")
def test_a(): pass
def test_b(): pytest.skip("host limitation: a container")
@pytest.mark.xfail(reason="a known fault")
def test_c(): assert False
"""


@pytest.mark.parametrize("part", ["subject-no-nodes", "test"])
def test_host_limitations_and_known_faults_are_listed_and_other_skips_fail(part):
    ci = f"{sys.executable} -m pytest -p xdist.plugin -n 1 $MUSTER_GATE_OPTIONS"
    commit(NOT_PASSING, ci)
    code, output = gate(part)
    expected, _, limited = output.partition("Not tested on this host:")
    assert code == 0, output
    assert "a known fault" in expected
    assert ("an old kernel" in limited, "a container" in limited) == (True, True)
    commit("def test_a(): pytest.skip('no tool')", ci)
    code, output = gate(part)
    assert (code, "no tool" in output.partition("Failures:")[2]) == (1, True)


def write_soak(**statements):
    for name, statement in statements.items():
        Path(name).mkdir()
        test = f"@pytest.mark.soak\ndef test_it(): count('{name}'); {statement}\n"
        Path(name, f"test_{name}.py").write_text(HEADER + test)


def test_share_of_the_soak_is_fixed_for_a_commit_and_moves_on_in_a_fresh_clone(monkeypatch):
    write_soak(a="interrupt_once()", b="pass", c="pass")
    commit("")
    assert [gate()[0] for _ in range(3)] == [1, 0, 0]
    assert calls() == ["a", "interrupt"] * 2
    for following in "bca":
        commit("")  # only the record has changed
        move_to_clone(monkeypatch)
        gate()
        assert set(calls()) - {"interrupt"} == {following}


def test_failed_part_of_the_soak_fails_the_gate_and_keeps_waiting():
    write_soak(a="pass", b="assert False", c="pass")
    commit("")
    assert (gate("soak-b-no-nodes")[0], gate()[0]) == (1, 1)
    assert list(soak.read()) == ["soak-a-no-nodes"]
    commit("")
    assert (gate()[0], calls()) == (1, ["b", "a", "b"])


def move_to_clone(monkeypatch):
    subprocess.run(["git", "clone", "-q", ".", "build/clone"], check=True)
    monkeypatch.chdir("build/clone")


def test_another_clone_continues_from_the_checkpoint_with_the_same_share(monkeypatch):
    write_soak(a="pass", b="pass", c="pass")
    tests = 'def test_first(): count("first")'
    commit(tests)
    tested = checkpoint.commit_under_test()
    assert gate("--save", "soak-a-no-nodes")[0] == 0
    passes = soak.read()
    assert str(Path.cwd()) not in checkpoint.FILE.read_text()
    commit(tests)  # only the checkpoint and the soak's record have changed
    move_to_clone(monkeypatch)
    code, output = gate()
    assert (code, calls(), soak.read()) == (0, ["first"], passes)
    assert f"release-check of {tested}: passed" in output


def test_checkpoint_keeps_a_failure_until_a_tested_file_changes(monkeypatch):
    tests = """
def test_a(): count("a"); assert os.getcwd().endswith("/clone")
def test_b(): count("b")
"""
    commit(tests)
    assert gate("--save")[0] == 1
    commit(tests)
    move_to_clone(monkeypatch)
    assert (gate()[0], Path("build/calls").exists()) == (1, False)
    commit(tests + "# changed")
    assert (gate()[0], calls()) == (0, ["a", "b"])


def test_failure_outlasts_the_loss_of_its_commit(monkeypatch):
    tests = 'def test_a(): count("a"); assert os.getcwd().endswith("/clone")'
    commit(tests)
    assert gate("--save")[0] == 1
    commit(tests)
    shallow = ["git", "clone", "-q", "--depth=1", Path.cwd().as_uri(), "build/clone"]
    subprocess.run(shallow, check=True)
    monkeypatch.chdir("build/clone")
    assert (gate()[0], Path("build/calls").exists()) == (1, False)


def test_results_are_not_saved_for_files_that_were_committed_during_the_run():
    commit(f"""
def test_a(): pass
def test_b():
    pathlib.Path("other").write_text("")
    os.system("git add other && git {" ".join(AUTHOR)} commit -qm other")
    interrupt_once()
""")
    code, output = gate("--save")
    assert (code, checkpoint.FILE.exists(), "Another commit" in output) == (1, False, True)


def test_checkpoint_is_merged_once_and_replaces_no_local_failure():
    commit("def test_a(): assert count('a') == 1")
    assert gate("--save")[0] == 0
    [results] = Path("build").glob("*/*/subject-no-nodes.jsonl")
    results.unlink()
    saved = checkpoint.FILE.replace("build/saved")
    assert gate()[0] == 1
    saved.replace(checkpoint.FILE)
    assert gate()[0] == 1
    merged = results.read_text()
    assert (gate()[0], results.read_text()) == (1, merged)


@pytest.mark.parametrize("kept", [slice(0), slice(-1), slice(1, None)])
def test_damaged_checkpoint_is_refused(kept):
    commit("def test_a(): pass")
    gate("--save")
    checkpoint.FILE.write_text("\n".join(checkpoint.FILE.read_text().splitlines()[kept]))
    code, output = gate()
    assert (code, f"{checkpoint.FILE} cannot be read" in output) == (1, True)


def test_committed_checkpoint_keeps_the_choice_of_cases(monkeypatch):
    monkeypatch.setattr(rotation, "CHECKOUT", Path.cwd())
    monkeypatch.delenv("MUSTER_ALL_CASES", raising=False)
    commit("def test_a(): pass")
    chosen = by_commit.choose(range(1000), 5)
    gate("--status", "--save")
    commit("def test_a(): pass")
    assert by_commit.choose(range(1000), 5) == chosen
    commit("def test_b(): pass")
    assert by_commit.choose(range(1000), 5) != chosen


@pytest.mark.parametrize("count", [0, 1, 4, 35])
def test_any_three_gates_in_a_row_cover_the_soak(count):
    sizes, passed, shares = {f"part{n}": n % 7 for n in range(count)}, {}, []
    for day in "1234567":
        shares.append(soak.longest_waiting(sizes, passed))
        passed |= dict.fromkeys(shares[-1], day)
        assert len(shares[-1]) < count / 3 + 1
    assert all(set().union(*shares[n : n + 3]) == set(sizes) for n in range(5))


def test_side_lane_boots_no_nodes_and_waits_for_make_test():
    lab, plain = Part(Path(), "lab", True, {}), Part(Path(), "plain", False, {})
    make = Part(Path(), "test", True, {}, ["make"])
    assert choose("b", [plain, lab], {"a": make}) is lab
    assert choose("c", [plain, lab], {"a": make}) is None
    assert choose("c", [lab, plain], {"a": lab}) is plain
    assert choose("c", [lab], {}) is None


@pytest.mark.parametrize("name", ["terraform-no-nodes", "soak-terraform-no-nodes"])
def test_opentofu_never_runs_beside_two_labs(name):
    lab, tofu = Part(Path(), "lab", True, {}), Part(Path(), name, False, {})
    assert choose("c", [tofu], {"a": lab, "b": lab}) is None
    assert choose("b", [tofu], {"a": lab}) is tofu


def test_torn_line_hides_no_later_result():
    part = Part(Path(), "part", False, {"a": "a"})
    part.file("jsonl").write_text('{"test": "a", "pha')
    Entry("a", "call", "failed", 1.0).append_to(part.file("jsonl"))
    assert part.outcomes() == {"a": "failed"}
