"""The supervisor's report on floating addresses that other nodes cannot reach (ADR 52)."""

from dataclasses import dataclass
from enum import StrEnum


class AddressHold(StrEnum):
    """Why an address stays on its node."""

    CLIENTS_SERVED = "clients-served"
    UNCONFIRMED = "unconfirmed"
    UNMANAGED = "unmanaged"
    BUSY = "busy"
    NO_SUCCESSOR = "no-successor"
    EC2_UNAVAILABLE = "ec2-unavailable"
    PAUSED = "paused"


@dataclass(frozen=True)
class HeldAddress:
    """An address that a peer cannot reach, and that is not moved."""

    address: str
    node: str
    hold: AddressHold


@dataclass(frozen=True)
class AddressMove:
    """A move away from `node`, ordered at `at` (seconds since 1970)."""

    at: float
    address: str
    node: str
    witnesses: tuple[str, ...]


@dataclass(frozen=True)
class KeptBan:
    """A ban that remains after a move, because the group would return without it."""

    group: str
    nodes: tuple[str, ...]


@dataclass(frozen=True)
class AddressReport:
    """The same on every member, since it is read from node attributes."""

    held: tuple[HeldAddress, ...] = ()
    moves: tuple[AddressMove, ...] = ()
    bans: tuple[KeptBan, ...] = ()
