"""A change in AWS that would make a failover fail, as musterd's peers hear of it."""

from dataclasses import dataclass
from enum import StrEnum

from muster_common.messages.message import Problem
from muster_spec.spec.bounds import ByWord, Sentence, Word

_QUOTED = 500  # characters of a parameter


class Need(StrEnum):
    """What would fail."""

    FENCE = "fence"
    ADDRESS = "address"
    DISK = "disk"


@dataclass(frozen=True)
class AwsFault:
    """The cause is a message of the catalogue."""

    need: Word  # a `Need`; a later release may know more
    code: Word
    params: ByWord[Sentence]
    unfenceable: Word = ""  # the instance that cannot be fenced, "*" for all

    @classmethod
    def of(cls, need: Need, cause: Problem, unfenceable: str = "") -> "AwsFault":
        """Return the fault with this cause."""
        params = {name: text[:_QUOTED] for name, text in cause.params.items()}
        return cls(need.value, cause.code, params, unfenceable)
