"""The manual pages: muster(1), musterd(8), fence_muster(8) and muster.toml(5)."""

import argparse
import re
import subprocess
from importlib.metadata import distribution
from pathlib import Path
from textwrap import indent

from muster_common.fence_options import PARAMETERS
from muster_pages.commands import groups, options, steps, usage

ROOT = Path(__file__).resolve().parents[2]
DATE = "December 25, 2026"  # of the last change to what the pages say


def muster() -> str:
    """Return the client's manual page."""
    parts = []
    for task, parsers in groups().items():
        parts.append(f"## COMMANDS: {task.upper()}")
        parts += (f"### {each.prog.split()[1]}\n\n{_described(each)}" for each in parsers)
    body = _prose("muster").replace("## COMMANDS", "\n\n".join(parts))
    return _page("muster", 1, "control a Pacemaker cluster on EC2", body)


def musterd() -> str:
    """Return the daemon's manual page."""
    return _page("musterd", 8, "form and maintain a Pacemaker cluster on EC2", _prose("musterd"))


def fence_muster() -> str:
    """Return the fence agent's manual page."""
    options = "\n\n".join(
        f"`{', '.join(each.flags)}` (`{each.name}=`)\n:   {each.help}" for each in PARAMETERS
    )
    body = _prose("fence_muster").replace("## OPTIONS\n", f"## OPTIONS\n\n{options}\n")
    return _page("fence_muster", 8, "fence agent for Amazon EC2", body)


def fence_muster_watchdog() -> str:
    """Return the manual page of the fallback's fence agent."""
    name = "fence_muster_watchdog"
    return _page(name, 8, "fence agent that assumes a reset by a watchdog", _prose(name))


def configuration() -> str:
    """Return the spec's manual page."""
    text = (ROOT / "docs" / "configuration.md").read_text(encoding="utf-8")
    body = f"## DESCRIPTION\n{text.partition(chr(10))[2]}\n{_prose('muster.toml')}"
    return _page("muster.toml", 5, "cluster specification for muster", body)


def _page(name: str, section: int, summary: str, body: str) -> str:
    title = {"title": name.upper(), "section": section, "date": DATE, "footer": "muster"}
    # pypandoc itself would prefer a newer pandoc in PATH.
    pandoc = distribution("pypandoc-binary").locate_file("pypandoc/files/pandoc")
    here = Path(__file__).parent
    command = [
        str(pandoc),
        "--from=gfm+definition_lists",
        "--to=man",
        "--standalone",
        "--shift-heading-level-by=-1",
        f"--data-dir={here}",  # instead of the user's templates
        f"--lua-filter={here / 'manual.lua'}",
        *(f"--metadata={key}:{value}" for key, value in title.items()),
    ]
    text = f"## NAME\n\n{name} - {summary}\n\n{body}"
    return subprocess.check_output(command, input=text, encoding="utf-8")


def _prose(name: str) -> str:
    return (ROOT / "docs" / "man" / f"{name}.md").read_text(encoding="utf-8")


def _described(parser: argparse.ArgumentParser) -> str:
    """Return a verb's usage, what it does, its options, its steps and its examples."""
    parts = [
        f"`{usage(parser)}`",
        parser.description or "",
        *(f"`{words}`\n:   {explained}" for words, explained in options(parser)),
        *map(_described, steps(parser)),
    ]
    # Markdown code blocks need an indent of four and blank lines around them.
    examples = re.compile(r"^(?:  .*(?:\n|$))+", re.MULTILINE)
    parts.append(examples.sub(lambda found: f"\n{indent(found[0], '  ')}\n", parser.epilog or ""))
    return "\n\n".join(parts)
