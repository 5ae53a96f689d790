"""The table `[auto-scaling]` of the spec."""

from dataclasses import dataclass
from typing import Annotated, ClassVar

from pydantic import ConfigDict, Field

from muster_spec.spec.sections.values import STRICT


@dataclass(frozen=True)
class AutoScaling:
    """`[auto-scaling]`: the nodes work with the Auto Scaling group that has launched them."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    enabled: bool = False
    join_timeout_s: Annotated[int, Field(ge=60, le=86_400)] = 900
