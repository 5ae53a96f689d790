"""All resources of the region, with lookups and instance creation."""

import copy
import hashlib
import secrets
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from fnmatch import fnmatchcase
from ipaddress import IPv4Address
from itertools import islice
from typing import Any

from .deviations import Deviations
from .errors import AwsError, invalid_value, reused_token
from .instance_types import CPUS
from .internet import Internet
from .model import (
    ACCOUNT,
    DEFAULT_TYPE,
    IMAGES,
    Attachment,
    ElasticAddress,
    FileSystem,
    Image,
    ImportTask,
    Instance,
    Interface,
    LaunchTemplate,
    Layout,
    MetadataOptions,
    PlacementGroup,
    PrefixList,
    Route,
    RouteTable,
    Rule,
    SecurityGroup,
    Snapshot,
    SpotRequest,
    State,
    Subnet,
    Volume,
)
from .recycle_bin import RecycleBin

Clock = Callable[[], datetime]

HISTORY_SECONDS = 900.0
HISTORY_STATES = 500


def utc_now() -> datetime:
    """Return the current time; this is the default clock, which tests may replace."""
    return datetime.now(UTC)


def new_id(prefix: str) -> str:
    """Return an id in EC2's long format: prefix, dash, 17 hexadecimal digits."""
    return f"{prefix}-{secrets.token_hex(9)[:17]}"


@dataclass(frozen=True)
class Launch:
    """One RunInstances call, checked for syntax but not yet against the estate."""

    image_id: str
    minimum: int = 1
    maximum: int = 1
    instance_type: str = DEFAULT_TYPE
    subnet_id: str | None = None
    address: IPv4Address | None = None
    tags: tuple[tuple[str, str], ...] = ()
    interface_tags: tuple[tuple[str, str], ...] = ()
    user_data: bytes | None = None
    profile: str | None = None
    key_name: str | None = None
    metadata: MetadataOptions = field(default_factory=MetadataOptions)
    client_token: str | None = None
    shutdown_terminates: bool = False
    placement_group: str | None = None
    group_ids: tuple[str, ...] = ()
    stop_disabled: bool = False
    spot: tuple[bool, str] | None = None
    hibernates: bool = False
    termination_disabled: bool = False
    tenancy: str = "default"
    cpu_credits: str | None = None
    settings: Mapping[str, Any] = field(default_factory=dict)
    devices: tuple[Mapping[str, Any], ...] = ()  # BlockDeviceMappings
    volume_tags: tuple[tuple[str, str], ...] = ()
    others: tuple[Mapping[str, Any], ...] = ()  # NetworkInterfaces beside the primary one
    public_address: bool | None = None  # None: as the subnet says


class Estate:
    """The region's state. Every change is followed by `changed()`, which keeps a history.

    Args:
        region: such as `eu-west-1`.
        layout: addresses and CIDR blocks.
        clock: the wall clock.
        import_seconds: how long the import of a disk takes.
        volume_seconds: how long a new volume is `creating`.
    """

    def __init__(
        self,
        region: str,
        layout: Layout,
        clock: Clock = utc_now,
        import_seconds: float = 5.0,
        volume_seconds: float = 1.0,
    ) -> None:
        self.volume_seconds = volume_seconds
        self.snapshot_seconds = 3 * volume_seconds  # `pending`; on AWS, minutes to hours
        self.snapshot_interval = 15 * volume_seconds  # between two snapshots of one volume
        self.detach_seconds = 0.0  # `detaching`
        self.modifying_seconds = 2 * volume_seconds
        self.optimizing_seconds = 10 * volume_seconds  # on AWS, minutes to hours
        self.snapshots_fail = self.modifications_fail = False
        self.import_seconds = import_seconds
        self.region = region
        self.layout = layout
        self.clock = clock
        self.vpc_id = _fixed_id("vpc", region)
        self.group_id = _fixed_id("sg", region)
        everything = [Rule(new_id("sgr"), egress) for egress in (False, True)]
        default = SecurityGroup(self.group_id, "default", "default VPC security group", everything)
        self.groups = {self.group_id: default}
        self.images = {image.image_id: image for image in IMAGES}
        self.instances: dict[str, Instance] = {}
        self.unattached: dict[str, Interface] = {}
        self.exhausted_zones: set[str] = set()  # no instance can be launched or started there
        self.vcpu_quota = 1024  # AWS's default is 5
        self.lost_zones: dict[str, datetime] = {}  # and since when; `zones` has the rest
        self.deviations = Deviations()
        self.elastic: dict[str, ElasticAddress] = {}
        self.internet = Internet()
        self.volumes: dict[str, Volume] = {}
        self.recycle_bin = RecycleBin(region, clock)
        self.file_systems: dict[str, FileSystem] = {}
        # Whether another account owns the VPC and shares its subnets.
        self.vpc_shared = False
        self.most_elastic = 5  # a new account's quota (VPC user guide, "Amazon VPC quotas")
        self.snapshots: dict[str, Snapshot] = {}
        self.imports: dict[str, ImportTask] = {}
        self.placement_groups: dict[str, PlacementGroup] = {}
        self.launches: dict[str, tuple[Launch, list[str]]] = {}
        self.launch_templates: dict[str, LaunchTemplate] = {}
        # Client token -> parameters and id of the volume; the entry outlives the volume.
        self.volume_tokens: dict[str, tuple[Mapping[str, Any], str]] = {}
        self.import_tokens: dict[str, tuple[Mapping[str, Any], str]] = {}  # and id of the task
        self.prefix_lists: dict[str, PrefixList] = {}
        # ARN of the customer managed key that encrypts every volume; None: AWS's own key does.
        self.volume_key: str | None = None
        self.key_admits_scaling = True  # otherwise no group can launch an instance
        # Key -> the services to which its policy limits it with kms:ViaService. Others admit all.
        self.key_services: dict[str, set[str]] = {}
        self.required_tags: frozenset[str] = frozenset()  # keys, for every caller
        self.vpc_owner = ACCOUNT  # a participant of a shared VPC cannot change routes
        self.subnets = {
            subnet.subnet_id: subnet
            for subnet in (
                Subnet(_fixed_id("subnet", region + letter), region + letter, block)
                for letter, block in layout.subnets
            )
        }
        local = Route(layout.vpc, gateway_id="local", origin="CreateRouteTable")
        self.route_table = RouteTable(_fixed_id("rtb", region), [local])
        self._past: deque[tuple[datetime, Estate]] = deque(maxlen=HISTORY_STATES)
        self.changed()

    def key_admits(self, key: str | None, service: str) -> bool:
        """Return True if a key's policy allows its use through a service. AWS's own keys do."""
        return service in self.key_services.get(key or "", {service})

    def changed(self) -> None:
        """Update the public addresses, and save a snapshot for stale responses."""
        self.internet.follow(self.instances.values(), self.elastic.values())
        now = self.clock()
        past = copy.copy(self)
        past.instances = copy.deepcopy(self.instances)
        past.elastic = copy.deepcopy(self.elastic)
        past.internet = copy.deepcopy(self.internet)
        past.snapshots = copy.deepcopy(self.snapshots)
        past.volumes = copy.deepcopy(self.volumes)
        past.route_table = copy.deepcopy(self.route_table)
        past._past = deque()
        self._past.append((now, past))
        while (now - self._past[0][0]).total_seconds() > HISTORY_SECONDS and len(self._past) > 1:
            self._past.popleft()

    def as_of(self, seconds: float) -> "Estate":
        """Return the estate as it was `seconds` ago, or else its oldest snapshot."""
        now = self.clock()
        for when, past in reversed(self._past):
            if (now - when).total_seconds() >= seconds:
                return past
        return self._past[0][1]

    def without(self, hidden: Iterable[str]) -> "Estate":
        """Return the estate without these instances.

        Args:
            hidden: ids or shell patterns of ids; `*` hides all.
        """
        patterns = tuple(hidden)
        partial = copy.copy(self)
        partial.instances = {
            instance_id: instance
            for instance_id, instance in self.instances.items()
            if not any(fnmatchcase(instance_id, pattern) for pattern in patterns)
        }
        return partial

    def volume(self, volume_id: str) -> Volume:
        """Return the volume with that id, or raise AwsError."""
        if volume_id not in self.volumes:
            raise AwsError("InvalidVolume.NotFound", f"The volume '{volume_id}' does not exist.")
        return self.volumes[volume_id]

    def is_creating(self, volume: Volume) -> bool:
        """Return True if the volume is too new to be used."""
        return (self.clock() - volume.created).total_seconds() < self.volume_seconds

    def snapshot(self, snapshot_id: str) -> Snapshot:
        """Return the snapshot with that id, or raise AwsError."""
        if snapshot_id not in self.snapshots:
            why = f"The snapshot '{snapshot_id}' does not exist."
            raise AwsError("InvalidSnapshot.NotFound", why)
        return self.snapshots[snapshot_id]

    def snapshot_state(self, snapshot: Snapshot) -> str:
        """Return `pending`, `completed` or `error`."""
        if 0 <= (self.clock() - snapshot.started).total_seconds() < snapshot.pending_seconds:
            return "pending"
        return "error" if snapshot.failed else "completed"

    def instance(self, instance_id: str) -> Instance:
        """Return the instance with that id.

        Raises:
            AwsError: the id is malformed or unknown.
        """
        if not instance_id.startswith("i-"):
            raise AwsError("InvalidInstanceID.Malformed", f'Invalid id: "{instance_id}"')
        found = self.instances.get(instance_id)
        if found is None:
            raise AwsError(
                "InvalidInstanceID.NotFound", f"The instance ID '{instance_id}' does not exist"
            )
        return found

    def interfaces(self) -> Iterator[tuple[Instance, Interface]]:
        """Return every interface with its instance."""
        for instance in self.instances.values():
            if instance.interface is not None:
                yield instance, instance.interface
                yield from ((instance, other) for other in instance.others)

    def only_interface(self, instance_id: str) -> Interface:
        """Return the interface for a call that names only its instance.

        Raises:
            AwsError: the instance has none left, or has several: EC2 does not default to the
                primary
                one (resource-agents pull request 1320 shows its response).
        """
        one = self.instance(instance_id)
        if one.interface is None or not one.alive:
            raise AwsError(
                "InvalidInstanceID",
                f"The instance '{instance_id}' is {one.state}: it has no interface",
            )
        if one.others:
            raise AwsError(
                "InvalidInstanceID",
                f"There are multiple interfaces attached to instance '{instance_id}'. Please"
                " specify an interface ID for the operation instead.",
            )
        return one.interface

    def attach_interface(self, instance_id: str) -> Interface:
        """Add an interface to an instance, in its subnet."""
        one = self.instance(instance_id)
        other = self._new_interface(self.free_address(self.subnet(one.subnet_id)), one.subnet_id)
        one.others.append(other)
        self.changed()
        return other

    def create_interface(
        self, subnet_id: str, group_ids: Iterable[str], address: IPv4Address | None = None
    ) -> Interface:
        """Create an interface without an instance. Raises AwsError."""
        subnet, groups = self.subnet(subnet_id), [self.group(each).group_id for each in group_ids]
        if address is not None:
            self.check_free(address, subnet)
        made = self._new_interface(address or self.free_address(subnet), subnet_id, groups)
        self.unattached[made.interface_id] = made
        return made

    def _new_interface(
        self, address: IPv4Address, subnet_id: str, group_ids: Iterable[str] = ()
    ) -> Interface:
        return Interface(
            group_ids=tuple(group_ids) or (self.group_id,),
            interface_id=new_id("eni"),
            subnet_id=subnet_id,
            mac="02:" + ":".join(secrets.token_hex(1) for _ in range(5)),
            primary=address,
            # EC2 gives launch and attach times in whole seconds: instances of one call tie.
            attach_time=self.clock().replace(microsecond=0),
            attachment_id=new_id("eni-attach"),
        )

    def interface(self, interface_id: str) -> tuple[Instance, Interface]:
        """Return the interface with that id, and its instance.

        Raises:
            AwsError: no such interface.
        """
        for instance, interface in self.interfaces():
            if interface.interface_id == interface_id:
                return instance, interface
        raise AwsError(
            "InvalidNetworkInterfaceID.NotFound",
            f"The networkInterface ID '{interface_id}' does not exist",
        )

    def holder(self, address: IPv4Address) -> tuple[Instance, Interface] | None:
        """Return the interface that has the private address, as primary or secondary."""
        for instance, interface in self.interfaces():
            if address in interface.addresses:
                return instance, interface
        return None

    def subnet(self, subnet_id: str) -> Subnet:
        """Return the subnet with that id.

        Raises:
            AwsError: no such subnet.
        """
        found = self.subnets.get(subnet_id)
        if found is None:
            raise AwsError(
                "InvalidSubnetID.NotFound", f"The subnet ID '{subnet_id}' does not exist"
            )
        return found

    def group(self, group_id: str) -> SecurityGroup:
        """Return the security group with that id.

        Raises:
            AwsError: no such group.
        """
        if group_id not in self.groups:
            raise AwsError(
                "InvalidGroup.NotFound", f"The security group '{group_id}' does not exist"
            )
        return self.groups[group_id]

    def domain(self) -> str:
        """The domain of private names; `ec2.internal` only in us-east-1, as on AWS."""
        if self.region == "us-east-1":
            return "ec2.internal"
        return f"{self.region}.compute.internal"

    def free_address(self, subnet: Subnet) -> IPv4Address:
        """Return the subnet's lowest free address that can be assigned automatically.

        Raises:
            AwsError: the subnet is full.
        """
        taken = {a for _, interface in self.interfaces() for a in interface.addresses}
        taken |= {interface.primary for interface in self.unattached.values()}
        last = subnet.block.num_addresses - 1
        for address in islice(subnet.block, self.layout.first_host, last):
            if address not in taken:
                return address
        raise AwsError(
            "InsufficientFreeAddressesInSubnet",
            f"There are not enough free addresses in subnet '{subnet.subnet_id}'",
        )

    def launch(self, launch: Launch) -> tuple[list[Instance], bool]:
        """Create instances in `pending`; a repeated client token returns the original ones.

        Returns:
            The instances, and whether they are new.

        Raises:
            AwsError: the image, subnet or address is invalid, or the token was used for another
                request.
        """
        if launch.client_token and launch.client_token in self.launches:
            first, instance_ids = self.launches[launch.client_token]
            if first != launch:
                raise reused_token()
            known = [self.instances.get(i) for i in instance_ids]
            if any(one is None or one.state is State.TERMINATED for one in known):
                # Since January 2025 (boto/boto3 issue 4406); tokens outlive instances by a day.
                raise AwsError(
                    "IdempotentInstanceTerminated",
                    "The client token you have provided is associated with a terminated instance."
                    " Please use a different client token.",
                )
            return [self.instances[i] for i in instance_ids], False
        image = self.image(launch.image_id)
        self._check_groups(launch)
        subnet = self.subnet(launch.subnet_id or next(iter(self.subnets)))
        self.check_capacity(subnet.zone, launch.maximum)
        if launch.address is not None:
            self.check_free(launch.address, subnet)
            if launch.maximum > 1:
                raise AwsError(
                    "InvalidParameterCombination", "A fixed address allows one instance only"
                )
        reservation = new_id("r")
        made = [
            self._make(launch, image, subnet, reservation, index) for index in range(launch.maximum)
        ]
        if launch.client_token:
            self.launches[launch.client_token] = (launch, [i.instance_id for i in made])
        self.changed()
        return made, True

    def image(self, image_id: str) -> Image:
        """Return the image with that id. Raises AwsError."""
        if image_id not in self.images:
            raise AwsError("InvalidAMIID.NotFound", f"The image id '[{image_id}]' does not exist")
        return self.images[image_id]

    def check_capacity(self, zone: str, count: int = 1) -> None:
        """Reject a launch or start beyond the quota or the zone's capacity. Raises AwsError."""
        count += sum(one.state in {State.PENDING, State.RUNNING} for one in self.instances.values())
        if count * CPUS["CoreCount"] * CPUS["ThreadsPerCore"] > self.vcpu_quota:
            raise AwsError(
                "VcpuLimitExceeded",
                "You have requested more vCPU capacity than your current vCPU limit of"
                f" {self.vcpu_quota} allows.",
            )
        if zone in self.exhausted_zones or zone in self.lost_zones:
            raise AwsError(
                "InsufficientInstanceCapacity", f"There is no sufficient capacity in {zone}.", 500
            )

    def _check_groups(self, launch: Launch) -> None:
        for wanted in launch.group_ids:
            self.group(wanted)
        if launch.placement_group not in (None, *self.placement_groups):
            raise AwsError(
                "InvalidPlacementGroup.Unknown",
                f"The Placement Group '{launch.placement_group}' is unknown.",
            )

    def check_free(self, address: IPv4Address, subnet: Subnet) -> None:
        """Reject an address that is outside the subnet, reserved, or in use.

        Raises:
            AwsError: with EC2's code for the case.
        """
        self.check_inside(address, subnet)
        if self.holder(address) or any(address == one.primary for one in self.unattached.values()):
            raise AwsError("InvalidIPAddress.InUse", f"Address {address} is in use.")

    def check_inside(self, address: IPv4Address, subnet: Subnet) -> None:
        """Reject an address outside the usable range: AWS reserves the first four and the last.

        Raises:
            AwsError: with EC2's code for the case.
        """
        if address not in subnet.block:
            raise AwsError(
                "InvalidParameterValue",
                f"Address {address} does not fall within the subnet's"
                f" address range ({subnet.block})",
            )
        if int(address) - int(subnet.block[0]) < 4 or address == subnet.block[-1]:
            raise invalid_value(address, "privateIpAddress")

    def _make(
        self, launch: Launch, image: Image, subnet: Subnet, reservation: str, index: int
    ) -> Instance:
        address = launch.address or self.free_address(subnet)
        hostname = "ip-" + str(address).replace(".", "-")
        interface = self._new_interface(address, subnet.subnet_id, launch.group_ids)
        interface.tags = dict(launch.interface_tags)
        instance = Instance(
            instance_id=new_id("i"),
            reservation_id=reservation,
            launch_index=index,
            image=image,
            instance_type=launch.instance_type,
            launch_time=interface.attach_time,
            subnet_id=subnet.subnet_id,
            zone=subnet.zone,
            interface=interface,
            hostname=hostname,
            private_dns=f"{hostname}.{self.domain()}",
            tags=dict(launch.tags),
            metadata=copy.copy(launch.metadata),
            user_data=launch.user_data,
            profile=launch.profile,
            key_name=launch.key_name,
            client_token=launch.client_token,
            shutdown_terminates=launch.shutdown_terminates,
            placement_group=launch.placement_group,
            stop_disabled=launch.stop_disabled,
            spot=SpotRequest(new_id("sir"), *launch.spot) if launch.spot else None,
            hibernates=launch.hibernates,
            termination_disabled=launch.termination_disabled,
            tenancy=launch.tenancy,
            cpu_credits=launch.cpu_credits,
            settings=dict(launch.settings),
        )
        self.instances[instance.instance_id] = instance
        for wanted in launch.others:
            there = self.subnet(wanted.get("SubnetId", subnet.subnet_id))
            groups = wanted.get("Groups", ())
            other = self._new_interface(self.free_address(there), there.subnet_id, groups)
            other.tags = dict(launch.interface_tags)
            instance.others.append(other)
        self.internet.launched(instance, wanted=launch.public_address)
        for device in launch.devices:
            self._make_volume(instance, device, dict(launch.volume_tags))
        return instance

    def _make_volume(self, one: Instance, device: Mapping[str, Any], tags: dict[str, str]) -> None:
        ebs, now = device["Ebs"], self.clock()
        deleted = ebs.get("DeleteOnTermination", True)
        name = device["DeviceName"]
        attachment = Attachment(name, now, name in {"/dev/xvda", "/dev/sda1"}, deleted)
        volume = Volume(
            volume_id=new_id("vol"),
            zone=one.zone,
            size=ebs.get("VolumeSize", 8),
            kind=ebs.get("VolumeType", "gp2"),
            iops=ebs.get("Iops", 3000),
            multi_attach=False,
            created=now,
            attachments={one.instance_id: attachment},
            tags=tags,
            encrypted=ebs.get("Encrypted", False) or self.volume_key is not None,
            key=ebs.get("KmsKeyId"),
            throughput=ebs.get("Throughput"),
            snapshot_id=ebs.get("SnapshotId", ""),
        )
        self.volumes[volume.volume_id] = volume


def _fixed_id(prefix: str, seed: str) -> str:
    """An id that stays the same over restarts of the lab, so that specs may name it."""
    return f"{prefix}-{hashlib.sha256(f'{prefix} {seed}'.encode()).hexdigest()[:17]}"
