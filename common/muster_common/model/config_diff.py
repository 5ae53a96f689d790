"""Differences between the spec and the running cluster, and the commands that resolve them."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, IntEnum, StrEnum, auto
from typing import NamedTuple

from muster_common.pacemaker.transition import Action
from muster_common.redaction import command_line


class Part(StrEnum):
    """The part of an element that holds a value."""

    NONE = ""
    # These define their owner. Plans print all four as `agent`.
    AGENT = "agent"  # of a primitive
    CLONED = "agent (clone)"  # the id of the resource in a clone
    ENGINE = "agent (bundle)"  # the container engine of a bundle
    WHOLE = "agent (whole)"  # the canonical text of an element that is compared as a whole
    # Of a resource or a node.
    GROUP = "group"
    MEMBERS = "members"  # of a group, in their order
    BUNDLE = "bundle"
    OPTION = "option"
    META = "meta"
    OPERATION = "op"
    UTILIZATION = "utilization"
    ATTRIBUTE = "attribute"
    # Of a bundle.
    CONTAINER = "container"
    NETWORK = "network"
    PORT_MAP = "port-map"
    STORAGE_MAP = "storage-map"
    # Of corosync.conf.
    TOTEM = "totem"
    TRANSPORT = "transport"
    COMPRESSION = "compression"
    CRYPTO = "crypto"
    QUORUM = "quorum"


DEFINING = frozenset({Part.AGENT, Part.CLONED, Part.ENGINE, Part.WHOLE})
_PREFIXES = {Part.CLONED: "clone of ", Part.ENGINE: "bundle of "}


class Owner(NamedTuple):
    """An element of the configuration; `id` is empty for properties, defaults and Corosync."""

    kind: str
    id: str = ""


@dataclass(frozen=True, slots=True)
class Operation:
    """Identifies an operation of a primitive; `interval` is None if action and role suffice."""

    action: str
    role: str = ""
    interval: str | None = None

    def __str__(self) -> str:
        """Return the operation as plans print it."""
        role = f" role={self.role}" if self.role else ""
        interval = f" interval={self.interval}" if self.interval is not None else ""
        return f"{self.action}{role}{interval}"

    def __lt__(self, other: "Operation") -> bool:
        """Sort by the printed form."""
        return str(self) < str(other)


@dataclass(frozen=True, slots=True)
class Place:
    """The location of one value in a configuration.

    Attributes:
        kind: of the owner, such as `property`, `resource` or `acl role`. Tables define the kinds.
        owner: the owner's id, or "".
        part: of the owner.
        name: of the value within that part.
        operation: which one, for `Part.OPERATION`.
    """

    kind: str
    owner: str = ""
    part: Part = Part.NONE
    name: str = ""
    operation: Operation | None = None

    def __str__(self) -> str:
        """Return the place as plans print it."""
        part = Part.AGENT if self.part in DEFINING else self.part
        words = (self.kind, self.owner, part, str(self.operation or ""), self.name)
        return " ".join(filter(None, words))

    def __lt__(self, other: "Place") -> bool:
        """Sort by owner and part, with the options of an operation together."""
        return self._order() < other._order()

    def _order(self) -> tuple[str, ...]:
        return self.kind, self.owner, self.part, str(self.operation or ""), self.name

    def text(self, value: str) -> str:
        """Return a value of this place as plans print it."""
        return f"{_PREFIXES.get(self.part, '')}{value}" if value else ""


Values = Mapping[Place, str]


@dataclass(frozen=True)
class Difference:
    """One difference between cluster and spec.

    `place` is None for an element that only the cluster has; `kind` and `id` identify it to pcs.
    """

    what: str
    live: str  # "" if unset in the cluster
    wanted: str  # "" if unset in the spec
    drift: bool  # a manual change: this part of the spec is unchanged since the last apply
    cure: str
    place: Place | None = None
    kind: str = ""
    id: str = ""


@dataclass(frozen=True)
class PlannedCommand:
    """One command of a plan; `argv` is without the program."""

    argv: tuple[str, ...]
    why: str
    restart: bool = False  # requires a restart of the whole cluster
    program: str = "pcs"
    element: str = ""  # the id of the resource, group or set whose new XML is the command's input

    @property
    def line(self) -> tuple[str, ...]:
        """Return the program and its arguments."""
        return self.program, *self.argv

    @property
    def shown(self) -> str:
        """Return the command as plans print it, without secrets."""
        given = f"  # the new definition of {self.element}" if self.element else ""
        return command_line(self.line) + given


@dataclass(frozen=True)
class Comparison:
    """The differences and the planned commands; `digest` identifies exactly these commands.

    `unfollowed` lists the changed spec keys that cause a difference.
    """

    digest: str
    commands: tuple[PlannedCommand, ...] = ()
    differences: tuple[Difference, ...] = ()
    unfollowed: tuple[str, ...] = ()
    effects: tuple[Action, ...] = ()  # what Pacemaker would do after the commands
    effects_unknown: str = ""  # why that could not be predicted


class Stage(IntEnum):
    """The order of a plan's commands: an element must exist before another one refers to it."""

    BUNDLE = auto()
    ELEMENT = auto()  # primitives, and everything that refers to no other element
    ORDER = auto()  # of a group's members
    CLONE = auto()
    META = auto()  # of groups and clones
    REFERENCE = auto()  # constraints, fencing levels, ACL roles, tags
    ACCOUNT = auto()  # ACL users and groups
    RESTART = auto()  # the whole cluster is stopped


class Scope(Enum):
    """When a command can run."""

    CIB = auto()  # on an offline CIB, or in a running cluster
    FOUNDING = auto()  # only on the CIB with which a cluster starts
    RUNNING = auto()  # only in a running cluster


@dataclass(frozen=True)
class PcsCommand:
    """One pcs command, with everything that a plan must know about it.

    Attributes:
        argv: the arguments, without `pcs -f FILE`.
        why: the reason, as plans print it.
        owner: the element that it creates or changes.
        stage: its position in a plan.
        refers: the ids of the other resources that it names.
        replaces: whether it also succeeds, and replaces the element, if that exists.
        scope: when it can run.
    """

    argv: tuple[str, ...]
    why: str
    owner: Owner
    stage: Stage = Stage.ELEMENT
    refers: tuple[str, ...] = ()
    replaces: bool = False
    scope: Scope = Scope.CIB
