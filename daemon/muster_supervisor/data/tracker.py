"""Follows one run of one service: its processes, their accounts, and the files that they change."""

import os
import pwd
import re
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from muster_common.host import launchers, processes, unit_work
from muster_common.host.processes import Process, Table
from muster_common.host.unit_state import State
from muster_common.model.local_data import Cause
from muster_supervisor.data import files, names, rules
from muster_supervisor.data.files import Entry, Walk
from muster_supervisor.data.layout import MountMap, ObservedService
from muster_supervisor.data.look import Look, Mismatch, resolve
from muster_supervisor.data.rules import StoreUse, Stray, Weight

UNIT_PROPERTIES = (
    *("Id", "InvocationID", "MainPID", "Requires", "BindsTo", "StateDirectory", "ReadWritePaths"),
    *("InactiveExitTimestampMonotonic", "ActiveEnterTimestampMonotonic"),
    *("ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop"),
)
# The bounds of one look.
_PROCESSES, _ENTRIES, _STORE_ENTRIES, _STRAYS, _HINTS = 32, 500, 2000, 10, 40
_STEADY = 60.0  # seconds after which another process of an account is no passing command
_LATE_CONTAINER = 120.0  # seconds after a start in which an engine may still be pulling an image
_IN_PLACE = 1.0  # seconds between a file's last write and the last change of its inode
_HINT_TURNS = {3, 10}  # a new service may still create its directories
_NOBODY = 65534
_CONTAINER = re.compile(r"(?:docker|libpod|nerdctl)[/-][0-9a-f]{12}")  # in a control group
# They keep their own books on the node, and are not the service.
_ENGINES = re.compile(r"conmon|podman.*|docker.*|containerd.*|crun|runc|nerdctl|fuse-overlayfs")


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
        self._is_store_active = False
        self._turn = 0

    def refresh(self, state: State | None) -> None:
        """Take the properties of its unit, if it is one, and search for its directories again."""
        self._state, self._hints = state, None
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
            self._hints = dict.fromkeys(self._find_hints(own[:_PROCESSES], node))
        self._walk(look, node)
        for entry in swept:
            if entry.owner not in {0, _NOBODY}:
                self._add_changed(look, entry, is_own_directory=False)
        self._choose_examples(look, node)
        self._is_store_active |= bool(look.on_store)
        mismatches = (*look.mismatches, *self._find_deleted(look))
        return Sighting(frozenset(look.on_store), tuple(self._known.values()), mismatches)

    def examine_store(self, node: MountMap) -> StoreUse | None:
        """Return what its directories hold; None if it has none. It reads them only until used."""
        if not self.service.directories:
            return None
        if self._is_store_active:
            return rules.ACTIVE
        tops = self._resolve_directories(node)
        walk = Walk(tops)
        entries = [
            entry
            for entry in walk.advance(_STORE_ENTRIES, lambda _folder: True)
            if not names.is_disposable(names.within(entry.path, tops))
        ]
        self._is_store_active = any(entry.modified >= self.began for entry in entries)
        is_large = walk.has_skipped or not walk.is_finished
        return StoreUse(
            has_files=is_large or bool(entries),
            was_written=is_large or any(e.changed - e.modified < _IN_PLACE for e in entries),
            is_active=self._is_store_active,
            file_names=frozenset(entry.path.rpartition("/")[2] for entry in entries),
        )

    def _choose_examples(self, look: Look, node: MountMap) -> None:
        """Keep a directory's example while it exists: a walk may not get there again."""
        kept = [
            stray
            for stray in self._known.values()
            if not look.ignores(stray.path) and node.is_local(stray.path)
            if files.describe(stray.path)
        ]
        newest_first = sorted(look.strays, key=lambda stray: -stray.modified)
        self._known = {}
        for stray in sorted((*kept, *newest_first), key=lambda x: (-x.is_hidden, -x.weight)):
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
        accounts = {files.read_account(each.pid) for each in own[: _PROCESSES * 4]} - {None}
        # A master that runs as root says nothing about root's files.
        self.accounts = {uid for uid in accounts if uid} or {0}
        others = (each.pid for each in live.values() if each.started < steady)
        shared = {files.read_account(pid) for pid in others if pid not in pids}
        self._own_accounts = self.accounts - shared - {0, _NOBODY}

    def _find_hints(self, own: Sequence[Process], node: MountMap) -> Iterator[str]:
        """Yield the directories that the service names, or that have its name."""
        words = {self.service.resource, *re.split(r"[@.]", self.service.unit)[:2]}
        words |= {each.name for each in own}
        paths = [path for each in own[:4] for path in files.list_named_paths(each.pid)]
        for uid in self.accounts - {0, _NOBODY}:
            with suppress(KeyError):
                account = pwd.getpwuid(uid)
                words.add(account.pw_name)
                paths.append(account.pw_dir)
        words |= {word.partition("-")[0] for word in words}
        paths += [f"{home}/{word}" for word in sorted(words) for home in names.HOMES if word]
        if self._state is not None:
            paths += [f"/var/lib/{each}" for each in self._state.words("StateDirectory")]
            paths += [each.lstrip("-+") for each in self._state.words("ReadWritePaths")]
        for path in dict.fromkeys(os.path.normpath(each.partition(":")[0]) for each in paths):
            is_program = re.match(r"/(?:s?bin|lib|usr/(?!local/|share/))|.*/s?bin(?:/|$)", path)
            if (
                not is_program
                and node.is_local(path)
                and node.is_local(path := resolve(path, node))
            ):
                folder = path if os.path.isdir(files.NODE + path) else os.path.dirname(path)
                if not (files.is_missing(path) or names.is_shared(folder)):
                    yield folder

    def _walk(self, look: Look, node: MountMap) -> None:
        def admits(folder: str) -> bool:
            is_wanted = not names.is_disposable_folder(look.as_seen(folder))
            return is_wanted and node.is_local(folder) and not look.ignores(folder)

        tops = [*look.places, *(self._hints or ())][:_HINTS]
        for entry in Walk(tops).advance(_ENTRIES, admits):
            self._add_changed(look, entry, is_own_directory=True)

    def _add_changed(self, look: Look, entry: Entry, *, is_own_directory: bool) -> None:
        if entry.modified < self.began or entry.owner not in self.accounts:
            return
        seen_as = look.as_seen(entry.path)
        weight = rules.weigh_changed_file(
            seen_as,
            is_own_account=entry.owner in self._own_accounts,
            is_own_directory=is_own_directory,
        )
        is_edit = (
            weight is Weight.SETTINGS and not entry.owner
        )  # an administrator's, or a package's
        if not (is_edit or names.is_disposable(seen_as) or look.ignores(entry.path)):
            look.strays.append(look.describe(entry, weight))

    def _find_deleted(self, look: Look) -> Iterator[Mismatch]:
        """Programs unlink temporary files too, so one counts if it was replaced or was the last."""
        lost = sorted(look.deleted & self._linked - look.on_store)
        self._linked = look.on_store | set(lost)
        for path in lost[:_STRAYS]:
            if not look.on_store or not files.is_missing(path):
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
