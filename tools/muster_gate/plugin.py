"""The gate inside pytest: divides the tests into parts, or runs one part and records it."""

import json
import os
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest

from muster_gate.results import FAILED, PASSED, XFAILED, Entry


def pytest_addoption(parser: pytest.Parser) -> None:
    """Declare the options."""
    parser.addoption("--gate-plan", type=Path, help="write the parts to this file")
    parser.addoption("--gate-todo", type=Path, help="run the tests in this file; record beside it")


def pytest_configure(config: pytest.Config) -> None:
    """Record the run of a part."""
    if todo := config.getoption("gate_todo"):
        config.pluginmanager.register(Recorder(todo))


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
        part = {"name": name, "boots_nodes": boots_nodes, "image": image, "tests": {}}
        parts.setdefault(name, part)["tests"][item.nodeid] = sequence
    file.with_suffix(".new").write_text(json.dumps(list(parts.values()), indent=1), "utf-8")
    file.with_suffix(".new").replace(file)


class Recorder:
    """Writes each result at once, so that an interruption loses none."""

    def __init__(self, todo: Path) -> None:
        self._todo = todo

    @pytest.hookimpl(wrapper=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> Generator[None]:
        """Keep the remaining tests of the part."""
        yield
        wanted = set(self._todo.read_text("utf-8").splitlines())
        items[:] = [item for item in items if item.nodeid in wanted]

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Record one phase. A skipped test has shown nothing, so it counts as failed."""
        outcome, reason = PASSED, ""
        if report.skipped and hasattr(report, "wasxfail"):
            outcome, reason = XFAILED, report.wasxfail
        elif not report.passed:
            crash = getattr(report.longrepr, "reprcrash", None)
            outcome, reason = FAILED, crash.message if crash else report.longreprtext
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
            sections = "".join(f"--- {title}\n{text}\n" for title, text in report.sections)
            with self._todo.with_suffix(f".{outcome}").open("a", encoding="utf-8") as file:
                file.write(
                    f"=== {report.nodeid} ({report.when})\n{report.longreprtext}\n{sections}"
                )
