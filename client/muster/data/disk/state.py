"""What a member knows about a shared disk, and which snapshot a request means. Pure."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from muster.data.model import READY, RestorePoint, RestoreRequest
from muster.data.text import format_time
from muster.errors import ClientError
from muster_api.json_fields import Document, number, part, rows, text, texts
from muster_common.records.volume_switches import VolumeSwitch


@dataclass(frozen=True)
class DiskSnapshot:
    """A restore point, and the volume that it was taken of."""

    point: RestorePoint
    volume: str
    size: int  # GiB
    is_scheduled: bool = False
    tags: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class DiskState:
    """One shared disk, from the CIB and root's spec.

    Attributes:
        name: its name in the spec.
        volume: the one in service.
        configured: the volumes that any resource has, of other disks too.
        is_named: the spec names a volume by its id.
        create: the spec's table of that name.
        tags: by which nodes, and a new cluster, find the volume in service.
        users: the resources with data on it.
        holder: the node that has it mounted, "" for none.
        online: the members that run Pacemaker.
        instances: member -> its instance id, as far as the fence devices map them.
        node: the member that has answered.
        switches: its completed restores and undos, the oldest first.
        pending: the ids of the others; None from a release that does not tell.
    """

    name: str
    volume: str
    configured: Sequence[str]
    is_named: bool
    create: Document
    tags: Mapping[str, str]
    users: Sequence[str]
    holder: str
    online: Sequence[str]
    instances: Mapping[str, str]
    node: str
    switches: Sequence[VolumeSwitch]
    pending: Sequence[str] | None = None

    @classmethod
    def of_document(cls, document: Document) -> "DiskState":
        """Parse the result of the step `describe`."""
        spec, instances = part(document, "spec"), part(document, "instances")
        tags, names = part(spec, "tags"), ("id", "disk", "old", "source", "new")
        return cls(
            name=text(spec, "name"),
            volume=text(document, "volume"),
            configured=texts(document, "configured"),
            is_named=bool(text(spec, "volume")),
            create=part(spec, "create"),
            tags={key: text(tags, key) for key in tags},
            users=texts(document, "users"),
            holder=text(document, "holder"),
            online=texts(document, "online"),
            instances={name: text(instances, name) for name in instances},
            node=text(document, "node"),
            switches=[
                VolumeSwitch(**{key: text(row, key) for key in names}, at=number(row, "at"))
                for row in rows(document, "switches")
            ],
            pending=texts(document, "pending") if "pending" in document else None,
        )

    def has_switched(self, switch_id: str) -> bool:
        """Return True if a restore has taken effect."""
        return any(each.id == switch_id for each in self.switches)

    def find_volume_at(self, moment: float) -> str:
        """Return the volume that was in service at a time."""
        return next((each.old for each in self.switches if each.at > moment), self.volume)

    def has_served(self, snapshot: DiskSnapshot) -> bool:
        """Return True if a snapshot has what the service had at its time."""
        return snapshot.volume == self.find_volume_at(snapshot.point.time)


def choose_snapshot(
    disk: DiskState, snapshots: Sequence[DiskSnapshot], request: RestoreRequest, list_command: str
) -> DiskSnapshot:
    """Return the snapshot that a request means. Raises ClientError if there is none."""
    if request.point:
        matching = [
            each for each in snapshots if request.point in {each.point.id, each.point.label}
        ]
        missing = f"{disk.name} has no snapshot {request.point}"
    else:
        # A volume that is out of service can have new snapshots of old data.
        matching = [x for x in snapshots if disk.has_served(x) and x.point.state == READY]
        missing = f"{disk.name} has no complete snapshot"
    if request.time is not None:
        # The listing shows whole seconds.
        matching = [each for each in matching if int(each.point.time) <= request.time]
        missing += f" of {format_time(request.time)} or earlier"
    if not matching:
        raise ClientError(missing, fix=list_command)
    chosen = max(matching, key=lambda each: each.point.time)
    if chosen.point.state != READY:
        raise ClientError(
            f"snapshot {chosen.point.id} is {chosen.point.state}",
            why="only a complete snapshot can be restored",
            fix=list_command,
        )
    return chosen
