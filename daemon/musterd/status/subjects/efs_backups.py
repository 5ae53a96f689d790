"""The age of each EFS file system's newest backup, and the problems with AWS Backup's jobs."""

from collections.abc import Iterator, Sequence

from muster_api.models import RestorePointStatus
from muster_common.messages.message import Problem
from muster_common.messages.stores import restore_points as messages
from muster_common.model.cloud import AUTOMATIC_VAULT, BackupJob
from muster_spec.spec.sections.efs import Efs
from musterd.state import restore_points
from musterd.state.node_state import NodeState
from musterd.status.subjects.timestamps import rfc3339


def list_statuses(state: NodeState, wall: float) -> Iterator[RestorePointStatus]:
    """Yield the newest completed job of each watched file system."""
    for entry, jobs in _list_ended(state):
        yield _to_status(state, entry, jobs, wall)


def findings(state: NodeState, wall: float) -> Iterator[Problem]:
    """Yield the backups that have failed, are overdue, or cannot be checked."""
    problems, watched = [*_judge(state, wall)], restore_points.list_file_systems(state)
    if restore_points.FILE_SYSTEMS not in state.troubles:
        yield from problems
    elif problems or any(name not in state.backup_jobs for _, name in watched):
        yield messages.BACKUPS_UNCHECKED(backups="the backups of EFS", service="backup")


def _judge(state: NodeState, wall: float) -> Iterator[Problem]:
    for entry, jobs in _list_ended(state):
        if jobs and not jobs[0].is_complete and jobs[0].created > _find_creation(state, wall):
            yield messages.EFS_BACKUP_FAILED(
                name=entry.name, job=jobs[0].job_id, why=jobs[0].failure
            )
        if (point := _to_status(state, entry, jobs, wall)).overdue:
            why = f"the newest is of {point.time}" if point.time else "no job has completed"
            yield messages.EFS_BACKUP_OVERDUE(name=entry.name, hours=entry.backup_limit, why=why)


def _list_ended(state: NodeState) -> Iterator[tuple[Efs, list[BackupJob]]]:
    """Yield the file systems that were read, with their jobs that have ended, the newest first.

    EFS's automatic backups must not hide a failure of the module's: their vault denies restores.
    """
    for entry, name in restore_points.list_file_systems(state):
        if name in state.backup_jobs:
            ended = (job for job in state.backup_jobs[name] if job.has_ended)
            jobs = (job for job in ended if entry.file_system or job.vault != AUTOMATIC_VAULT)
            yield entry, sorted(jobs, key=lambda job: -job.created)


def _to_status(
    state: NodeState, entry: Efs, jobs: Sequence[BackupJob], wall: float
) -> RestorePointStatus:
    newest = next((job for job in jobs if job.is_complete), None)
    since = max(_find_creation(state, wall), newest.created if newest else 0.0)
    return RestorePointStatus(
        store=entry.name,
        id=newest.job_id if newest else "",
        time=rfc3339(newest.created) if newest else "",
        overdue=wall - since > entry.backup_limit * 3600,
    )


def _find_creation(state: NodeState, wall: float) -> float:
    """Return when the cluster was created. Its group counts, so that a roll clears no warning."""
    times = [one.created for one in restore_points.list_instances(state)]
    if state.scaling.group is not None:
        times.append(state.scaling.group.created)
    return min(filter(None, times), default=wall)
