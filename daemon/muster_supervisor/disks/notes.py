"""What supervisors tell each other about disks. Nothing is sent while all of them are well.

A note replaces its sender's previous one. Unknown keys are ignored, for later releases.
"""

import json
from dataclasses import asdict, dataclass
from enum import StrEnum
from typing import Any

from muster_common.model.reports.disks import Alarm


class Remedy(StrEnum):
    """How a node gives up its resources."""

    FENCE = "fence"
    STANDBY = "standby"


@dataclass(frozen=True)
class Request:
    """A node with a bad disk asks whether it may give up.

    Attributes:
        users: of the bad disks, as in `selection.Use`.
        has_worked: one of those disks has completed a write since the boot.
        needs_mount: one of them returns errors, which a file system does until it is mounted again.
    """

    users: tuple[str, ...]
    has_worked: bool = True
    needs_mount: bool = False


@dataclass(frozen=True)
class Verdict:
    """A healthy peer's answer to a request.

    Attributes:
        node: the id of the node that asked.
        stamp: of that node's note; the peer has read the cluster's state after it arrived.
        answer: a `Remedy` or a `DiskHold`.
        witnesses: the healthy nodes on which a remedy relies.
    """

    node: int
    stamp: float
    answer: str
    witnesses: tuple[int, ...] = ()


@dataclass(frozen=True)
class Note:
    """A node's state.

    Attributes:
        alarms: of its disks.
        is_in_doubt: it wants the others' notes.
        is_steady: all its disks are proven to work.
        request: while a disk is bad.
        hold: why it has not given up yet.
        is_on_standby: because of its disks.
        is_leaving: it is about to have itself fenced.
        verdicts: on the others' requests.
        stamp: the sender's monotonic time.
    """

    alarms: tuple[Alarm, ...] = ()
    is_in_doubt: bool = False
    is_steady: bool = False
    request: Request | None = None
    hold: str = ""
    is_on_standby: bool = False
    is_leaving: bool = False
    verdicts: tuple[Verdict, ...] = ()
    stamp: float = 0.0


def encode(note: Note) -> bytes:
    """Return a note as a message."""
    return json.dumps(asdict(note), separators=(",", ":")).encode()


def decode(message: bytes) -> Note | None:
    """Return the note in a message, None if it is malformed."""
    try:
        given = json.loads(message)
        request = given["request"]
        return Note(
            alarms=tuple(map(_alarm, given["alarms"])),
            is_in_doubt=given["is_in_doubt"] is True,
            is_steady=given["is_steady"] is True,
            request=None if request is None else _request(request),
            hold=str(given["hold"]),
            is_on_standby=given["is_on_standby"] is True,
            is_leaving=given["is_leaving"] is True,
            verdicts=tuple(map(_verdict, given["verdicts"])),
            stamp=float(given["stamp"]),
        )
    except (ValueError, KeyError, TypeError, OverflowError):
        return None


def _alarm(given: dict[str, Any]) -> Alarm:
    mount, trouble = str(given["mount"]), str(given["trouble"])
    return Alarm(mount, trouble, int(given["percent"]), given["is_critical"] is True)


def _request(given: dict[str, Any]) -> Request:
    users = tuple(map(str, given["users"]))
    return Request(users, given["has_worked"] is True, given["needs_mount"] is True)


def _verdict(given: dict[str, Any]) -> Verdict:
    witnesses = tuple(map(int, given["witnesses"]))
    return Verdict(int(given["node"]), float(given["stamp"]), str(given["answer"]), witnesses)
