"""`muster status`: a cluster summary; read from the status file if musterd is down."""

import argparse
import json

from muster.cli import remote_options
from muster.cli.context import Context
from muster.client import plain_files
from muster.display import status_view
from muster.display.layout import printable
from muster.errors import UnreachableError
from muster_api.constants import Exit
from muster_api.json_fields import Document, flag, part, text

REFRESH = 2.0  # seconds between updates of a watched screen without events
# Cursor home; erase to the end of the line; erase below (ECMA-48). Nothing is erased before its
# replacement is written, so that the screen does not flicker.
HOME, END_OF_LINE, BELOW = "\x1b[H", "\x1b[K", "\x1b[J"
# Enter and leave the alternate screen, with the cursor hidden (xterm's private modes 1049 and 25).
ENTER, LEAVE = "\x1b[?1049h\x1b[?25l", "\x1b[?25h\x1b[?1049l"

EXAMPLE = """examples:
  muster status --watch
  muster status --cluster web --region eu-west-1
  muster status --json | jq -r '.nodes[] | select(.online | not) | .name'

A terminal that is too low for everything gets a summary of healthy parts. If
musterd is down, the last status that it wrote is shown and marked as outdated,
with exit code 5. --cluster asks any node from a workstation; if none answers,
it shows EC2's view of the instances, also with exit code 5."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("--all", action="store_true", help="list everything, healthy parts too")
    parser.add_argument("--json", action="store_true", help="print the document (schema 1)")
    parser.add_argument("--watch", action="store_true", help="update the screen; stop with Ctrl-C")
    remote_options.declare(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Show the status, with --watch repeatedly."""
    if remote_options.is_remote(options, "watch"):
        return _remote(context, options)
    if options.watch:
        return _watch(context, options)
    lines, code = _draw(context, options)
    context.say(*lines)
    return code


def _remote(context: Context, options: argparse.Namespace) -> Exit:
    from muster.workstation import reports  # lazy import: it loads boto3

    document = reports.fetch(options, context, "status")
    node = text(part(document, "self"), "instance_id")
    unreachable = f"on {node}, and no other node has a newer status" * flag(document, "stale")
    context.say(*_lines(context, options, document, unreachable))
    return Exit.UNREACHABLE if unreachable else Exit.OK


def _draw(context: Context, options: argparse.Namespace) -> tuple[list[str], Exit]:
    """Return the lines to print and the exit code."""
    unreachable = ""
    code = Exit.OK
    try:
        document = context.client.status()
    except UnreachableError as error:
        last = plain_files.document(context.status_file)
        if last is None:
            raise
        document = last
        unreachable, code = error.why or error.what, error.exit
    return _lines(context, options, document, unreachable), code


def _lines(
    context: Context, options: argparse.Namespace, document: Document, unreachable: str
) -> list[str]:
    if options.json:
        marked = {**document, "stale": True} if unreachable else document
        return [json.dumps(marked, indent=None if options.watch else 2)]
    screen = context.screen()
    screen.height = max(screen.height - 1, 0)  # the prompt's line
    return status_view.status(document, screen, unreachable=unreachable, whole=options.all)


def _watch(context: Context, options: argparse.Namespace) -> int:
    """Show the status after each event, and every two seconds to update the ages."""
    from muster_api.event_follower import Follower  # lazy: only for watching

    in_place = context.terminal and not options.json
    shown: list[str] = []
    if in_place:
        context.out.write(ENTER)
    try:
        with Follower(context.client, patience=None, polls=True) as follower:
            while True:
                lines = _redraw(context, options)
                if in_place:
                    _over(context, lines)
                elif lines != shown:
                    context.say(*lines, *([] if options.json else [""]))
                shown = lines
                follower.take(REFRESH)
    except KeyboardInterrupt:
        return Exit.OK
    finally:
        if in_place:
            context.out.write(LEAVE)
            context.say(*shown)


def _redraw(context: Context, options: argparse.Namespace) -> list[str]:
    """Return the lines to print; an error too, because musterd may come back."""
    try:
        return _draw(context, options)[0]
    except UnreachableError as error:
        return [json.dumps({"error": error.what})] if options.json else error.lines()


def _over(context: Context, lines: list[str]) -> None:
    """Replace the last screen; lines that do not fit are counted."""
    room = context.height - 1
    if len(lines) > room:
        lines = [*lines[: room - 1], f"... and {len(lines) - room + 1} more lines"]
    context.out.write(HOME)
    context.out.write("".join(f"{printable(line)}{END_OF_LINE}\n" for line in lines))
    context.out.write(BELOW)
    context.out.flush()
