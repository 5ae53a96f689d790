"""`[[shared_disk]]`: Multi-Attach volumes."""

from dataclasses import dataclass, field
from typing import Annotated, ClassVar, Literal

from pydantic import ConfigDict, Field

from muster_spec.spec.sections.values import STRICT, CibId, text

VOLUME_ID = r"^vol-(?:[0-9a-f]{8}|[0-9a-f]{17})$"


@dataclass(frozen=True)
class NewVolume:
    """`create` of a shared disk: the Multi-Attach volume to create if none exists.

    Bounds are those of these types (EC2 API reference, CreateVolume), sizes in GiB.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    size: Annotated[int, Field(ge=4, le=65_536)]
    iops: Annotated[int, Field(ge=100, le=256_000)]
    kind: Literal["io1", "io2", "io2a"] = "io2"
    # Not in the repr, which is part of the client token that all releases must agree on.
    format: Literal["ext4", "xfs"] | None = field(default=None, repr=False)


@dataclass(frozen=True)
class SharedDisk:
    """One `[[shared_disk]]`: a Multi-Attach volume every node must see.

    Either `volume` names one, or `create` describes a new one. `{disk:NAME}` in the options of a
    resource becomes its path on every node.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    volume: (
        Annotated[str, text(VOLUME_ID, "the id of a volume, such as vol-0123456789abcdef0")] | None
    ) = None
    name: CibId | None = None
    create: NewVolume | None = None
    snapshot_max_age_h: Annotated[int, Field(ge=0, le=8_784)] | None = None
