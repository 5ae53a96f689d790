"""One state of a record: a property set, with a stamp that numbers it. Pure.

The stamp is an entry of its own, with a digest of the others. A writer that knows of no stamps
leaves it alone, so its change shows, and ranks just above the revision that it has changed.
"""

import zlib
from contextlib import suppress
from typing import NamedTuple
from xml.etree.ElementTree import Element, SubElement

from muster_common.pacemaker.attributes import DATA_LEDGER, REVISION_SUFFIX, VOLUME_SWITCHES

_DEFERRED = "deferred"


class Entry(NamedTuple):
    """An nvpair."""

    id: str
    name: str
    value: str


class Revision(NamedTuple):
    """A property set. With only its name, it is one that does not exist."""

    name: str
    entries: tuple[Entry, ...] = ()
    stamp: str = ""
    score: str = ""

    @classmethod
    def of(cls, held: Element) -> "Revision":
        """Return the revision in a `cluster_property_set`."""
        name = held.get("id", "")
        pairs = [Entry(*(x.get(key, "") for key in Entry._fields)) for x in held.iterfind("nvpair")]
        stamp = next((each.value for each in pairs if each.id == name + REVISION_SUFFIX), "")
        entries = sorted(each for each in pairs if each.id != name + REVISION_SUFFIX)
        return cls(name, tuple(entries), stamp, held.get("score", ""))

    @property
    def values(self) -> list[str]:
        """Those of its entries."""
        return [each.value for each in self.entries]

    @property
    def number(self) -> int:
        """The number in its stamp; 0 without one."""
        with suppress(ValueError):
            return int(self.stamp.partition(" ")[0])
        return 0

    @property
    def is_numbered(self) -> bool:
        """Whether its entries are those that were stamped."""
        return self.stamp.split()[1:2] == [self._digest]

    @property
    def is_deferred(self) -> bool:
        """Whether its writer waits for no acknowledgement."""
        return self.stamp.endswith(_DEFERRED)

    @property
    def _digest(self) -> str:
        text = "\0".join(part for each in self.entries for part in each)
        return f"{zlib.crc32(text.encode()):08x}"

    def numbered(self, former: int, now: float, *, is_deferred: bool = False) -> "Revision":
        """Return it with a new stamp.

        The time makes it outrank a write that only an absent member knows of.
        """
        stamp = f"{max(former + 1, int(now * 1000))} {self._digest}"
        return self._replace(stamp=f"{stamp} {_DEFERRED}" if is_deferred else stamp)

    def is_behind(self, copy: "Revision") -> bool:
        """Return True if it is older than a copy, or has lost an entry that no program deletes."""
        # A member without the copy may have numbered the ledger after a deletion. Only an empty
        # one is so on purpose.
        is_grown = self.name == DATA_LEDGER and self.number > copy.number and bool(self.entries)
        if (self.number != copy.number and not is_grown) or self.name == VOLUME_SWITCHES:
            return self.number < copy.number
        return not {each.id for each in copy.entries} <= {each.id for each in self.entries}

    def to_element(self) -> Element:
        """Return the `cluster_property_set`."""
        score = {"score": self.score} if self.score else {}
        held = Element("cluster_property_set", {"id": self.name, **score})
        stamp = Entry(self.name + REVISION_SUFFIX, self.name + REVISION_SUFFIX, self.stamp)
        for each in (*self.entries, stamp):
            SubElement(held, "nvpair", each._asdict())
        return held
