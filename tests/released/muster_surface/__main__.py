"""Prints each released interface that is gone or changed."""

import argparse
import sys
from pathlib import Path

from . import programs, templates
from .promises import find_breaks, select_promises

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


def main():
    parser = argparse.ArgumentParser(prog="muster_surface", description=__doc__)
    parser.add_argument("list", type=Path, help="tests/released/surface.txt")
    parser.add_argument("--write", action="store_true", help="add what is new, if nothing breaks")
    options = parser.parse_args()
    released = set(options.list.read_text("utf-8").splitlines())
    current = {line for read in READERS for line in read()}
    if breaks := find_breaks(released, current):
        print(*breaks, sep="\n")
        print('Restore these interfaces. See "Released interfaces" in CONTRIBUTING.md.')
        return 1
    print(f"All {len(select_promises(released))} promises are kept.")
    if options.write:
        options.list.write_text("".join(f"{line}\n" for line in sorted(current)), "utf-8")
        print(f"Added {len(current - released)} lines to {options.list}.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
