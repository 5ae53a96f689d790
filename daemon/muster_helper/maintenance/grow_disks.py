"""Compares the volumes of `[[shared_disk]]` with their `create`, and plans their modification."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from muster_common.aws.volume_changes import VolumeChange
from muster_common.messages.stores import volume_changes as messages
from muster_common.messages.tables.founding import DISK_PROPERTY_FIXED
from muster_common.model.config_diff import Difference, PlannedCommand
from muster_helper.checks.guards import refuse
from muster_helper.system.ec2_instance import Owned
from muster_helper.system.node import Host
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.shared_disks import NewVolume, SharedDisk
from muster_spec.tables import shared_disks
from muster_spec.tables.facts import Facts

KEY = "shared_disk"
PROGRAM = "aws"  # plans show its commands; the helper makes the calls itself


@dataclass(frozen=True)
class VolumePlan:
    """What differs between the volumes and the spec."""

    commands: tuple[PlannedCommand, ...] = ()
    differences: tuple[Difference, ...] = ()


def plan(
    host: Host, spec: Spec, facts: Facts, former: Spec | None, changed: Collection[str]
) -> VolumePlan:
    """Return the plan; `former` is the spec as last applied, None if that is unknown.

    A volume that is smaller than its unchanged size grows too, but not along with a change of other
    tables: growing cannot be undone, and a role that may not do it would fail that change.

    Raises:
        HelperError: the spec has changed in a way that EC2 cannot follow.
    """
    commands: list[PlannedCommand] = []
    differences: list[Difference] = []
    before = {disk.name: disk.create for disk in former.shared_disk} if former else {}
    catches_up = not changed or KEY in changed
    for disk in spec.shared_disk:
        if disk.create is None:
            continue
        was = before.get(disk.name)
        if (volume := _find_volume(host, spec, facts, disk)) is None:
            if was != disk.create:
                refuse(messages.VOLUME_NOT_CREATED(disk=disk.name))
            continue
        if disk.create.kind not in {volume.kind, was.kind if was else ""}:
            refuse(
                DISK_PROPERTY_FIXED(
                    disk=disk.name, key="kind", old=volume.kind, new=disk.create.kind
                )
            )
        values: dict[str, int] = {}
        what = f"shared disk {disk.name}"
        for name, difference in _compare(what, volume, disk.create, was, catches_up=catches_up):
            differences.append(difference)
            if not difference.drift:
                values[name] = int(difference.wanted)
        if values:
            why = f"create of [[shared_disk]] {disk.name}"
            argv = VolumeChange(volume.id, values).argv
            commands.append(PlannedCommand(argv, why, program=PROGRAM))
    return VolumePlan(tuple(commands), tuple(differences))


def read_change(command: PlannedCommand) -> VolumeChange:
    """Return the change that a command of `plan` stands for."""
    _, _, _, volume_id, *words = command.argv
    pairs = zip(words[::2], words[1::2], strict=True)
    return VolumeChange(volume_id, {option[2:].title(): int(value) for option, value in pairs})


def _find_volume(host: Host, spec: Spec, facts: Facts, disk: SharedDisk) -> Owned | None:
    """Return the volume that the resources use, or else the only one with the disk's tags."""
    has_elastic = any(address.elastic_ip is not None for address in spec.floating_ips)
    listed = host.owned(host.region(), addresses=has_elastic, volumes=True)  # as for the facts
    if path := facts.disks.get(str(disk.name)):
        matching = [each for each in listed if shared_disks.path(each.id) == path]
    else:
        tags = shared_disks.tags(spec, disk)
        matching = [each for each in listed if tags.items() <= each.tags.items()]
    return matching[0] if len(matching) == 1 else None


def _compare(
    what: str, volume: Owned, wanted: NewVolume, was: NewVolume | None, *, catches_up: bool
) -> Iterator[tuple[str, Difference]]:
    """A value that the spec has not changed is drift, unless the volume is too small."""
    is_fixed = volume.kind == "io1"
    for name, live, wish, is_changed in (
        ("Size", volume.size, wanted.size, was is None or was.size != wanted.size),
        ("Iops", volume.iops, wanted.iops, was is None or was.iops != wanted.iops),
    ):
        if live == wish:
            continue
        if is_changed and is_fixed:
            refuse(
                messages.VOLUME_NOT_MODIFIABLE(volume=volume.id, size=volume.size, iops=volume.iops)
            )
        if is_changed and name == "Size" and wish < live:
            refuse(messages.VOLUME_SHRINKS(volume=volume.id, size=live, wanted=wish))
        is_drift = not is_changed and (is_fixed or name == "Iops" or wish < live)
        cure = f"to match the volume, set {name.lower()} = {live} in create" if is_drift else ""
        if not (is_changed or is_drift) and not catches_up:
            is_drift, cure = True, "to grow the volume, apply again after the other changes"
        yield name, Difference(f"{what} {name.lower()}", str(live), str(wish), is_drift, cure)
