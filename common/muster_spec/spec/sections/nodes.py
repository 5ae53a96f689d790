"""`[[node]]`, and the rules for node names."""

import re
from dataclasses import dataclass, field
from typing import Annotated, ClassVar

from pydantic import ConfigDict

from muster_spec.spec.sections.resources import Utilization
from muster_spec.spec.sections.values import HOST_NAME, STRICT, Options, text

# Names that mean something else to pcs, to resolvers, or to every host (RFC 6761).
_TAKEN = frozenset({"all", "localhost", "localdomain"})


@dataclass(frozen=True)
class NodeSettings:
    """One `[[node]]`: attributes and utilization of the nodes that match all its selectors."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    name: Annotated[str, text(HOST_NAME, "a host name")] | None = None
    zone: Annotated[str, text(r"^[a-z0-9-]{1,64}$", "a zone, such as eu-west-1a")] | None = None
    tag: Annotated[str, text(r"^[^=]+=.*$", "KEY=VALUE", max_length=512)] | None = None
    attributes: Options = field(default_factory=dict)
    utilization: Utilization = field(default_factory=dict)
    standby: bool = False  # initial value only; afterwards it is runtime state


def is_host_name(name: str) -> bool:
    """Return True if this is a valid node name in terms of characters and length."""
    return re.fullmatch(HOST_NAME, name) is not None


def names_a_host(name: str) -> bool:
    """Return False for a name that would be interpreted as an address or other non-host.

    Resolvers treat a name that ends in a number as an IPv4 address: `10`, `127.1`, `0x7f.1`.
    """
    last = name.lower().rpartition(".")[2]
    return last not in _TAKEN and re.fullmatch(r"[0-9]+|0x[0-9a-f]*", last) is None


def may_join_as(name: str, member: str) -> bool:
    """Return True if a node of this name may be in every member's hosts file.

    It must have the members' domain or none: a node named `sts.eu-west-1.amazonaws.com` would
    receive traffic meant for AWS.

    Args:
        name: the node's host name.
        member: the name of any member.
    """
    domain = name.lower().partition(".")[2]
    return names_a_host(name) and domain in {"", member.lower().partition(".")[2]}
