"""`muster logs`: a resource's log, from the node that runs it or that last failed to."""

import argparse
import os
from contextlib import suppress
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster.cli import remote_options
from muster.cli.context import Context, require_root
from muster.cluster import names, root_helper
from muster.cluster.programs import pacemaker
from muster.commands import history
from muster.errors import ClientError, UsageError
from muster.logs import entries, local, location, peer, subject
from muster.logs.location import Reason
from muster.logs.subject import Subject
from muster_api.constants import Exit
from muster_common.host.paths import Paths
from muster_common.model.log_exchange import MOST_LINES

DEFAULT_LINES = 200
_PACEMAKER = 10.0  # seconds
_MOST_HINTS = 5
_REASONS = {
    Reason.RUNS: "{resource} runs on {node}",
    Reason.FAILED: "{resource} has last failed on {node}",
    Reason.RAN_LAST: "{resource} is stopped; its latest action was on {node}",
    Reason.NO_TRACE: "{resource} is stopped, and no online node has run it; this is {node}",
}

EXAMPLE = """examples:
  sudo muster logs web                    # on any member
  muster logs --cluster db --since 1h db  # on a workstation

It includes the messages of the resource's agent, and Pacemaker's results."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "resource",
        nargs="?",
        default="",
        metavar="RESOURCE",
        help="a resource, group or unit; default: the only service",
    )
    where = parser.add_mutually_exclusive_group()
    where.add_argument("--node", metavar="NODE", default="", help="show this node's log instead")
    where.add_argument("--local", action="store_true", help="show the log of the node you are on")
    parser.add_argument(
        "-n", "--lines", type=int, metavar="N", help=f"newest entries; default: {DEFAULT_LINES}"
    )
    parser.add_argument("--since", metavar="TIME", default="", help="such as 30min or yesterday")
    remote_options.declare_any_node(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Print the log; notes go to standard error."""
    since = int(history.begin(options.since, context))
    count: int = options.lines
    if options.lines is None:
        count = MOST_LINES if since else DEFAULT_LINES
    if not 1 <= count <= MOST_LINES:
        raise UsageError(f"--lines must be from 1 to {MOST_LINES}", fix=f"--lines {MOST_LINES}")
    if remote_options.is_forwarded(options):
        return _forward(options, count, since, context)
    if not root_helper.is_installed():
        raise ClientError("this machine is not a node", fix="add --cluster NAME")
    require_root("read a resource's log")
    cib, is_live = _read_cib()
    wanted, own_name = subject.find(cib, options.resource), names.own(cib)
    node: str
    if options.local:
        node = own_name
    elif options.node:
        node = names.node(options.node, cib)
    elif is_live:
        node = _locate(wanted, cib, own_name, context)
    else:
        node = own_name
        context.complain(f"muster: Pacemaker does not respond, so this is the log on {node}")
    if node == own_name:
        return _print_local(wanted, count, since, context)
    response = peer.fetch(cib, node, wanted, count, since)
    context.say(*map(entries.escape, response.out.splitlines()))
    context.complain(*map(entries.escape, response.err.splitlines()))
    return response.code


def _forward(options: argparse.Namespace, count: int, since: int, context: Context) -> int:
    from muster.workstation import operations  # lazy import: it loads boto3

    if options.local:
        raise UsageError("--local cannot be used with --cluster", fix="use --node NODE")
    given = argparse.Namespace(node=options.node, lines=count, since=since and f"@{since}")
    words = operations.command_line("logs", given, ("node", "lines", "since"), options.resource)
    return operations.Cluster("logs", options, context).forward(words, prefer=options.node)


def _read_cib() -> tuple[Element, bool]:
    """Return the CIB, and whether it is the running one. A log is needed most when it is not."""
    try:
        return pacemaker(_PACEMAKER).cib(), True
    except ClientError:
        with suppress(OSError, ElementTree.ParseError):
            return ElementTree.parse(Paths().cib).getroot(), False  # noqa: S314 (Pacemaker's own)
        raise


def _locate(wanted: Subject, cib: Element, own_name: str, context: Context) -> str:
    """Return the node to read from, and say why."""
    chosen = location.choose(wanted, pacemaker(_PACEMAKER).status(), cib, own_name)
    node = chosen.node or own_name
    context.complain(f"muster: {_REASONS[chosen.reason].format(resource=wanted.id, node=node)}")
    for resource, where in chosen.failures[:_MOST_HINTS]:
        context.complain(f"muster: for the failure on {where}, use: --node {where} {resource}")
    return node


def _print_local(wanted: Subject, count: int, since: int, context: Context) -> Exit:
    collected, failures = local.collect(wanted, count, since)
    lines, is_cut = entries.format_newest(collected, count)
    context.say(*lines)
    notes = list(map(entries.escape, failures))
    if is_cut or len(collected) >= count == MOST_LINES:
        notes.append("older entries are left out, because the output has reached its limit")
    if not lines and not failures:
        period = " in that time" if since else ""
        notes.append(f"{os.uname().nodename} has no entries of {wanted.id}{period}")
    context.complain(*(f"muster: {note}" for note in notes))
    return Exit.ERROR if failures and not lines else Exit.OK
