"""`muster maintenance`: suspends or resumes Pacemaker's management of resources."""

import argparse

from muster.cli import maintenance, remote_options
from muster.cli.context import Context
from muster_api.constants import Work

FLAGS = ("wait", "timeout")

EXAMPLE = """example, on any member:
  sudo muster maintenance on     # stop, start or upgrade services by hand
  sudo muster maintenance off

Resources keep running, but Pacemaker does not start, stop or move them: the
resources of a failed node stay down until maintenance ends."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("mode", choices=("on", "off"))
    parser.add_argument(
        "node", nargs="?", default="", metavar="NODE", help="one member (default: the cluster)"
    )
    maintenance.add_wait(parser)
    remote_options.declare_any_node(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Begin or end maintenance."""
    if remote_options.is_forwarded(options):
        from muster.workstation import operations  # lazy import: it loads boto3

        words = operations.command_line("maintenance", options, FLAGS, options.mode, options.node)
        return operations.Cluster("maintenance", options, context).forward(words)
    work = Work.MAINTENANCE_ON if options.mode == "on" else Work.MAINTENANCE_OFF
    return maintenance.begin(context, options, work, options.node)
