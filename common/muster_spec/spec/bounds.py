"""Bounded types for messages between nodes, so that no member can exhaust another's memory.

A new message field takes its type from here; a test fails on an unbounded one. The bounds are far
above anything that a healthy node sends.
"""

from typing import Annotated, TypeVar

from pydantic import Field

from muster_spec.spec.schema import INSTANCE_ID
from muster_spec.spec.sections.shared_disks import VOLUME_ID
from muster_spec.spec.sections.values import HOST_NAME

SENTENCE = 4000  # characters
MANY = 1000  # entries of a list

Item = TypeVar("Item")

Word = Annotated[str, Field(max_length=255)]  # a name, a version, a digest, a key of the spec
Sentence = Annotated[str, Field(max_length=SENTENCE)]
InstanceId = Annotated[str, Field(pattern=INSTANCE_ID)]
VolumeId = Annotated[str, Field(pattern=VOLUME_ID)]
HostName = Annotated[str, Field(pattern=HOST_NAME)]
Hexadecimal32 = Annotated[str, Field(pattern=r"^[0-9a-f]{32}$")]
Uuid = Annotated[str, Field(pattern=r"^([0-9a-f]{32})?$")]  # "" before there is one
Many = Annotated[tuple[Item, ...], Field(max_length=MANY)]
ByWord = Annotated[dict[Word, Item], Field(max_length=MANY)]
WallTime = Annotated[float, Field(ge=0, le=253e9)]  # seconds since 1970, to the year 9987
Seconds = Annotated[float, Field(ge=0, le=1e9)]
# A term increases by one per election. The largest integer that all JSON readers support is far
# beyond that, and keeps a term serializable: Python refuses to print numbers with thousands of
# digits.
Term = Annotated[int, Field(ge=0, le=2**53 - 1)]
