"""Nodes, resources and bans as crm_mon lists them. Needs only the standard library."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

INFINITY = 1_000_000  # Pacemaker's

REMOTE_AGENT = "ocf:pacemaker:remote"
"""The agent of the resource that keeps the connection to a remote node, and has its name."""


class ResourceState(StrEnum):
    """The state of one resource, as Pacemaker reports it."""

    STARTED = "Started"
    STOPPED = "Stopped"
    FAILED = "Failed"
    PENDING = "Pending"


@dataclass(frozen=True)
class ClusterResource:
    """One primitive as crm_mon lists it; `node` is "" while it runs nowhere."""

    id: str
    agent: str
    group: str
    state: ResourceState
    node: str
    role: str = ""  # Started, Promoted, Unpromoted, Stopped, or a pending action
    # The id of the resource, group or clone that is disabled, or unmanaged; "" for none.
    disabled: str = ""
    unmanaged: str = ""
    clone: str = ""  # the id of the enclosing clone
    promotable: bool = False  # one of its instances is to be promoted
    guest: str = ""  # inside a bundle: the guest node, which runs on `node`

    @property
    def is_held(self) -> bool:
        """Return True if the resource is disabled or unmanaged."""
        return bool(self.disabled or self.unmanaged)


class NodeCondition(StrEnum):
    """A cluster node as Pacemaker sees it."""

    ONLINE = "online"
    UNSETTLED = "unsettled"  # starting, stopping, or in an unknown state
    OFFLINE = "offline"
    UNCLEAN = "unclean"  # may still be running: Pacemaker must fence it first


@dataclass(frozen=True)
class ClusterNode:
    """One node as crm_mon lists it."""

    name: str
    state: NodeCondition
    standby: bool = False  # it runs no resources
    maintenance: bool = False  # Pacemaker does not manage its resources
    is_remote: bool = False  # a Pacemaker Remote node: runs resources, has no vote


@dataclass(frozen=True)
class Ban:
    """A location constraint with a negative score, on one node to which it applies now."""

    id: str  # of the constraint, or of its rule
    resource: str
    node: str
    score: int
    promoted_only: bool = False

    @property
    def is_total(self) -> bool:
        """Return True if the resource may not run on the node at all."""
        return self.score <= -INFINITY and not self.promoted_only


@dataclass(frozen=True)
class Placement:
    """Where resources run, and what decides which instances are promoted.

    Attributes:
        attributes: online node -> its attributes that concern promotion, transient and permanent.
        tickets: whether each is granted.
    """

    nodes: tuple[ClusterNode, ...] = ()
    resources: tuple[ClusterResource, ...] = ()
    bans: tuple[Ban, ...] = ()
    attributes: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    tickets: Mapping[str, bool] = field(default_factory=dict)
