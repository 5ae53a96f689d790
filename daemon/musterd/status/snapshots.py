"""The age of each shared disk's newest snapshot, and the problems with them."""

from collections.abc import Iterator, Sequence

from muster_api.models import RestorePointStatus
from muster_common.messages import restore_points as messages
from muster_common.messages.message import Problem
from muster_common.model.cloud import Volume, VolumeSnapshot
from muster_spec.spec.shared_disks import SharedDisk
from musterd.state import queries, restore_points
from musterd.state.node_state import NodeState, Topic
from musterd.status.timestamps import rfc3339

_LONGEST_SCHEDULE = 24  # hours, of the Terraform module
_GRACE = 2  # hours: Data Lifecycle Manager starts within one, and the snapshot must complete


def list_statuses(state: NodeState, wall: float) -> Iterator[RestorePointStatus]:
    """Yield the newest complete snapshot of each disk with `data`."""
    for disk, volume, snapshots in _list_known(state):
        newest = _find_newest(snapshots)
        yield RestorePointStatus(
            store=str(disk.name),
            id=newest.snapshot_id if newest else "",
            time=rfc3339(newest.started) if newest else "",
            overdue=_is_overdue(disk, volume, snapshots, wall),
        )


def findings(state: NodeState, wall: float) -> Iterator[Problem]:
    """Yield the snapshots that are overdue or have failed, and the unfinished restores."""
    for name, volumes in state.disks.rivals.items():
        cluster = queries.spec_of(state).cluster.name
        yield messages.RESTORE_UNFINISHED(disk=name, volumes=", ".join(volumes), cluster=cluster)
    if Topic("snapshots") in state.troubles:  # what is known may be outdated
        return
    for disk, volume, snapshots in _list_known(state):
        cluster = queries.spec_of(state).cluster.name
        last = max(snapshots, key=lambda each: each.started, default=None)
        if last is not None and last.state == "error":
            why = last.error or "EC2 gives no reason"
            yield messages.SNAPSHOT_FAILED(
                disk=disk.name, snapshot=last.snapshot_id, why=why, cluster=cluster
            )
        if _is_overdue(disk, volume, snapshots, wall):
            newest = _find_newest(snapshots)
            why = f"the newest is of {rfc3339(newest.started)}" if newest else "it has none"
            hours = _derive_limit(disk, snapshots)
            yield messages.SNAPSHOT_OVERDUE(disk=disk.name, hours=hours, why=why, cluster=cluster)


def _list_known(state: NodeState) -> Iterator[tuple[SharedDisk, Volume, Sequence[VolumeSnapshot]]]:
    for disk, volume in restore_points.list_watched(state):
        if volume.volume_id in state.snapshots:
            yield disk, volume, state.snapshots[volume.volume_id]


def _find_newest(snapshots: Sequence[VolumeSnapshot]) -> VolumeSnapshot | None:
    complete = (each for each in snapshots if each.state == "completed")
    return max(complete, key=lambda each: each.started, default=None)


def _derive_limit(disk: SharedDisk, snapshots: Sequence[VolumeSnapshot]) -> int:
    """Return the age in hours at which the next snapshot is overdue; 0 for never."""
    if disk.snapshot_max_age_h is not None:
        return disk.snapshot_max_age_h
    scheduled = sorted((each.started, each.every_hours) for each in snapshots if each.every_hours)
    return (scheduled[-1][1] if scheduled else _LONGEST_SCHEDULE) + _GRACE


def _is_overdue(
    disk: SharedDisk, volume: Volume, snapshots: Sequence[VolumeSnapshot], wall: float
) -> bool:
    newest, hours = _find_newest(snapshots), _derive_limit(disk, snapshots)
    return (
        bool(hours) and wall - max(volume.created, newest.started if newest else 0) > hours * 3600
    )
