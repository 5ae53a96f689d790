"""`muster fence-test`: fences a node as a test, and verifies it by the new boot and through EC2."""

import argparse

from muster.cli import failovers, maintenance
from muster.cli.context import Context, require_root
from muster.cli.operation import follow
from muster.cluster.trusted import NOTHING
from muster.commands import wait
from muster_api.constants import Exit

TIMEOUT = 900.0  # seconds, the default of --timeout

EXAMPLE = """example:
  sudo muster fence-test ip-10-0-0-12

Pacemaker fences the node. The test passes when the node has booted again and
EC2 reports that it was stopped and started. With --all, each node is tested
once the cluster is healthy again: holders of floating addresses late, and this
node last."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("node", nargs="?", metavar="NODE", help="name or instance id")
    parser.add_argument("--all", action="store_true", help="every node, one by one")
    maintenance.add_override(parser)
    parser.add_argument(
        "--timeout",
        type=wait.seconds,
        default=TIMEOUT,
        metavar="S",
        help="seconds to wait (default: 900); the test itself continues",
    )


def run(options: argparse.Namespace, context: Context) -> int:
    """Start the test and print its progress."""
    if bool(options.node) == options.all:
        context.complain(
            "muster fence-test: specify a node or --all", "  next: muster fence-test --help"
        )
        return Exit.USAGE
    require_root("fence a node")
    operation = failovers.fence_test(
        context, options.node or NOTHING, accepted=options.accept_data_loss
    )
    return follow(operation, context, options.timeout)
