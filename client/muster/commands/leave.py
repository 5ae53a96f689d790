"""`muster leave`: removes a member from the cluster."""

import argparse

from muster.cli import maintenance
from muster.cli.context import Context, require_root
from muster.cli.operation import follow
from muster.cluster import cluster_change, last_copy, names, watch_file
from muster.cluster.trusted import Trusted
from muster_api.constants import Exit

EXAMPLE = """example, on any member:
  sudo muster leave ip-10-0-0-13

Its resources move to other members first. muster refuses if the cluster would
lose quorum, keep only one node, or keep too few current copies of replicated
data. Terminated members are removed automatically, unless [replace] mode is
"manual". To add the node again, run `muster join` on it."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "node", nargs="?", default="", help="name or instance id (default: this node)"
    )
    exclusive = parser.add_mutually_exclusive_group()
    exclusive.add_argument(
        "--check", action="store_true", help="only check that its data is not needed"
    )
    maintenance.add_override(exclusive)
    maintenance.add_wait(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Request the member's removal from musterd, and mark it as leaving."""
    require_root("change the cluster")
    if options.check:
        return _check(options.node, context)
    watch_file.await_current()
    operation = context.client.leave(options.node)
    member = names.node(options.node)
    accepted = options.accept_data_loss
    last_copy.authorize(last_copy.LEAVE, [member], accepted=accepted, warn=context.complain)
    cluster_change.mark_leaving(member)
    if names.is_dc(member):
        # The DC cannot remove itself. Stop it now, so that its resources move and the next DC
        # removes it.
        cluster_change.run(cluster_change.stop(member), context.say)
    if options.wait:
        return follow(operation, context, options.timeout)
    context.say(f"leaving: {member}", "  next: muster status --watch")
    return Exit.OK


def _check(typed: Trusted, context: Context) -> int:
    """Check that an instance may be terminated. It need not be a member, nor musterd running."""
    node = names.node_or_instance(typed)
    last_copy.check(last_copy.LEAVE, [node])
    context.say(f"no promotable resource needs the data on {node}")
    return Exit.OK
