"""The gate inside pytest: divides the tests into parts, or runs one part and records it."""

import os
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest

from muster_gate import soak
from muster_gate.results import FAILED, HOST_LIMITATION, LIMITED, PASSED, XFAILED, Entry, write_json


def pytest_addoption(parser: pytest.Parser) -> None:
    """Declare the options."""
    parser.addoption("--gate-plan", type=Path, help="write the parts to this file")
    parser.addoption("--gate-todo", type=Path, help="run the tests in this file; record beside it")
    parser.addoption("--gate-notes", type=Path, help="record the tests that do not pass here")


def pytest_configure(config: pytest.Config) -> None:
    """Record the run of a part."""
    if todo := config.getoption("gate_todo"):
        config.pluginmanager.register(Recorder(todo))
    # The workers of xdist pass their reports to this process.
    if (notes := config.getoption("gate_notes")) and not hasattr(config, "workerinput"):
        config.pluginmanager.register(Notes(notes))


def pytest_collection_finish(session: pytest.Session) -> None:
    """Write the plan: a part for each kind of cluster, and for the other tests of each folder."""
    file = session.config.getoption("gate_plan")
    if not file or session.testsfailed:
        return
    parts: dict[str, dict[str, Any]] = {}
    for item in session.items:
        marks = {mark.name for mark in item.iter_markers()}
        boots_nodes = "lab" in marks and "no_nodes" not in marks
        name = item.path.parent.name.replace("_", "-") + ("" if boots_nodes else "-no-nodes")
        sequence, image = item.nodeid, []
        fixtures = item._fixtureinfo.name2fixturedefs  # type: ignore[attr-defined]
        if "cluster" in fixtures and (mark := item.get_closest_marker("kind")):
            kind = mark.args[0]
            name, boots_nodes, image = f"kind-{kind.name}", True, [kind.suite, *kind.packages]
        elif any(each[-1].scope in {"module", "class"} for each in fixtures.values()):
            sequence = item.nodeid.partition("::")[0]  # its tests may build on each other
        name = soak.PREFIX + name if "soak" in marks else name
        part = {"name": name, "boots_nodes": boots_nodes, "image": image, "tests": {}}
        parts.setdefault(name, part)["tests"][item.nodeid] = sequence
    write_json(file, list(parts.values()))


def judge(report: pytest.TestReport) -> tuple[str, str]:
    """Return outcome and reason. A skip has shown nothing, so it fails unless it is declared."""
    if report.passed:
        return PASSED, ""
    if report.skipped and hasattr(report, "wasxfail"):
        return XFAILED, report.wasxfail
    if isinstance(report.longrepr, tuple):
        skip = report.longrepr[2]
        limitation = skip.removeprefix(f"Skipped: {HOST_LIMITATION}")
        return (FAILED, skip) if limitation == skip else (LIMITED, limitation)
    crash = getattr(report.longrepr, "reprcrash", None)
    return FAILED, crash.message if crash else report.longreprtext


class Notes:
    """Records what the exit code of CI does not tell: its skips, and which tests have failed."""

    def __init__(self, file: Path) -> None:
        self._file = file

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Record one phase, unless it has passed."""
        outcome, reason = judge(report)
        if outcome != PASSED:
            Entry(report.nodeid, str(report.when), outcome, 0, reason[:1000]).append_to(self._file)


class Recorder:
    """Writes each result at once, so that an interruption loses none."""

    def __init__(self, todo: Path) -> None:
        self._todo = todo
        self._unsuccessful: dict[str, str] = {}  # outcomes by test

    @pytest.hookimpl(wrapper=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> Generator[None]:
        """Keep the remaining tests of the part."""
        yield
        wanted = set(self._todo.read_text("utf-8").splitlines())
        items[:] = [item for item in items if item.nodeid in wanted]

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Record one phase."""
        outcome, reason = judge(report)
        notes = report.user_properties if report.when == "teardown" else []
        Entry(
            report.nodeid,
            str(report.when),
            outcome,
            round(report.duration, 2),
            reason[:1000],
            load=round(os.getloadavg()[0], 1),
            foundings=sum(name == "founding" for name, _ in notes),
            unrestored=str(dict(notes).get("unrestored", "")),
        ).append_to(self._todo.with_suffix(".jsonl"))
        if outcome != PASSED:
            self._unsuccessful[report.nodeid] = outcome
            self._write_details(report, report.sections)
        elif report.when == "teardown" and report.nodeid in self._unsuccessful:
            # Fixtures print the logs of their servers at their end.
            self._write_details(report, [*report.get_sections("Captured stdout teardown")])

    def _write_details(self, report: pytest.TestReport, sections: list[tuple[str, str]]) -> None:
        output = "".join(f"--- {title}\n{text}\n" for title, text in sections)
        path = self._todo.with_suffix(f".{self._unsuccessful[report.nodeid]}")
        with path.open("a", encoding="utf-8") as file:
            file.write(f"=== {report.nodeid} ({report.when})\n{report.longreprtext}\n{output}")
