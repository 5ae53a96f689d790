"""`muster leave`: removes a member from the cluster."""

import argparse

from muster.cli import maintenance
from muster.cli.context import Context, require_root
from muster.cli.operation import follow
from muster.client import cluster_change
from muster.cluster import names
from muster_api.constants import Exit

EXAMPLE = """example, on any member:
  sudo muster leave ip-10-0-0-13

Its resources move to other members first. muster refuses if the cluster would
lose quorum or keep only one node. Members whose instance is terminated are
removed automatically, unless [replace] mode is "manual". To add the node again,
run `muster join` on it."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "node", nargs="?", default="", help="name or instance id (default: this node)"
    )
    maintenance.add_wait(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Request the member's removal from musterd, and mark it as leaving."""
    require_root("change the cluster")
    operation = context.client.leave(options.node)
    member = names.node(options.node)
    cluster_change.mark_leaving(member)
    if names.is_dc(member):
        # The DC cannot remove itself. Stop it now, so that its resources move and the next DC
        # removes it.
        cluster_change.run(cluster_change.stop(member), context.say)
    if options.wait:
        return follow(operation, context, options.timeout)
    context.say(f"leaving: {member}", "  next: muster status --watch")
    return Exit.OK
