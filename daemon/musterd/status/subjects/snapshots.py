"""The age of each shared disk's newest snapshot, and the problems with any volume's snapshots."""

from collections.abc import Iterator, Sequence

from muster_api.models import RestorePointStatus
from muster_common.messages.message import Problem
from muster_common.messages.stores import restore_points as messages
from muster_common.model.cloud import Volume, VolumeSnapshot
from muster_spec.spec.sections.shared_disks import SharedDisk
from musterd.state import cluster_peers, queries, restore_points
from musterd.state.node_state import NodeState
from musterd.status.subjects.timestamps import rfc3339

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
            overdue=_is_overdue(_derive_limit(disk, snapshots), volume, snapshots, wall),
        )


def findings(state: NodeState, wall: float) -> Iterator[Problem]:
    """Yield the snapshots that are overdue or have failed, and the unfinished restores."""
    for name, volumes in state.disks.rivals.items():
        cluster = queries.spec_of(state).cluster.name
        yield messages.RESTORE_UNFINISHED(disk=name, volumes=", ".join(volumes), cluster=cluster)
    watched = restore_points.list_watched(state)
    is_unread = any(volume.volume_id not in state.snapshots for _, volume in watched)
    for topic, subject, problems, is_unknown in (
        (restore_points.DISKS, "shared disks", [*_of_disks(state, wall)], is_unread),
        (
            restore_points.VOLUMES,
            "data volumes",
            [*_of_volumes(state, wall)],
            state.scheduled_volumes is None,
        ),
    ):
        if topic not in state.troubles:
            yield from problems
        elif problems or is_unknown:  # what is known may be outdated
            yield messages.BACKUPS_UNCHECKED(backups=f"the {subject}' snapshots", service="ec2")


def _of_disks(state: NodeState, wall: float) -> Iterator[Problem]:
    for disk, volume, snapshots in _list_known(state):
        cluster, hours = queries.spec_of(state).cluster.name, _derive_limit(disk, snapshots)
        for snapshot, why in _find_failure(snapshots):
            yield messages.SNAPSHOT_FAILED(
                disk=disk.name, snapshot=snapshot, why=why, cluster=cluster
            )
        if _is_overdue(hours, volume, snapshots, wall):
            why = _describe_newest(snapshots)
            yield messages.SNAPSHOT_OVERDUE(disk=disk.name, hours=hours, why=why, cluster=cluster)


def _of_volumes(state: NodeState, wall: float) -> Iterator[Problem]:
    for one in state.scheduled_volumes or ():
        volume, nodes = one.volume.volume_id, cluster_peers.everybody(state)
        # A new schedule may wait for its time of day, whatever its interval.
        scheduled = (each for each in one.snapshots if each.every_hours)
        has_begun = any(each.started > one.volume.created for each in scheduled)
        limit = (one.every_hours if has_begun else _LONGEST_SCHEDULE) + _GRACE
        for node in (each.name for each in nodes if each.instance_id in one.volume.attachments):
            for snapshot, why in _find_failure(one.snapshots):
                yield messages.VOLUME_SNAPSHOT_FAILED(
                    node=node, snapshot=snapshot, why=why, volume=volume
                )
            if _is_overdue(limit, one.volume, one.snapshots, wall):
                why = _describe_newest(one.snapshots)
                yield messages.VOLUME_SNAPSHOT_OVERDUE(
                    node=node, hours=limit, why=why, volume=volume
                )


def _find_failure(snapshots: Sequence[VolumeSnapshot]) -> Iterator[tuple[str, str]]:
    """Yield the last snapshot that has ended, and the reason, if it has failed."""
    ended = (each for each in snapshots if each.state != "pending")
    last = max(ended, key=lambda each: each.started, default=None)
    if last is not None and last.state == "error":
        yield last.snapshot_id, last.error or "EC2 gives no reason"


def _describe_newest(snapshots: Sequence[VolumeSnapshot]) -> str:
    newest = _find_newest(snapshots)
    return f"the newest is of {rfc3339(newest.started)}" if newest else "it has none"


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
    hours: int, volume: Volume, snapshots: Sequence[VolumeSnapshot], wall: float
) -> bool:
    newest = _find_newest(snapshots)
    return (
        bool(hours) and wall - max(volume.created, newest.started if newest else 0) > hours * 3600
    )
