"""`muster standby`: moves all resources off a node and keeps them off."""

import argparse

from muster.cli import maintenance, remote_options
from muster.cli.context import Context
from muster_api.constants import Work

FLAGS = ("accept_data_loss", "wait", "timeout")

EXAMPLE = """example, on any member:
  sudo muster standby ip-10-0-0-12 --wait && sudo dnf upgrade
  sudo muster unstandby ip-10-0-0-12

muster refuses while another member is offline or in standby, or if too few
current copies of replicated data would remain. See also `muster reboot`."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("node", metavar="NODE", help="name or instance id")
    maintenance.add_override(parser)
    maintenance.add_wait(parser)
    remote_options.declare_any_node(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Put the node on standby."""
    if remote_options.is_forwarded(options):
        from muster.workstation import operations  # lazy import: it loads boto3

        words = operations.command_line("standby", options, FLAGS, options.node)
        return operations.Cluster("standby", options, context).forward(words)
    return maintenance.begin(context, options, Work.STANDBY, options.node)
