"""`muster unstandby`: lets a node run resources again."""

import argparse

from muster.cli import maintenance, remote_options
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
    remote_options.declare_any_node(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """End the standby."""
    if remote_options.is_forwarded(options):
        from muster.workstation import operations  # lazy import: it loads boto3

        words = operations.command_line("unstandby", options, ("wait", "timeout"), options.node)
        return operations.Cluster("unstandby", options, context).forward(words)
    return maintenance.begin(context, options, Work.UNSTANDBY, options.node)
