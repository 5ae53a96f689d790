"""The generated parts of the pages on the command line, the HTTP API and the decisions."""

import argparse
import json
import re
from collections.abc import Iterator
from pathlib import Path

from muster_pages.commands import groups, options, steps, usage
from muster_pages.messages import plain

ROOT = Path(__file__).resolve().parents[2]

# The sections of the index of decisions. One that is missing here is listed under "Other".
_SUBJECTS = {
    "Forming a cluster": (1, 3, 4, 5, 8, 10, 15),
    "Membership and quorum": (11, 18, 28, 30, 34, 41),
    "Fencing": (7, 14, 27, 32, 35, 38, 60),
    "Automatic recovery": (40, 42, 51, 52, 53, 66, 67, 68),
    "Services, addresses and data": (19, 26, 44, 50, 54, 55, 61, 63, 69, 70, 71, 72, 73, 78, 100),
    "The spec and pcs": (9, 17, 23, 43, 45, 46, 48, 97),
    "Security": (2, 6, 12, 20, 25, 29, 39, 99),
    "Deployment and operation": (16, 31, 47, 49, 57, 58, 59, 62, 74),
    "Code and tests": (13, 21, 22, 24, 33, 36, 56, 64, 65, 98),
}


def api() -> str:
    """Return the table of routes. Its source is the OpenAPI file, which needs no library."""
    paths = json.loads((ROOT / "docs" / "openapi.json").read_text(encoding="utf-8"))["paths"]
    rows = (
        f"| `{method.upper()} {path}` | {route['x-muster-access']} | {route['summary']} |\n"
        for path, methods in paths.items()
        for method, route in methods.items()
    )
    return "| route | access | description |\n|---|---|---|\n" + "".join(rows)


def cli() -> str:
    """Return the exit codes and all commands."""
    manual = (ROOT / "docs" / "man" / "muster.md").read_text(encoding="utf-8")
    [status] = re.findall(r"^## EXIT STATUS\n\n(.*?)\n\n## ", manual, re.MULTILINE | re.DOTALL)
    parts = [f"## Exit status\n\n{status}"]
    for task, parsers in groups().items():
        parts += [f"## {task}", *(part for parser in parsers for part in _command(parser))]
    return "\n\n".join(parts) + "\n"


def _command(parser: argparse.ArgumentParser) -> Iterator[str]:
    yield f"### {parser.prog}\n\n`{usage(parser)}`"
    if parser.description:
        yield plain(parser.description)
    if lines := [f"- `{words}`: {plain(explained)}" for words, explained in options(parser)]:
        yield "\n".join(lines)
    if parser.epilog:
        yield f"```text\n{parser.epilog}\n```"
    for step in steps(parser):
        yield from _command(step)


def decisions() -> str:
    """Return the list of decisions by subject."""
    subjects = {number: subject for subject, numbers in _SUBJECTS.items() for number in numbers}
    entries: dict[str, list[str]] = {subject: [] for subject in _SUBJECTS}
    for page in sorted((ROOT / "contributing/adr").glob("[0-9]*.md")):
        number, _, title = page.read_text(encoding="utf-8").splitlines()[0][2:].partition(". ")
        subject = subjects.get(int(number), "Other")
        entries.setdefault(subject, []).append(f"- ADR {number}: [{title}]({page.name})")
    parts = (f"## {subject}\n\n" + "\n".join(lines) for subject, lines in entries.items())
    return "\n\n".join(parts) + "\n"
