"""`[[constraint]]`: location, colocation, order and ticket constraints."""

from dataclasses import dataclass
from typing import Annotated, ClassVar, Literal

from pydantic import ConfigDict, Field

from muster_spec.spec.sections.values import CIB_ID, HOST_NAME, PATTERN, STRICT, CibId, Role, text

# A resource, or several: `regexp%PATTERN`.
_RESOURCES = rf"{CIB_ID}|^{PATTERN}[^\x00-\x1f]+$"

Action = Literal["start", "stop", "promote", "demote"]

Score = Annotated[int, Field(ge=-1_000_000, le=1_000_000)] | Literal["INFINITY", "-INFINITY"]


@dataclass(frozen=True)
class ResourceSet:
    """One `[[constraint.set]]`: resources that a constraint treats as a set."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    resources: Annotated[tuple[CibId, ...], Field(min_length=1)]
    sequential: bool = True
    require_all: Annotated[bool, Field(alias="require-all")] = True
    action: Action | None = None
    role: Role | None = None


@dataclass(frozen=True)
class Location:
    """A `[[constraint]]` for where a resource runs: on a node, or where a rule holds."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    type: Literal["location"]
    resource: Annotated[
        str, text(_RESOURCES, "the id of a resource, or regexp%PATTERN", max_length=1000)
    ]
    node: Annotated[str, text(HOST_NAME, "a host name")] | None = None
    rule: Annotated[str, Field(max_length=1000)] | None = None
    score: Score = "INFINITY"
    role: Literal["Promoted", "Unpromoted"] | None = None
    discovery: Annotated[
        Literal["always", "never", "exclusive"], Field(alias="resource-discovery")
    ] = "always"
    id: CibId | None = None


@dataclass(frozen=True)
class Colocation:
    """A `[[constraint]]` for resources that run on one node, or with a negative score never do."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    type: Literal["colocation"]
    resource: CibId | None = None
    role: Role = "Started"
    with_: Annotated[CibId | None, Field(alias="with")] = None
    with_role: Annotated[Role, Field(alias="with-role")] = "Started"
    score: Score = "INFINITY"
    sets: Annotated[tuple[ResourceSet, ...], Field(alias="set")] = ()
    id: CibId | None = None


@dataclass(frozen=True)
class Order:
    """A `[[constraint]]` for the order of resource actions."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    type: Literal["order"]
    first: CibId | None = None
    first_action: Annotated[Action, Field(alias="first-action")] = "start"
    then: CibId | None = None
    then_action: Annotated[Action, Field(alias="then-action")] = "start"
    kind: Literal["Mandatory", "Optional", "Serialize"] = "Mandatory"
    symmetrical: bool = True
    require_all: Annotated[bool, Field(alias="require-all")] = True
    sets: Annotated[tuple[ResourceSet, ...], Field(alias="set")] = ()
    id: CibId | None = None


@dataclass(frozen=True)
class Ticket:
    """A `[[constraint]]` for resources that need a ticket of a multi-site cluster."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    type: Literal["ticket"]
    ticket: CibId
    resource: CibId | None = None
    role: Role = "Started"
    loss: Annotated[
        Literal["fence", "stop", "freeze", "demote"] | None, Field(alias="loss-policy")
    ] = None
    sets: Annotated[tuple[ResourceSet, ...], Field(alias="set")] = ()
    id: CibId | None = None


Constraint = Location | Colocation | Order | Ticket
