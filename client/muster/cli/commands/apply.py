"""`muster apply`: run the commands that `muster plan` shows, and nothing else."""

import argparse
import time

from muster.cli import prune
from muster.cli.commands import plan
from muster.cli.context import Context, require_root
from muster_api.constants import Exit
from muster_api.json_fields import flag, rows, text

POLL = 1.0  # seconds between progress requests

EXAMPLE = """example, on the node that `muster status` calls the conductor:
  muster plan --json | jq -r .plan      # the name of the plan you reviewed
  sudo muster apply NAME

Without a name it shows the current plan and runs it. If the cluster or the spec
has changed since the plan was computed, nothing runs. Drift is not reverted.

Elements removed from the spec stay in the cluster until you delete them:
  sudo muster apply --prune             # asks for each
  sudo muster apply --prune web db      # deletes these without asking"""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "plan", nargs="?", default="", help="name of the plan (default: the present one)"
    )
    parser.add_argument(
        "--allow-restart", action="store_true", help="allow a plan that stops the whole cluster"
    )

    parser.add_argument(
        "--prune",
        nargs="*",
        metavar="ID",
        help="then delete elements that are not in the spec; without an ID, confirm each",
    )


def run(options: argparse.Namespace, context: Context) -> int:
    """Apply the plan; then, if requested, delete objects that are not in the spec."""
    require_root("change the cluster")
    done = _apply(options, context)
    return done if options.prune is None or done != Exit.OK else prune.run(options.prune, context)


def _apply(options: argparse.Namespace, context: Context) -> int:
    """Show the plan unless it is named, run it, and print the result."""
    name = options.plan
    if not name:
        document = context.client.plan()
        context.say(*plan.draw(document, context.screen()))
        commands = rows(document, "commands")
        if not commands:
            return Exit.OK
        if any(flag(command, "restart") for command in commands) and not options.allow_restart:
            context.complain(
                "muster apply: the plan stops the whole cluster",
                "  next: sudo muster apply --allow-restart",
            )
            return Exit.ERROR
        name = text(document, "plan")
    operation = context.client.apply(name, restart=options.allow_restart)
    while text(operation, "state") == "running":
        time.sleep(POLL)
        operation = context.client.operation(text(operation, "id"))
    done = text(operation, "state") == "done"
    (context.say if done else context.complain)(text(operation, "detail"))
    return Exit.OK if done else Exit.FAILED
