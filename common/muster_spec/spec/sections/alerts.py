"""`[[alert]]`: alert programs and their recipients."""

from dataclasses import dataclass, field
from typing import Annotated, ClassVar

from pydantic import ConfigDict, Field

from muster_spec.spec.sections.values import STRICT, CibId, Options, text

# A program, or one of muster's own.
_PROGRAM = r"^(/[^\x00-\x1f]+|muster:(sns|eventbridge|webhook))$"


@dataclass(frozen=True)
class Recipient:
    """One `[[alert.recipient]]`: a recipient of an alert."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    value: Annotated[str, Field(min_length=1, max_length=1000)]
    options: Options = field(default_factory=dict)
    meta: Options = field(default_factory=dict)


@dataclass(frozen=True)
class Alert:
    """One `[[alert]]`: a program that Pacemaker calls on cluster events."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    id: CibId
    path: Annotated[
        str,
        text(
            _PROGRAM,
            "the path of a program, muster:sns, muster:eventbridge or muster:webhook",
            max_length=1000,
        ),
    ]
    options: Options = field(default_factory=dict)
    meta: Options = field(default_factory=dict)
    recipient: tuple[Recipient, ...] = ()
