"""`muster restore`: restores the configuration of a backup to the running cluster."""

import argparse
from dataclasses import asdict
from pathlib import Path

from muster.cli.context import Context, require_root
from muster.cluster.programs import pacemaker
from muster.display import predictions
from muster.errors import ClientError
from muster_api.constants import Exit
from muster_common.aws import s3_locations
from muster_common.host import scratch
from muster_common.pacemaker import live

EXAMPLE = """examples, on any member:
  sudo muster restore --dry-run web.tar.gz
  sudo muster restore web.tar.gz
  sudo muster restore s3://example-backups/web/before-upgrade.tar.gz

Resources, constraints, properties and alerts are restored; nodes, remote nodes
and fence devices stay. For a cluster that is gone, form a new one with the
backup's muster.toml first: it then gets what it lacks. The output lists each
change, its effect on the resources, and everything that is not restored.
For the service's data, use `muster data restore`."""

# crm_diff(8) exits 1 when the files differ, like diff(1).


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "file", metavar="FILE", help="written by `muster backup`; a path or s3://BUCKET/KEY"
    )
    parser.add_argument("--dry-run", action="store_true", help="show what would change")
    parser.add_argument(
        "--bucket-owner", metavar="ACCOUNT", help="the bucket's account, if it is not this node's"
    )


def run(options: argparse.Namespace, context: Context) -> int:
    """Show the differences, and apply them unless it is a dry run."""
    from xml.etree import ElementTree  # lazy import: it takes 10 ms

    from muster.backup import contents, merging

    require_root("change the cluster")
    backup = contents.read(options.file, _download(options))
    text = pacemaker().run(live.query_cib())
    try:
        running = ElementTree.fromstring(text)  # noqa: S314 (Pacemaker's own output)
        kept = ElementTree.fromstring(backup[contents.CIB])  # noqa: S314 (root's own)
    except ElementTree.ParseError as error:
        raise ClientError(f"{options.file} is broken", why=str(error)) from error
    another = contents.is_of_another_cluster(backup)
    wanted = merging.added(running, kept) if another else merging.merged(running, kept)
    merging.require_data_kept(running, wanted)
    merging.require_fence_holds_kept(running, wanted)
    lines, left_out = merging.differences(running, wanted), merging.left_out(wanted, kept)
    same = "lacks nothing of the backup" if another else "is configured like the backup"
    context.say(*(lines or ["nothing is restored" if left_out else f"the cluster {same}"]))
    if lines:
        try:
            actions, unknown = [*map(asdict, pacemaker().caused(running, wanted))], ""
        except ClientError as error:
            actions, unknown = [], f"{error.what}: {error.why}"
        context.say(*predictions.draw(actions, unknown, context.screen()))
    if left_out:
        context.say(
            *(f"left out: {line}" for line in left_out),
            "add what you need to the spec, or with pcs; cib.xml in the backup has the definitions",
        )
    if missing := merging.strangers(running, wanted):
        context.say(f"constraints name nodes that this cluster does not have: {', '.join(missing)}")
    if not lines or options.dry_run:
        return Exit.OK
    with scratch.open_directory("muster-restore-") as folder:
        before, after = Path(folder, "running.xml"), Path(folder, "wanted.xml")
        before.write_text(text, encoding="utf-8")
        after.write_bytes(ElementTree.tostring(wanted))
        pacemaker().push_difference(str(before), str(after))
    context.say("restored", "  next: muster status --watch")
    return Exit.OK


def _download(options: argparse.Namespace) -> bytes | None:
    """Return the archive if it is in S3."""
    if not s3_locations.is_url(options.file):
        return None
    from muster.backup.in_s3 import Store  # lazy import: it loads TLS

    return Store(options.file, options.bucket_owner or "").read()
