"""`muster backup`: saves the spec and the Pacemaker configuration for disaster recovery."""

import argparse
import os
import time
from pathlib import Path

from muster.backup import contents
from muster.cli.context import Context, require_root
from muster.report import archive
from muster_api.constants import Exit

EXAMPLE = """example, on any member:
  sudo muster backup --output /mnt/backup/web.tar.gz

Keep it outside of the cluster, and like a password: the spec and Pacemaker's
configuration are in it as they are. `muster restore` reads it."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("--output", metavar="FILE", help="the archive, a new .tar.gz file")


def run(options: argparse.Namespace, context: Context) -> int:
    """Write the archive."""
    require_root("read the cluster's configuration")
    moment = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(context.wall()))
    folder = f"muster-backup-{os.uname().nodename}-{moment}"
    path = Path(options.output or f"{folder}.tar.gz")
    files = contents.collect()
    archive.write(path, folder, files, context.wall())
    context.say(f"wrote {path}: {', '.join(files)}")
    return Exit.OK
