"""A shared disk as a `StoreKind`."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster.aws import Answer
from muster.data.disk import devices, ebs, restoring, switching
from muster.data.disk.restoring import KIND, DiskRestore
from muster.data.disk.state import DiskSnapshot, DiskState, choose_snapshot
from muster.data.model import Change, DataStore, Listing, RestorePoint, RestoreRequest, Site, Step
from muster.data.text import describe_time, format_time
from muster.errors import ClientError
from muster_common.pacemaker import volume_switches

STEPS: Mapping[str, Step] = {
    "describe": switching.describe,
    "begin": switching.begin,
    "switch": switching.switch,
    "withdraw": switching.withdraw,
    "begin-cleanup": switching.begin_cleanup,
    "continue-cleanup": switching.continue_cleanup,
    "end-cleanup": switching.end_cleanup,
    "flush": devices.flush,
    "await-unused": devices.await_unused,
    "examine": devices.examine,
    "mount-beside": devices.mount_beside,
    "release": devices.release,
}
_SAME_RUN = 60  # seconds within which the schedule snapshots a volume once for each node


def find(cib: Element) -> Iterator[DataStore]:
    """Yield the shared disks with `data`."""
    for disk in volume_switches.read_volumes(cib):
        yield DataStore(KIND, disk, tuple(switching.list_users(cib, disk)))


def list_points(site: Site, store: DataStore) -> Listing:
    """Return the snapshots, and a note for each volume."""
    work = DiskRestore(site, store.name)
    disk, points = work.disk, []
    for snapshot in _drop_duplicates(work.ebs.list_snapshots()):
        point = snapshot.point
        if not disk.has_served(snapshot):
            point = replace(point, label=f"{point.label} (of {snapshot.volume})".lstrip())
        points.append(point)
    return Listing(points, _describe_volumes(work))


def take_point(site: Site, store: DataStore, label: str) -> RestorePoint:
    """Take a snapshot. It has what a power cut would leave, and what the holder had cached."""
    work = DiskRestore(site, store.name)
    if work.disk.holder:
        with suppress(ClientError):  # a holder in trouble is a reason to take one
            work.run("flush", work.disk.holder)
    started = work.ebs.start_snapshot(label)
    site.say(f"{started.id} has begun, and has no later write; it completes without this command")
    return work.ebs.await_snapshot(started.id)


def plan_restore(site: Site, store: DataStore, request: RestoreRequest) -> Change:
    """Return the restore of a snapshot."""
    work = DiskRestore(site, store.name)
    disk, listing = work.disk, site.format_command("list", store.name)
    snapshot = choose_snapshot(disk, work.ebs.list_snapshots(), request, listing)
    point = snapshot.point
    summary = [f"Snapshot {point.id} of {describe_time(point.time, site.now())} becomes a volume."]
    if not disk.has_served(snapshot):
        summary.append(f"It is of {snapshot.volume}, which this cluster did not use at that time.")
    if request.is_beside:
        node = _choose_node_beside(site, work, snapshot)
        summary.append(f"That is mounted on {node}, apart from the service.")
        return Change(summary, "", lambda: work.restore_beside(snapshot, node))
    if disk.is_named:
        summary.append("The spec names its volume, so the service changes to it with your apply.")
    else:
        summary.append(f"Then {', '.join(disk.users)} stops, and starts on it.")
    loss = f"all writes since {format_time(point.time)}. They stay on {disk.volume}"
    return Change(summary, loss, lambda: work.restore(snapshot))


def plan_undo(site: Site, store: DataStore) -> Change:
    """Return the change back to the volume that the last restore or undo has replaced."""
    work = DiskRestore(site, store.name)
    disk, listing = work.disk, site.format_command("list", store.name)
    if disk.is_named:
        raise ClientError(
            f"the spec names the volume of {disk.name}",
            fix="write the former volume's id there, and apply the spec",
        )
    if not disk.switches or (last := disk.switches[-1]).new != disk.volume:
        raise ClientError(f"{disk.name} has no restore to undo", fix=listing)
    if work.ebs.describe(last.old) is None:
        raise ClientError(f"{last.old}, which has the replaced data, was deleted", fix=listing)
    since = describe_time(last.at, site.now())
    summary = [f"{', '.join(disk.users)} stops, and starts on {last.old}, as it was at {since}."]
    loss = f"all writes since {format_time(last.at)}. They stay on {disk.volume}"
    return Change(summary, loss, lambda: work.undo(last.old))


def plan_cleanup(site: Site, store: DataStore) -> Change:
    """Return the release of all volumes but the one in service."""
    work = DiskRestore(site, store.name)

    def perform() -> list[str]:
        if obstacles := work.tidy(ends_beside=True):
            raise ClientError(
                "; ".join(obstacles),
                fix=f"end the programs and shells below {devices.BESIDE}, unmount what you have"
                " mounted, or stop an instance that does not answer; then this command again",
            )
        return _describe_volumes(work)

    summary = f"{store.name} stays on {work.disk.volume}. Its other volumes are detached, and kept."
    return Change([summary], "", perform)


def _choose_node_beside(site: Site, work: DiskRestore, snapshot: DiskSnapshot) -> str:
    """Return the node of an earlier attempt, or else one that does not run the service."""
    disk = work.disk
    for volume in filter(restoring.is_beside, work.ebs.list_others()):
        attached = ebs.list_instance_ids(volume)
        for node in (name for name, instance in disk.instances.items() if instance in attached):
            if volume.get("SnapshotId") == snapshot.point.id:
                return node
            raise ClientError(
                f"{volume.get('SnapshotId')} is already restored beside the service, on {node}",
                fix=site.format_command("cleanup", disk.name),
            )
    return min(disk.online, key=lambda node: (node == disk.holder, node != disk.node))


def _drop_duplicates(snapshots: list[DiskSnapshot]) -> Iterator[DiskSnapshot]:
    """Yield one snapshot of each run of the schedule."""
    shown: DiskSnapshot | None = None
    for each in sorted(snapshots, key=lambda each: (each.volume, -each.point.time)):
        if not each.is_scheduled:
            yield each
        elif shown is None or not _is_of_same_run(shown, each):
            shown = each
            yield each


def _is_of_same_run(later: DiskSnapshot, earlier: DiskSnapshot) -> bool:
    is_alike = (later.volume, later.point.state) == (earlier.volume, earlier.point.state)
    return is_alike and later.point.time - earlier.point.time < _SAME_RUN


def _describe_volumes(work: DiskRestore) -> list[str]:
    disk = work.disk
    notes = [f"{disk.volume} is in service"]
    return notes + [_describe_other(disk, each) for each in work.ebs.list_others()]


def _describe_other(disk: DiskState, volume: Answer) -> str:
    volume_id = volume["VolumeId"]
    if left := [each for each in disk.switches if each.old == volume_id]:
        what = f"was in service until {format_time(left[-1].at)}"
        what += ", and `undo` returns to it" if left[-1] == disk.switches[-1] else ""
    else:
        what = f"is a copy of {volume.get('SnapshotId') or 'unknown origin'}"
    if attached := ebs.list_instance_ids(volume):
        return f"{volume_id} {what}; it is attached to {', '.join(attached)}"
    return f"{volume_id} {what}; it is billed until: aws ec2 delete-volume --volume-id {volume_id}"
