"""`[corosync]`, `[quorum]`, `[remote]` and `[founding]`: the cluster's membership layer."""

from dataclasses import dataclass, field
from typing import Annotated, ClassVar, Literal

from pydantic import ConfigDict, Field

from muster_spec.spec.sections.values import HOST_NAME, STRICT, Options, text

_TOKEN_FILE = "/etc/muster/qnetd-token"  # noqa: S105 - where it is


@dataclass(frozen=True)
class Corosync:
    """`[corosync]`: options of `pcs cluster setup`, plus the token timeout in milliseconds."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    token_ms: Annotated[int, Field(ge=1_000, le=300_000)] = 3_000
    links: Annotated[int, Field(ge=1, le=8)] = 1  # each on a network interface of its own
    totem: Options = field(default_factory=dict)
    transport: Options = field(default_factory=dict)  # `type`, and that transport's options
    compression: Options = field(default_factory=dict)
    crypto: Options = field(default_factory=dict)


@dataclass(frozen=True)
class QuorumDevice:
    """`device` of `[quorum]`: a host with corosync-qnetd and pcsd, which is not a member."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    host: Annotated[str, text(HOST_NAME, "a host name")]  # its name, or its address
    algorithm: Literal["ffsplit", "lms"] = "ffsplit"
    token_file: Annotated[
        str, text(r"^/[^\x00-\x1f]+$", "a path or XPath that begins with /", max_length=1000)
    ] = _TOKEN_FILE


@dataclass(frozen=True)
class Quorum:
    """`[quorum]`: options of `pcs quorum update`; muster sets those for two nodes itself."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    auto_tie_breaker: bool = False
    last_man_standing: bool = False
    last_man_standing_window: Annotated[int, Field(ge=1, le=3_600_000)] | None = None
    wait_for_all: bool | None = None
    device: QuorumDevice | None = None


@dataclass(frozen=True)
class Remote:
    """`[remote]`: instances beyond the members run resources, and do not vote."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    max: Annotated[int, Field(ge=0, le=48)] = 0
    members: Annotated[int, Field(ge=2, le=16)] = 16  # beyond this, new nodes are remote


@dataclass(frozen=True)
class Founding:
    """`[founding]`: the cluster's initial state, which no later plan changes."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    maintenance: bool = False
