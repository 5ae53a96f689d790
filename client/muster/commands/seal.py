"""`muster seal`: removes this node's identity before its disk becomes an image.

Needs no musterd. `--check` only reports, for the end of an image build.
"""

import argparse
import os
from pathlib import Path

from muster.cli.context import Context
from muster.errors import ClientError, NotAllowedError
from muster.seal.erase import Eraser
from muster.seal.inspect import Membership, finds, membership
from muster.seal.traces import BY_SEAL, Find, Removal
from muster.seal.tree import Tree
from muster_api.constants import Exit

EXAMPLE = """examples:
  sudo muster seal && sudo muster seal --check    # last step of an image build
  sudo muster seal --root /mnt --check            # an image mounted somewhere

Removes the host's identity, the state of pcs, Corosync, Pacemaker, musterd and
cloud-init, the journal, and authorized SSH keys (cloud-init adds the key pair
again). The spec is kept. On a cluster member it requires --abandon.

exit codes of --check: 0 nothing found   1 something found, one line each"""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="only report remaining traces")
    mode.add_argument("--dry-run", action="store_true", help="only report what would be removed")
    parser.add_argument(
        "--host-keys",
        action="store_true",
        help=(
            "also remove the SSH host keys (cloud-init replaces them unless ssh_deletekeys is off)"
        ),
    )
    parser.add_argument(
        "--root", type=Path, default=Path("/"), metavar="DIR", help="a mounted image (default: /)"
    )
    parser.add_argument(
        "--abandon",
        metavar="CLUSTER",
        help="seal a member of this cluster, removing it permanently",
    )


def run(options: argparse.Namespace, context: Context) -> int:
    """Find the traces and, without --check or --dry-run, remove them."""
    eraser = Eraser(Tree(options.root.resolve()))
    try:
        return seal(options, context, eraser, os.geteuid())
    except BrokenPipeError:
        raise
    except OSError as error:
        raise ClientError(
            f"cannot search {eraser.tree.root}",
            why=str(error),
            fix="move the named file elsewhere, then repeat the command",
        ) from error


def seal(options: argparse.Namespace, context: Context, eraser: Eraser, user: int) -> int:
    """Seal, with `user` as the effective user id."""
    if user != 0:
        raise NotAllowedError(
            "cannot read the keys of a node as this user",
            why="only root can read every file that an image would contain",
            fix="run it with sudo",
        )
    tree = eraser.tree
    if not tree.real("/etc/."):
        raise ClientError(
            f"{tree.root} is not the root of a system",
            why="it has no etc directory",
            fix="sudo muster seal --root DIR, where the image is mounted",
        )
    left = finds(tree, host_keys=options.host_keys)
    if options.check:
        return _report(context, left)
    _refuse_member(membership(tree), eraser, options.abandon)
    if options.dry_run:
        context.say(*(_would(found) for found in left))
        context.say(f"{len(left)} traces; nothing was changed")
        return Exit.OK
    eraser.stop()
    # Search again: stopped services have written their last files.
    for found in finds(tree, host_keys=options.host_keys):
        if found.removal is not Removal.BY_HAND:
            eraser.erase(found)
            context.say(f"removed {found.path} ({found.what})")
    eraser.finish()
    return _end(context, finds(tree, host_keys=options.host_keys), live=eraser.live)


def _report(context: Context, left: list[Find]) -> int:
    context.say(*(f"{found.path}: {found.what}; type: {found.next}" for found in left))
    if left:
        return Exit.ERROR
    context.say("sealed: no node identity is left")
    return Exit.OK


def _would(found: Find) -> str:
    if found.removal is Removal.BY_HAND:
        return f"would leave {found.path} ({found.what}); run: {found.next}"
    return f"would remove {found.path} ({found.what})"


def _refuse_member(cluster: Membership | None, eraser: Eraser, abandon: str | None) -> None:
    """Protect a member of a cluster from a mistyped command.

    Raises:
        ClientError: the running system belongs to a cluster, and `abandon` is not its name.
    """
    if not eraser.live:
        return
    runs = eraser.cluster_runs()
    if cluster is not None and cluster.stub:
        return
    if cluster is None and runs:
        raise ClientError(
            "cannot seal: Corosync or Pacemaker is running",
            why="this node has no corosync.conf, so its cluster is unknown",
            fix="systemctl status corosync pacemaker",
        )
    if cluster is None or abandon == (cluster.name or "unnamed"):
        return
    name = cluster.name or "unnamed"
    nodes = f", with {len(cluster.members)} nodes" if cluster.members else ""
    if abandon is not None:
        raise ClientError(
            f"cannot seal: this node belongs to cluster {name}, not to {abandon}",
            why="--abandon must name this node's cluster",
            fix="muster status",
        )
    raise ClientError(
        f"cannot seal: this node belongs to cluster {name}{nodes}",
        why="sealing would remove its keys and configuration"
        + (", and the cluster is running here" if runs else ""),
        fix=(
            f"seal an instance that is in no cluster. To leave {name} permanently, which deletes"
            f" this node's cluster files: sudo muster seal --abandon {name}, then on another"
            f" member: sudo pcs cluster node remove {os.uname().nodename}"
        ),
    )


def _end(context: Context, left: list[Find], *, live: bool) -> int:
    """Print what is left after the removal."""
    if left:
        context.complain("muster: not sealed")
        for found in left:
            by_hand = found.next if found.removal is Removal.BY_HAND else f"{BY_SEAL} (again)"
            context.complain(f"  why:  {found.path}: {found.what}", f"  next: {by_hand}")
        return Exit.ERROR
    context.say("sealed: no node identity is left")
    if live:
        context.say("  next: capture the image now, before this instance boots again")
    return Exit.OK
