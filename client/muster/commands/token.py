"""`muster token`: generates a cluster token, or rotates the token of a running cluster."""

import argparse
import secrets
import time
from collections.abc import Sequence
from pathlib import Path

from muster.cli.context import Context, require_root
from muster.display.humanize import span
from muster.errors import TimedOutError
from muster.rotation import nodes, steps, stores
from muster.rotation.nodes import Node
from muster.rotation.steps import Handshake
from muster.rotation.stores import Store
from muster.rotation.tokens import written
from muster_api.constants import Exit
from muster_api.json_fields import text
from muster_common import polling

BYTES = 32
PATIENCE = 600.0  # seconds for one step; a member reads the secret at most once a minute
POLL = 3.0  # seconds

EXAMPLE = """examples:
  muster token | sudo install -m 0640 -g musterd /dev/stdin /etc/muster/token
  sudo muster token rotate

Without `rotate` it prints a new token, for [secret] source = "file"; copy the
file to every node, and keep it secret.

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
    # Until then the cluster's keys are derived from the token. musterd can only refuse here.
    if text(context.client.status(), "phase") != "formed":
        raise nodes.not_now("this node is not in a formed cluster")
    every = nodes.online()
    if len(tokens.trust) > 1:  # interrupted: some nodes may not have read this step yet
        every = _await_proof(context, store, every, steps.proof(tokens, tokens))
    elif silent := nodes.unconfirmed(every, store.cluster, steps.proof(tokens, tokens)):
        raise nodes.not_now(f"musterd on {_listed(silent)} does not answer with the current token")
    outcome = ""
    while outcome != steps.DROP:
        previous = tokens
        tokens, outcome = steps.following(previous, store.make)
        store.write(tokens)
        every = _await_proof(context, store, every, steps.proof(tokens, previous))
        context.say(outcome)
    return Exit.OK


def _await_proof(
    context: Context, store: Store, every: list[Node], proof: Sequence[Handshake]
) -> list[Node]:
    """Wait until every node has taken a step, also one that joins meanwhile; return them all.

    Raises:
        ClientError: a node is offline, or has not taken it in time.
    """
    context.client.join()  # reload here at once; the other nodes follow
    deadline, said = time.monotonic() + PATIENCE, ""
    while True:
        left = nodes.unconfirmed(every, store.cluster, proof)
        if not left:
            confirmed, every = every, nodes.online()
            if set(every) <= set(confirmed):
                return every
            continue
        if (waiting := _waiting(left, shared=store.is_shared)) != said:
            context.say(said := waiting)
        if not polling.pause(POLL, deadline):
            raise TimedOutError(
                f"the rotation is incomplete after {span(PATIENCE)}",
                why=f"{_listed(left)} has not confirmed this step; the old token may be accepted",
                fix="muster status; then sudo muster token rotate again, which resumes",
            )


def _waiting(left: list[Node], *, shared: bool) -> str:
    if shared:
        return f"waiting for {_listed(left)}"
    copy = "copy this node's token file there, then " if all(n.is_remote for n in left) else ""
    return f"waiting for {_listed(left)}: {copy}run `sudo muster token rotate` there too"


def _listed(some: list[Node]) -> str:
    return ", ".join(each.name for each in some)
