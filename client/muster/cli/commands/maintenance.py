"""`muster maintenance`: suspends or resumes Pacemaker's management of resources."""

import argparse

from muster.cli import maintenance
from muster.cli.context import Context
from muster_api.constants import Work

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


def run(options: argparse.Namespace, context: Context) -> int:
    """Begin or end maintenance."""
    work = Work.MAINTENANCE_ON if options.mode == "on" else Work.MAINTENANCE_OFF
    return maintenance.begin(context, options, work, options.node)
