"""`muster move`: moves a resource or a group to another node."""

import argparse

from muster.cli import failovers, maintenance, remote_options
from muster.cli.context import Context, require_root
from muster.cli.operation import follow
from muster.cluster import moves, names, watch_file
from muster.cluster.trusted import NOTHING
from muster_api.constants import Exit, Work
from muster_api.json_fields import Document, rows, text

PROMOTED = "Promoted"
FLAGS = ("accept_data_loss", "timeout")

EXAMPLE = """example, on any member:
  sudo muster move vip-10-0-0-100-group ip-10-0-0-12

It ends once the service and its addresses run there, and removes only its own
constraint. It refuses if another would keep the resource from NODE or bring it
back, and if it would leave data behind or promote an outdated replica.
--accept-data-loss also starts a service that waits for the node with the only
copy of its data. The service then lacks that data."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog, parser.usage = EXAMPLE, "%(prog)s [options] RESOURCE [NODE]"
    parser.add_argument("resource", metavar="RESOURCE", help="a resource, group or IP address")
    where = "where to; default: Pacemaker chooses"
    parser.add_argument("node", nargs="?", default="", metavar="NODE", help=where)
    maintenance.add_override(parser)
    maintenance.add_timeout(parser)
    remote_options.declare_any_node(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Move the resource, wait until its service and addresses run, and remove the constraint."""
    if remote_options.is_forwarded(options):
        from muster.workstation import operations  # lazy import: it loads boto3

        words = operations.command_line("move", options, FLAGS, options.resource, options.node)
        return operations.Cluster("move", options, context).forward(words)
    require_root("change the cluster")
    named = names.group_of_address(options.resource)
    if waiting := moves.prepare_release(named, options.node, context.wall()):
        failovers.release(context, waiting, options.timeout, accepted=options.accept_data_loss)
        return Exit.OK
    watch_file.await_current()
    operation = context.client.maintain(Work.MOVE, named, options.node)
    with maintenance.noting_refusal(context, operation):
        resource, status = names.resource(named), context.client.status()
        to = names.node(options.node) if options.node else NOTHING
        move = failovers.check_move(context, resource, to, accepted=options.accept_data_loss)
    before = _parts(status, resource)
    left = {text(one, "node") for one in before}

    def again() -> Document:
        """Reconstruct the move from the cluster state after a restart of musterd."""
        current = context.client.status()
        parts = _parts(current, resource)
        places = {text(one, "node") for one in parts}
        there = places == {to} if to else not places & left
        started = there and all(text(one, "state") == "Started" for one in parts)
        is_acting = any(text(one, "state") == "Pending" for one in rows(current, "resources"))
        return {**operation, "state": "done" if started and not is_acting else "running"}

    with failovers.moving(move, context.say):
        return follow(operation, context, options.timeout, again if before else None)


def _parts(status: Document, resource: str) -> list[Document]:
    """Return a resource or the members of a group; of a promotable one the promoted instance."""
    everything = rows(status, "resources")
    parts = [one for one in everything if resource in {text(one, "id"), text(one, "group")}]
    return [one for one in parts if text(one, "role") == PROMOTED] or parts
