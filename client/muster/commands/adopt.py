"""`muster adopt`: take over a running cluster that muster did not form."""

import argparse
from pathlib import Path

from muster.cli.context import Context, require_root
from muster.spec import exported
from muster_api.constants import Exit
from muster_api.json_fields import rows, text

EXAMPLE = """example, on every node of the cluster, one after the other:
  sudo muster adopt --dry-run
  sudo muster adopt

Exports the cluster to /etc/muster/muster.toml, unless that file exists. On the
first node it creates muster's fence device, which replaces a device that maps
all members to their instances. No resource stops or moves. If there are
obstacles, it lists them all and changes nothing."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "--dry-run", action="store_true", help="only show the obstacles and the spec"
    )


def run(options: argparse.Namespace, context: Context) -> int:
    """Check the cluster, write the spec, and request adoption from musterd."""
    require_root("take the cluster over")
    adoption = exported.Adoption()
    document = adoption.shown
    obstacles = rows(document, "obstacles")
    for each in obstacles:
        context.complain(f"in the way: {text(each, 'what')}", f"  fix: {text(each, 'cure')}")
    lines, path = exported.draw(document), Path(context.spec_file)
    if options.dry_run:
        context.say(*lines)
        if not obstacles:
            context.complain("nothing is in the way", "  next: sudo muster adopt")
    if obstacles or options.dry_run:
        return Exit.ERROR if obstacles else Exit.OK
    context.client.status()  # write nothing if musterd cannot take over
    written = adoption.write(path)
    context.say(f"{'wrote' if written else 'kept'} {path}")
    if written and (count := len(rows(document, "unsaid"))):
        context.say(f"  parts that the spec cannot express: {count}; see the end of that file")
    operation = context.client.adopt()
    context.say(text(operation, "detail"), "  next: the same on the other nodes; muster status")
    return Exit.OK
