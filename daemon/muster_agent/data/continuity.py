"""Decides whether a start would be a fresh one: on other files than the service's data (ADR 77).

It only reads, so a plan can ask it while the service runs. Everything raises OSError.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

from muster_agent.data import likeness, record
from muster_agent.data.likeness import Names
from muster_agent.data.record import AT_STOP, Record
from muster_common.data_directories import RESTORES, has_visible_entry, list_entries
from muster_common.messages.message import Message, Problem
from muster_common.messages.stores import data as messages
from muster_common.records import data_ledger
from muster_common.records.data_ledger import Binding, LedgerEntry

_COMPARED = 500_000  # entries; a copy lists them in another order than the original
_REPLACED = "the store's earlier volume or file system"
_OWN_DISK = "the node's own directory"


def is_unused(root: Path, known: Record | None) -> bool:
    """Return True with proof that a directory on a store holds nothing of its service's."""
    if known is None or not known.is_complete or not (folder := known.folder(root)).is_dir():
        return False
    if known.image:
        return known.image == likeness.fingerprint(folder)
    return not known.has_files and not list_entries(folder, 1)


def is_remnant(root: Path, known: Record) -> bool:
    """Return True if only hidden entries remain of what a service has left at its stop."""
    was_filled = known.has_files == AT_STOP and known.has_visible_files
    return was_filled and not has_visible_entry(known.folder(root))


def is_entry_unused(entry: LedgerEntry) -> bool:
    """Return `is_unused` for the place that the cluster remembers, if this node has it mounted."""
    root = Path(entry.store).resolve()
    known = record.read(record.file_of(root, entry.place))
    return known is not None and bool(known.image or not entry.names) and is_unused(root, known)


@dataclass(frozen=True)
class Continuity:
    """One directory, before its start.

    Attributes:
        binding: the agent's options.
        known: the store's record of that place.
        ledger: the cluster's entries, by directory.
        configured: all the cluster's bindings.
        has_run: the service has run in this cluster.
        is_mounted: the store's files hide the node's own.
    """

    binding: Binding
    known: Record | None
    ledger: Mapping[str, LedgerEntry]
    configured: Collection[Binding]
    has_run: bool
    is_mounted: bool = False

    def find_objection(self) -> Problem | None:
        """Return why the start needs a request, None if it does not."""
        known = self.known
        if known is not None and known.is_complete and not self._names:
            if not self._target.is_dir():
                return self._describe(messages.PATH_GONE)
            if self._has_lost_files(known) and not self.binding.may_be_empty:
                return self._describe(messages.PATH_EMPTIED)
            if self._entry is None or self._entry.is_at(self.binding):
                return None
        if known is not None and not self.binding.may_be_empty and is_remnant(self._root, known):
            return self._describe(messages.PATH_EMPTIED)
        if other := self._find_predecessor():
            return self._describe(messages.PATH_HAS_PART, found=other)
        if known is not None and self._names and self._is_own(known):
            return None
        if former := self._find_former():
            return self._compare_with(*former)
        return next(self._find_left_behind(), None) or self._find_overlooked()

    def is_requested(self) -> bool:
        """Return True if the binding has a request that neither cluster nor store has seen."""
        if not (label := self.binding.fresh_start):
            return False
        if self._entry is not None and not self._entry.is_unspent(label):
            return False
        restored = (each for top in self._root.glob(RESTORES) for each in record.read_all(top))
        return not any(
            label in each.requests and each.directory == self.binding.directory
            for each in (*self._records, *restored)
        )

    @cached_property
    def _root(self) -> Path:
        return Path(self.binding.store).resolve()

    @property
    def _target(self) -> Path:
        return self._root / self.binding.place.lstrip("/")

    @cached_property
    def _names(self) -> Names:
        return likeness.read_names(self._target, _COMPARED)

    @cached_property
    def _local_names(self) -> Names:
        return Names() if self.is_mounted else likeness.read_names(Path(self.binding.directory))

    @cached_property
    def _entry(self) -> LedgerEntry | None:
        entry = self.ledger.get(self.binding.directory)
        if entry is not None and self._has_moved_unnoticed(entry):
            return replace(entry, place=self.binding.place, names=())
        return entry

    def _has_moved_unnoticed(self, entry: LedgerEntry) -> bool:
        """A record without `directory` was written without an update of the ledger."""
        if self.known is None or self.known.directory or not self.known.is_complete:
            return False
        if entry.store != self.binding.store or self.known.cluster != self.binding.cluster:
            return False
        if not any(each.path == entry.place and each.directory for each in self._records):
            return False
        old, new = (record.file_of(self._root, x).stat() for x in (entry.place, self.known.path))
        return new.st_mtime_ns > old.st_mtime_ns

    @cached_property
    def _records(self) -> list[Record]:
        return record.read_all(self._root)

    def _has_lost_files(self, known: Record) -> bool:
        """A directory that became empty under its running service has not, except on request."""
        entry = self._entry
        if known.has_files is False:  # a copy of the store from before its first file
            return entry is not None and entry.is_at(self.binding) and bool(entry.names)
        return known.has_files == AT_STOP or self.is_requested()

    def _is_own(self, known: Record) -> bool:
        if known.directory:
            return known.directory == self.binding.directory
        # Without `directory`, a record names only its place.
        is_unmoved = self._entry is None or self._entry.is_at(self.binding)
        return is_unmoved or known.path == self.binding.directory

    def _find_predecessor(self) -> str:
        """Return another directory whose files are at the place, and would hide this new one's."""
        if self.known is None or self._entry is not None:
            return ""
        # If the record has no `directory`, that one's resources show it: they stay until `--prune`.
        place = (self.binding.store, self.binding.place)
        sharing = (each.directory for each in self.configured if (each.store, each.place) == place)
        others = {self.known.directory} if self.known.directory else set(sharing)
        others -= {self.binding.directory}
        if not (others and self._names and self._local_names):
            return ""
        return "" if likeness.score(self._names, [self._local_names]) else min(others)

    def _list_complete(self) -> Iterator[Record]:
        clusters = {"", self.binding.cluster}
        return (each for each in self._records if each.is_complete and each.cluster in clusters)

    def _find_former(self) -> tuple[str, list[Names]] | None:
        """Return where the directory has had data, and what is known of its names."""
        if (entry := self._entry) is not None:
            if not entry.has_data or is_entry_unused(entry):
                return None
            samples = [Names(entry.names), Names(entry.earlier_names)]
            if entry.is_at(self.binding):
                return _REPLACED, samples
            present = likeness.read_names(Path(entry.store, entry.place.lstrip("/")))
            return entry.where, [*samples, present]
        for each in self._list_complete():
            is_former = (each.directory or each.path) == self.binding.directory
            if is_former and not is_unused(self._root, each):
                where = data_ledger.describe(self.binding.store, each.path)
                return where, [likeness.read_names(each.folder(self._root))]
        return None

    def _compare_with(self, former: str, remembered: list[Names]) -> Problem | None:
        references = [each for each in (*remembered, self._local_names) if each]
        if self._names:
            is_alike = not references or likeness.score(self._names, references)
            if is_alike and not self._find_closer(references):
                return None
        message = messages.FILES_DIFFER if self._names else messages.FILES_MISSING
        return self._describe(message, former=former, found=self._suggest(references))

    def _find_left_behind(self) -> Iterator[Problem]:
        """Yield the service's data that an earlier cluster has left, and this one does not use."""
        directories = {*self.ledger, *(each.directory for each in self.configured)}
        store = self.binding.store
        places = {each.place for each in self.configured if each.store == store}
        places |= {each.place for each in self.ledger.values() if each.store == store}
        for each in self._list_complete() if self._entry is None else ():
            if each.directory:
                is_left = each.directory not in directories
                is_left &= not set(each.users).isdisjoint(self.binding.users)
            else:  # nothing says whose it is
                is_left = each.path not in places and not self._names
                is_left &= not self.has_run or bool(self.binding.path)
            if is_left and not is_unused(self._root, each):
                yield self._describe(messages.FILES_LEFT_BEHIND, found=each.path)

    def _find_overlooked(self) -> Problem | None:
        """At a first use, a volume or a backup with the service's files must not look new."""
        references = [self._local_names]
        if self._names:
            if part := self._find_only_part():
                return self._describe(messages.PATH_HAS_PART, found=part)
            if closer := self._find_closer(references):
                return self._describe(messages.PATH_BESIDE_FILES, found=closer)
            has_own_files = self.has_run and self.known is None and bool(self._local_names)
            if has_own_files and not likeness.score(self._names, references):
                return self._describe(messages.FILES_DIFFER, former=_OWN_DISK)
            return None
        if self.binding.path:
            example = found = "" if self.has_run else self._search(references)
        else:
            own = {each.path.split("/")[1] for each in self._records}
            others = {each.name for each in list_entries(self._root, _COMPARED)} - own
            found = self._search(references) if others else ""
            example = found or min(others, default="")
        if not example:
            return None
        return self._describe(messages.STORE_HAS_OTHER_FILES, example=example, found=found)

    def _find_only_part(self) -> str:
        """Return a former directory below the place, if the place exists only as its parent."""
        folders = (each.folder(self._root) for each in self._records)
        parts = {each for each in folders if self._target in each.parents}
        between = {x for part in parts for x in part.parents if x.is_relative_to(self._target)}
        entries = {
            Path(folder, x.name) for folder in between for x in list_entries(folder, _COMPARED)
        }
        return self._to_place(min(parts)) if parts and entries <= parts | between else ""

    def _find_closer(self, references: Collection[Names]) -> str:
        """Return a path above or below the place that has more of the service's files."""
        own = likeness.score(self._names, references)
        above = (each for each in self._target.parents if each.is_relative_to(self._root))
        if not own and (nested := self._find_restored(self._target)):
            return nested
        namesake = self._target / Path(self.binding.directory).name
        is_clue = not any(references) and namesake.name != self._target.name
        if is_clue and list_entries(namesake, 1):
            return self._to_place(namesake)
        relatives = (*((x, likeness.read_names(x)) for x in above), *likeness.search(self._target))
        best, names = max(relatives, key=lambda pair: likeness.score(pair[1], references))
        return self._to_place(best) if likeness.score(names, references) > own else ""

    def _find_restored(self, top: Path) -> str:
        """Return the directory in a copy of a whole store, the latest restore's first."""
        directory = self.binding.directory
        for copy in (*sorted(top.glob(RESTORES), reverse=True), top):
            places = (each.path for each in record.read_all(copy) if each.directory == directory)
            for place in (*places, directory):
                folder = copy / place.lstrip("/")
                if folder != self._target and list_entries(folder, 1):
                    return self._to_place(folder)
        return ""

    def _suggest(self, references: Collection[Names]) -> str:
        closer = self._find_closer(references) if self._names else ""
        return closer or self._search(references)

    def _search(self, references: Collection[Names]) -> str:
        """Return the place of files that look like the service's, and that muster does not use."""
        taken = {each.folder(self._root) for each in self._records if each.is_complete}
        restored = self._find_restored(self._root)
        if restored and self._root / restored.lstrip("/") not in taken:
            return restored
        above = {parent for each in taken for parent in each.parents}
        folders = [each for each in likeness.search(self._root, taken) if each[0] not in above]
        if not any(references):
            name = Path(self.binding.directory).name
            return next((self._to_place(x) for x, _ in folders if x.name == name), "")
        scores = {folder: likeness.score(names, references) for folder, names in folders}
        best = max(scores, key=scores.__getitem__, default=None)
        return self._to_place(best) if best is not None and scores[best] else ""

    def _to_place(self, folder: Path) -> str:
        return str("/" / folder.relative_to(self._root))

    def _describe(self, message: Message, found: str = "", **more: str) -> Problem:
        binding = self.binding
        return message(
            directory=binding.directory,
            path=binding.place,
            store=binding.store,
            users=", ".join(binding.users) or "the service",
            found=found.encode(errors="replace").decode() or messages.PATH_UNKNOWN,
            **more,
        )
