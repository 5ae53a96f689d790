"""The state of a node's file systems, and when one of them is in danger (ADR 67)."""

import os
from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum

SWITCH = "muster-fence-on-disk-failure"  # resource default; true if absent

LOW, CRITICAL = 85, 97  # percent in use
# A large file system has time left at these percentages, as long as this much is free.
_PLENTY_BYTES, _ENOUGH_BYTES = 10 * 1024**3, 1024**3
_PLENTY_INODES, _ENOUGH_INODES = 1_000_000, 100_000


@dataclass(frozen=True)
class Filesystem:
    """One mounted file system. Free amounts are those that a user other than root may take."""

    mount: str
    used_bytes: int = 0
    free_bytes: int = 0
    used_inodes: int = 0
    free_inodes: int = 0
    is_writable: bool = True
    is_data_volume: bool = False

    @classmethod
    def of(cls, mount: str, usage: os.statvfs_result, *, is_writable: bool = True) -> "Filesystem":
        """Convert the kernel's figures."""
        return cls(
            mount,
            used_bytes=(usage.f_blocks - usage.f_bfree) * usage.f_frsize,
            free_bytes=usage.f_bavail * usage.f_frsize,
            used_inodes=usage.f_files - usage.f_ffree,
            free_inodes=usage.f_favail,
            is_writable=is_writable,
        )


class Trouble(StrEnum):
    """What is wrong with a file system."""

    SPACE = "space"
    INODES = "inodes"
    READ_ONLY = "read-only"
    STALLED = "stalled"
    FAILING = "failing"  # writes end with an I/O error
    SLOW = "slow"  # the check waits, while the device completes other writes
    UNCHECKED = "unchecked"  # the check fails for a reason that says nothing about the disk
    UNGROWN = "ungrown"  # it could not be grown to the size of its volume


@dataclass(frozen=True)
class Alarm:
    """One trouble of one file system."""

    mount: str
    trouble: str  # a `Trouble`; a later release may know more
    percent: int = 0  # in use, for a shortage
    is_critical: bool = True


class DiskHold(StrEnum):
    """Why a node with a bad disk keeps its resources."""

    OFF = "off"
    MAINTENANCE = "maintenance"
    FENCING = "fencing"  # it is disabled, or no device responds
    NO_HEALTHY_PEER = "no-healthy-peer"
    QUORUM = "quorum"
    NO_SUCCESSOR = "no-successor"
    LAST_COPY = "last-copy"
    SINCE_BOOT = "since-boot"  # another fence would not help


@dataclass(frozen=True)
class NodeDisks:
    """What a member's supervisor reports about its disks."""

    node: str
    alarms: tuple[Alarm, ...] = ()
    hold: str = ""  # a `DiskHold`
    is_on_standby: bool = False  # because of its disks

    @property
    def has_bad_disk(self) -> bool:
        """Whether one of them is stalled, read-only or failing."""
        bad = {Trouble.STALLED, Trouble.READ_ONLY, Trouble.FAILING}
        return any(alarm.trouble in bad for alarm in self.alarms)


def shortages(found: Filesystem, *, holds_data: bool = False) -> Iterator[Alarm]:
    """Yield a file system's shortages. Data can grow fast, so its warning comes at any size."""
    if not found.is_writable:
        yield Alarm(found.mount, Trouble.READ_ONLY)
        return
    for trouble, used, free, plenty, enough in (
        (Trouble.SPACE, found.used_bytes, found.free_bytes, _PLENTY_BYTES, _ENOUGH_BYTES),
        (Trouble.INODES, found.used_inodes, found.free_inodes, _PLENTY_INODES, _ENOUGH_INODES),
    ):
        percent = 100 * used // (used + free) if used else 0  # Btrfs counts no inodes
        if percent >= LOW and (holds_data or free < plenty):
            yield Alarm(found.mount, trouble, percent, percent >= CRITICAL and free < enough)
