"""The files that a service uses, as a member tells them to a drill (ADR 62)."""

import json
import zlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Mapping, Sequence
from enum import StrEnum
from typing import Any, NamedTuple

from muster_common.model.reports import unit_reports
from muster_common.model.reports.local_data import LocalData, parse_attributes

PACKED = r"[\w=-]*"  # nothing that attrd_updater would escape, or systemd expand


class FileUse(StrEnum):
    """What a service has done with a file since its latest start."""

    OPEN = "open"
    TOUCHED = "touched"  # read or written, but not open now
    IDLE = "idle"
    GONE = "gone"


class FileUsage(NamedTuple):
    """One look at a service. Times are seconds since 1970.

    Attributes:
        at: when it was taken.
        identities: what sets the node apart: its host name and machine id.
        files: a sample of the state files that are open on the stores -> when each was created,
            0 if the file system does not say.
        earlier: the files that the request has named -> their use.
        findings: what would not follow the service.
        unconfirmed: see `model.unconfirmed`.
    """

    at: float
    identities: tuple[str, ...]
    files: Mapping[str, float]
    earlier: Mapping[str, FileUse]
    findings: tuple[LocalData, ...] = ()
    unconfirmed: tuple[unit_reports.Report, ...] = ()

    def format(self) -> str:
        """Return it as one word."""
        findings = {finding.name: finding.value for finding in self.findings}
        unconfirmed = unit_reports.format_value(self.unconfirmed)
        return _pack(self._asdict() | {"findings": findings, "unconfirmed": unconfirmed})

    @classmethod
    def parse(cls, word: str, node: str) -> "FileUsage | None":
        """Return what `format` was given on a node; None if it is not understood."""
        try:
            fields = _unpack(word)
            return cls(
                float(fields["at"]),
                tuple(map(str, fields["identities"])),
                {path: float(created) for path, created in fields["files"].items()},
                {path: FileUse(use) for path, use in fields["earlier"].items()},
                parse_attributes({node: fields["findings"]}),
                unit_reports.parse_values({node: fields.get("unconfirmed", "")}),
            )
        except (ValueError, LookupError, TypeError, AttributeError):
            return None


def format_paths(paths: Sequence[str]) -> str:
    """Return paths as one word."""
    return _pack("\0".join(paths))


def parse_paths(word: str) -> tuple[str, ...]:
    """Return what `format_paths` was given. Raises ValueError."""
    return tuple(str(_unpack(word)).split("\0"))


def _pack(value: object) -> str:
    return urlsafe_b64encode(zlib.compress(json.dumps(value).encode())).decode()


def _unpack(word: str) -> Any:
    try:
        return json.loads(zlib.decompress(urlsafe_b64decode(word)))
    except zlib.error as error:
        raise ValueError(error) from None
