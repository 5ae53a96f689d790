"""A part's planned tests, and the append-only record of what became of them."""

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

PASSED, XFAILED, FAILED, NOT_RUN = "passed", "xfailed", "failed", "not run"
WHOLE = "whole"  # the phase of an entry about a part's process
LIMITED = "limited"  # skipped, with a reason that begins as follows
HOST_LIMITATION = "host limitation: "
OUTCOMES = (PASSED, XFAILED, LIMITED, FAILED, NOT_RUN)


def write_json(file: Path, content: object) -> None:
    """Replace a file, so that an interruption leaves no partial one."""
    file.with_suffix(".new").write_text(json.dumps(content, indent=1) + "\n", "utf-8")
    file.with_suffix(".new").replace(file)


@dataclass(frozen=True)
class Entry:
    """One phase of a test: `setup`, `call`, or `teardown`, which restores a shared cluster."""

    test: str
    phase: str
    outcome: str
    seconds: float
    reason: str = ""
    load: float = 0.0
    foundings: int = 0
    unrestored: str = ""

    def append_to(self, file: Path) -> None:
        """Write it on a new line, because an earlier writer may have been killed in mid-line."""
        with file.open("a", encoding="utf-8") as stream:
            stream.write("\n" + json.dumps(asdict(self)))


@dataclass(frozen=True)
class Part:
    """The tests of one process.

    Attributes:
        tests: test id -> its sequence, the name for tests that can only be repeated together.
        command: runs instead of pytest, and counts as one test with the part's name. Of its own
            tests, only those that do not pass are recorded.
        image: the Debian release and further packages of its shared cluster.
    """

    folder: Path
    name: str
    boots_nodes: bool
    tests: dict[str, str]
    command: list[str] = field(default_factory=list)
    image: list[str] = field(default_factory=list)

    def file(self, extension: str) -> Path:
        """Return the path of one of its files."""
        return self.folder / f"{self.name}.{extension}"

    def entries(self) -> list[Entry]:
        """Return the entries of all its runs."""
        file = self.file("jsonl")
        entries = []
        for line in file.read_text("utf-8").splitlines() if file.exists() else ():
            try:
                entries.append(Entry(**json.loads(line)))
            except ValueError:
                continue
        return entries

    def outcomes(self) -> dict[str, str]:
        """Return each test's outcome. A failure is final; a pass needs the teardown too."""
        outcomes = dict.fromkeys(self.tests, NOT_RUN)
        so_far = {}
        for entry in self.entries():
            if entry.phase == "call" or entry.outcome in {XFAILED, LIMITED}:
                so_far[entry.test] = entry.outcome
            if FAILED in (entry.outcome, outcomes.get(entry.test)):
                outcomes[entry.test] = FAILED
            elif entry.phase == "teardown":
                outcomes[entry.test] = so_far.get(entry.test, NOT_RUN)
            elif self.command:
                outcomes[entry.test] = entry.outcome
        return outcomes

    def remaining(self) -> list[str]:
        """Return the tests that the next run needs."""
        outcomes = self.outcomes()
        unfinished = {self.tests[test] for test in self.tests if outcomes[test] == NOT_RUN}
        return [test for test, sequence in self.tests.items() if sequence in unfinished]

    def has_passed(self) -> bool:
        """Return True if it has tests, and all have run without an unexpected failure."""
        return bool(self.tests) and set(self.outcomes().values()) <= {PASSED, XFAILED, LIMITED}


def summary(parts: list[Part]) -> str:
    """Return a table with the minutes of each part, and the tests that deserve a look."""
    head = ["minutes", "setup", "call", "recovery", "foundings", *OUTCOMES]
    lines = [f"{'part':28}" + "".join(f"{word:>10}" for word in [*head, "load"])]
    lines += [_row(part.name, [part]) for part in parts] + [_row("total", parts)]
    entries = [entry for part in parts for entry in part.entries()]
    lists = {
        "Founded again after": {e.test: e.unrestored for e in entries if e.unrestored},
        "Expected failures": {e.test: e.reason for e in entries if e.outcome == XFAILED},
        "Not tested on this host": {e.test: e.reason for e in entries if e.outcome == LIMITED},
        "Failures": {e.test: e.reason for e in entries if e.outcome == FAILED},
    }
    for title, reasons in lists.items():
        lines += ["", f"{title}:"] if reasons else []
        for test, reason in reasons.items():
            lines += [f"  {test}", "      " + reason.partition("\n")[0][:200]]
    return "\n".join(lines)


def _row(name: str, parts: list[Part]) -> str:
    entries = [entry for part in parts for entry in part.entries()]
    outcomes = [outcome for part in parts for outcome in part.outcomes().values()]
    phases = (WHOLE, "setup", "call", "teardown")
    seconds = sum(entry.seconds for entry in entries if entry.load)
    cells = [
        *(f"{sum(e.seconds for e in entries if e.phase == phase) / 60:.1f}" for phase in phases),
        sum(entry.foundings for entry in entries),
        *map(outcomes.count, OUTCOMES),
        f"{sum(entry.load * entry.seconds for entry in entries) / seconds:.1f}" if seconds else "",
    ]
    return f"{name:28}" + "".join(f"{cell:>10}" for cell in cells)
