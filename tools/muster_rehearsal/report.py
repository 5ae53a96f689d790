"""The run's progress, and its report, which contains no account id and no secret."""

import json
import re
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from muster_common import redaction
from muster_rehearsal.results import DIFFERS, HOLDS, UNMEASURED, Results

SCHEMA = 1
FILE = "report.json"
# An ARN also names users and roles. An account's alias or id may be in a bucket's name.
_PRIVATE = re.compile(
    r"""arn:aws[\w-]*:[^\s"']*
      | (?<=Encoded\ authorization\ failure\ message:\ )\S+
      | \bA[KS]IA[0-9A-Z]{16}\b
      | (?<![0-9])[0-9]{12}(?![0-9])""",
    re.VERBOSE,
)


def say(line: str, *, error: bool = False) -> None:
    """Print a line. A closed terminal or pipe must not keep the run from cleaning up."""
    with suppress(OSError):
        print(line, file=sys.stderr if error else sys.stdout, flush=True)


def scrub(value: Any, account: str) -> Any:
    """Return nested plain values without account ids, ARNs, secrets and the home folder."""
    if isinstance(value, dict):
        return {scrub(key, account): scrub(each, account) for key, each in value.items()}
    if isinstance(value, list | tuple):
        return [scrub(each, account) for each in value]
    if not isinstance(value, str):
        return value
    text = _PRIVATE.sub(redaction.HIDDEN, value).replace(f"{Path.home()}/", "~/")
    return redaction.redact_output(text.replace(account, redaction.HIDDEN) if account else text)


class Report:
    """What one run has found.

    Attributes:
        folder: for this report, the drill's report and the logs.
        results: the measurements.
        facts: further keys of the document.
        steps: name, seconds and result of each step that has ended.
        errors: why the run or its removal failed.
    """

    def __init__(self, folder: Path, results: Results, **facts: object) -> None:
        self.folder, self.results = folder, results
        self.facts = {"began": f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}", **facts}
        self.steps: list[dict[str, Any]] = []
        self.errors: list[str] = []

    @contextmanager
    def step(self, name: str) -> Iterator[None]:
        """Time a step, which has failed if the block raises."""
        began, result = time.monotonic(), "failed"
        say(f"{name} ...")
        try:
            yield
            result = "ok"
        finally:
            seconds = round(time.monotonic() - began)
            self.steps.append({"name": name, "seconds": seconds, "result": result})
            say(f"{name}: {seconds} s" if result == "ok" else f"{name}: {result}")

    def log(self, name: str, text: str) -> None:
        """Append to a log, which is not scrubbed. A full disk does not end the run."""
        with suppress(OSError), (self.folder / f"{name}.log").open("a", encoding="utf-8") as file:
            file.write(f"{text}\n")

    def write(self, account: str) -> None:
        """Write the document. Raises OSError."""
        document = {
            "schema": SCHEMA,
            "passed": not self.errors,
            "errors": self.errors,
            DIFFERS: self.results.named(DIFFERS),
            UNMEASURED: self.results.named(UNMEASURED),
            "steps": self.steps,
            "assumptions": self.results.rows(),
            **self.facts,
        }
        text = json.dumps(scrub(document, account), indent=2)
        (self.folder / FILE).write_text(f"{text}\n", encoding="utf-8")

    def summary(self) -> list[str]:
        """Return the steps and the measurements as Markdown tables."""
        lines = ["", "| step | seconds | result |", "|---|---|---|"]
        lines += ["| {name} | {seconds} | {result} |".format(**each) for each in self.steps]
        if self.results.named(HOLDS) or self.results.named(DIFFERS):
            lines += ["", "| assumption | expected | measured | verdict |", "|---|---|---|---|"]
            lines += map(_row, self.results.rows())
        return lines


def _row(row: dict[str, Any]) -> str:
    expected, measured = row["expected"], row["measured"]
    if not isinstance(expected, str):
        expected, measured = f"at most {expected} s", None if measured is None else f"{measured} s"
    return f"| {row['name']} | {expected} | {measured or '-'} | {row['verdict']} |"
