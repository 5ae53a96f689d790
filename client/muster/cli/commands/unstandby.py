"""`muster unstandby`: lets a node run resources again."""

import argparse

from muster.cli import maintenance
from muster.cli.context import Context
from muster_api.constants import Work

EXAMPLE = """example, on any member:
  sudo muster unstandby ip-10-0-0-12

It also cancels a planned reboot of the node. Resources stay where they are; use
`muster move` to move one back."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("node", metavar="NODE", help="name or instance id")
    maintenance.add_wait(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """End the standby."""
    return maintenance.begin(context, options, Work.UNSTANDBY, options.node)
