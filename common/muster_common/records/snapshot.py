"""The records in one read of the CIB, and the copies that the members have announced. Pure."""

from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple
from xml.etree.ElementTree import Element

from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.attributes import (
    DATA_LEDGER,
    HELD_SERVICES,
    REPLICATION,
    REVISIONS,
    VOLUME_SWITCHES,
    WAL_QUESTION,
)
from muster_common.pacemaker.values import is_true
from muster_common.records.revision import Revision

_DATABASES = "configuration/resources//primitive[@provider='muster'][@type='postgresql']"


class Announcement(NamedTuple):
    """A member's attribute `REVISIONS`.

    Attributes:
        numbers: those of its copies, by record.
        answered: the elections' questions that it had seen before it looked at its copies.
    """

    numbers: Mapping[str, int]
    answered: frozenset[str] = frozenset()

    @classmethod
    def parse(cls, text: str) -> "Announcement":
        """Return what a value says."""
        pairs = [word.partition("=")[::2] for word in text.split()]
        return cls(
            {REPLICATION + name: int(number) for name, number in pairs if number.isdecimal()},
            frozenset(name[1:] for name, _ in pairs if name.startswith("?")),
        )

    def format(self) -> str:
        """Return the attribute's value."""
        words = [f"{name.removeprefix(REPLICATION)}={n}" for name, n in self.numbers.items()]
        return " ".join([*sorted(words), *sorted(f"?{x}" for x in self.answered)]) or "none"


class Snapshot:
    """Says whether a record is current, and whether it will last.

    Attributes:
        announced: by online member.
    """

    def __init__(
        self,
        records: Iterable[Revision],
        online: Mapping[str, Mapping[str, str]],
        size: int,
        *,
        is_quorate: bool,
    ) -> None:
        """Take the attributes of the online members, and the number of all members."""
        self.records = {each.name: each for each in records}
        self.online, self._size, self.is_quorate = frozenset(online), size, is_quorate
        self.announced = {
            node: Announcement.parse(values[REVISIONS])
            for node, values in online.items()
            if values.get(REVISIONS)
        }
        pairs = [(node, *x) for node, values in online.items() for x in values.items() if x[1]]
        self.questions = frozenset(x for _, name, x in pairs if name.startswith(WAL_QUESTION))

    @classmethod
    def of(cls, cib: Element) -> "Snapshot":
        """Return that of a CIB. Other agents' sets have the same prefix, and are left out."""
        databases = (REPLICATION + each.get("id", "") for each in cib.iterfind(_DATABASES))
        names = {DATA_LEDGER, HELD_SERVICES, VOLUME_SWITCHES, *databases}
        sets = map(Revision.of, cib.iterfind(cib_reader.PROPERTIES))
        nodes = cib.iterfind("configuration/nodes/node")
        members = {x.get("id"): x.get("uname", "") for x in nodes if x.get("type") != "remote"}
        online = {
            members[each.get("id")]: cib_reader.pairs(each, "transient_attributes/*")
            for each in cib.iterfind("status/node_state")
            if each.get("id") in members and _runs_pacemaker(each)
        }
        records = (each for each in sets if each.stamp or each.name in names)
        return cls(records, online, len(members), is_quorate=is_true(cib.get("have-quorum", "")))

    def get(self, name: str) -> Revision:
        """Return a record, which may not exist."""
        return self.records.get(name) or Revision(name)

    def list_ahead(self, name: str) -> set[str]:
        """Return the members that have a newer revision than the CIB, or its deleted entry."""
        found = self.get(name)
        # A withdrawn switch is deleted on purpose, so no member would bring it back.
        is_deleted = name != VOLUME_SWITCHES and not (found.entries or found.is_numbered)
        number = max(found.number - is_deleted, 0)
        return {node for node, x in self.announced.items() if x.numbers.get(name, 0) > number}

    def list_keeping(self, name: str) -> set[str]:
        """Return the members that have stored the CIB's revision."""
        revision = self.get(name)
        number = revision.number if revision.is_numbered else -1
        return {n for n, x in self.announced.items() if x.numbers.get(name) == number}

    def list_answering(self, question: str) -> set[str]:
        """Return the members that have announced their copies after a question."""
        return {node for node, x in self.announced.items() if question in x.answered}

    def is_enough(self, nodes: Collection[str]) -> bool:
        """Return True for a majority; also for all that are online, where fewer have quorum."""
        return 2 * len(nodes) > self._size or self.online <= set(nodes)

    def list_unheard(self, reader: str) -> frozenset[str]:
        """Return the members that have announced nothing, unless the others are enough."""
        heard = self.online & {reader, *self.announced}
        return frozenset() if self.is_enough(heard) else self.online - heard


def _runs_pacemaker(state: Element) -> bool:
    """A member that is still joining counts, or one node could pass for all that are online."""
    return state.get("join") == "member" or state.get("crmd", "0") not in {"0", "offline"}
