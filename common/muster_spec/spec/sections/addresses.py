"""`[[address]]`: an IP address, DNS name or load balancer that follows a group's node."""

import hashlib
import re
from dataclasses import dataclass
from enum import StrEnum
from ipaddress import IPv4Address
from typing import Annotated, ClassVar, Literal

from pydantic import ConfigDict, Discriminator, Field, Tag

from muster_spec.spec.sections.values import STRICT, CibId, Role, text

_IAM_ROLE = r"^arn:aws[a-z-]*:iam::[0-9]{12}:role/[A-Za-z0-9+=,.@_/-]{1,576}$"
# Requires a dot: a single label cannot be a record of a hosted zone.
_DNS_NAME = r"^[a-z0-9_](?:[a-z0-9_-]{0,62}\.)+[a-z][a-z0-9-]{1,62}$"
_GROUP_NAME = r"[A-Za-z0-9](?:[A-Za-z0-9-]{0,30}[A-Za-z0-9])?"
_GROUP_ARN = r"arn:aws[a-z-]*:elasticloadbalancing:[a-z0-9-]+:[0-9]{12}:targetgroup"
_TARGET_GROUP = rf"^(?:{_GROUP_NAME}|{_GROUP_ARN}/{_GROUP_NAME}/[0-9a-f]{{16}})$"

ALLOCATE: Literal["allocate"] = "allocate"  # an Elastic IP that muster allocates


class AddressKind(StrEnum):
    """The mechanism by which a floating address moves between nodes."""

    SECONDARY_IP = "secondary-ip"
    OVERLAY = "overlay"


class AddressAgent(StrEnum):
    """The provider of the resource agents that move a floating address."""

    DISTRIBUTION = "distribution"
    MUSTER = "muster"


@dataclass(frozen=True)
class Address:
    """One `[[address]]`: a floating address and the group it leads.

    With `with` the group runs where that resource does, in the role `with-role`.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    private_ip: IPv4Address
    group: CibId = "networking-group"
    elastic_ip: IPv4Address | Literal["allocate"] | None = None
    kind: AddressKind = AddressKind.SECONDARY_IP
    route_tables: tuple[
        Annotated[
            str, text(r"^rtb-[0-9a-f]+$", "the id of a route table, such as rtb-0123456789abcdef0")
        ],
        ...,
    ] = ()
    # A role in the account that owns the route tables.
    route_table_role: Annotated[str, text(_IAM_ROLE, "the ARN of a role")] | None = None
    with_: Annotated[CibId | None, Field(alias="with")] = None
    with_role: Annotated[Role, Field(alias="with-role")] = "Started"
    agent: AddressAgent = AddressAgent.DISTRIBUTION  # for the digest; see `agent_sets`


DNS: Literal["dns"] = "dns"


@dataclass(frozen=True)
class DnsName:
    """One `[[address]]` with `kind = "dns"`: a name that resolves to its group's node."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    kind: Literal["dns"]
    name: Annotated[
        str, text(_DNS_NAME, "a DNS name in lower case, such as db.example.com", max_length=253)
    ]
    hosted_zone: Annotated[
        str, text(r"^[A-Z0-9]{1,32}$", "the id of a hosted zone, such as Z0123456789ABC")
    ]
    ttl: Annotated[int, Field(ge=1, le=3_600)] = 10  # seconds
    group: CibId = "networking-group"
    with_: Annotated[CibId | None, Field(alias="with")] = None
    with_role: Annotated[Role, Field(alias="with-role")] = "Started"


BALANCER: Literal["balancer"] = "balancer"
TARGET_PORT_OFFSET = 10_000
_Port = Annotated[int, Field(ge=1, le=65_535)]


@dataclass(frozen=True)
class Balancer:
    """One `[[address]]` with `kind = "balancer"`: a port behind a Network Load Balancer."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    kind: Literal["balancer"]
    port: _Port
    target_port: _Port | None = None
    target_group: (
        Annotated[str, text(_TARGET_GROUP, "the name or ARN of a target group")] | None
    ) = None
    group: CibId = "networking-group"
    with_: Annotated[CibId | None, Field(alias="with")] = None
    with_role: Annotated[Role, Field(alias="with-role")] = "Started"

    @property
    def label(self) -> str:
        """Return its name in events and messages."""
        return f"{BALANCER}:{self.port}"

    @property
    def redirected_port(self) -> int:
        """Return `target_port` or its default."""
        higher = self.port + TARGET_PORT_OFFSET
        return self.target_port or (higher if higher < 2**16 else self.port - TARGET_PORT_OFFSET)

    def target_group_name(self, cluster: str) -> str:
        """Return the name in `target_group`, or a default that AWS accepts."""
        if self.target_group is not None:
            return (
                self.target_group.split("/")[1] if "/" in self.target_group else self.target_group
            )
        if re.fullmatch(_GROUP_NAME, name := f"muster-{cluster}-{self.port}"):
            return name
        digest = hashlib.sha256(cluster.encode()).hexdigest()[:6]
        return f"muster-{re.sub('[^A-Za-z0-9]', '-', cluster)[:12]}-{digest}-{self.port}"


KINDS = (*(each.value for each in AddressKind), DNS, BALANCER)
AnyAddress = Address | DnsName | Balancer


def _kind(table: object) -> str:
    """Return what an `[[address]]` is: an IP address, a name or a balancer."""
    kind = table.get("kind") if isinstance(table, dict) else getattr(table, "kind", None)
    return str(kind) if kind in (DNS, BALANCER) else "ip"


EitherAddress = Annotated[
    Annotated[Address, Tag("ip")]
    | Annotated[DnsName, Tag(DNS)]
    | Annotated[Balancer, Tag(BALANCER)],
    Discriminator(_kind),
]


class HasAddresses:
    """A spec with `[[address]]`."""

    address: tuple[EitherAddress, ...]

    @property
    def floating_ips(self) -> tuple[Address, ...]:
        """Return the addresses that are IP addresses."""
        return tuple(each for each in self.address if isinstance(each, Address))

    @property
    def dns_names(self) -> tuple[DnsName, ...]:
        """Return the addresses that are names."""
        return tuple(each for each in self.address if isinstance(each, DnsName))

    @property
    def balancers(self) -> tuple[Balancer, ...]:
        """Return the addresses that are ports behind a load balancer."""
        return tuple(each for each in self.address if isinstance(each, Balancer))
