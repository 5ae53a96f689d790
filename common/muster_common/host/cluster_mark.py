"""Root's mark that this node is a member of a cluster that muster has formed or adopted.

The supervisor acts only where the mark names the cluster in corosync.conf. musterd can neither
write nor delete it. This module needs only the standard library.
"""

from contextlib import suppress
from pathlib import Path
from xml.etree import ElementTree

from muster_common import atomic_files
from muster_common.corosync import corosync_conf
from muster_common.host.paths import Paths
from muster_common.pacemaker.attributes import LEAVES

_LEAVES = f"instance_attributes/nvpair[@name='{LEAVES}'][@value='true']"


def write(paths: Paths, uuid: str) -> None:
    """Mark this node as a member of a cluster. Raises OSError."""
    if _read(paths.cluster_mark) != uuid:
        atomic_files.replace(paths.cluster_mark, f"{uuid}\n".encode(), 0o600)


def read(paths: Paths) -> str:
    """Return the uuid in the mark, "" without one."""
    return _read(paths.cluster_mark)


def identify(paths: Paths) -> str:
    """Return the uuid of this node's cluster, even if corosync.conf is lost; "" without one."""
    return totem(paths, "cluster_uuid") or read(paths)


def is_valid(paths: Paths) -> bool:
    """Return True if the mark names the cluster in corosync.conf."""
    uuid = totem(paths, "cluster_uuid")
    return bool(uuid) and _read(paths.cluster_mark) == uuid


def follow_membership(paths: Paths, name: str, *, active: bool, enabled: bool) -> None:
    """Remove the mark of a node that has left its cluster.

    pcs deletes a leaving node's files, unless `muster leave` had to stop that node first. Its mark
    is then set aside, because the removal can still be cancelled. pcs also disables the cluster's
    units, and deletes the key and the CIB: where those remain, corosync.conf is only lost.

    Args:
        paths: the node's paths.
        name: the node's name.
        active: whether Corosync or Pacemaker runs.
        enabled: whether both start at boot.
    """
    mark, aside = paths.cluster_mark, paths.cluster_mark.with_suffix(".leaving")
    with suppress(OSError):  # the next survey retries
        if not paths.corosync_conf.exists():
            is_lost = enabled and (paths.corosync_key.exists() or paths.cib.exists())
            for path in (mark, aside):
                if path.exists() and not (active or is_lost):
                    atomic_files.remove(path)
        elif mark.exists():
            if not active and is_leaving(paths, name):
                mark.rename(aside)
        elif active and aside.exists() and not is_leaving(paths, name):
            aside.rename(mark)


def is_leaving(paths: Paths, name: str) -> bool:
    """Return True if the saved CIB says that this node is leaving."""
    nodes = saved_cib(paths).iterfind("configuration/nodes/node")
    return any(node.get("uname") == name and node.find(_LEAVES) is not None for node in nodes)


def saved_cib(paths: Paths) -> ElementTree.Element:
    """Return the CIB on disk, an empty one if it is unreadable."""
    try:
        return ElementTree.fromstring(_read(paths.cib))  # noqa: S314 - written by Pacemaker
    except ElementTree.ParseError:
        return ElementTree.Element("cib")


def totem(paths: Paths, key: str) -> str:
    """Return a value of corosync.conf's section `totem`, "" without one."""
    try:
        return corosync_conf.parse(_read(paths.corosync_conf)).get("totem", key)
    except corosync_conf.BrokenConfigError:
        return ""


def _read(path: Path) -> str:
    try:
        return path.read_text(encoding="utf-8", errors="replace").strip()
    except OSError:
        return ""
