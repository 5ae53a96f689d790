"""A shared disk's volumes and snapshots in EC2, with the operator's credentials.

Nothing here deletes a snapshot. Everything raises ClientError.
"""

import time
from collections.abc import Callable, Collection, Mapping
from typing import TypeVar

from muster.aws import Answer, Aws, RefusedByAwsError, tag
from muster.data.disk.state import DiskSnapshot, DiskState
from muster.data.model import FAILED, PENDING, READY, RestorePoint
from muster.errors import ClientError, FailedError, TimedOutError
from muster_api.json_fields import number, text
from muster_common import nvme, polling
from muster_common.aws import owner_tags

Result = TypeVar("Result")

POLL = 2.0  # seconds, as are the following
SAME_RUN = 60  # within which the schedule snapshots a volume once for each node
_PATIENCE = 600.0
_UNSEEN = 60.0  # until a new resource that EC2 does not list counts as gone
_SNAPSHOT_PATIENCE = 12 * 3600.0  # the first snapshot of a large volume takes hours

# Tags, without their prefix `muster:`.
DISK = "disk"  # with the cluster's tag: the volume in service
COPY_OF = "copy-of"  # any other volume of a disk
PURPOSE = "restore"  # the switch that a volume was created for, or one of these two
BESIDE, PROOF = "beside", "drill"
_LABEL = "label"

_STATES = {"completed": READY, "pending": PENDING}
_OF_SCHEDULE = {"dlm:managed", "instance-id"}  # tags that it adds to those of the volume
_GONE = {"deleting", "deleted"}
# EC2 allows one snapshot of a volume in 15 s, and its other servers learn of a change late.
_PASSING = {"SnapshotCreationPerVolumeRateExceeded", "InvalidVolume.NotFound", "IncorrectState"}


class Ebs:
    """The volumes and snapshots of one disk."""

    def __init__(self, aws: Aws, disk: DiskState) -> None:
        self._aws, self._disk = aws, disk
        self._cluster = {key: value for key, value in disk.tags.items() if key != f"muster:{DISK}"}

    # --- snapshots ---

    def list_snapshots(self) -> list[DiskSnapshot]:
        """Return the snapshots with the disk's tags, and those of the volumes that it has used."""
        disk = self._disk
        volumes = sorted({disk.volume, *(each.old for each in disk.switches)})
        described = {
            each["SnapshotId"]: each
            for filters in (_filter_tags(disk.tags), [{"Name": "volume-id", "Values": volumes}])
            for each in self._describe_snapshots(filters)
        }
        return [_to_snapshot(each) for each in described.values()]

    def start_snapshot(self, label: str) -> RestorePoint:
        """Fix the point in time of a new snapshot."""
        volume = self.describe(self._disk.volume)
        if volume is None:
            raise ClientError(
                f"EC2 has no volume {self._disk.volume}", fix="check --region and the account"
            )
        tags = _list_user_tags(volume) | dict(self._disk.tags)
        tags |= {f"muster:{_LABEL}": label} if label else {}
        started = self._persist(
            "create_snapshot",
            VolumeId=self._disk.volume,
            Description=f"muster data snapshot of {self._disk.name}",
            TagSpecifications=[{"ResourceType": "snapshot", "Tags": owner_tags.to_list(tags)}],
        )
        return _to_snapshot(started).point

    def await_snapshot(self, snapshot_id: str) -> RestorePoint:
        """Return a new snapshot once it is complete."""
        began = time.monotonic()

        def read() -> Answer | None:
            listed = self._describe_snapshots([{"Name": "snapshot-id", "Values": [snapshot_id]}])
            if not listed and time.monotonic() > began + _UNSEEN:
                raise FailedError(f"snapshot {snapshot_id} is gone", fix="take another")
            return next((each for each in listed if each["State"] != "pending"), None)

        ended = _await(read, f"snapshot {snapshot_id} is not complete", _SNAPSHOT_PATIENCE)
        if ended["State"] != "completed":
            why = ended.get("StateMessage", "")
            raise FailedError(f"snapshot {snapshot_id} has failed", why=why, fix="take another")
        return _to_snapshot(ended).point

    def _describe_snapshots(self, filters: list[Answer]) -> list[Answer]:
        call = ("ec2", "describe_snapshots", "Snapshots")
        return list(self._aws.each(*call, OwnerIds=["self"], Filters=filters))

    # --- volumes ---

    def describe(self, volume_id: str) -> Answer | None:
        """Return a volume, None if EC2 does not list it."""
        return next(iter(self._list_volumes([{"Name": "volume-id", "Values": [volume_id]}])), None)

    def list_others(self) -> list[Answer]:
        """Return the disk's volumes that are not in service, the oldest first."""
        marks = (self._disk.tags, self._cluster | {f"muster:{COPY_OF}": self._disk.name})
        listed = {
            x["VolumeId"]: x for tags in marks for x in self._list_volumes(_filter_tags(tags))
        }
        others = (each for name, each in listed.items() if name not in self._disk.configured)
        return sorted(others, key=lambda each: each["CreateTime"])

    def create(self, snapshot: DiskSnapshot, purpose: str) -> str:
        """Return the id of a new volume with a snapshot's data, and the present one's settings."""
        # boto3 adds a client token, so a retry creates no second one.
        created = self._aws.call("ec2", "create_volume", **self._build_request(snapshot, purpose))
        return str(created["VolumeId"])

    def list_missing_tags(self, snapshot: DiskSnapshot) -> dict[str, str]:
        """Return the tags without which the operator's policy does not allow a restore."""
        return dict(self._cluster.items() - snapshot.tags.items())

    def is_denied(self, snapshot: DiskSnapshot) -> bool:
        """Return True if these credentials may not restore a snapshot."""
        request = self._build_request(snapshot, BESIDE)
        try:
            self._aws.call("ec2", "create_volume", DryRun=True, **request)
        except RefusedByAwsError as refused:
            return refused.code == "UnauthorizedOperation"
        return False

    def delete(self, volume_id: str) -> None:
        """Delete a detached volume."""
        self._persist("delete_volume", VolumeId=volume_id)

    def _build_request(self, snapshot: DiskSnapshot, purpose: str) -> Answer:
        present = self.describe(self._disk.volume) or self._imitate_lost_volume(snapshot)
        settings = {"Size": max(present["Size"], snapshot.size), "VolumeType": "gp3"}
        if purpose not in {BESIDE, PROOF}:
            settings |= {key: present[key] for key in ("VolumeType", "Iops")}
            settings["MultiAttachEnabled"] = True
        settings["Encrypted"] = True
        if present.get("KmsKeyId"):
            settings["KmsKeyId"] = present["KmsKeyId"]
        tags = _list_user_tags(present) | self._cluster
        tags |= {f"muster:{COPY_OF}": self._disk.name, f"muster:{PURPOSE}": purpose}
        return {
            "AvailabilityZone": present["AvailabilityZone"],
            "SnapshotId": snapshot.point.id,
            "TagSpecifications": [{"ResourceType": "volume", "Tags": owner_tags.to_list(tags)}],
            **settings,
        }

    def await_volume(self, volume_id: str) -> None:
        """Return once a new volume can be attached."""
        began = time.monotonic()

        def read() -> Answer | None:
            volume = self.describe(volume_id)
            if volume is None and time.monotonic() < began + _UNSEEN:
                return None
            if volume is None or volume["State"] == "error":
                raise FailedError(
                    f"EC2 could not create volume {volume_id}",
                    why="it does so silently if the caller may not use the volume's KMS key",
                    fix="allow these credentials to use the key, and run the command again",
                )
            return None if volume["State"] == "creating" else volume

        _await(read, f"volume {volume_id} is not available")

    def await_detachments(self, volume_id: str, *more: str) -> Answer:
        """Return a volume once no instance is about to lose it; {} if EC2 does not list it.

        `more` are further states of an attachment to wait out.
        """

        def read() -> Answer | None:
            volume = self.describe(volume_id) or {}
            states = {each["State"] for each in volume.get("Attachments", [])}
            return None if states & {"detaching", "busy", *more} else volume

        return _await(read, f"volume {volume_id} is still being detached")

    def list_stopped(self, instance_ids: Collection[str]) -> set[str]:
        """Return those of the instances that are off, and so have mounted nothing."""
        instances = self._list_instances(instance_ids)
        return {each["InstanceId"] for each in instances if each["State"]["Name"] == "stopped"}

    def attach(self, volume_id: str, instance_ids: Collection[str]) -> None:
        """Attach a volume to those of the instances that run or are stopped, under free names."""
        for instance in self._list_instances(instance_ids):
            instance_id = instance["InstanceId"]
            own = self._list_volumes([{"Name": "attachment.instance-id", "Values": [instance_id]}])
            used = {
                volume["VolumeId"]: attachment["Device"]
                for volume in own
                for attachment in volume["Attachments"]
                if attachment["InstanceId"] == instance_id
            }
            if volume_id not in used:
                self._attach_once(volume_id, instance_id, nvme.list_free_devices(used.values()))

    def detach(self, volume: Answer, instance_ids: Collection[str]) -> None:
        """Detach a volume from instances that are known not to use it, and wait for that."""
        volume_id = volume["VolumeId"]
        for instance_id in instance_ids:
            try:
                self._aws.call("ec2", "detach_volume", VolumeId=volume_id, InstanceId=instance_id)
            except RefusedByAwsError as refused:
                if refused.code not in {"IncorrectState", "InvalidAttachment.NotFound"}:
                    raise

        def is_detached() -> bool | None:
            attached = list_instance_ids(self.describe(volume_id) or {})
            return set(attached).isdisjoint(instance_ids) or None

        _await(is_detached, f"volume {volume_id} is still attached")

    def mark(self, volume_id: str, key: str) -> None:
        """Give a volume the tag DISK or COPY_OF."""
        tags = owner_tags.to_list({f"muster:{key}": self._disk.name})
        self._persist("create_tags", Resources=[volume_id], Tags=tags)

    def unmark(self, volume_id: str) -> None:
        """Keep nodes and new clusters from using a volume. It stays a copy of the disk."""
        self.mark(volume_id, COPY_OF)
        self._aws.call(
            "ec2", "delete_tags", Resources=[volume_id], Tags=[{"Key": f"muster:{DISK}"}]
        )

    def _attach_once(self, volume_id: str, instance_id: str, devices: list[str]) -> None:
        for device in devices:
            try:
                ids = {"VolumeId": volume_id, "InstanceId": instance_id}
                self._persist("attach_volume", Device=device, **ids)
            except RefusedByAwsError as refused:
                if refused.code == "InvalidParameterValue" and "already in use" in refused.said:
                    continue
                if refused.code != "VolumeInUse":  # it is attached; the node's own view decides
                    raise
            return
        raise ClientError(
            f"{instance_id} has no free device name", fix="detach a volume that it does not need"
        )

    def _imitate_lost_volume(self, snapshot: DiskSnapshot) -> Answer:
        """Return the spec's settings and the snapshot's tags, for a deleted volume."""
        create, members = self._disk.create, self._list_instances(self._disk.instances.values())
        if not (create and members):
            raise ClientError(
                f"EC2 has no volume {self._disk.volume}",
                why="a restored volume gets its zone, type and size",
                fix="create the volume yourself, and name it in the spec (docs/backups.md)",
            )
        return {
            "AvailabilityZone": members[0]["Placement"]["AvailabilityZone"],
            "VolumeType": text(create, "kind"),
            "Size": int(number(create, "size")),
            "Iops": int(number(create, "iops")),
            "Tags": owner_tags.to_list(
                {x: y for x, y in snapshot.tags.items() if x not in _OF_SCHEDULE}
            ),
        }

    def _list_volumes(self, filters: list[Answer]) -> list[Answer]:
        volumes = self._aws.each("ec2", "describe_volumes", "Volumes", Filters=filters)
        return [each for each in volumes if each["State"] not in _GONE]

    def _list_instances(self, instance_ids: Collection[str]) -> list[Answer]:
        if not instance_ids:
            return []
        filters = [
            {"Name": "instance-id", "Values": sorted(instance_ids)},
            {"Name": "instance-state-name", "Values": ["running", "stopped"]},
        ]
        reservations = self._aws.each("ec2", "describe_instances", "Reservations", Filters=filters)
        return [instance for each in reservations for instance in each["Instances"]]

    def _persist(self, operation: str, **params: object) -> Answer:
        """Make a call, again while EC2 refuses it for a reason that passes."""
        deadline = time.monotonic() + _UNSEEN
        while True:
            try:
                return self._aws.call("ec2", operation, **params)
            except RefusedByAwsError as refused:
                if refused.code not in _PASSING or not polling.pause(POLL, deadline):
                    raise


def list_instance_ids(volume: Answer) -> list[str]:
    """Return the instances to which a volume is attached, or is being attached or detached."""
    attachments = volume.get("Attachments", [])
    return [each["InstanceId"] for each in attachments if each["State"] != "detached"]


def _await(read: Callable[[], Result | None], what: str, seconds: float = _PATIENCE) -> Result:
    for _ in polling.attempts(time.monotonic() + seconds, POLL):
        if (result := read()) is not None:
            return result
    raise TimedOutError(f"{what} after {seconds:.0f} s", fix="run the command again later")


def _to_snapshot(described: Answer) -> DiskSnapshot:
    state = _STATES.get(described["State"], FAILED)
    started = described["StartTime"].timestamp()
    point = RestorePoint(described["SnapshotId"], started, state, tag(described, _LABEL))
    tags = {each["Key"]: each["Value"] for each in described.get("Tags", [])}
    is_scheduled = any(key.startswith("aws:dlm:") for key in tags)
    volume, size = described.get("VolumeId", ""), described["VolumeSize"]
    return DiskSnapshot(point, volume, size, is_scheduled, tags)


def _list_user_tags(volume: Answer) -> dict[str, str]:
    return owner_tags.find_common((each["Key"], each["Value"]) for each in volume.get("Tags", []))


def _filter_tags(tags: Mapping[str, str]) -> list[Answer]:
    return [{"Name": f"tag:{key}", "Values": [value]} for key, value in tags.items()]
