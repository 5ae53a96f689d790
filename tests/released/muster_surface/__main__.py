"""Prints each released interface that is gone or changed."""

import argparse
import sys
import tomllib
from pathlib import Path

from . import programs, templates
from .programs import ROOT
from .promises import CODE, RELEASE, find_breaks, read_announced, select_documented

MANUAL = ("README.md", "docs/**/*.md", "docs/**/*.json", "packaging/*/README.md")
READERS = (
    programs.read_command_line,
    programs.read_routes,
    programs.read_metrics,
    programs.read_spec,
    programs.read_codes,
    programs.read_python_client,
    programs.read_agents,
    templates.read_terraform,
    templates.read_packer,
    templates.read_cloudformation,
)


def read_manual():
    return "\n".join(page.read_text("utf-8") for each in MANUAL for page in ROOT.glob(each))


def main():
    parser = argparse.ArgumentParser(prog="muster_surface", description=__doc__)
    parser.add_argument("list", type=Path, help="tests/released/surface.txt")
    parser.add_argument("--write", action="store_true", help="record a release, if nothing breaks")
    options = parser.parse_args()
    released = set(options.list.read_text("utf-8").splitlines())
    current = {line for read in READERS for line in read()}
    announced = read_announced(released, (ROOT / "CHANGELOG.md").read_text("utf-8"))
    if codes := sorted(line for line in released - current if line.startswith(CODE)):
        print("Gone with their conditions:", *(line.removeprefix(CODE) for line in codes))
    if breaks := find_breaks(released, current, announced):
        print(*breaks, sep="\n")
        print("Restore these, or quote each name in CHANGELOG.md. A digest may never change.")
        print('See "Released interfaces" in CONTRIBUTING.md.')
        return 1
    print("Every promise is kept, or its change is announced.")
    if options.write:
        version = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["version"]
        lines = select_documented(current, read_manual()) | (released & current)
        lines.add(RELEASE + version)
        options.list.write_text("".join(f"{line}\n" for line in sorted(lines)), "utf-8")
        print(f"{options.list}: added {len(lines - released)}, removed {len(released - lines)}.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
