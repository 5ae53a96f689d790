"""Follows one run of one service: the files that its processes and accounts change."""

import os
from collections.abc import Collection, Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from muster_common.host.processes import Process, Table
from muster_common.host.unit_state import State
from muster_common.model.reports import unconfirmed
from muster_common.model.reports.local_data import Cause
from muster_common.model.reports.unit_reports import Report
from muster_supervisor.data import configuration, files, helpers, names, rules
from muster_supervisor.data.authorship import STARTUP, Author
from muster_supervisor.data.confirmation import Confirmation
from muster_supervisor.data.doubts import Doubts
from muster_supervisor.data.files import Entry
from muster_supervisor.data.helpers import Helpers
from muster_supervisor.data.hints import find_hints
from muster_supervisor.data.layout import MountMap, ObservedService
from muster_supervisor.data.look import Look, Mismatch, resolve
from muster_supervisor.data.rules import StoreUse, Stray, Weight
from muster_supervisor.data.search import Search
from muster_supervisor.data.spools import Spools
from muster_supervisor.data.store_survey import StoreSurvey
from muster_supervisor.data.workers import NOBODY, Workers

UNIT_PROPERTIES = (
    *("Id", "InvocationID", "MainPID", "StateDirectory", "ReadWritePaths", *helpers.PROPERTIES),
    *("InactiveExitTimestampMonotonic", "ActiveEnterTimestampMonotonic"),
    *("ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop", *configuration.PROPERTIES),
)
# The bounds of one look.
_PROCESSES, _ENTRIES, _STRAYS, _HINTS = 32, 500, 10, 40
_DAEMONS = 4  # processes; a wrapper script may come first
_SEARCH_TURNS = 20  # looks after which the search of its own directories begins again
_LAST_STEPS = 4  # of that search, after a stop
_HINT_TURNS = {3, 10}  # a new service may still create its directories
_REWRITES, _REWRITE_PAUSE = 3, 600.0  # so many versions in so many seconds are no manual work


class Sighting(NamedTuple):
    """One look at a service.

    Attributes:
        on_store: the files that it has open for writing there, by the node's paths.
        strays: the weightiest file of each directory that would stay behind.
    """

    on_store: frozenset[str]
    strays: tuple[Stray, ...]
    mismatches: tuple[Mismatch, ...]
    unconfirmed: Report | None = None


class Tracker:
    """What is known about one run of a service.

    Attributes:
        began: its start, in seconds since 1970.
        accounts: the user ids whose files count as its own.
        verified: the directories of its `data` in which no write need be seen.
    """

    def __init__(self, service: ObservedService, records: Path) -> None:
        """`records` is the folder of all agents' state."""
        self.service, self.workers = service, Workers(service.resource, records)
        self.began = 0.0
        self.accounts: set[int] = set()
        self.author = Author(self.workers, has_data=bool(service.directories))
        self.verified: Collection[str] = ()
        self._hints: dict[str, None] | None = None
        self._known: dict[str, Stray] = {}  # by directory
        self._versions: dict[str, set[float]] = {}  # their paths -> recent times of modification
        self._linked: set[str] = set()  # on the store, and seen open with a name
        self._store, self._search = StoreSurvey(), Search(_ENTRIES, _SEARCH_TURNS)
        self._confirmations = {entry: Confirmation(entry) for entry in service.directories}
        self._doubts, self._spools = Doubts(), Spools()
        self._is_store_due = True
        self._last: Look | None = None
        self._turn = 0

    @property
    def is_confirmed(self) -> bool:
        """Whether it has `data`, and all of that has been written or verified."""
        pairs = self._confirmations.items()
        return bool(pairs) and all(x.is_written or e.directory in self.verified for e, x in pairs)

    def refresh(self, state: State | None, found: Helpers) -> None:
        """Take the properties of its units, and search for its directories again."""
        self.workers.refresh(state, found)
        self._hints = None
        self._is_store_due |= self._store.latest.has_empty

    def look(
        self, node: MountMap, live: Table, ignored: Sequence[str], swept: Iterable[Entry]
    ) -> Sighting | None:
        """Examine the service; None if its processes have ended, or if nothing depends on it.

        Args:
            node: the node's mounts.
            live: its processes.
            ignored: the directories that may stay on it.
            swept: the latest files from a search of all its disks.
        """
        workers = self.workers
        own = workers.find(live)
        if not own and (workers.is_daemon or not (workers.is_observed or self.service.directories)):
            return None
        self.began, self.accounts = workers.began, self.author.accounts
        self._turn += 1
        first = self._turn * _PROCESSES % len(own) if len(own) > _PROCESSES else 0
        chosen = [*own[:1], *(own[first:] + own[:first])[: _PROCESSES - 1]]
        look = Look(node, self._resolve_directories(node), ignored, self.began)
        for process in own[:_DAEMONS]:
            if process.started < own[0].started + STARTUP:
                look.add_daemon(process.pid)
        for process in dict.fromkeys(chosen):
            look.add_process(process.pid)
        self._find_places(look, own, node)
        self._walk(look, node)
        for entry in swept:
            self.author.add(look, entry)
        self._add_doubts(look, node, has_stopped=False)
        spools = (x for x in self._spools if node.is_local(x.path) and not look.ignores(x.path))
        look.strays += [look.describe(each, Weight.DOUBTED) for each in spools]
        # Helpers keep bookkeeping open, such as a random seed. It counts once it keeps changing.
        look.strays = [
            x._replace(is_indirect=True, is_unattributed=True)
            if x.writer and x.writer not in workers.direct
            else x
            for x in look.strays
        ]
        self._choose_examples(look, node)
        self._store.note_open(look.on_store, self._resolve_directories(node))
        self._last = look
        if self._turn > 1 and self._is_store_due and not look.on_store:
            self.examine_store(node)  # for `look_back`, when it is no longer mounted
        mismatches = (*look.mismatches, *self._find_deleted(look))
        report = self._confirm(look, node)
        return Sighting(frozenset(look.on_store), tuple(self._known.values()), mismatches, report)

    def look_back(self, node: MountMap, ignored: Sequence[str]) -> list[tuple[Stray, Cause]]:
        """Return what it has written up to its stop, as a service does that works in memory."""
        if (look := self._last) is None:
            return []
        look.strays, look.doubts = [], []
        self._search.restart()
        for _ in range(_LAST_STEPS):
            self._walk(look, node)
        self._add_doubts(look, node, has_stopped=True)
        strays = sorted(look.strays, key=lambda stray: stray.weight)
        kept = (each for each in strays if not names.is_below_any(each.path, ignored))
        store = self._store.latest if self.service.directories else None
        heaviest = [*{each.directory: each for each in kept}.values()][-_STRAYS:]
        return [(stray, rules.judge(stray, store)) for stray in heaviest]

    def examine_store(self, node: MountMap) -> StoreUse | None:
        """Return what its directories hold; None if it has none."""
        tops, self._is_store_due = self._resolve_directories(node), False
        written = [
            resolve(x.directory, node) for x, y in self._confirmations.items() if y.is_written
        ]
        return self._store.examine(tops, self.accounts, self.began, written) if tops else None

    def _choose_examples(self, look: Look, node: MountMap) -> None:
        """Keep a directory's example while it exists: a walk may not get there again."""
        kept, versions = list[Stray](), {}
        in_place = {x.path for x in look.strays if x.writer and x.weight is Weight.DATABASE}
        for stray in self._known.values():
            if (
                not look.ignores(stray.path)
                and node.is_local(stray.path)
                and (entry := files.describe(stray.path))
            ):
                # A process that goes on without the file has only created it, as for an export.
                was_closed = stray.writer in look.examined and not names.is_database(stray.path)
                was_closed &= not (stray.is_indirect and stray.path in in_place)
                weight = min(stray.weight, Weight.STATE) if was_closed else stray.weight
                times = {*self._versions.get(stray.path, [stray.modified]), entry.modified}
                versions[stray.path] = {x for x in times if x > entry.modified - _REWRITE_PAUSE}
                is_unattributed = stray.is_unattributed and len(versions[stray.path]) < _REWRITES
                still = stray._replace(weight=weight, is_unattributed=is_unattributed)
                # The look at the other service may have come later than this one's.
                kept += filter(None, [self.author.review(still, entry)])
        examples = {stray.path for stray in kept}
        self._known, self._versions = {}, versions
        for stray in sorted(
            (*look.strays, *kept),
            key=lambda x: (
                *(-x.is_hidden, -x.weight, x.is_indirect, x.is_unattributed),
                *(x.path not in examples, -x.modified),
            ),
        ):
            if len(self._known) < _STRAYS:
                self._known.setdefault(stray.directory, stray)

    def _resolve_directories(self, node: MountMap) -> list[str]:
        return [resolve(entry.directory, node) for entry in self.service.directories]

    def _confirm(self, look: Look, node: MountMap) -> Report | None:
        """Return why nothing shows that its `data` is right, None if something does."""
        for entry, each in self._confirmations.items():
            if each.is_written or entry.directory in self.verified:
                continue
            if not any(node.find_mismatches(entry, top := resolve(entry.directory, node))):
                each.advance(top, look.on_store, self._is_own_write)
        # Beside a directory that is in use, one with files is likely to hold settings.
        is_used = any(each.is_written for each in self._confirmations.values())
        is_observed = self.workers.is_observed
        directories = [
            entry.directory
            for entry, each in self._confirmations.items()
            if entry.directory not in self.verified
            if not (is_observed and (each.is_written or (is_used and each.has_files)))
        ]
        if not directories:
            return None
        kind = unconfirmed.UNWRITTEN if is_observed else unconfirmed.UNOBSERVED
        return unconfirmed.encode(kind, self.service.resource, directories)

    def _is_own_write(self, entry: Entry) -> bool:
        if entry.owner:  # root's sessions can have any account
            is_own = entry.owner in {*self.accounts, NOBODY} or 0 in self.accounts
        else:
            is_own = 0 in self.accounts and not names.is_below(entry.path, "/etc")
        return is_own and (entry.is_original or entry.modified >= self.began)

    def _find_places(self, look: Look, own: Sequence[Process], node: MountMap) -> None:
        workers, author = self.workers, self.author
        if self._hints is None or self._turn in _HINT_TURNS:
            hints = find_hints(
                self.service, workers.states, own[:_PROCESSES], workers.present, node
            )
            self._hints = dict.fromkeys(hints)
            author.configured = configuration.find_paths(
                self.service, workers.states, self._hints, node
            )
            self._search.restart()
        author.places = [*look.places, *self._hints][:_HINTS]

    def _walk(self, look: Look, node: MountMap) -> None:
        def admits(folder: str) -> bool:
            seen_as = look.as_seen(folder)
            is_skipped = names.is_ignored(seen_as) or names.is_program(seen_as)
            return not (is_skipped or look.ignores(folder)) and node.is_local(folder)

        def defers(folder: str) -> bool:
            is_own = names.is_below_any(folder, author.places)
            return not is_own or names.guess_folder(look.as_seen(folder)) is not None

        author, has_data = self.author, bool(self.service.directories)
        keys = (x for x in author.configured if names.is_key(x) and node.is_local(x))
        named = (x for x in author.configured if has_data and not names.is_system(x))
        found = [*self._search.advance([*author.places, *named], admits, defers)]
        found += filter(None, map(files.describe, keys))
        found += self.workers.sessions.search.advance(_ENTRIES, admits) if has_data else ()
        for entry in found:
            self._spools.note_file(entry.path)
            author.add(look, entry)
        self._spools.note_empty(self._search.empty, self.accounts)

    def _add_doubts(self, look: Look, node: MountMap, *, has_stopped: bool) -> None:
        def is_local(path: str) -> bool:
            return node.is_local(path) and not look.ignores(path)

        for doubt in look.doubts:
            self._doubts.add(doubt)
        look.strays += self._doubts.judge(is_local, has_stopped=has_stopped)

    def _find_deleted(self, look: Look) -> Iterator[Mismatch]:
        """Programs unlink temporary files too, so one counts if it was replaced or was the last."""
        lost = sorted(look.deleted - look.on_store)[:_STRAYS]
        self._linked = look.on_store | self._linked.intersection(lost)
        for path in lost:
            if (path in self._linked and not look.on_store) or not files.is_missing(path):
                tops = (entry.directory for entry in self.service.directories)
                directory = next((top for top in tops if names.is_below(path, top)), "")
                yield Mismatch(Cause.DELETED, directory or os.path.dirname(path), path)
                return
