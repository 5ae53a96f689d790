"""The files of a backup and their archive."""

import json
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from muster.backup import unpacking
from muster.client import plain_files
from muster.cluster import programs
from muster.errors import ClientError
from muster_api.constants import SPEC_FILE
from muster_common import paths
from muster_common.corosync import corosync_conf
from muster_common.pacemaker import live

CIB, SPEC, USER_DATA = "cib.xml", "muster.toml", "user-data.toml"
COROSYNC = "corosync.conf"
# Source of each file in the archive. A node has a spec file, user data, or only tags.
FILES: Mapping[str, str] = {
    SPEC: SPEC_FILE,
    USER_DATA: "/run/muster/user-data.toml",
    "record.json": "/var/lib/musterd/record.json",
    COROSYNC: paths.COROSYNC_CONF,
}
INHERITED = paths.INHERITED_FILE  # the members' user data, if this node's differed
CIB_ON_DISK = "/var/lib/pacemaker/cib/cib.xml"


def collect() -> dict[str, str]:
    """Return the file contents, keyed by their names in the archive.

    Uses the running cluster's configuration, or the CIB on disk if Pacemaker is stopped.

    Raises:
        ClientError: this node has no cluster configuration.
    """
    found = {}
    for name, path in FILES.items():
        try:
            found[name] = plain_files.read(path)
        except OSError:
            continue  # not every node has every file
    with suppress(OSError, ValueError, KeyError):
        found[USER_DATA] = json.loads(plain_files.read(INHERITED))["user_data"]
    if SPEC not in found and USER_DATA in found:
        found[SPEC] = found[USER_DATA]  # a new node accepts either
    try:
        found[CIB] = programs.pacemaker().run(live.query_cib(local=True))
    except ClientError as stopped:
        try:
            found[CIB] = plain_files.read(CIB_ON_DISK)
        except OSError as error:
            raise ClientError(
                "there is nothing to back up: this node has no cluster",
                why=f"{stopped.why}; {error.strerror or error}",
                fix="muster status",
            ) from error
    return found


def read(archive: Path | str, content: bytes | None = None) -> dict[str, str]:
    """Return the file contents of a backup by name, including the Pacemaker configuration.

    Args:
        archive: the file, or with `content` only its name.
        content: the archive, if it has been downloaded.

    Raises:
        ClientError: it is not a backup, is damaged, or exceeds a limit.
    """
    found = unpacking.files(archive, content)
    if CIB not in found:
        raise unpacking.not_a_backup(archive, f"it has no {CIB}")
    unpacking.check_xml(archive, found[CIB])
    return found


def is_of_another_cluster(files: Mapping[str, str]) -> bool:
    """Return True if the backup was taken from a cluster other than this node's."""
    try:
        here = plain_files.read(FILES[COROSYNC])
    except OSError:
        here = ""
    return cluster_uuid(here) != cluster_uuid(files.get(COROSYNC, ""))


def cluster_uuid(text: str) -> str:
    """Return the uuid in a corosync.conf, "" if it has none."""
    return corosync_conf.parse_partial(text).get("totem", "cluster_uuid")
