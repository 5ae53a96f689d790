"""Writes root's mark on a member that has none, so that the supervisor acts there."""

import os

from muster_common.host import cluster_mark
from muster_common.host.paths import Paths
from muster_common.paths import RECORD_FILE

_RECORD_LIMIT = 1 << 20  # bytes


def mark_member(paths: Paths, name: str = "") -> None:
    """Mark this node if muster has formed or adopted its cluster.

    musterd's record can only prevent the mark: root's own files must show muster's work too.

    Args:
        paths: the node's paths.
        name: the node's name; by default, the host's.

    Raises:
        OSError: the mark cannot be written.
    """
    uuid = cluster_mark.totem(paths, "cluster_uuid")
    if not uuid or not _is_in_record(paths, uuid):
        return
    if cluster_mark.is_leaving(paths, name or os.uname().nodename):
        return
    if _shows_musters_work(paths, uuid):
        cluster_mark.write(paths, uuid)


def _is_in_record(paths: Paths, uuid: str) -> bool:
    try:  # musterd owns the directory, and could leave a link or a pipe there
        descriptor = os.open(paths.below(RECORD_FILE), os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        with os.fdopen(descriptor, "rb") as record:
            return f'"{uuid}"'.encode() in (record.read(_RECORD_LIMIT) or b"")
    except OSError:
        return False


def _shows_musters_work(paths: Paths, uuid: str) -> bool:
    cluster, cib = cluster_mark.totem(paths, "cluster_name"), cluster_mark.saved_cib(paths)
    devices = cib.iterfind("configuration/resources//primitive[@class='stonith']")
    if any(device.get("id") == f"fence-{cluster}" for device in devices):
        return True
    try:
        hosts = paths.hosts.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return False
    return f"# muster: members of cluster {cluster} ({uuid})" in hosts
