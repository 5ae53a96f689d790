"""Flushes the files that pcs, pcsd, systemd and cloud-init write without fsync.

A fence is a power cut, after which a file written in the last 30 seconds may be empty.
"""

import os
from pathlib import Path

from muster_common import atomic_files
from muster_common.host.paths import Paths

_ENABLED_UNITS = "/etc/systemd/system/multi-user.target.wants"
_SYSTEM_MOUNTS = ("/", "/var")


def sync_cluster_files(paths: Paths) -> None:
    """Flush the files that a node needs to rejoin, and their directories. Raises OSError."""
    files = paths.corosync_conf, paths.pacemaker_key, paths.pcsd_key, paths.spec
    for top in (*(file.parent for file in files), paths.below(_ENABLED_UNITS)):
        for folder, _, names in os.walk(top):
            for name in names:
                atomic_files.sync_file(Path(folder, name))
            atomic_files.sync_folder(Path(folder))


def sync_system(paths: Paths) -> None:
    """Flush the operating system's file systems, but no data volume. Raises OSError.

    User data may have written a service's files anywhere.
    """
    import ctypes  # lazy import: only a new node needs it

    for mount in filter(os.path.ismount, map(paths.below, _SYSTEM_MOUNTS)):
        descriptor = os.open(mount, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        try:
            if ctypes.CDLL(None, use_errno=True).syncfs(descriptor) != 0:
                code = ctypes.get_errno()
                raise OSError(code, os.strerror(code), str(mount))
        finally:
            os.close(descriptor)
