"""`muster token`: generates a cluster token, or rotates the token of a running cluster."""

import argparse
import secrets
import time
from pathlib import Path

from muster.cli.context import Context, require_root
from muster.display.humanize import span
from muster.errors import ClientError, TimedOutError
from muster.rotation import steps, stores
from muster.rotation.tokens import Tokens, written
from muster_api.constants import Exit
from muster_api.json_fields import text

BYTES = 32
PATIENCE = 600.0  # seconds for one step; a member reads the secret at most once a minute
POLL = 2.0  # seconds

EXAMPLE = """examples:
  muster token | sudo install -m 0640 -g musterd /dev/stdin /etc/muster/token
  sudo muster token rotate

Without `rotate` it prints a new token, for [secret] source = "file"; copy the
file to every node. Anyone who has the token can join the cluster.

`rotate` replaces the token while the cluster runs. With Secrets Manager it
needs an administrator's AWS credentials; with files, run it on every member.
If it is interrupted, run it again."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "action", nargs="?", choices=("rotate",), help="replace the token of this cluster"
    )


def run(options: argparse.Namespace, context: Context) -> int:
    """Print a random token, or rotate the cluster's token."""
    if options.action == "rotate":
        return _rotate(context)
    context.say(written(secrets.token_bytes(BYTES)))
    return Exit.OK


def _rotate(context: Context) -> int:
    require_root("rotate the token")
    store = stores.of_node(Path(context.spec_file))
    tokens = store.read()
    if len(tokens.trust) > 1:  # interrupted: some nodes may not have read this step yet
        _unless_complete(context)
        _until_read(context, tokens, shared=store.is_shared)
    outcome = ""
    while outcome != steps.DROP:
        _unless_complete(context)
        tokens, outcome = steps.following(tokens, store.make)
        store.write(tokens)
        _until_read(context, tokens, shared=store.is_shared)
        context.say(outcome)
    return Exit.OK


def _unless_complete(context: Context) -> None:
    """Raise ClientError while a member is away: it would come back with an old token."""
    status = context.client.status()
    missing = steps.away(status)
    if missing or text(status, "phase") != "formed":
        raise ClientError(
            "cannot rotate the token now",
            why=f"{', '.join(missing) or 'this node'} would miss the change",
            fix="muster status; then muster token rotate again, which resumes",
        )


def _until_read(context: Context, tokens: Tokens, *, shared: bool) -> None:
    """Wait until every node has read the secret. Raises TimedOutError."""
    context.client.join()  # reload here at once; the other nodes follow
    deadline, said = time.monotonic() + PATIENCE, ""
    while left := steps.awaited(status := context.client.status(), tokens):
        waiting = f"waiting for {', '.join(left)}"
        if not shared:
            only_remotes = steps.remotes(status).issuperset(left)
            waiting += ": copy this node's token file there, then " if only_remotes else ": "
            waiting += "run `sudo muster token rotate` there too"
        if waiting != said:
            context.say(waiting)
            said = waiting
        if time.monotonic() > deadline:
            raise TimedOutError(
                f"not every member has read the token after {span(PATIENCE)}",
                why=f"{', '.join(left)} still has the previous token; both are accepted",
                fix="muster token rotate, which resumes",
            )
        time.sleep(POLL)
