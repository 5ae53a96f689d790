"""Command-line options shared by all benchmarks."""

from argparse import ArgumentParser
from pathlib import Path


def parser(prog: str, about: str | None, lab: str, *, is_published: bool = True) -> ArgumentParser:
    """Return a parser with the common options; `lab` is the default lab name."""
    made = ArgumentParser(prog=prog, description=about)
    made.add_argument("--name", default=lab, help=f"which lab (default: {lab})")
    made.add_argument("--deb", type=Path, help="package (default: newest dist/muster_*.deb)")
    if is_published:
        made.add_argument("--write", action="store_true", help="into docs/reference/benchmarks.md")
    return made
