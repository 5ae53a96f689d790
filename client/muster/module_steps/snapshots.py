"""Saves a cluster's data before a new image can convert it.

Only AWS's APIs are needed, so a stopped or broken cluster can still be rolled. Nothing is deleted.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass

from muster.aws import Answer, Aws, tag
from muster.data import kinds
from muster.data.disk import ebs
from muster.data.disk.ebs import Ebs
from muster.data.disk.restoring import KIND, DiskRestore
from muster.data.disk.state import DiskState
from muster.data.model import Site
from muster.errors import ClientError, FailedError, TimedOutError
from muster_common import polling
from muster_common.model.cloud import AUTOMATIC_VAULT, BackupJob

_KEPT_DAYS = 35  # as the module's daily backups
_PATIENCE = 12 * 3600.0  # seconds; the first backup of a large file system takes hours
_ALIVE = ["pending", "running", "stopping", "stopped"]


@dataclass(frozen=True)
class Stores:
    """What the module knows of a cluster's data. The nodes' volumes are found in EC2.

    Attributes:
        file_systems: the ids of the module's own, which `role` backs up into `vault`.
        given_file_systems: the ids of the others.
        has_database: a node without a data volume then keeps that on its root volume.
        volumes: the ids of shared disks, which need not have the cluster's tag.
    """

    cluster: str
    file_systems: Sequence[str] = ()
    vault: str = ""
    role: str = ""
    given_file_systems: Sequence[str] = ()
    has_database: bool = False
    volumes: Sequence[str] = ()


def take(site: Site, stores: Stores, say: Callable[[str], object]) -> None:
    """Return once every store has a new, complete snapshot or backup. Raises ClientError."""
    aws = site.connect()
    label = time.strftime("before-roll-%Y%m%dT%H%M%SZ", time.gmtime(site.now()))
    volumes = {volume["VolumeId"]: (volume, tags) for volume, tags in _find_volumes(aws, stores)}
    backups = [*_plan_backups(aws, stores)]
    if any(x.get("MultiAttachEnabled") and x["Attachments"] for x, _ in volumes.values()):
        _flush(site)
    snapshots = []
    for volume_id, (volume, tags) in volumes.items():
        spec = {"name": tag(volume, ebs.DISK) or volume_id, "tags": tags}
        disk = Ebs(aws, DiskState.of_document({"volume": volume_id, "spec": spec}))
        snapshots.append((volume_id, disk, disk.start_snapshot(label).id))
    jobs = [aws.call("backup", "start_backup_job", **each)["BackupJobId"] for each in backups]
    for volume_id, disk, snapshot_id in snapshots:
        disk.await_snapshot(snapshot_id)
        say(f"{volume_id} is saved in {snapshot_id}, with the label {label}")
    for backup, job_id in zip(backups, jobs, strict=True):
        say(f"{backup['ResourceArn'].rpartition('/')[2]} is saved in {_await_job(aws, job_id)}")


def _find_volumes(aws: Aws, stores: Stores) -> Iterator[tuple[Answer, dict[str, str]]]:
    """Yield the volumes with data, each with the tags by which its snapshot is found."""

    def describe(*filters: Answer) -> Iterator[Answer]:
        return aws.each("ec2", "describe_volumes", "Volumes", Filters=[*filters])

    def mark(volume: Answer, instance_id: str = "") -> tuple[Answer, dict[str, str]]:
        tags = {
            "muster:cluster": stores.cluster,
            f"muster:{ebs.DISK}": tag(volume, ebs.DISK),
            "instance-id": "" if volume.get("MultiAttachEnabled") else instance_id,
        }
        return volume, {key: value for key, value in tags.items() if value}

    own = {"Name": "tag:muster:cluster", "Values": [stores.cluster]}
    alive = {"Name": "instance-state-name", "Values": _ALIVE}
    reservations = aws.each("ec2", "describe_instances", "Reservations", Filters=[own, alive])
    for node in [one for each in reservations for one in each["Instances"]]:
        name, root = node["InstanceId"], node["RootDeviceName"]
        roots, others = [], []
        for volume in describe({"Name": "attachment.instance-id", "Values": [name]}):
            if any(each["Device"] == root for each in volume["Attachments"]):
                roots.append(volume)
            elif tag(volume, ebs.PURPOSE) not in {ebs.BESIDE, ebs.PROOF}:
                others.append(volume)
        if stores.has_database and all(each.get("MultiAttachEnabled") for each in others):
            others += roots
        yield from (mark(each, name) for each in others)
    # A shared disk outlives the nodes, and the next ones attach it.
    yield from map(mark, describe(own, {"Name": "tag-key", "Values": [f"muster:{ebs.DISK}"]}))
    if stores.volumes:
        yield from map(mark, describe({"Name": "volume-id", "Values": [*stores.volumes]}))


def _flush(site: Site) -> None:
    """Have the holders write out their caches. Without that, a snapshot is like a power cut."""
    with suppress(ClientError):  # remote operations are off, or the cluster is broken
        for store in kinds.find_stores(site, ""):
            if store.kind == KIND and (work := DiskRestore(site, store.name)).disk.holder:
                work.run("flush", work.disk.holder)


def _plan_backups(aws: Aws, stores: Stores) -> Iterator[Answer]:
    """Yield a request of StartBackupJob for each file system."""
    for name in (*stores.file_systems, *stores.given_file_systems):
        [found] = aws.call("efs", "describe_file_systems", FileSystemId=name)["FileSystems"]
        arn, vault, role = found["FileSystemArn"], stores.vault, stores.role
        if name in stores.given_file_systems:
            vault, role = _find_owners_vault(aws, arn)
        yield {
            "ResourceArn": arn,
            "BackupVaultName": vault,
            "IamRoleArn": role,
            "Lifecycle": {"DeleteAfterDays": _KEPT_DAYS},
        }


def _find_owners_vault(aws: Aws, arn: str) -> tuple[str, str]:
    """Return the vault and the role of a file system's newest backup."""
    listed = aws.each("backup", "list_backup_jobs", "BackupJobs", ByResourceArn=arn)
    jobs = [x for x in listed if _parse(x).is_complete and x["BackupVaultName"] != AUTOMATIC_VAULT]
    if not jobs:
        raise ClientError(
            f"{arn.rpartition('/')[2]} has no recent backup in a vault of yours",
            why="the module backs up a given file system with the vault and role of its last job",
            fix=f"aws backup start-backup-job --resource-arn {arn} --backup-vault-name VAULT"
            " --iam-role-arn ROLE, and wait for that job",
        )
    newest = max(jobs, key=lambda each: each["CreationDate"])
    return newest["BackupVaultName"], newest["IamRoleArn"]


def _await_job(aws: Aws, job_id: str) -> str:
    """Return the recovery point of a job. It has files as they were when the job read them."""
    describe = f"aws backup describe-backup-job --backup-job-id {job_id}"
    for _ in polling.attempts(time.monotonic() + _PATIENCE, ebs.POLL):
        answer = aws.call("backup", "describe_backup_job", BackupJobId=job_id)
        if (job := _parse(answer)).is_complete:
            return str(answer["RecoveryPointArn"])
        if job.has_ended:
            raise FailedError(f"backup job {job_id} has failed", why=job.failure, fix=describe)
    raise TimedOutError(f"backup job {job_id} has not ended after {_PATIENCE:.0f} s", fix=describe)


def _parse(job: Answer) -> BackupJob:
    return BackupJob(
        job["BackupJobId"],
        job["CreationDate"].timestamp(),
        job["State"],
        error=job.get("StatusMessage", ""),
        category=job.get("MessageCategory", ""),
    )
