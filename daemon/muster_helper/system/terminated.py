"""The instances that root has seen terminated.

EC2 shows a terminated instance for about an hour; afterwards it is as unknown as one that has just
been launched. The state is final, so root's own note of it proves as much as EC2's answer. Each
note is an empty file: that needs no lock, and no free block.
"""

from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from muster_common import atomic_files
from muster_helper.system.node import Host

TERMINATED = "terminated"


def remembered(host: Host) -> frozenset[str]:
    """Return the instance ids that root has seen terminated, without asking EC2."""
    return frozenset(note.name for note in _folder(host).glob("i-*"))


def among(host: Host, instance_ids: Collection[str]) -> frozenset[str]:
    """Return the terminated ones; EC2 is asked, in one call, about those without a note.

    Raises:
        HelperError: EC2 or the metadata service did not answer.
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
    """Note instances that EC2 has just shown to root as terminated."""
    if not instance_ids:
        return
    folder = _folder(host)
    with suppress(OSError):  # EC2's answer counts all the same; the next survey tries again
        folder.mkdir(mode=0o700, exist_ok=True)
        for one in instance_ids:
            (folder / one).touch(mode=0o600)
        atomic_files.sync_folder(folder)
        atomic_files.sync_folder(folder.parent)


def _folder(host: Host) -> Path:
    return host.paths.state / TERMINATED
