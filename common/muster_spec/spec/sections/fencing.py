"""`[fencing]` and `[[stonith]]`: fence devices and their levels."""

from dataclasses import dataclass, field
from enum import StrEnum
from typing import Annotated, ClassVar

from pydantic import ConfigDict, Field

from muster_spec.spec.sections.values import HOST_NAME, STRICT, CibId, Options, Scalar, text

FALLBACK_KEY = "fencing.fallback"
# A node's name, `regexp%PATTERN` or `attrib%NAME=VALUE`.
_TARGET = rf"{HOST_NAME}|^regexp%[^\x00-\x1f]+$|^attrib%[^=\x00-\x1f]+=[^\x00-\x1f]+$"


class Proof(StrEnum):
    """The method of verifying fencing before the cluster counts as formed."""

    NONE = "none"
    PERMISSIONS = "permissions"
    REAL = "real"


class Fallback(StrEnum):
    """How a node is fenced when EC2 does not stop it."""

    NONE = "none"
    WATCHDOG = "watchdog"


@dataclass(frozen=True)
class FencingLevel:
    """One `[[fencing.level]]`: devices that must all succeed, or the next level is tried.

    Its `target` is a node, or a pattern or an attribute as pcs writes them; without, every node.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    level: Annotated[int, Field(ge=1, le=9)]
    devices: Annotated[tuple[CibId, ...], Field(min_length=1)]
    target: (
        Annotated[
            str, text(_TARGET, "a node, regexp%PATTERN or attrib%NAME=VALUE", max_length=1000)
        ]
        | None
    ) = None


@dataclass(frozen=True)
class Fencing:
    """`[fencing]`: the stonith agent, options that override our defaults, and its proof.

    With a `level` Pacemaker tries devices in the order of these.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    agent: Annotated[
        str,
        text(
            r"^fence_[a-z0-9_]{1,40}$",
            "a fence agent as `pcs stonith list` prints it, such as fence_aws",
        ),
    ] = "fence_aws"  # for the digest; see `agent_sets`
    prove: Proof = Proof.PERMISSIONS
    options: dict[str, Scalar] = field(default_factory=dict)
    level: tuple[FencingLevel, ...] = ()
    fallback: Fallback = Fallback.NONE

    @property
    def has_fallback(self) -> bool:
        """Whether a reset by the watchdog may be assumed (ADR 60)."""
        return self.fallback is Fallback.WATCHDOG


@dataclass(frozen=True)
class StonithDevice:
    """One `[[stonith]]`: a fence device in addition to that of `[fencing]`."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    id: CibId
    agent: Annotated[
        str,
        text(
            r"^fence_[a-z0-9_]{1,40}$",
            "a fence agent as `pcs stonith list` prints it, such as fence_aws",
        ),
    ]
    options: Options = field(default_factory=dict)
    operations: dict[str, Options] = field(default_factory=dict)
    meta: Options = field(default_factory=dict)
    default_operations: bool = True
