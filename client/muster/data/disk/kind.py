"""A shared disk as a `StoreKind`."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster.aws import Answer
from muster.data import cancellation
from muster.data.disk import devices, ebs, replaced, restoring, switching
from muster.data.disk.copies import DiskCopy
from muster.data.disk.restoring import KIND, DiskRestore
from muster.data.disk.state import DiskSnapshot, DiskState, choose_snapshot
from muster.data.model import (
    BackupProof,
    Change,
    DataStore,
    Listing,
    RestorePoint,
    RestoreRequest,
    Site,
    Step,
)
from muster.data.text import describe_time, format_time
from muster.errors import ClientError, FailedError
from muster_api.json_fields import part
from muster_common.records import volume_switches

STEPS: Mapping[str, Step] = {
    "describe": switching.describe,
    "begin": switching.begin,
    "switch": switching.switch,
    "switch-stopped": switching.switch_stopped,
    "start": switching.start,
    "withdraw": switching.withdraw,
    "begin-cleanup": switching.begin_cleanup,
    "continue-cleanup": switching.continue_cleanup,
    "end-cleanup": switching.end_cleanup,
    "flush": devices.flush,
    "await-unused": devices.await_unused,
    "examine": devices.examine,
    "prove": devices.prove,
    "mount-beside": devices.mount_beside,
    "release": devices.release,
}
list_replaced, delete_replaced = replaced.list_replaced, replaced.delete_replaced


def find(cib: Element) -> Iterator[DataStore]:
    """Yield the shared disks with `data`."""
    for disk in volume_switches.read_volumes(cib):
        yield DataStore(KIND, disk, tuple(switching.list_users(cib, disk)))


def list_points(site: Site, store: DataStore) -> Listing:
    """Return the snapshots and the replaced volumes, and a note for each volume."""
    work = DiskRestore(site, store.name)
    disk, points = work.disk, replaced.list_points(work)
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
    """Return the restore of a snapshot, or of a replaced volume."""
    work = DiskRestore(site, store.name, request)
    if volume := next((x for x in replaced.list_points(work) if x.id == request.point), None):
        return _plan_return(work, volume)
    disk, listing = work.disk, site.format_command("list", store.name)
    snapshot = choose_snapshot(disk, work.ebs.list_snapshots(), request, listing)
    point = snapshot.point
    summary = [f"Snapshot {point.id} of {describe_time(point.time, site.now())} becomes a volume."]
    if not disk.has_served(snapshot):
        summary.append(f"It is of {snapshot.volume}, which this cluster did not use at that time.")
    summary += _check_tags(work, snapshot)
    if request.is_beside:
        node = _choose_node_beside(site, work, snapshot)
        summary.append(f"That is mounted on {node}, apart from the service.")
        return Change(summary, "", DiskCopy(work, snapshot, node).mount)
    if request.stays_stopped:
        _require_unnamed(disk, 'set meta = { target-role = "Stopped" } with the new volume\'s id')
    if disk.is_named:
        summary.append("The spec names its volume, so the service changes to it with your apply.")
    else:
        summary.append(f"Then {_describe_restart(work)} on it.")
    loss = f"all writes since {format_time(point.time)}. They stay on {disk.volume}"
    return Change(summary, loss, lambda: work.restore(snapshot))


def plan_undo(site: Site, store: DataStore, *, accepts_imperfect: bool = False) -> Change:
    """Return the change back to the volume that the last restore or undo has replaced."""
    work = DiskRestore(site, store.name, RestoreRequest(accepts_imperfect=accepts_imperfect))
    disk, listing = work.disk, site.format_command("list", store.name)
    _require_unnamed(disk)
    if not disk.switches or (last := disk.switches[-1]).new != disk.volume:
        raise ClientError(f"{disk.name} has no restore to undo", fix=listing)
    if work.ebs.describe(last.old) is None:
        raise ClientError(f"{last.old}, which has the replaced data, was deleted", fix=listing)
    return _plan_return(work, RestorePoint(last.old, last.at))


def plan_start(site: Site, store: DataStore) -> Change:
    """Return the start of the services that a restore has left stopped."""
    users = ", ".join(store.aliases)

    def perform() -> list[str]:
        if down := part(site.run(KIND, "start", {"disk": store.name}), "down"):
            raise FailedError(
                f"not seen to start were: {', '.join(down)}",
                fix=cancellation.format_status(site),
            )
        return [f"started: {users}"]

    return Change([f"This enables {users}."], "", perform)


def plan_cleanup(site: Site, store: DataStore) -> Change:
    """Return the release of all volumes but the one in service."""
    work = DiskRestore(site, store.name)

    def perform() -> list[str]:
        if pending := work.disk.pending:  # first, because its examination holds up a cleanup
            after = DiskState.of_document(work.run("withdraw"))
            if any(map(after.has_switched, pending)):
                what = cancellation.describe_too_late(store.name)
                raise ClientError(what, fix=cancellation.advise_following(site))
            site.say(cancellation.describe(store.name))
        if obstacles := work.tidy(ends_beside=True, waits=bool(pending)):
            raise ClientError(
                "; ".join(obstacles),
                fix=f"end the programs and shells below {devices.BESIDE}, unmount what you have"
                " mounted, or stop an instance that does not answer; then this command again",
            )
        return _describe_volumes(work)

    summary = f"{store.name} stays on {work.disk.volume}. Its other volumes are detached, and kept."
    return Change([summary], "", perform)


def describe_proof(site: Site, _store: DataStore) -> str:
    """Return what `prove_backup` does. It needs the operator's credentials."""
    site.connect()
    return "create a volume from the newest snapshot, examine it on one node, and delete it"


def prove_backup(site: Site, store: DataStore) -> BackupProof:
    """Restore, examine and delete the newest complete snapshot's volume."""
    began, work = site.now(), DiskRestore(site, store.name)
    fix = work.format_command("snapshot")
    snapshot = choose_snapshot(work.disk, work.ebs.list_snapshots(), RestoreRequest(), fix)
    _check_tags(work, snapshot)
    observation = DiskCopy(work, snapshot, _choose_idle_node(work.disk)).prove()
    return BackupProof(observation, max(0.0, began - snapshot.point.time), work.leftover)


def _plan_return(work: DiskRestore, point: RestorePoint) -> Change:
    disk = work.disk
    if work.request.is_beside:
        raise ClientError(
            f"--beside needs a snapshot, and {point.id} is a volume",
            why="a write to it would change the only copy of that data",
            fix="take a snapshot of it in EC2, with the volume's tags, and restore that",
        )
    _require_unnamed(disk)
    since = describe_time(point.time, work.site.now())
    summary = [f"{_describe_restart(work)} on {point.id}, as it was at {since}."]
    loss = f"all writes since {format_time(point.time)}. The present data stays on {disk.volume}"
    return Change(summary, loss, lambda: work.return_to(point))


def _describe_restart(work: DiskRestore) -> str:
    then = "is not started" if work.request.stays_stopped else "starts"
    return f"{', '.join(work.disk.users)} stops, and {then}"


def _require_unnamed(disk: DiskState, fix: str = "write the former volume's id") -> None:
    if disk.is_named:
        raise ClientError(
            f"the spec names the volume of {disk.name}", fix=f"{fix} there, and apply the spec"
        )


def _check_tags(work: DiskRestore, snapshot: DiskSnapshot) -> list[str]:
    """Return a warning for a snapshot from the console; refuse it if EC2 would."""
    if not (missing := work.ebs.list_missing_tags(snapshot)):
        return []
    point, names = snapshot.point, ", ".join(f"{x}={y}" for x, y in missing.items())
    lack = f"lacks the tag {names}, which the operator's policy requires"
    if work.ebs.is_denied(snapshot):
        tags = " ".join(f"Key={key},Value={value}" for key, value in missing.items())
        raise ClientError(
            f"these credentials may not restore {point.id}",
            why=f"it {lack}",
            fix=f"have an administrator run `aws ec2 create-tags --resources {point.id} --tags"
            f" {tags}`; or {work.suggest_other(point)}",
        )
    return [f"It {lack}."]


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
    return _choose_idle_node(disk)


def _choose_idle_node(disk: DiskState) -> str:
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
    return is_alike and later.point.time - earlier.point.time < ebs.SAME_RUN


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
