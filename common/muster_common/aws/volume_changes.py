"""Modifies an EBS volume that is in use. The caller makes the calls, with its own credentials.

Sources: EC2 API reference, ModifyVolume; EBS user guide, "Monitor the progress of volume
modifications". A new size or performance counts from the state `optimizing` on.
"""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Protocol

from muster_common import polling
from muster_common.errors import MusterError
from muster_common.messages.stores import volume_changes as messages

PATIENCE, PAUSE = 300, 2.0  # seconds
_OPTIONS = {
    "Size": "--size",
    "Iops": "--iops",
    "Throughput": "--throughput",
    "VolumeType": "--volume-type",
}

Shape = Mapping[str, Any]  # a structure of EC2's API


class ModificationRefusedError(Exception):
    """EC2's error response to ModifyVolume."""

    def __init__(self, code: str, said: str) -> None:
        super().__init__(f"{code}: {said}")
        self.code, self.said = code, said


@dataclass(frozen=True)
class VolumeChange:
    """The new values of one volume, by their names in EC2's API."""

    volume_id: str
    values: Mapping[str, int | str]

    @property
    def argv(self) -> tuple[str, ...]:
        """The arguments with which `aws` would make it."""
        options = (word for name, new in self.values.items() for word in (_OPTIONS[name], str(new)))
        return ("ec2", "modify-volume", "--volume-id", self.volume_id, *options)

    def is_shown_by(self, shape: Shape, prefix: str = "") -> bool:
        """Return True if a volume has these values, or with `Target` a modification."""
        return all(shape.get(prefix + name) == new for name, new in self.values.items())


class VolumeCalls(Protocol):
    """EC2's calls."""

    def modify(self, change: VolumeChange) -> Shape:
        """Return the new modification. Raises ModificationRefusedError."""

    def read_modification(self, volume_id: str) -> Shape:
        """Return the latest modification, empty if there is none."""

    def read_volume(self, volume_id: str) -> Shape:
        """Return the volume."""


def request(calls: VolumeCalls, change: VolumeChange) -> Shape:
    """Start a modification, or return the same one if it is under way. Raises MusterError."""
    volume = change.volume_id
    try:
        return calls.modify(change)
    except ModificationRefusedError as refused:
        if refused.code not in {"IncorrectModificationState", "VolumeModificationRateExceeded"}:
            raise MusterError(messages.VOLUME_CHANGE_REFUSED(volume=volume, why=refused)) from None
        latest = calls.read_modification(volume)
        if change.is_shown_by(latest, "Target") and latest["ModificationState"] != "failed":
            return latest
        if refused.code == "IncorrectModificationState":
            raise MusterError(messages.VOLUME_BUSY(volume=volume)) from None
        raise MusterError(messages.VOLUME_RATE_EXCEEDED(volume=volume, why=refused.said)) from None


def await_effect(
    calls: VolumeCalls, change: VolumeChange, requested: Shape, tick: Callable[[], None]
) -> None:
    """Return once the volume has its new values; call `tick` meanwhile. Raises MusterError."""
    volume = change.volume_id
    for _ in polling.attempts(time.monotonic() + PATIENCE, PAUSE):
        tick()
        latest = calls.read_modification(volume)
        if not latest or latest["StartTime"] < requested["StartTime"].replace(microsecond=0):
            continue  # a stale answer
        if latest["ModificationState"] == "failed":
            why = latest.get("StatusMessage") or "the modification has failed"
            raise MusterError(messages.VOLUME_CHANGE_REFUSED(volume=volume, why=why))
        if latest["ModificationState"] != "modifying" and change.is_shown_by(
            calls.read_volume(volume)
        ):
            return
    raise MusterError(messages.VOLUME_CHANGE_SLOW(volume=volume, seconds=PATIENCE))
