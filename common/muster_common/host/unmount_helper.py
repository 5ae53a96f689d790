"""Has umount(8) call `umount.muster` for a mount (ADR 76).

With `--fake`, mount(8) only records the option in /run/mount/utab; the mount itself stays as it
is. A failure is ignored: the Filesystem agent then ends the mount's users itself, more slowly.
"""

from contextlib import suppress

from muster_common import process

_OPTION = "helper=muster"
_TIMEOUT = 5.0  # seconds; resolving a path blocks while an NFS server is silent


def register(point: str) -> None:
    """Register the helper for an existing mount."""
    _record("remount", point)


def register_bind(source: str, point: str) -> None:
    """Register the helper for a bind mount that is about to be made."""
    _record("bind", source, point)


def _record(operation: str, *paths: str) -> None:
    command = ("/bin/mount", "--fake", "--internal-only", f"--options={operation},{_OPTION}")
    with suppress(OSError):
        process.run((*command, "--", *paths), timeout=_TIMEOUT)
