"""Automatic public addresses, and the ways from an instance to AWS's APIs.

Source: EC2 user guide, "Public IPv4 addresses". A subnet that assigns such addresses counts as
public: it has an internet gateway and no NAT gateway. Every other subnet has a NAT gateway.
"""

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from ipaddress import IPv4Address, IPv4Network
from typing import Any

from .model import ElasticAddress, Instance, State

_POOL = IPv4Network("198.51.100.0/24")  # described only: no packet is translated


@dataclass
class Internet:
    """The region's public side.

    Attributes:
        public_subnets: ids of the subnets that assign addresses at launch.
        addresses: instance id -> its automatic address.
        endpoints: the VPC's interface endpoints by id, in the shape in which they are described.
        entitled: the instances that get an address whenever EC2's rules allow it.
        isolated: the instances of public subnets whose primary address has no public one.
        assigned: the number of addresses given out so far.
    """

    public_subnets: set[str] = field(default_factory=set)
    addresses: dict[str, IPv4Address] = field(default_factory=dict)
    endpoints: dict[str, dict[str, Any]] = field(default_factory=dict)
    entitled: set[str] = field(default_factory=set)
    isolated: set[str] = field(default_factory=set)
    assigned: int = 0

    def launched(self, one: Instance, *, wanted: bool | None) -> None:
        """Note a new instance; `wanted` is its AssociatePublicIpAddress."""
        if not one.others and (one.subnet_id in self.public_subnets if wanted is None else wanted):
            self.entitled.add(one.instance_id)

    def follow(self, instances: Iterable[Instance], elastic: Collection[ElasticAddress]) -> None:
        """Assign and release addresses after any change of the region."""
        mapped = {each.private for each in elastic}
        self.isolated = set()
        for one in instances:
            name, interface = one.instance_id, one.interface
            replaced = interface is not None and interface.primary in mapped
            if interface is None or one.state is State.STOPPED or replaced:
                released = self.addresses.pop(name, None)
                if released and interface is not None and mapped & {*interface.secondaries}:
                    self.entitled.discard(name)
            elif name in self.entitled and name not in self.addresses and not one.others:
                self.assigned += 1
                self.addresses[name] = _POOL[self.assigned % 254 + 1]
            if one.subnet_id in self.public_subnets and not (replaced or name in self.addresses):
                self.isolated.add(name)

    def reaches(self, instance_id: str, service: str) -> bool:
        """Return True if an instance's calls arrive at a service, such as `ec2`."""
        return instance_id not in self.isolated or any(
            each["PrivateDnsEnabled"] and each["ServiceName"].endswith(f".{service}")
            for each in self.endpoints.values()
        )
