"""Replicas and their states.

Two questions are kept apart: whether a node holds a current copy of the data (`Replica.copy`), and
whether Pacemaker may promote it now (`Replica.can_take_over`). A ban changes only the second.
"""

from collections.abc import Mapping, Set
from dataclasses import dataclass, field
from enum import StrEnum

TOPIC = "#"  # after the resource's id, before the topic of a further report


class Copy(StrEnum):
    """What is known about the data on a node. A later value is worse."""

    CURRENT = "current"
    UNKNOWN = "unknown"
    NONE = "none"  # by design, as on a diskless DRBD client
    BEHIND = "behind"
    COPYING = "copying"
    WAITING = "waiting"  # its agent cannot proceed


class ReplicaState(StrEnum):
    """One word for an instance of a promotable resource."""

    PROMOTED = "promoted"
    READY = "ready"  # could take over
    COPYING = "copying"
    BEHIND = "behind"
    WAITING = "waiting"
    BANNED = "banned"  # by a constraint, standby or maintenance; its copy may be current
    EXCLUDED = "excluded"  # never promoted, on purpose
    STOPPED = "stopped"
    OFFLINE = "offline"
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class Report:
    """What an agent says about its instance: `STATE` or `STATE;CODE;DETAIL`.

    Attributes:
        resource: the primitive.
        code: a key of `messages.replicas.REPORTS`, or "".
        topic: "" for the report on its data, which replaces the general findings.
    """

    resource: str
    copy: Copy
    code: str = ""
    detail: str = ""
    topic: str = ""

    @classmethod
    def parse(cls, resource: str, text: str, topic: str = "") -> "Report":
        """Read the attribute's value; a state that this release does not know is `unknown`."""
        state, code, detail = (*text.split(";", 2), "", "")[:3]
        known = state in {Copy.CURRENT, Copy.COPYING, Copy.BEHIND, Copy.WAITING}
        return cls(resource, Copy(state) if known else Copy.UNKNOWN, code, detail, topic)


@dataclass(frozen=True)
class Replica:
    """One instance of a promotable resource, or a node that lacks its instance.

    Attributes:
        copy: `unknown` for an instance that does not run, whatever score it has left behind.
        can_take_over: True if it is promoted, or could be now; None if nothing tells.
        score: the promotion score of a running instance, if it has one.
        bans: the ids of the constraints against it, and "standby" or "maintenance" for its node.
    """

    node: str
    state: ReplicaState
    copy: Copy = Copy.UNKNOWN
    can_take_over: bool | None = False
    score: int | None = None
    bans: tuple[str, ...] = ()
    reports: tuple[Report, ...] = ()

    @property
    def is_current(self) -> bool:
        """Return True if it is known to hold a current copy."""
        return self.copy is Copy.CURRENT


@dataclass(frozen=True)
class ReplicaSet:
    """A promotable resource with its replicas, sorted by node.

    Attributes:
        resource: the id of the primitive, or of a cloned group.
        clone: the id of its clone or bundle.
        primitives: the ids of the primitives in it.
        agent: of the first primitive.
        is_held: it is disabled or unmanaged as a whole.
    """

    resource: str
    clone: str
    primitives: tuple[str, ...]
    replicas: tuple[Replica, ...]
    is_held: bool = False
    agent: str = ""

    def nodes(self, *states: ReplicaState) -> tuple[str, ...]:
        """Return the nodes whose replicas are in one of these states."""
        return tuple(one.node for one in self.replicas if one.state in states)

    @property
    def current(self) -> tuple[str, ...]:
        """Return the nodes that are known to hold a current copy, promoted or not."""
        return tuple(one.node for one in self.replicas if one.is_current)

    @property
    def can_fail_over(self) -> bool | None:
        """Return whether the service survives the loss of a promoted instance; None if unknown."""
        if len(self.nodes(ReplicaState.PROMOTED)) > 1 or self.nodes(ReplicaState.READY):
            return True
        return None if any(one.can_take_over is None for one in self.replicas) else False

    @property
    def expects_failover(self) -> bool:
        """Return False if the configuration allows only one instance to be promoted, ever."""
        return sum(one.state is not ReplicaState.EXCLUDED for one in self.replicas) > 1


@dataclass(frozen=True)
class Configuration:
    """What crm_mon does not show. Every part is optional, and makes the count more exact.

    Attributes:
        deliberate: the ids of the constraints that exclude nodes on purpose.
        options: primitive -> its instance attributes.
        properties: the cluster properties, where HANA's hook reports a broken replication first.
        promotable: ids of promotable primitives. crm_mon does not mark those in a bundle.
    """

    deliberate: Set[str] = frozenset()
    options: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    properties: Mapping[str, str] = field(default_factory=dict)
    promotable: Set[str] = frozenset()
