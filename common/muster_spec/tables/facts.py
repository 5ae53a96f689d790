"""Facts about the nodes and EC2 that tables need in addition to the spec."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Address, IPv4Network

from muster_spec.protocol.members import Member


@dataclass(frozen=True)
class Metadata:
    """An agent's parameters and actions (OCF resource agent API 1.1, fence agent API)."""

    parameters: frozenset[str]
    required: frozenset[str]
    actions: frozenset[str]
    # Each entry is names, separated by spaces, whose values no two resources may share.
    unique: frozenset[str] = frozenset()


@dataclass(frozen=True)
class Placement:
    """The availability zone ("" if unknown) and the tags of a node's instance."""

    zone: str
    tags: Mapping[str, str]


@dataclass(frozen=True)
class Facts:
    """Everything is optional for validation, which skips a rule whose fact is missing.

    Attributes:
        members: the voting nodes.
        remotes: the remote nodes, which the fence devices fence as well.
        region: of the instances.
        subnet: of this node.
        vpc: the VPC's CIDR blocks.
        interface: the kernel's name of the interface that gets overlay addresses.
        agents: agent name -> its metadata. Distributions backport parameters, so an agent's
            version does not indicate which ones it has.
        elastics: floating address -> its Elastic IP and that one's allocation id.
        disks: name of a shared disk -> its device path on every node.
        placements: member name -> zone and tags.
        named: the dotted keys that a source of the spec sets, even to the default.
    """

    members: tuple[Member, ...] = ()
    remotes: tuple[Member, ...] = ()
    region: str = ""
    subnet: IPv4Network | None = None
    vpc: tuple[IPv4Network, ...] = ()
    interface: str = "eth0"
    agents: Mapping[str, Metadata] = field(default_factory=dict)
    elastics: Mapping[IPv4Address, tuple[str, str]] = field(default_factory=dict)
    disks: Mapping[str, str] = field(default_factory=dict)
    placements: Mapping[str, Placement] = field(default_factory=dict)
    named: Collection[str] = ()

    def parameters(self, agent: str) -> frozenset[str] | None:
        """Return an agent's parameters, or None if its metadata has not been read."""
        return self.agents[agent].parameters if agent in self.agents else None


NO_FACTS = Facts()
