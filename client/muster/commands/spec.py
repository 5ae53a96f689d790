"""`muster spec`: keeps muster.toml identical on every member."""

import argparse
from contextlib import suppress
from pathlib import Path

from muster.cli import checking
from muster.cli.context import Context, require_root
from muster.errors import ClientError, TimedOutError
from muster.spec import editor, spec_file, spread
from muster_api.constants import Exit
from muster_api.json_fields import rows
from muster_common.model import spec_offer

EXAMPLE = """example, on any member of a formed cluster:
  sudo muster spec edit      # opens $EDITOR; then every member gets the file
  sudo muster spec push      # every member gets this member's file

The file is validated first. Then either every online member installs it or
none does: a local change on one member blocks the push. Remote nodes follow
the members. Nodes that are offline, or join later, fetch the file
automatically. The cluster changes only with `muster apply`."""

FIRST_DRAFT = b"""\
# Keys in this file override the instance's tags and user data; `muster config` shows those.
# A list such as [[resource]] replaces the whole list of the user data.
"""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the verbs."""
    parser.epilog = EXAMPLE
    verbs = parser.add_subparsers(dest="verb", metavar="VERB", required=True)
    verbs.add_parser("edit", help="edit muster.toml and distribute it")
    verbs.add_parser("push", help="distribute this member's muster.toml")


def run(options: argparse.Namespace, context: Context) -> int:
    """Distribute the file, optionally after editing it."""
    require_root("change the spec")
    path = Path(context.spec_file)
    with suppress(ClientError):  # the push reports that, after the file's own errors
        spread.finish_interrupted(context.say, _read(path) if options.verb == "push" else None)
    before = _read(path)
    if options.verb == "edit":
        draft = FIRST_DRAFT if before is None else before
        after = editor.edited(path, draft)
        if after == draft:
            context.say("nothing has changed")
            return Exit.OK
    elif before is None:
        raise ClientError(
            f"{path} does not exist",
            why="this node's spec is only in its tags or user data",
            fix="sudo muster spec edit",
        )
    else:
        after = before
    try:
        fix = f"sudo muster spec edit, or correct {path}"
        checking.require_valid_on_node(after, path, context, fix=fix)
    except ClientError:
        if after != before:
            _keep(path, after, context)
        raise
    if after != before:
        spec_file.put(path, after)
    try:
        plan = context.client.plan()  # it checks the file as `muster apply` will
        missed = spread.push(
            after, context.say, spec_offer.digest(before) if after != before else ""
        )
    except ClientError as error:
        if after != before and not isinstance(error, TimedOutError):  # members may have the new one
            spec_file.put(path, before)
            _keep(path, after, context)
        raise
    if missed:
        context.complain(
            f"muster spec: these nodes have not taken the file yet: {', '.join(missed)}",
            "  why: they are offline, or their musterd is stopped",
            "  next: nothing; each takes it once it is online and musterd runs",
        )
    if rows(plan, "commands"):
        context.say("  next: muster plan, then sudo muster apply on the conductor")
    return Exit.OK


def _keep(path: Path, edited: bytes, context: Context) -> None:
    kept = path.with_suffix(".toml.edited")
    spec_file.keep(kept, edited)
    context.complain(f"{path} is as it was; your edit is in {kept}")


def _read(path: Path) -> bytes | None:
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return None
    except OSError as error:
        raise ClientError(
            f"cannot read {path}",
            why=error.strerror or str(error),
            fix="sudo muster export prints the running cluster as a spec",
        ) from None
