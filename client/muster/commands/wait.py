"""`muster wait`: returns when the cluster is formed or healthy; for cloud-init and scripts."""

import argparse

from muster.cli import remote_options
from muster.cli.context import Context
from muster.cli.options import seconds as seconds
from muster.cli.progress import Progress
from muster_api.constants import Exit
from muster_api.goals import GOALS, wait_for
from muster_api.json_fields import Document, text

EXAMPLE = """example:
  muster wait --for healthy --timeout 300 && systemctl start my-deployment

exit codes: 0 reached, 3 timed out, 4 this node failed, 5 no answer"""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "--for",
        dest="goal",
        choices=GOALS,
        default="formed",
        help=(
            "formed (default): this node is a member; healthy: `muster status` also lists no error,"
            " no files that would stay behind, and no replica that is copying, behind or not"
            " confirmed yet"
        ),
    )
    parser.add_argument(
        "--timeout", type=seconds, metavar="S", help="seconds, or such as 10m (default: no limit)"
    )
    parser.add_argument(
        "--progress", action="store_true", help="show progress (default on a terminal)"
    )
    parser.add_argument("--quiet", action="store_true", help="do not show progress")
    remote_options.declare_any_node(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Wait."""
    shown = options.progress or (context.terminal and not options.quiet)
    if remote_options.is_forwarded(options):
        from muster.workstation import waiting  # lazy import: it loads boto3

        return _report(context, options.goal, waiting.for_goal(options, context, progress=shown))
    return until(context, options.goal, options.timeout, Progress(context) if shown else None)


def until(
    context: Context,
    goal: str,
    timeout: float | None,
    progress: Progress | None,
    grace: float = 0.0,
) -> Exit:
    """Wait for a goal (see `wait_for`, which raises the errors) and print that it is reached."""
    return _report(context, goal, wait_for(context.client, goal, timeout, progress, grace))


def _report(context: Context, goal: str, status: Document) -> Exit:
    reason = text(status, "reason")
    context.say(f"{goal}: {reason}" if reason else goal)
    return Exit.OK
