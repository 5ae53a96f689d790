"""Simulates EC2 provisioning: Elastic IPs, volumes, and the disks that kernels then see."""

import asyncio
import random
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.message import Problem
from muster_common.model.cloud import (
    Attributes,
    Inherited,
    Instance,
    InstanceType,
    Volume,
    VolumeSnapshot,
)
from muster_spec.spec.sections.addresses import DnsName
from muster_spec.spec.sections.shared_disks import NewVolume
from musterd.interfaces.ports import SMALLEST
from surroundings import Surroundings

if TYPE_CHECKING:
    from muster_sim.world import SimRegion


@dataclass
class Estate:
    """The resources of one region, shared by all of its nodes.

    Attributes:
        chance: the random source for call durations.
        power_on: starts an instance.
        lag: seconds until a new resource is visible in reads.
        allocations: allocation id -> public address, tags, creation time.
        made: volumes by id.
        tokens: client token -> volume id, as EC2 remembers them.
        denied: calls that are denied.
        largest: the largest volume that the role may create, in GiB.
        odd: volumes whose disks have a different serial on every instance.
        old_types: instance types that are not built on Nitro.
        protected: instances with stop protection.
        records: DNS name -> the addresses that its record has had, the latest last.
        untagged: instances that no role may stop.
    """

    chance: random.Random
    power_on: Callable[[str], None] = lambda _instance: None
    lag: float = 0.0
    allocations: dict[str, tuple[str, dict[str, str], float]] = field(default_factory=dict)
    made: dict[str, Volume] = field(default_factory=dict)
    tags: dict[str, dict[str, str]] = field(default_factory=dict)
    tokens: dict[str, str] = field(default_factory=dict)
    denied: set[str] = field(default_factory=set)
    largest: int = 65_536
    odd: set[str] = field(default_factory=set)
    old_types: frozenset[str] = frozenset()
    protected: set[str] = field(default_factory=set)
    records: dict[str, list[str]] = field(default_factory=dict)
    untagged: set[str] = field(default_factory=set)

    def at(self, instance_id: str) -> "Disks":
        """Return the disks that an instance's kernel sees."""
        return Disks(self, instance_id)

    def put(self, volume: Volume) -> None:
        """Add a volume that was created outside muster."""
        self.made[volume.volume_id] = volume

    async def elastics(self, tags: Mapping[str, str]) -> tuple[tuple[str, str], ...]:
        """Return the Elastic IPs with these tags that are already visible."""
        now = await self.called("DescribeAddresses")
        return tuple(
            (public, allocation)
            for allocation, (public, carried, made) in self.allocations.items()
            if tags.items() <= carried.items() and now - made >= self.lag
        )

    async def allocate(self, tags: Mapping[str, str]) -> tuple[str, str]:
        """Allocate a new Elastic IP on every call."""
        now = await self.called("AllocateAddress")
        number = len(self.allocations) + 1
        public, allocation = f"203.0.113.{number}", f"eipalloc-{number:08x}"
        self.allocations[allocation] = (public, dict(tags), now)
        return public, allocation

    async def volumes(self, volume_ids: tuple[str, ...]) -> tuple[Volume, ...]:
        """Return the volumes that exist among these ids."""
        await self.called("DescribeVolumes")
        return tuple(self.made[each] for each in volume_ids if each in self.made)

    async def tagged_volumes(self, tags: Mapping[str, str]) -> tuple[Volume, ...]:
        """Return the volumes with these tags."""
        await self.called("DescribeVolumes")
        found = (each for each, carried in self.tags.items() if tags.items() <= carried.items())
        return tuple(self.made[each] for each in found)

    async def snapshots(self, _volume: Volume) -> tuple[VolumeSnapshot, ...]:
        """Return no snapshot."""
        await self.called("DescribeSnapshots")
        return ()

    async def scheduled_volumes(self, *_asked: tuple[str, ...]) -> tuple[()]:
        """Return no volume."""
        await self.called("DescribeSecurityGroups")
        return ()

    async def backup_jobs(self, _resource_arn: str) -> tuple[()]:
        """Return no job."""
        await self.called("ListBackupJobs")
        return ()

    async def create_volume(
        self,
        wanted: NewVolume,
        zone: str,
        tags: Mapping[str, str],
        token: str,
        like: tuple[str, ...] = (),
    ) -> Volume:
        """Create one volume per client token."""
        await self.called("CreateVolume")
        del like
        if token not in self.tokens:
            volume_id = f"vol-{len(self.made) + 1:017x}"
            self.tokens[token] = volume_id
            self.made[volume_id] = Volume(volume_id, wanted.kind, zone, "available", True)
            self.tags[volume_id] = dict(tags)
        return self.made[self.tokens[token]]

    async def attach(self, volume_id: str, instance_id: str, device: str) -> None:
        """Attach a volume."""
        assert device.startswith("/dev/sd")
        await self.called("AttachVolume")
        volume = self.made[volume_id]
        attached = {**volume.attachments, instance_id: "attached"}
        self.made[volume_id] = replace(volume, state="in-use", attachments=attached)

    async def start(self, instance_id: str) -> None:
        """Start an instance."""
        await self.called("StartInstances")
        self.power_on(instance_id)

    async def record_of(self, name: DnsName) -> str:
        """Return the address in the name's record."""
        await self.called("ListResourceRecordSets")
        return self.records.get(name.name, [""])[-1]

    async def create_record(self, name: DnsName, address: str) -> None:
        """Create a record, only once."""
        await self.called("ChangeResourceRecordSets")
        self.records.setdefault(name.name, [address])

    async def probe_change(self, _name: DnsName) -> None:
        """Raise CloudError if the role may not change records."""
        await self.called("ChangeResourceRecordSets")

    async def called(self, action: str) -> float:
        await asyncio.sleep(self.chance.uniform(0.05, 0.3))
        if action in self.denied:
            raise CloudError(
                CloudErrorKind.REFUSED, Problem("made-up", f"the role may not call ec2:{action}")
            )
        return asyncio.get_running_loop().time()


class Permissions(Surroundings):
    """A node's EC2 permissions in this region, and the limits of its instances."""

    region: "SimRegion"
    instance_id: str

    async def rehearse(
        self,
        action: str,
        about: str,
        where: str = "",
        volume: NewVolume = SMALLEST,
        role: str = "",
        *,
        inherited: Inherited | None = None,
    ) -> None:
        """Allow everything except oversized volumes, and stops of some instances."""
        estate = self.region.estate
        untagged = action == "ec2:StopInstances" and not estate.untagged.isdisjoint(about.split())
        if volume.size > estate.largest or untagged or action in estate.denied:
            raise CloudError(
                CloudErrorKind.REFUSED, Problem("made-up", f"the role may not call {action}")
            )
        await super().rehearse(action, about, where, volume, role, inherited=inherited)

    async def types(self, names: tuple[str, ...]) -> Mapping[str, InstanceType]:
        """Return the capabilities of these instance types."""
        estate = self.region.estate
        await estate.called("DescribeInstanceTypes")
        return {name: InstanceType(name not in estate.old_types) for name in names}

    async def attributes(self, instances: tuple[Instance, ...]) -> Mapping[str, Attributes]:
        """Return whether each instance has stop protection."""
        estate = self.region.estate
        await estate.called("DescribeInstanceAttribute")
        return {
            one.instance_id: Attributes(stop_disabled=one.instance_id in estate.protected)
            for one in instances
        }


@dataclass(frozen=True)
class Disks:
    """The disks that one kernel sees."""

    estate: Estate
    instance_id: str

    def serials(self) -> Mapping[str, str]:
        """Return the serials of the attached volumes."""
        return {
            f"other{volume_id}" if volume_id in self.estate.odd else volume_id.replace("-", ""): "n"
            for volume_id, volume in self.estate.made.items()
            if self.instance_id in volume.attachments
        }
