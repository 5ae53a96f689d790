"""`muster join`: writes the spec from options, and makes musterd found or join the cluster."""

import argparse
import re
import time
from ipaddress import AddressValueError, IPv4Address
from math import inf
from pathlib import Path

from muster.cli import checking
from muster.cli.context import Context, require_root
from muster.cli.operation import follow
from muster.cli.progress import Progress
from muster.cluster import cluster_change
from muster.commands import wait
from muster.errors import ClientError, SpecConflictError
from muster.spec import spec_file
from muster_api.constants import CLUSTER_NAME, Exit
from muster_api.json_fields import Document, part, text
from muster_common import join_spec

GRACE = 5.0  # seconds in which musterd may still report a failure of the old spec
SMALLEST, LARGEST = 2, 16  # founding members

EXAMPLE = """example, the same command on every node:
  sudo muster join --cluster web --size 3 --address 10.0.0.68 --wait

The options write /etc/muster/muster.toml if it does not exist; an existing file
is never changed. Without options, musterd reads the spec from that file, user
data and instance tags. With --wait, the exit codes are those of `muster wait`."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("--cluster", type=cluster_name, metavar="NAME", help="name of the cluster")
    parser.add_argument("--size", type=founders, metavar="N", help="founding nodes (2 to 16)")
    parser.add_argument(
        "--address", type=_address, metavar="IP", help="a floating private address of the cluster"
    )
    parser.add_argument(
        "--elastic-ip", type=_address, metavar="IP", help="an Elastic IP that follows --address"
    )
    parser.add_argument("--no-check", action="store_true", help="do not validate the spec first")
    parser.add_argument(
        "--wait", action="store_true", help="show progress until the cluster is formed"
    )
    parser.add_argument(
        "--timeout",
        type=wait.seconds,
        metavar="S",
        help="with --wait: seconds to wait (default: no limit)",
    )


def cluster_name(words: str) -> str:
    """Validate a cluster name; argparse reports the error."""
    if not re.fullmatch(CLUSTER_NAME, words):
        raise argparse.ArgumentTypeError(
            "use 1 to 32 letters, digits, _ and -, and no - at the start"
        )
    return words


def founders(words: str) -> int:
    """Validate a cluster size; argparse reports the error."""
    if not words.isascii() or not words.isdigit() or not SMALLEST <= int(words) <= LARGEST:
        raise argparse.ArgumentTypeError(f"use a number from {SMALLEST} to {LARGEST}")
    return int(words)


def _address(words: str) -> str:
    try:
        return str(IPv4Address(words))
    except AddressValueError as error:
        raise argparse.ArgumentTypeError(f"not an IPv4 address: {error}") from None


def run(options: argparse.Namespace, context: Context) -> int:
    """Write the spec if the options define one, then make musterd load it."""
    if options.elastic_ip and not options.address:
        context.complain("muster join: --elastic-ip needs --address", "  next: muster join --help")
        return Exit.USAGE
    if options.timeout is not None and not options.wait:
        context.complain("muster join: --timeout needs --wait", "  next: muster join --help")
        return Exit.USAGE
    require_root("join a cluster")
    asked = spec_file.from_options(
        options.cluster, options.size, options.address, options.elastic_ip
    )
    path = Path(context.spec_file)
    if asked and path.exists():
        spec_file.ensure(path, asked)  # a contradiction is the more useful message
    elif asked and _contradicts_founding(asked, context):
        raise SpecConflictError(
            "a cluster with another spec is being founded; nothing was changed",
            why="tags or user data have started the founding, and these options would stop it",
            fix="muster wait, then compare the options with `muster config`. To change the formed"
            " cluster: sudo muster apply FILE",
        )
    if not options.no_check:
        _check(path, asked, context)
    if asked:
        written = spec_file.ensure(path, asked)
        context.say(f"{'wrote' if written else 'kept'} {path}")
    cluster_change.allow_joining()
    operation = context.client.join()
    if options.wait:
        return _wait(operation, options.timeout, context)
    detail = text(operation, "detail")
    context.say(f"joining{': ' + detail if detail else ''}", "  next: muster wait")
    return Exit.OK


def _wait(operation: Document, timeout: float | None, context: Context) -> Exit:
    # After `pcs cluster destroy`, the phase stays `formed` until musterd has surveyed the node.
    if text(operation, "state") == "running" and _read_phase(context) in {"formed", ""}:
        began = time.monotonic()
        code = follow(operation, context, inf if timeout is None else timeout, context.client.join)
        if code != Exit.OK:
            return code
        timeout = None if timeout is None else max(timeout - (time.monotonic() - began), 0.0)
    return wait.until(context, "formed", timeout, Progress(context), grace=GRACE)


def _read_phase(context: Context) -> str:
    try:
        return text(context.client.status(), "phase")
    except ClientError:
        return ""  # musterd may not have started


def _contradicts_founding(asked: spec_file.Table, context: Context) -> bool:
    """Return True if the founders have decided on a spec that the options would change."""
    if _read_phase(context) != "founding":
        return False
    try:
        decided = dict(part(context.client.config(), "spec"))
    except ClientError:
        return False
    if decided and spec_file.contradictions(decided, asked):
        return True
    # The file's list replaces the whole list of the user data, so being part of it is not enough.
    content = join_spec.format_file(asked).encode()
    return "address" in asked and checking.replaces_addresses(content, Path(context.spec_file))


def _check(path: Path, asked: spec_file.Table, context: Context) -> None:
    """Validate the muster.toml that musterd is about to read. Raises ClientError."""
    if path.is_file():
        content = path.read_bytes()
    elif asked:
        content = join_spec.format_file(asked).encode()
    else:
        return  # musterd itself reports problems of tags and user data
    fix = f"sudoedit {path}, then: sudo muster join" if path.exists() else "correct the options"
    checking.require_valid_on_node(content, path, context, fix=f"{fix}. --no-check skips the check")
