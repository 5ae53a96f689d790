"""`[[resource]]`, `[[group]]`, `[[bundle]]`, `[[tag]]` and the sets of resource defaults."""

import re
from dataclasses import dataclass, field
from typing import Annotated, ClassVar

from pydantic import ConfigDict, Field

from muster_common.health.checks import is_off
from muster_spec.spec.sections.values import STRICT, CibId, Options, Scalar, text

Utilization = dict[str, Annotated[int, Field(ge=0)]]
# No `.` or `..`, and nothing that a shell, a unit file or /proc/mounts would need quoted.
_PARTS = r"(?:/\.?[A-Za-z0-9_@+-][A-Za-z0-9_@+.-]*)"
_LABEL = r"^[A-Za-z0-9][A-Za-z0-9_.:-]{0,63}$"
_LABEL_MEANT = 'a label of letters, digits and _ . : -, such as "2027-01-31"'
_ABSOLUTE = "an absolute path of letters, digits and _ . @ + -"


def is_plain_path(path: str) -> bool:
    """Return True if `data` accepts the characters of a path."""
    return re.fullmatch(f"{_PARTS}+/?", path) is not None


@dataclass(frozen=True)
class Health:
    """`health` of a `[[resource]]`, as a table. Durations are seconds, or text such as `2min`."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    check: str
    interval: str | int | None = None
    timeout: str | int | None = None
    failures: Annotated[int, Field(ge=1, le=1_000)] | None = None
    start_timeout: str | int | None = None
    kill_after: str | int | None = None


@dataclass(frozen=True)
class Data:
    """`data` of a `[[resource]]`: a directory that follows it from node to node."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    directory: Annotated[str, text(f"^{_PARTS}+/?$", _ABSOLUTE, 200)]
    on: CibId  # the name of a `[[shared_disk]]` or an `[[efs]]`
    # Its place on that file system; by default the same as `directory`.
    path: Annotated[str, text(f"^(?:/|{_PARTS}+/?)$", _ABSOLUTE, 200)] | None = None
    may_be_empty: bool = False  # it may be emptied while its service is stopped
    verified: bool = False  # its owner has checked it, so no write need be seen


@dataclass(frozen=True)
class Resource:
    """One `[[resource]]`: anything else pcs can create.

    `clone` has it run on every node: true, or a table of the clone's own meta attributes and its
    `id`. An operation is a table, or several of one action, such as a monitor for each role.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    id: CibId
    agent: Annotated[
        str,
        text(r"^[A-Za-z0-9_][A-Za-z0-9:@._-]{0,127}$", "an agent as `pcs resource list` prints it"),
    ]
    group: CibId | None = None
    options: dict[str, Scalar] = field(default_factory=dict)
    operations: dict[str, Options | tuple[Options, ...]] = field(default_factory=dict)
    meta: dict[str, Scalar] = field(default_factory=dict)
    clone: bool | dict[str, Scalar] = False
    utilization: Utilization = field(default_factory=dict)
    bundle: CibId | None = None
    default_operations: bool = True
    # The loader gives false as text, which is what stored digests cover. Use `health_check`.
    health: str | Health | bool | None = None
    native_agent: bool = False  # Pacemaker runs the unit itself
    # A directory -> the label of a request, which allows one start without the data it has had.
    fresh_start: dict[str, Annotated[str, text(_LABEL, _LABEL_MEANT)]] = field(default_factory=dict)
    data: Data | tuple[Data, ...] | bool | None = None  # false: it keeps nothing of value
    # Each node may have its own files there.
    local_directories: tuple[Annotated[str, text(f"^{_PARTS}+/?$", _ABSOLUTE, 200)], ...] = ()

    @property
    def directories(self) -> tuple[Data, ...]:
        """Return the entries of `data`."""
        if isinstance(self.data, Data):
            return (self.data,)
        return self.data if isinstance(self.data, tuple) else ()

    @property
    def health_check(self) -> Health | None:
        """Return the health check as a table, if it has one."""
        health = Health(self.health) if isinstance(self.health, str) else self.health
        return health if isinstance(health, Health) and not is_off(health.check) else None

    @property
    def actions(self) -> tuple[tuple[str, Options], ...]:
        """Return each operation as its action and its options."""
        return tuple(
            (action, options)
            for action, given in self.operations.items()
            for options in ((given,) if isinstance(given, dict) else given)
        )

    @property
    def mounts_gfs2(self) -> bool:
        """Whether it mounts a GFS2 file system, which its nodes lock with DLM."""
        is_mount = self.agent.rpartition(":")[2] == "Filesystem"
        return is_mount and self.options.get("fstype") == "gfs2"


@dataclass(frozen=True)
class Group:
    """One `[[group]]`: options of a whole group; its resources name the group themselves."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    id: CibId
    meta: dict[str, Scalar] = field(default_factory=dict)
    clone: bool | dict[str, Scalar] = False


@dataclass(frozen=True)
class Bundle:
    """One `[[bundle]]`: containers, and in each the resource that names the bundle."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    id: CibId
    container: Options  # `type`, `image` and other options of that engine
    network: Options = field(default_factory=dict)
    port_map: Annotated[tuple[Options, ...], Field(alias="port-map")] = ()
    storage_map: Annotated[tuple[Options, ...], Field(alias="storage-map")] = ()
    meta: Options = field(default_factory=dict)

    @property
    def engine(self) -> str:
        """The container engine."""
        return str(self.container.get("type", "podman"))


@dataclass(frozen=True)
class Tag:
    """One `[[tag]]`: a name for several resources."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    id: CibId
    resources: Annotated[tuple[CibId, ...], Field(min_length=1)]


@dataclass(frozen=True)
class DefaultsSet:
    """One `[[resource-defaults-set]]` or `[[resource-op-defaults-set]]`: defaults with a rule."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    id: CibId
    rule: Annotated[str, Field(max_length=1000)]
    meta: Options
    score: Annotated[int, Field(ge=0, le=1_000_000)] = 0


def is_unit(agent: str) -> bool:
    """Return True for the agent of a systemd unit."""
    return agent.startswith(("systemd:", "service:"))
