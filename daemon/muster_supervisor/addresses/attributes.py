"""The values of the node attributes through which supervisors talk about addresses.

None exists while every address is reached. A value that cannot be parsed counts as absent.
"""

import math
from dataclasses import dataclass
from enum import StrEnum
from typing import Self

_NOTHING = "-"


class Verdict(StrEnum):
    """What a peer's probes say about an address."""

    REACHED = "reached"
    UNKNOWN = "unknown"
    LOST = "lost"  # unreachable, after it was reached on this holder
    MISSED = "missed"  # unreachable since it came to this holder

    @property
    def is_failure(self) -> bool:
        """Return True if the probes show that the address is unreachable."""
        return self in {Verdict.LOST, Verdict.MISSED}


@dataclass(frozen=True)
class Testimony:
    """A peer's verdict on the address at `holder`.

    Attributes:
        verdict: of its last probes.
        holder: the node that had the address then.
        nonce: of the inquiry that it answers, "" for none.
        can_take: with a nonce, whether EC2 responds to the peer.
    """

    verdict: Verdict
    holder: str
    nonce: str = ""
    can_take: bool = False

    def __str__(self) -> str:
        ec2 = "ec2" if self.can_take else _NOTHING
        return f"{self.verdict} {self.holder} {self.nonce or _NOTHING} {ec2}"

    @classmethod
    def parse(cls, text: str) -> Self | None:
        """Return the value of a `TESTIMONY` attribute."""
        try:
            verdict, holder, nonce, ec2 = text.split()
            return cls(Verdict(verdict), holder, nonce.strip(_NOTHING), ec2 == "ec2")
        except ValueError:
            return None


@dataclass(frozen=True)
class Inquiry:
    """The holder's request for new probes, also of the `ports` on which it listens."""

    nonce: str
    ports: tuple[int, ...]

    def __str__(self) -> str:
        return " ".join((self.nonce, *map(str, self.ports)))

    @classmethod
    def parse(cls, text: str) -> Self | None:
        """Return the value of an `INQUIRY` attribute."""
        try:
            nonce, *words = text.split()
            ports = tuple(map(int, words))
        except ValueError:
            return None
        return cls(nonce, ports) if all(0 < port < 2**16 for port in ports) else None


@dataclass(frozen=True)
class Series:
    """The moves of one group so far. Every member keeps a copy, so the loss of a node loses none.

    Attributes:
        at: the time of the last move, in seconds since 1970.
        moves: how many there were.
        pauses: how many of them had to wait.
        address: the one that was unreachable.
        node: the one that the group left.
        witnesses: the nodes that could not reach it.
        tried: the nodes on which it was unreachable.
    """

    at: float
    moves: int
    pauses: int
    address: str
    node: str
    witnesses: tuple[str, ...]
    tried: tuple[str, ...]

    def __str__(self) -> str:
        nodes = f"{self.node} {','.join(self.witnesses)} {','.join(self.tried)}"
        return f"{self.at:.0f} {self.moves} {self.pauses} {self.address} {nodes}"

    @classmethod
    def parse(cls, text: str) -> Self | None:
        """Return the value of a `SERIES` attribute."""
        try:
            at, moves, pauses, address, node, witnesses, tried = text.split()
            nodes = tuple(witnesses.split(",")), tuple(tried.split(","))
            found = cls(float(at), int(moves), int(pauses), address, node, *nodes)
        except ValueError:
            return None
        return found if math.isfinite(found.at) else None
