"""Registers `umount.muster` for the stores and directories that were mounted without it."""

from muster_common.host import mounts, unmount_helper
from muster_common.host.paths import Paths


def register_mounts(_paths: Paths) -> None:
    """Register the helper for each of muster's mounts."""
    for each in mounts.of_stores(mounts.parse(mounts.read())):
        unmount_helper.register(str(each.point))
