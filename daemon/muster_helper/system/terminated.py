"""The instances that root has seen terminated.

EC2 lists a terminated instance for about an hour; afterwards it is indistinguishable from one just
launched. The state is final, so root's record is as reliable as EC2's response. Each record is an
empty file, which needs neither a lock nor a free block.
"""

from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from muster_common import atomic_files
from muster_helper.system.node import Host

TERMINATED = "terminated"


def remembered(host: Host) -> frozenset[str]:
    """Return the instance ids that root has seen terminated, without querying EC2."""
    return frozenset(note.name for note in _folder(host).glob("i-*"))


def among(host: Host, instance_ids: Collection[str]) -> frozenset[str]:
    """Return the terminated instances; those not yet recorded are queried in one EC2 call.

    Raises:
        HelperError: EC2 or the metadata service did not respond.
    """
    known = remembered(host).intersection(instance_ids)
    others = {*instance_ids} - known
    answer = host.instances(others, host.region()) if others else {}
    seen = {one for one in others if one in answer and answer[one].state == TERMINATED}
    remember(host, seen)
    return known | seen


def state(host: Host, instance_id: str) -> str:
    """Return an instance's state, "" if neither root nor EC2 knows it. Raises HelperError."""
    if instance_id in remembered(host):
        return TERMINATED
    found = host.instance(instance_id, host.region()).state
    if found == TERMINATED:
        remember(host, {instance_id})
    return found


def remember(host: Host, instance_ids: Collection[str]) -> None:
    """Record instances that EC2 has just reported to root as terminated."""
    if not instance_ids:
        return
    folder = _folder(host)
    with suppress(OSError):  # EC2's response is still valid; the next survey retries
        folder.mkdir(mode=0o700, exist_ok=True)
        for one in instance_ids:
            (folder / one).touch(mode=0o600)
        atomic_files.sync_folder(folder)
        atomic_files.sync_folder(folder.parent)


def _folder(host: Host) -> Path:
    return host.paths.state / TERMINATED
