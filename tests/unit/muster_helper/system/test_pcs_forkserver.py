"""A program behaves the same in a fork of a shared interpreter as in a fresh one."""

import ast
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from muster_helper.system import pcs_forkserver_main
from muster_helper.system.pcs_forkserver import Forks
from muster_helper.system.pcs_forkserver_main import load_pcs
from processes import until_ended

SCRIPT = """#!/usr/bin/python3 -Es
import os, subprocess, sys, time
match sys.argv[1:]:
    case ["echo", *words]:
        print(*words)
        print(sys.stdin.read(), file=sys.stderr)
    case ["exit", code]:
        sys.exit(int(code))
    case ["complain"]:
        sys.exit("no")
    case ["raise"]:
        1 / 0
    case ["kill"]:
        os.kill(os.getpid(), 9)
    case ["environment"]:
        print(*sorted(os.environ))
    case ["child"]:
        sys.exit(subprocess.run(["sh", "-c", "exit 7"]).returncode)
    case ["name"]:
        print(__name__, os.getsid(0) == os.getpid(), open("/dev/stdin").read())
    case ["hang"]:
        child = subprocess.Popen(["sleep", "600"])
        print(child.pid, flush=True)
        child.wait()
"""

Run = Callable[..., tuple[int | None, str, str]]


@pytest.fixture
def run(tmp_path: Path) -> Iterator[Run]:
    script = tmp_path / "program"
    script.write_text(SCRIPT)
    script.chmod(0o755)
    forks = Forks("program", {"PATH": f"{tmp_path}:/usr/bin:/bin"})

    def one(*words: str, stdin: str = "", timeout: float = 20.0) -> tuple[int | None, str, str]:
        with ExitStack() as stack:
            streams = [stack.enter_context((tmp_path / each).open("w+")) for each in "ioe"]
            streams[0].write(stdin)
            streams[0].flush()
            streams[0].seek(0)
            given, out, err = (each.fileno() for each in streams)
            code = forks.run(["program", *words], timeout, (given, out, err), {"EXTRA": "1"})
        return code, (tmp_path / "o").read_text(), (tmp_path / "e").read_text()

    yield one
    forks.close()


def test_child_has_its_own_arguments_and_streams(run: Run) -> None:
    assert run("echo", "a", "b c", stdin="token") == (0, "a b c\n", "token\n")
    assert run("echo", "again", stdin="other") == (0, "again\n", "other\n")


@pytest.mark.parametrize(
    ("words", "code", "complaint"),
    [
        (["exit", "3"], 3, ""),
        (["exit", "0"], 0, ""),
        (["complain"], 1, "no\n"),
        (["kill"], -9, ""),
        (["child"], 7, ""),
    ],
)
def test_it_ends_as_it_would_alone(run: Run, words: list[str], code: int, complaint: str) -> None:
    assert run(*words) == (code, "", complaint)
    assert run("echo") == (0, "\n", "\n")  # the next one is not touched by it


def test_uncaught_exception_prints_a_traceback(run: Run) -> None:
    code, _, complaint = run("raise")
    assert code == 1
    assert complaint.rstrip().endswith("ZeroDivisionError: division by zero")


def test_child_runs_as_main_in_its_own_session(run: Run) -> None:
    assert run("name", stdin="token") == (0, "__main__ True token\n", "")


def test_child_gets_the_given_environment(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("https_proxy", "http://somebody.else")
    # LC_CTYPE is Python's own (PEP 538).
    assert set(run("environment")[1].split()) - {"LC_CTYPE"} == {"PATH", "EXTRA"}


def test_slow_child_is_killed_with_its_children(run: Run, tmp_path: Path) -> None:
    run("echo")  # the start of the server must not count against the timeout
    with pytest.raises(subprocess.TimeoutExpired):
        run("hang", timeout=3.0)
    until_ended(int((tmp_path / "o").read_text()))
    assert run("exit", "4")[0] == 4


def test_non_python_program_is_left_to_the_caller(tmp_path: Path) -> None:
    (tmp_path / "program").write_text("#!/bin/sh\nexit 0\n")
    (tmp_path / "program").chmod(0o755)
    forks = Forks("program", {"PATH": str(tmp_path)})
    assert forks.run(["program"], 5.0, (0, 1, 2), {}) is None
    assert Forks("missing", {"PATH": str(tmp_path)}).run(["missing"], 5.0, (0, 1, 2), {}) is None


def test_a_dead_interpreter_leaves_it_to_the_caller(tmp_path: Path) -> None:
    (tmp_path / "program").write_text("#!/bin/false python\n")
    (tmp_path / "program").chmod(0o755)
    assert os.access(tmp_path / "program", os.X_OK)
    forks = Forks("program", {"PATH": str(tmp_path)})
    assert forks.run(["program"], 5.0, (0, 1, 2), {}) is None
    forks.close()


def test_pcs_is_loaded_with_the_libraries_that_its_package_brings(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """As on RHEL 9, whose Python has no such library."""
    bundled = tmp_path / "bundled"
    for path, text in {
        "pcs/__init__.py": "",
        "pcs/settings.py": f"pcs_bundled_packages_dir = {str(bundled)!r}\n",
        "pcs/app.py": "import of_its_own\n",
        "bundled/of_its_own.py": "",
    }.items():
        (tmp_path / path).parent.mkdir(exist_ok=True)
        (tmp_path / path).write_text(text)
    monkeypatch.setattr(sys, "path", [str(tmp_path), *sys.path])
    load_pcs()
    loaded = {name for name in sys.modules if name.startswith(("pcs", "of_its_own"))}
    for name in loaded:
        monkeypatch.delitem(sys.modules, name)
    assert {"pcs.app", "of_its_own"} <= loaded
    assert capsys.readouterr().err == ""


def test_older_python_exits_silently() -> None:
    """The commands then run as they would without it."""
    source = Path(pcs_forkserver_main.__file__)
    ast.parse(source.read_text(), feature_version=(3, 6))
    as_if = "import runpy, socket, sys; del socket.recv_fds; runpy.run_path(sys.argv[1])"
    done = subprocess.run(
        [sys.executable, "-c", as_if, source], capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stderr) == (0, "")
