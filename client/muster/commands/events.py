"""`muster events`: this node's events since musterd started."""

import argparse
import json
from collections.abc import Iterable

from muster.cli.context import Context
from muster.display import humanize, status_view
from muster_api.constants import Exit
from muster_api.event_follower import Follower
from muster_api.json_fields import Document, text

EXAMPLE = """examples:
  muster events --follow
  muster events --json | jq -r 'select(.kind == "failover") | .message'

Columns: seconds since musterd started, time in UTC, kind, what happened."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "--follow", action="store_true", help="print new events too; stop with Ctrl-C"
    )
    parser.add_argument("--json", action="store_true", help="print one JSON object per line")


def run(options: argparse.Namespace, context: Context) -> int:
    """Print the recorded events, and with --follow new ones."""
    if options.follow:
        _follow(context, as_json=options.json)
        return Exit.OK
    _print(context, context.client.recorded_events(), options.json)
    return Exit.OK


def _follow(context: Context, *, as_json: bool) -> None:
    """Print until interrupted, through restarts of musterd."""
    try:
        with Follower(context.client) as follower:
            while True:
                _print(context, follower.take(), as_json)
    except KeyboardInterrupt:
        return


def _print(context: Context, events: Iterable[Document], as_json: bool) -> None:
    """Print events, as JSON for programs or aligned for people."""
    if as_json:
        context.say(*(json.dumps(event) for event in events))
        return
    screen = context.screen()
    for event in events:
        moment = text(event, "at")
        clock = moment[11:19] if humanize.parse(moment) is not None else "-"
        context.say(status_view.event(event, screen, clock))
