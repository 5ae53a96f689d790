"""Parses `corosync-quorumtool -s`, whose exit status is not 0 without quorum."""

import re
from collections.abc import Mapping
from dataclasses import dataclass

_RING = re.compile(r"^Ring ID:\s+\w+\.([0-9a-f]+)$", re.MULTILINE)
_QUORATE = re.compile(r"^Quorate:\s+(Yes|No)$", re.MULTILINE)
_FLAGS = re.compile(r"^Flags:(.*)$", re.MULTILINE)
_MEMBER = re.compile(r"^\s*([1-9]\d*)\s+(\d+)\s+\S", re.MULTILINE)  # the quorum device has id 0


@dataclass(frozen=True)
class Membership:
    """Corosync's current membership; `ring` grows with every change, `votes` is by node id."""

    ring: int
    quorate: bool
    flags: frozenset[str]
    votes: Mapping[str, int]


def parse(text: str) -> Membership | None:
    """Return the membership, None if the output shows none."""
    ring, quorate, flags = (each.search(text) for each in (_RING, _QUORATE, _FLAGS))
    votes = {node_id: int(count) for node_id, count in _MEMBER.findall(text)}
    if not (ring and quorate and flags and votes):
        return None
    return Membership(int(ring[1], 16), quorate[1] == "Yes", frozenset(flags[1].split()), votes)
