"""Parses `corosync-quorumtool -s`, whose exit status is not 0 without quorum."""

import re
from collections.abc import Mapping
from dataclasses import dataclass

COMMAND = ("corosync-quorumtool", "-s")
RING_STEP = (
    4  # a ring's number exceeds the last of each of its members by at least this (totemsrp.c)
)

_FIELD = re.compile(r"^([A-Za-z ]+): *(.*)$", re.MULTILINE)
_ROW = re.compile(r"^ *(\d+) +(\d+) +\S", re.MULTILINE)
_DEVICE_ID = 0


@dataclass(frozen=True)
class Membership:
    """Corosync's current membership.

    Attributes:
        ring: the ring's sequence number, which grows with every change.
        quorate: whether this partition has quorum.
        flags: votequorum's flags, such as `2Node`.
        votes: by node id.
        own_id: this node's id.
        total: the votes of this partition, with those of a quorum device.
        quorum: the votes that it needs.
        device_votes: the votes of the quorum device; 0 while it is silent.
    """

    ring: int
    quorate: bool
    flags: frozenset[str]
    votes: Mapping[int, int]
    own_id: int
    total: int
    quorum: int
    device_votes: int = 0


def parse(text: str) -> Membership | None:
    """Return the membership, None if the output shows none or is incomplete."""
    fields = {name: value.split() for name, value in _FIELD.findall(text)}
    votes = {int(node_id): int(count) for node_id, count in _ROW.findall(text)}
    device_votes = votes.pop(_DEVICE_ID, 0)
    if not votes:
        return None
    try:
        return Membership(
            ring=int(fields["Ring ID"][0].partition(".")[2], 16),
            quorate=fields["Quorate"] == ["Yes"],
            flags=frozenset(fields["Flags"]),
            votes=votes,
            own_id=int(fields["Node ID"][0]),
            total=int(fields["Total votes"][0]),
            quorum=int(fields["Quorum"][0]),  # "Activity blocked" may follow
            device_votes=device_votes,
        )
    except (LookupError, ValueError):
        return None
