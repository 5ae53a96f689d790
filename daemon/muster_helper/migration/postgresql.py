"""Completes the state in /run of each PostgreSQL server, which may be older than any upgrade."""

import json
from contextlib import suppress

from muster_common import atomic_files
from muster_common.host.paths import Paths
from muster_common.postgresql import settings as postgresql_settings
from muster_common.postgresql.options import ELECTED, PROMOTED, RUN_ROOT, STARTED


def migrate(paths: Paths) -> None:
    """Add the missing files. The agent may write or delete them meanwhile, and then it wins.

    Raises:
        OSError, ValueError: a file cannot be written, or a configuration cannot be read.
    """
    root = paths.below(RUN_ROOT)
    # A primary that 0.4.0 has promoted. Unlike a new file, a link cannot follow its demotion.
    for promoted in root.glob(f"*/{PROMOTED}"):
        with suppress(FileExistsError, FileNotFoundError):
            promoted.with_name(ELECTED).hardlink_to(promoted)
    # A server that 0.3.0 has started. Its configuration has not been rewritten since.
    for configuration in root.glob("*/postgresql.conf"):
        if not (started := configuration.with_name(STARTED)).exists():
            with suppress(FileExistsError, FileNotFoundError):
                settings = postgresql_settings.of_file(configuration.read_text("utf-8"))
                atomic_files.create(started, json.dumps(settings).encode(), 0o600)
