"""Follows one run of one service: its processes, their accounts, and the files that they change."""

import os
import re
import time
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from muster_common.host import launchers, processes, unit_work
from muster_common.host.processes import Process, Table
from muster_common.host.unit_state import State
from muster_common.model.local_data import Cause
from muster_supervisor.data import files, names, rules
from muster_supervisor.data.files import Entry, Walk
from muster_supervisor.data.hints import find_hints
from muster_supervisor.data.layout import MountMap, ObservedService
from muster_supervisor.data.look import Look, Mismatch, resolve
from muster_supervisor.data.rules import StoreUse, Stray, Weight
from muster_supervisor.data.store_survey import StoreSurvey

UNIT_PROPERTIES = (
    *("Id", "InvocationID", "MainPID", "Requires", "BindsTo", "StateDirectory", "ReadWritePaths"),
    *("InactiveExitTimestampMonotonic", "ActiveEnterTimestampMonotonic"),
    *("ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop"),
)
# The bounds of one look.
_PROCESSES, _ENTRIES, _STRAYS, _HINTS = 32, 500, 10, 40
_SEARCH_TURNS = 20  # looks after which the search of its own directories begins again
_LAST_STEPS = 4  # of that search, after a stop
_STEADY = 60.0  # seconds after which another process of an account is no passing command
_LATE_CONTAINER = 120.0  # seconds after a start in which an engine may still be pulling an image
_HINT_TURNS = {3, 10}  # a new service may still create its directories
_NOBODY = 65534
_CONTAINER = re.compile(r"(?:docker|libpod|nerdctl)[/-][0-9a-f]{12}")  # in a control group
# They keep their own books on the node, and are not the service.
_ENGINES = re.compile(
    r"conmon|podman(?:-compose)?|docker(?:d|-compose|-proxy)?|containerd(?:-shim)?"
    r"|crun|runc|nerdctl|fuse-overlayfs"
)


class Sighting(NamedTuple):
    """One look at a service.

    Attributes:
        on_store: the files that it has open for writing there, by the node's paths.
        strays: the weightiest file of each directory that would stay behind.
    """

    on_store: frozenset[str]
    strays: tuple[Stray, ...]
    mismatches: tuple[Mismatch, ...]


class Tracker:
    """What is known about one run of a service.

    Attributes:
        began: its start, in seconds since 1970.
        accounts: the user ids whose files count as its own.
    """

    def __init__(self, service: ObservedService, records: Path) -> None:
        """`records` is the folder of all agents' state."""
        self.service = service
        self._state: State | None = None
        self._record = records / unit_work.RECORD.format(resource=service.resource)
        self._uses_engine = False
        self.began = 0.0
        self.accounts: set[int] = set()
        self._own_accounts: set[int] = set()
        self._hints: dict[str, None] | None = None
        self._known: dict[str, Stray] = {}  # by directory
        self._linked: set[str] = set()  # on the store, and seen open with a name
        self._store, self._search = StoreSurvey(), Walk(())
        self._is_store_due = True
        self._last: Look | None = None
        self._turn = 0

    def refresh(self, state: State | None) -> None:
        """Take the properties of its unit, if it is one, and search for its directories again."""
        self._state, self._hints = state, None
        self._is_store_due |= self._store.latest.has_empty
        self._uses_engine = state is not None and launchers.ENGINE in launchers.used_by(state)

    def look(
        self, node: MountMap, live: Table, ignored: Sequence[str], swept: Iterable[Entry]
    ) -> Sighting | None:
        """Examine the service; None if it has no process.

        Args:
            node: the node's mounts.
            live: its processes.
            ignored: the directories that may stay on it.
            swept: the latest files from a search of all its disks.
        """
        own = self._find_processes(live)
        if not own:
            return None
        self._note_accounts(own, live)
        self._turn += 1
        first = self._turn * _PROCESSES % len(own) if len(own) > _PROCESSES else 0
        chosen = [own[0], *(own[first:] + own[:first])[: _PROCESSES - 1]]
        look = Look(node, self._resolve_directories(node), ignored, self.began)
        for process in dict.fromkeys(chosen):
            look.add_process(process.pid)
        if self._hints is None or self._turn in _HINT_TURNS:
            hints = find_hints(self.service, self._state, own[:_PROCESSES], self.accounts, node)
            self._hints, self._search = dict.fromkeys(hints), Walk(())
        if self._turn % _SEARCH_TURNS == 0:
            self._search = Walk(())
        self._walk(look, node)
        for entry in swept:
            if entry.owner not in {0, _NOBODY}:
                self._add_changed(look, entry, is_own_directory=False)
        self._choose_examples(look, node)
        self._store.note_open(look.on_store, self._resolve_directories(node))
        self._last = look
        if self._turn > 1 and self._is_store_due and not look.on_store:
            self.examine_store(node)  # for `look_back`, when it is no longer mounted
        mismatches = (*look.mismatches, *self._find_deleted(look))
        return Sighting(frozenset(look.on_store), tuple(self._known.values()), mismatches)

    def look_back(self, node: MountMap, ignored: Sequence[str]) -> list[tuple[Stray, Cause]]:
        """Return what it has written up to its stop, as a service does that works in memory."""
        if (look := self._last) is None:
            return []
        look.strays, self._search = [], Walk(())
        for _ in range(_LAST_STEPS):
            self._walk(look, node)
        strays = sorted(look.strays, key=lambda stray: stray.weight)
        kept = (each for each in strays if not names.is_below_any(each.path, ignored))
        store = self._store.latest if self.service.directories else None
        heaviest = [*{each.directory: each for each in kept}.values()][-_STRAYS:]
        return [(stray, rules.judge(stray, store)) for stray in heaviest]

    def examine_store(self, node: MountMap) -> StoreUse | None:
        """Return what its directories hold; None if it has none."""
        tops, self._is_store_due = self._resolve_directories(node), False
        return self._store.examine(tops, self.accounts, self.began) if tops else None

    def _choose_examples(self, look: Look, node: MountMap) -> None:
        """Keep a directory's example while it exists: a walk may not get there again."""
        kept = []
        for stray in self._known.values():
            if (
                not look.ignores(stray.path)
                and node.is_local(stray.path)
                and files.describe(stray.path)
            ):
                # A process that goes on without the file has only created it, as for an export.
                was_closed = stray.writer in look.examined and not names.is_database(stray.path)
                weight = min(stray.weight, Weight.STATE) if was_closed else stray.weight
                kept.append(stray._replace(weight=weight))
        examples = {stray.path for stray in kept}
        self._known = {}
        for stray in sorted(
            (*look.strays, *kept),
            key=lambda x: (-x.is_hidden, -x.weight, x.path not in examples, -x.modified),
        ):
            if len(self._known) < _STRAYS:
                self._known.setdefault(stray.directory, stray)

    def _resolve_directories(self, node: MountMap) -> list[str]:
        return [resolve(entry.directory, node) for entry in self.service.directories]

    def _find_processes(self, live: Table) -> list[Process]:
        """Return the oldest first."""
        if self._state is None:
            own = _started_by_agent(self.service.resource, live)
            began = min((each.started for each in own), default=0.0) - 1
        else:
            work = unit_work.Work(self._record)
            own, began = work.follow(self._state, live), work.began
            if self._uses_engine:
                # An engine's daemon works for anyone, so only the time links a container to a unit.
                late = work.ready + _LATE_CONTAINER
                suspects = work.suspects({launchers.ENGINE}, began, late, live)
                groups = {each.cgroup for each in suspects if _CONTAINER.search(each.cgroup)}
                own += [each for each in live.values() if each.cgroup in groups and each not in own]
        self.began = self.began or (time.time() - time.monotonic() + began if own else 0.0)
        own = [each for each in own if not _ENGINES.fullmatch(each.name)]
        return sorted(own, key=lambda each: each.started)

    def _note_accounts(self, own: Sequence[Process], live: Table) -> None:
        pids, steady = {each.pid for each in own}, time.monotonic() - _STEADY
        accounts = {files.read_account(each.pid) for each in own[: _PROCESSES * 4]}
        self.accounts = {uid for uid in accounts if uid is not None}
        others = (each.pid for each in live.values() if each.started < steady)
        shared = {files.read_account(pid) for pid in others if pid not in pids}
        self._own_accounts = self.accounts - shared - {0, _NOBODY}

    def _walk(self, look: Look, node: MountMap) -> None:
        def admits(folder: str) -> bool:
            seen_as = look.as_seen(folder)
            is_skipped = names.is_disposable_folder(seen_as) or names.is_program(seen_as)
            return not (is_skipped or look.ignores(folder)) and node.is_local(folder)

        if self._search.is_finished:
            self._search = Walk([*look.places, *(self._hints or ())][:_HINTS])
        for entry in self._search.advance(_ENTRIES, admits):
            self._add_changed(look, entry, is_own_directory=True)

    def _add_changed(self, look: Look, entry: Entry, *, is_own_directory: bool) -> None:
        # On disk, the files of a DynamicUser= may belong to nobody.
        if entry.modified < self.began or entry.owner not in {*self.accounts, _NOBODY}:
            return
        seen_as, is_masters = look.as_seen(entry.path), not entry.owner and len(self.accounts) > 1
        weight = rules.weigh_changed_file(
            seen_as,
            is_own_account=entry.owner in self._own_accounts,
            is_own_directory=is_own_directory and not is_masters,
        )
        is_edit = weight is Weight.SETTINGS and not entry.owner  # by an administrator or a package
        is_skipped = is_edit or names.is_disposable(seen_as) or names.is_program(seen_as)
        if not (is_skipped or look.ignores(entry.path)):
            look.strays.append(look.describe(entry, weight))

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


def _started_by_agent(resource: str, live: Table) -> list[Process]:
    """Return the daemons that have inherited the environment of a resource's start."""
    heirs = {
        each.pid
        for each in live.values()
        if each.parent == 1 and each.has_variable(f"OCF_RESOURCE_INSTANCE={resource}")
    }
    lines = ((each, processes.lineage(each, live)) for each in live.values()) if heirs else ()
    return [each for each, line in lines if line[-1].pid in heirs]
