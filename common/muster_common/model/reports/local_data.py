"""A supervisor's report that files on its node would not follow a service (ADR 75).

Each is a permanent node attribute, so it outlasts a failover and a reboot as the files do.
"""

import hashlib
from collections.abc import Mapping
from enum import StrEnum
from typing import NamedTuple
from urllib.parse import quote, unquote

from muster_common.pacemaker.attributes import LOCAL_DATA

_LONGEST_TIME = 12  # digits


class Cause(StrEnum):
    """What was seen. All but `BESIDE` and `KEPT` are errors; those two are questions."""

    BESIDE = "beside"  # it also writes there
    KEPT = "kept"  # a key there was made on this node, or it has read back an earlier run's file
    DATABASE = "database"  # it updates an open file there in place
    STORE_UNUSED = "store-unused"  # it writes there, and not to its store
    BYPASSED = "bypassed"  # it writes to the node's own disk in a directory of `data`
    LEFT_BEHIND = "left-behind"  # it did one of these, and now uses a store that lacks the files
    UNMOUNTED = "unmounted"
    RENAMED = "renamed"
    OTHER_DEVICE = "other-device"
    OWN_VIEW = "own-view"  # its mount namespace has other files there than the node's
    DELETED = "deleted"
    UNKNOWN = "unknown"  # a later release's, or a damaged value


OF_MOUNTS = frozenset(
    {Cause.UNMOUNTED, Cause.RENAMED, Cause.OTHER_DEVICE, Cause.OWN_VIEW, Cause.DELETED}
)
"""These end with the service's run on the node."""

# These may be stored as `beside`, with the real cause in a further field.
_APPENDED = frozenset({Cause.DATABASE, Cause.KEPT, Cause.STORE_UNUSED})


class LocalData(NamedTuple):
    """One directory of one service on one node.

    Attributes:
        directory: the node's path, or the container's if `is_in_container`. It is a file if that
            has no directory of its own.
        example: the node's path of a file; for `OF_MOUNTS`, of what is in use instead.
        since: the start of the first run that wrote there, in seconds since 1970.
    """

    node: str
    resource: str
    cause: Cause
    directory: str
    example: str
    since: int
    is_in_container: bool = False

    @property
    def is_error(self) -> bool:
        """Whether the service would lose its state with this node."""
        return self.cause not in {Cause.BESIDE, Cause.KEPT}

    @property
    def name(self) -> str:
        """Its attribute. A directory can have both files that stay behind and a wrong mount."""
        subject = _quote(f"{self.resource} {self.directory} {self.cause in OF_MOUNTS:d}").encode()
        return LOCAL_DATA + hashlib.sha256(subject).hexdigest()[:12]

    @property
    def value(self) -> str:
        """The attribute's value. A later release may append fields."""
        place = "container" if self.is_in_container else "node"
        fields = [self.cause, self.resource, self.directory, self.example, str(self.since), place]
        if self.cause is Cause.KEPT:  # a member of 0.6.0 takes an unknown cause for an error
            fields = [Cause.BESIDE, *fields[1:], self.cause]
        return ":".join(map(_quote, fields))


def parse_attributes(nodes: Mapping[str, Mapping[str, str]]) -> tuple[LocalData, ...]:
    """Return the reports among the attributes of each node."""
    return tuple(
        _parse(node, value)
        for node, attributes in sorted(nodes.items())
        for name, value in sorted(attributes.items())
        if name.startswith(LOCAL_DATA) and value
    )


def _parse(node: str, value: str) -> LocalData:
    fields = [unquote(each, errors="surrogateescape") for each in value.split(":")]
    cause, resource, directory, example, since, place, appended = [*fields, *[""] * 7][:7]
    is_time = since.isascii() and since.isdecimal() and len(since) <= _LONGEST_TIME
    known = Cause(cause) if cause in set(Cause) and is_time else Cause.UNKNOWN
    seconds = int(since) if is_time else 0
    if known is Cause.BESIDE and appended in _APPENDED:
        known = Cause(appended)
    return LocalData(node, resource, known, directory, example, seconds, place == "container")


def _quote(text: str) -> str:
    return quote(text, errors="surrogateescape")
