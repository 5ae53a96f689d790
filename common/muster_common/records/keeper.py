"""Stores the records on this member, announces them, and repairs a CIB that has gone back."""

import time
from collections.abc import Callable, Mapping
from xml.etree.ElementTree import Element

from muster_common import polling
from muster_common.host.paths import Paths
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import REVISIONS, VOLUME_SWITCHES
from muster_common.records import writes
from muster_common.records.copies import Copies
from muster_common.records.revision import Entry, Revision
from muster_common.records.snapshot import Announcement, Snapshot

PATIENCE = 30.0  # seconds for another member to store or repair; several turns of its supervisor
_DEFERRAL = 3.0  # seconds. An announcement interrupts the transition, and clients wait for that
_ROUNDS = 5  # a repair, an override, their numbering, the copy, and a read that finds nothing to do


class Keeper:
    """Any number of root's processes may use one at once. Methods raise what `tools` raises.

    Attributes:
        cib: the latest read.
    """

    def __init__(
        self, node: str, tools: live.Tools, log: Callable[[str], object], paths: Paths | None = None
    ) -> None:
        self.node, self._tools, self._log = node, tools, log
        self.copies, self.cib = Copies(paths or Paths()), Element("cib")
        self._outdated: set[str] = set()

    def read(self) -> Snapshot:
        """Read the CIB, and bring it and the copies up to date. Usually that takes one command."""
        for left in reversed(range(_ROUNDS)):
            # In this order, a copy can be the newer one only if the CIB has gone back.
            copies, snapshot = self.copies.load(), self._query()
            if not (left and snapshot.is_quorate and self._reconcile(snapshot, copies)):
                break
        self._outdated = {name for name, x in copies.items() if snapshot.get(name).is_behind(x)}
        if self._is_announcement_due(snapshot):
            self.announce(snapshot.questions)
        return snapshot

    def describe_reversion(self, snapshot: Snapshot, name: str) -> str:
        """Return why a record of the latest read must not be used; "" if no newer one is known."""
        ahead = snapshot.list_ahead(name) - {self.node}
        nodes = ", ".join(sorted(ahead | ({self.node} if name in self._outdated else set())))
        return nodes and f"{name} was reverted in the CIB, and {nodes} has yet to repair it"

    def await_repair(self, name: str) -> str:
        """Read until a record is current, or for `PATIENCE`; return as `describe_reversion`."""
        for _ in polling.attempts(time.monotonic() + PATIENCE, 0.5):
            if not (why := self.describe_reversion(self.read(), name)):
                break
        return why

    def store(self, revision: Revision) -> None:
        """Keep a revision that is in the CIB. After a failure it is not announced."""
        try:
            self.copies.store(revision)
        except OSError as failed:
            self._log(f"cannot store a copy of {revision.name}: {failed}")

    def announce(self, questions: frozenset[str] = frozenset()) -> None:
        """Publish the numbers of the copies; again if another process has stored one meanwhile."""
        published = None
        while (numbers := {n: x.number for n, x in self.copies.load().items()}) != published:
            self._publish(Announcement(published := numbers, questions).format())

    def _reconcile(self, snapshot: Snapshot, copies: Mapping[str, Revision]) -> bool:
        """Return True after an attempt to change the CIB."""
        has_written = False
        for name in sorted({*snapshot.records, *copies}):
            found, copy = snapshot.get(name), copies.get(name, Revision(name))
            if found.is_behind(copy):
                self._repair(found, copy)
                has_written = True
            elif snapshot.list_ahead(name) - {self.node}:
                continue
            elif name == VOLUME_SWITCHES and self._record_overrides(found):
                has_written = True
            elif not found.is_numbered:
                # If it may be a reverted one, it must not outrank the others' copies.
                now = 0 if snapshot.list_unheard(self.node) else self.now()
                self._put(found, found.numbered(found.number, now)._replace(entries=(), score=""))
                has_written = True
            elif found != copy:
                self.store(found)
        return has_written

    def _record_overrides(self, found: Revision) -> bool:
        """Add the volumes that the spec has named since a restore. Return True after a write."""
        from muster_common.records import volume_switches  # most clusters have no such record

        entries = tuple(Entry(x, x, y) for x, y in volume_switches.find_overrides(self.cib).items())
        return bool(entries) and self._put(found, found._replace(entries=entries))

    def _repair(self, found: Revision, copy: Revision) -> None:
        if found.name == VOLUME_SWITCHES:  # first, or a current record would vouch for old devices
            for command in writes.restore_volumes(self.cib, found, copy):
                if self._tools.attempt(command).code:
                    return
        if found.number >= copy.number:  # only entries were deleted; the others may be newer
            present = {each.id for each in found.entries}
            missing = tuple(each for each in copy.entries if each.id not in present)
            copy = copy._replace(entries=missing, stamp=found.stamp)
        if self._put(found, copy):
            self._log(f"{copy.name} was reverted in the CIB; restored revision {copy.number}")

    def _is_announcement_due(self, snapshot: Snapshot) -> bool:
        copies, told = self.copies.load(), snapshot.announced.get(self.node)
        if told is None:
            return self.node in snapshot.online and bool(copies or snapshot.records)
        news = (each for name, each in copies.items() if told.numbers.get(name) != each.number)
        return (
            not (snapshot.questions <= told.answered and told.numbers.keys() <= copies.keys())
        ) or any(not x.is_deferred or abs(self.now() - x.number / 1000) > _DEFERRAL for x in news)

    # --- the simulation overrides these ---

    def now(self) -> float:
        """Return the seconds since 1970."""
        return time.time()

    def _query(self) -> Snapshot:
        self.cib = self._tools.cib()
        return Snapshot.of(self.cib)

    def _put(self, found: Revision, revision: Revision) -> bool:
        """Return False if that fails, as when another member was quicker."""
        return self._tools.attempt(writes.put(revision, writes.has_stamp(found))).code == 0

    def _publish(self, value: str) -> None:
        self._tools.run(live.publish(REVISIONS, value))
