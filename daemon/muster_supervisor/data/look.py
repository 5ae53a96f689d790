"""One look at the open files and the mounts of a service's processes."""

import os
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from muster_common.host import mounts
from muster_common.host.mounts import Mount
from muster_common.model.reports.local_data import Cause
from muster_supervisor.data import files, names, rules
from muster_supervisor.data.doubts import Doubt
from muster_supervisor.data.files import Entry, OpenFile
from muster_supervisor.data.layout import MountMap
from muster_supervisor.data.names import Guess
from muster_supervisor.data.rules import Stray, Weight

_DESCRIPTORS = 2000  # for all processes together


class Mismatch(NamedTuple):
    """A directory of `data` whose files in use are not those that the next node would mount."""

    cause: Cause
    directory: str
    detail: str


class Look:
    """Collects what the processes of a service show."""

    def __init__(
        self, node: MountMap, tops: Sequence[str], ignored: Sequence[str], began: float
    ) -> None:
        """`tops` are its directories of `data`, and `ignored` those that are declared as local."""
        self._node, self._tops, self._ignored, self._began = node, tops, ignored, began
        self._views: dict[str, Sequence[Mount]] = {}
        self._descriptors = _DESCRIPTORS
        self._layers: set[str] = set()  # the node's paths of the containers' roots
        self._volumes: dict[str, str] = {}  # the node's path -> a container's
        self._homes: list[str] = []  # working directories that are named like a cache
        self.places: dict[str, None] = {}  # the node's paths of volumes and working directories
        self.examined: set[int] = set()  # processes
        self.on_store: set[str] = set()
        self.deleted: set[str] = set()
        self.strays: list[Stray] = []
        self.doubts: list[Doubt] = []
        self.mismatches: dict[Mismatch, None] = {}

    def add_daemon(self, pid: int) -> None:
        """Take a process that has come with the service's start; call it before `add_process`."""
        cwd = files.read_link(pid, "cwd")
        if names.guess_folder(cwd) is Guess.CACHE and not names.is_shared(cwd):
            self._homes.append(cwd)

    def add_process(self, pid: int) -> None:
        """Add the open files, the mounts and the working directory of a process."""
        self.examined.add(pid)
        space = files.read_link(pid, "ns/mnt")
        if (key := space + files.read_link(pid, "root")) not in self._views:
            # A mere chroot, as of Postfix, is no container: /proc shows the node's paths for it.
            is_plain = space == files.read_link(1, "ns/mnt")
            self._views[key] = self._node.table if is_plain else files.read_mounts(pid)
            self._add_view(self._views[key])
        view = self._views[key]
        opened, examined = files.list_open_files(pid, max(self._descriptors // 2, 64))
        self._descriptors -= examined
        by_id = {mount.id: mount for mount in (*self._node.table, *view)}
        for file in opened:
            if mount := by_id.get(file.mount_id):
                self._add_file(file, mount, pid)
        cwd = files.read_link(pid, "cwd")
        holder = mounts.holding(view, Path(cwd))
        if not names.is_shared(cwd) and holder and (place := self._node.locate(holder, cwd)):
            self.places[place[1]] = None

    def as_seen(self, path: str) -> str:
        """Return a path of the node as a container names it; any other is unchanged."""
        for top, own in (*self._volumes.items(), *((layer, "") for layer in self._layers)):
            if names.is_below(path, top):
                return own + path.removeprefix(top) or "/"
        return path

    def ignores(self, path: str) -> bool:
        """Return True below a directory that the spec declares as local."""
        return any(names.is_below_any(each, self._ignored) for each in (path, self.as_seen(path)))

    def guess(self, seen_as: str) -> Guess | None:
        """Return what a path says. Where a service works, it may keep anything, as BIND does."""
        kind = names.guess(seen_as)
        return names.guess(names.within(seen_as, self._homes)) if kind is Guess.CACHE else kind

    def add(self, stray: Stray, seen_as: str, *, is_synchronous: bool = False) -> None:
        """Add a changed file of the service, as a doubt if its path says that it could be lost."""
        path = names.within(stray.path, self._tops) if stray.is_hidden else seen_as
        # Only the node's path shows that a unit's /tmp is its private one.
        is_nodes = not stray.is_hidden and names.is_ignored(stray.path)
        if is_nodes or names.is_ignored(path) or names.is_seed(path):
            return
        if (kind := self.guess(path)) is None:
            self.strays.append(stray)
        elif not stray.is_hidden:
            self.doubts.append(Doubt(stray, seen_as, kind, is_synchronous))

    def describe(self, entry: Entry, weight: Weight) -> Stray:
        """Return a file of the node, with the directory to report for it."""
        path = names.without_journal_suffix(entry.path)  # a clean stop removes the journal
        path = path if path == entry.path or files.describe(path) else entry.path
        if hiding := next((top for top in self._tops if names.is_below(path, top)), ""):
            return Stray(path, hiding, weight, entry.modified, is_hidden=True)
        stray = Stray(path, names.choose_directory(path, self._tops), weight, entry.modified)
        if volume := next((top for top in self._volumes if names.is_below(stray.path, top)), ""):
            is_usable = not any(names.is_below(top, volume) for top in self._tops)
            return stray._replace(directory=volume) if is_usable else stray
        if names.is_below_any(stray.path, self._layers):
            directory = names.choose_directory(self.as_seen(stray.path), ())
            return stray._replace(directory=directory, is_in_container=True)
        return stray

    def _add_view(self, table: Sequence[Mount]) -> None:
        node, root = self._node, mounts.holding(table, Path("/"))
        layer = root if root is not None and not node.is_root(root) else None
        if layer is None:
            for top in self._tops:  # it was started before the mount, or its unit has its own
                mount = mounts.holding(table, Path(top))
                if mount is not None and node.stays(mount) and not node.is_local(top):
                    self.mismatches[Mismatch(Cause.OWN_VIEW, top, top)] = None
            return
        for mount in table:
            located = node.locate(mount, str(mount.point))
            if located is None or not node.stays(located[0]):
                continue
            if mount is layer:
                self._layers.add(located[1])
            elif top := next((x for x in self._tops if names.is_below(located[1], x)), ""):
                self.mismatches[Mismatch(Cause.OWN_VIEW, top, top)] = None
            elif not mount.is_read_only_mount and files.is_folder(located[1]):
                self._volumes[located[1]] = str(mount.point)
                self.places[located[1]] = None

    def _add_file(self, file: OpenFile, mount: Mount, pid: int) -> None:
        name = file.path.removesuffix(files.DELETED)
        if (located := self._node.locate(mount, name)) is None:
            return
        holder, path = located
        if self._node.follows(holder):
            if not names.is_disposable(names.within(path, self._tops)):
                if name == file.path:
                    self.on_store.add(path)
                elif not file.flags & os.O_APPEND:  # otherwise it may be a rotated log
                    self.deleted.add(path)
        elif self._node.stays(holder) and name == file.path and not self.ignores(path):
            entry = files.describe(path, by=file.link)
            if entry is not None and entry.modified >= self._began:
                weight = rules.weigh_open_file(
                    name,
                    is_updated_in_place=file.is_updated_in_place,
                    is_appended=bool(file.flags & os.O_APPEND),
                )
                stray = self.describe(entry, weight)._replace(writer=pid)
                self.add(stray, name, is_synchronous=file.is_synchronous)


def resolve(path: str, node: MountMap) -> str:
    """Return a path without links. A mount point is not touched, because its disk may hang."""
    try:
        return path if path in node.points else os.path.realpath(path)
    except OSError:  # a link was deleted or replaced meanwhile
        return path
