"""Runs a guard's tests in the scratch copy, with and without the guard."""

import multiprocessing
import os
import shlex
import sys
from enum import StrEnum
from pathlib import Path

import pytest

from muster_guards import scratch
from muster_guards.entries import Guard, StaleEntryError

# Each run is a fork of a process that has imported these. It must not import the product.
_LIBRARIES = ["pytest", "hypothesis", "structlog", "boto3", "pydantic.main", "aiohttp.web"]
_OPTIONS = (
    "-x -q --tb=short --timeout=120 --disable-plugin-autoload "
    "-p no:cacheprovider -p pytest_asyncio.plugin -p pytest_timeout"
)


class Verdict(StrEnum):
    NOTICED = "noticed"
    UNNOTICED = "UNNOTICED"
    FAILS_ANYWAY = "FAILS ANYWAY"
    ERROR = "ERROR"


class Runner:
    """Checks guards; `log` has the output of the last run of pytest."""

    def __init__(self, copy: Path) -> None:
        self.copy, self.log = copy, copy / "pytest.log"
        self._baselines: dict[str, int | None] = {}
        self._context = multiprocessing.get_context("forkserver")
        self._context.set_forkserver_preload(_LIBRARIES)

    def check(self, guard: Guard) -> Verdict:
        """Remove a guard, and tell whether that makes one of its tests fail."""
        path = self.copy / guard.file
        try:
            source = guard.remove_from(path.read_text())
            if path.suffix == ".py":
                compile(source, guard.file, "exec")
        except (StaleEntryError, SyntaxError, OSError) as error:
            self.log.write_text(f"{error}\n")
            return Verdict.ERROR
        with scratch.edited(path, source):
            code = self._run(guard.tests)
        if code != pytest.ExitCode.TESTS_FAILED:
            return Verdict.UNNOTICED if code == pytest.ExitCode.OK else Verdict.ERROR
        if self._baselines.get(guard.tests) != pytest.ExitCode.OK:
            self._baselines[guard.tests] = self._run(guard.tests)
        has_passed = self._baselines[guard.tests] == pytest.ExitCode.OK
        return Verdict.NOTICED if has_passed else Verdict.FAILS_ANYWAY

    def _run(self, tests: str) -> int | None:
        child = self._context.Process(target=_run_pytest, args=(self.copy, tests, self.log))
        child.start()
        child.join()
        return child.exitcode


class _Failures:
    """A pytest plugin: with -x, the exit code is also 1 after a collection error."""

    count = 0

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.count += report.failed


def _run_pytest(copy: Path, tests: str, log: Path) -> None:
    with log.open("w") as output:
        os.dup2(output.fileno(), 1)
        os.dup2(output.fileno(), 2)
    os.chdir(copy)
    for name in ("PYTHONPATH", "PYTHONDONTWRITEBYTECODE"):
        os.environ.pop(name, None)
    sys.dont_write_bytecode, sys.executable = False, str(scratch.python(copy))
    sys.path[:0] = [str(copy / name) for name in scratch.PACKAGES]
    failures = _Failures()
    code = pytest.main(shlex.split(f"{_OPTIONS} {tests}"), [failures])
    sys.exit(pytest.ExitCode.INTERRUPTED if code and not failures.count else code)
