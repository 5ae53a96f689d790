"""`.ci/run` selects every test that is not long, the gate every test, and no failure is hidden."""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
REQUIRED = (
    "tests/lab/postgresql/test_failover.py",
    "tests/lab/scheduler/test_record_swap.py",
    "tests/sim/test_supervised.py",
    "tests/postgresql/test_postgresql_restore.py",
)


@pytest.fixture(autouse=True)
def _outside_the_present_run(tmp_path, monkeypatch):
    monkeypatch.setenv("MUSTER_CI_LOGS", str(tmp_path))
    for name in ("MUSTER_GATE_OPTIONS", "PYTEST_ADDOPTS"):
        monkeypatch.delenv(name, raising=False)


def run(*command, **variables):
    environment = os.environ | variables
    return subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True)


def collect(*arguments):
    done = run(sys.executable, "-m", "pytest", *arguments, "--collect-only", "--verbosity=-1")
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr
    return set(re.findall(r"^\S+\.py::.*", done.stdout, re.MULTILINE))


def calls_of_pytest(folder, *arguments):
    """Return the arguments of each call with the project's main virtualenv."""
    done = run(".ci/run", *arguments, MAKEFLAGS="--dry-run")
    assert done.returncode == 0, done.stdout + done.stderr
    recipes = "".join(log.read_text() for log in folder.glob("*.log")).replace("\\\n", "")
    return [shlex.split(call) for call in re.findall(r"\.venv/bin/pytest ([^>\n]*)", recipes)]


@pytest.mark.timeout(1800)
def test_stages_select_exactly_the_tests_that_are_not_long(tmp_path):
    selected = set().union(*(collect(*call) for call in calls_of_pytest(tmp_path)))
    wanted = collect("-m", "not long", "tests", "tools")
    assert sorted(wanted - selected) == []
    assert sorted(selected - wanted) == []
    assert set(REQUIRED) - {test.partition("::")[0] for test in selected} == set()


@pytest.mark.long
def test_gate_adds_each_long_test_once(tmp_path):
    of_ci, of_gate = calls_of_pytest(tmp_path), calls_of_pytest(tmp_path, "release-check")
    plain = [" ".join(call).replace(" -p release_gate", "") for call in of_gate]
    known = {" ".join(call) for call in of_ci}
    assert known <= set(plain)
    added = [call for call, text in zip(of_gate, plain, strict=True) if text not in known]
    selected = [test for call in added for test in collect(*call)]
    assert sorted(selected) == sorted(collect("-m", "long", "tests", "tools"))


@pytest.mark.parametrize("failing", ["test", "stage-rest", "stage-life", "none"])
def test_failed_stage_fails_the_run_but_stops_no_other(tmp_path, monkeypatch, failing):
    (tmp_path / "make").write_text(f'#!/bin/bash\n[[ ${{@: -1}} != "{failing}" ]]\n')
    (tmp_path / "make").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    done = run(".ci/run")
    results = dict(re.findall(r"^make (\S+) +(\w+) +\d+ s$", done.stdout, re.MULTILINE))
    assert done.returncode == (failing != "none")
    assert {name for name in results if results[name] != "passed"} == {failing} - {"none"}
    assert {"stage-lab", "stage-life"} <= results.keys()
