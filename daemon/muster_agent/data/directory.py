"""Makes sure that a store has a directory, so that it can be bind-mounted.

The first start copies the node's files beside their place, and renames the complete copy. So the
place either does not exist or has everything, and nothing that exists there is ever replaced.
"""

import shutil
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from xml.etree.ElementTree import Element

from muster_agent import disabled_data, ocf
from muster_agent.data import (
    continuity,
    files,
    history,
    ledger,
    likeness,
    older_copy,
    owners,
    private_directory,
    record,
)
from muster_agent.data.continuity import Continuity
from muster_agent.data.record import AT_STOP, Record
from muster_common import atomic_files, data_directories, process
from muster_common.errors import AgentError
from muster_common.host import mount_points, mounts
from muster_common.messages.message import Problem
from muster_common.messages.stores import data as messages
from muster_common.pacemaker import data_request
from muster_common.records import data_ledger
from muster_common.records.data_ledger import Binding, LedgerEntry

FSTAB = Path("/etc/fstab")
_RELABEL = 30.0  # seconds
# After these, no node has newer files than another: all have the outdated ones under the mount.
_LOSSES = {
    each.code for each in (messages.PATH_GONE, messages.PATH_EMPTIED, messages.FILES_MISSING)
}


class StoreRefusalError(AgentError):
    """What the store holds keeps the service from starting, on any node."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem, ocf.ERR_GENERIC)


@dataclass(frozen=True)
class Directory:
    """One directory on one node.

    Attributes:
        binding: the agent's options.
        node: this node's name.
        last_node: returns the node on which the service ran last, "" if it never has.
        before_long_work: called before a step whose duration grows with the data.
        read_cib: returns the live CIB.
        write_entry: stores an entry of the ledger.
        after_copy: called with this node and its directory once their files are on the store.
    """

    binding: Binding
    node: str
    last_node: Callable[[], str]
    before_long_work: Callable[[], object]
    read_cib: Callable[[], Element]
    write_entry: Callable[[LedgerEntry], None]
    after_copy: Callable[[str, Path], object] = lambda _node, _directory: None

    def prepare(self) -> None:
        """Return once the store has the directory, with this node's owners.

        Raises:
            AgentError, OSError: the service must not start.
        """
        table = mounts.parse(mounts.read())
        mount = self._require_store(table)
        private_directory.prepare(Path(self.binding.directory), self._list_units)
        self._require_mount_point(table)
        known = self._read_record()
        stored, is_failover = known and asdict(known), self._is_failover(known)
        if known is None or not self._is_routine(known):
            known = self._fill(known, mount, self._require_continuity(known))
        is_changed = asdict(known) != stored
        if self.binding.fresh_start:
            known.requests.setdefault(self.binding.fresh_start, 0)
        is_older = older_copy.check_start(self.binding, known, self._try_cib)
        self._note_use(known)
        if is_changed:
            known.save(self._root)
        owners.align(self._target, known, lambda: known.save(self._root), self.before_long_work)
        disabled_data.forget(self.binding.directory)
        is_noted = asdict(known) == stored or self._try_save(known)
        try:
            cib = self.read_cib()
            source = data_ledger.read_source(cib, self.binding.store)
            if not is_older:
                older_copy.check_source(self.binding, known, cib, source)
            self._update_ledger(known, has_data=True, is_noted=is_noted, source=source)
        except OSError:
            if not is_failover:
                raise

    def note_stop(self) -> None:
        """Record what has become of the directory since its start. Raises OSError."""
        known, is_noted = record.read(self._record_file), True
        if known is not None and known.is_complete and self._target.is_dir():
            stored = asdict(known)
            self._note_use(known)
            known.has_visible_files |= disabled_data.had_visible_files(self.binding.directory)
            known.accounts = owners.merge_accounts(known)
            has_files = self._has_files or disabled_data.had_files(self.binding.directory)
            if has_files and not self.binding.may_be_empty:
                known.has_files = AT_STOP
            is_noted = asdict(known) == stored
            older_copy.advance(known)
            if self._try_save(known):
                older_copy.note_stop(self.binding, known)
                is_noted = True
        entry = data_ledger.read(self.read_cib()).get(self.binding.directory)
        if entry is None or not entry.is_given_up:
            has_data = not continuity.is_unused(self._root, known)
            self._update_ledger(known or Record(self._place), has_data=has_data, is_noted=is_noted)

    def verify(self) -> Problem | None:
        """Return why the next start of a directory in use would fail. Raises OSError."""
        try:
            self._require_store(mounts.parse(mounts.read()))
            if not self._is_routine(known := self._read_record()):
                self._require_continuity(known, is_mounted=True)
        except AgentError as refused:
            return refused.problem
        return None

    def preview(self, *, needs_files: bool = False) -> Problem | None:
        """Return why a start would need a request, or would fail. Raises OSError.

        With `needs_files`, it counts as a loss that the directory became empty at any time.
        """
        try:
            self._require_store(mounts.parse(mounts.read()))
            known = self._read_record()
        except AgentError as refused:
            return refused.problem
        cib = self.read_cib()
        start = replace(self._examine(known, cib), ledger=data_ledger.read_with_running(cib))
        if needs_files and known is not None:
            is_likely = known.has_files is None and data_directories.list_entries(self._local, 1)
            known.has_files = AT_STOP if known.has_files or is_likely else False
        objection = start.find_objection()
        if self._target == self._root and not self._has_files and known is None:
            return objection or self._unusable("the file system is empty").problem
        return objection

    @property
    def _root(self) -> Path:
        return Path(self.binding.store).resolve()

    @property
    def _place(self) -> str:
        return self.binding.place

    @property
    def _target(self) -> Path:
        return self._root / self._place.lstrip("/")

    @property
    def _local(self) -> Path:
        return Path(self.binding.directory).resolve()

    @property
    def _record_file(self) -> Path:
        return record.file_of(self._root, self._place)

    @property
    def _has_files(self) -> bool:
        return bool(data_directories.list_entries(self._target, 1))

    def _require_store(self, table: tuple[mounts.Mount, ...]) -> mounts.Mount:
        mount = next((each for each in reversed(table) if each.point == self._root), None)
        if mount is None or not self.binding.store:
            raise _refusal(messages.STORE_NOT_MOUNTED(store=self.binding.store))
        if self._target.resolve() != self._target:
            raise self._unusable("it leads through a symbolic link")
        if file := data_directories.find_file(self._target):
            raise self._unusable(f"{file} is not a directory")
        return mount

    def _read_record(self) -> Record | None:
        known, binding = record.read(self._record_file), self.binding
        is_foreign = known and binding.cluster and known.cluster not in {"", binding.cluster}
        if known and is_foreign and not binding.path:
            problem = messages.PATH_OF_OTHER_CLUSTER(
                path=self._place, store=binding.store, cluster=known.cluster
            )
            raise StoreRefusalError(problem)
        return known

    def _require_mount_point(self, table: tuple[mounts.Mount, ...]) -> None:
        local, directory = self._local, self.binding.directory
        with suppress(FileNotFoundError, NotADirectoryError):
            if directory and local.samefile(self._target):
                return
        points = (each.point for each in table)
        if obstacle := mount_points.find_obstacle(ocf.resource(), directory, points, FSTAB):
            raise _refusal(obstacle)
        if not local.is_dir():
            local.mkdir(0o755, parents=True)
            with suppress(OSError):  # only systems with SELinux have it
                process.run(("/sbin/restorecon", str(local)), timeout=_RELABEL)

    def _is_routine(self, known: Record | None) -> bool:
        """Return True if the store alone shows that this is the service's data."""
        if known is None or not known.is_complete:
            return False
        if continuity.is_remnant(self._root, known):
            return False
        return (known.directory or known.path) == self.binding.directory and self._has_files

    def _is_failover(self, known: Record | None) -> bool:
        """Return True if the directory has been used at this place, so that it needs no CIB."""
        is_own = known is not None and known.directory in {"", self.binding.directory}
        return is_own and known is not None and known.is_complete and self._target.is_dir()

    def _list_units(self) -> tuple[str, ...]:
        return data_ledger.create_entry(self.binding, self._try_cib()).units

    def _try_cib(self) -> Element:
        with suppress(OSError):
            return self.read_cib()
        return Element("cib")

    def _examine(self, known: Record | None, cib: Element) -> Continuity:
        entries, configured = data_ledger.read(cib), data_ledger.read_bindings(cib).values()
        has_run = len(cib) > 0 and bool(self.last_node())
        return Continuity(self.binding, known, entries, configured, has_run)

    def _require_continuity(
        self, known: Record | None, *, is_mounted: bool = False
    ) -> Problem | None:
        """Refuse a fresh start, unless it is requested; then return what makes it one."""
        cib = self._try_cib() if self._is_failover(known) else self.read_cib()
        start = replace(self._examine(known, cib), is_mounted=is_mounted)
        objection = start.find_objection()
        if objection is not None and not (len(cib) > 0 and start.is_requested()):
            raise StoreRefusalError(objection)
        return objection

    def _fill(self, known: Record | None, mount: mounts.Mount, objection: Problem | None) -> Record:
        """Use the files that the store has, or else copy this node's."""
        # An empty place that another directory has had, such as a mistyped one, still needs a copy.
        is_own = known is not None and known.directory in {"", self.binding.directory}
        was_complete = known is not None and known.is_complete and is_own
        if self._has_files:
            common = owners.in_common(self._local, self._target)
            known = known or Record(self._place, self.binding.cluster, owners=common)
        elif known is not None and was_complete and (not objection or self._target == self._root):
            known.has_files = False if objection else known.has_files
        elif self._target == self._root:
            raise self._unusable("the file system is empty")
        else:
            is_lost = objection is not None and objection.code in _LOSSES
            known = self._copy(known, mount, from_any_node=is_lost)
        if objection is not None:
            known.requests[self.binding.fresh_start] = round(time.time())
        known.is_complete = True
        return known

    def _note_use(self, known: Record) -> None:
        binding = self.binding
        known.cluster, known.directory = binding.cluster, binding.directory
        known.users = list(binding.users)
        known.has_files = True if self._has_files or known.has_files else known.has_files
        known.has_visible_files = data_directories.has_visible_entry(self._target)
        if known.image and known.image != likeness.fingerprint(self._target):
            known.image = ""

    def _try_save(self, known: Record) -> bool:
        """Return False if that fails: a full store must not keep its service from starting."""
        with suppress(OSError):
            known.save(self._root)
            return True
        return False

    def _update_ledger(
        self, known: Record, *, has_data: bool, is_noted: bool, source: str = ""
    ) -> None:
        """Only a start gives `source`: at a stop, the CIB may name the next one already."""
        cib = self.read_cib()
        entry = ledger.derive_entry(self.binding, known, cib)
        entry = replace(entry, has_data=has_data, source=source or entry.source)
        old = data_ledger.read(cib).get(entry.directory)
        # Files that only the cluster knows of would make the store look like an older copy.
        if entry.names and not (is_noted and known.has_files) and not (old and old.names):
            entry = replace(entry, names=())
        if entry != old:
            self.write_entry(entry)

    def _copy(self, earlier: Record | None, mount: mounts.Mount, *, from_any_node: bool) -> Record:
        # Pacemaker forgets what a node has run when it fences it; the record does not.
        interrupted = earlier.source if earlier is not None and not earlier.is_complete else ""
        source = "" if from_any_node else interrupted or self._choose_source()
        if source not in {"", self.node}:
            problem = messages.DIRECTORY_ELSEWHERE(
                directory=self.binding.directory, node=source, record=self._record_file
            )
            raise _refusal(problem)
        known = Record(self._place, self.binding.cluster, source, directory=self.binding.directory)
        known.has_files = False
        known.requests = earlier.requests if earlier is not None else {}
        known.save(self._root)
        self.before_long_work()
        self._require_unused()
        known.owners = owners.of_tree(self._local)
        known.save(self._root)
        staging = self._record_file.with_suffix(".copy")
        if staging.exists():
            shutil.rmtree(staging)
        files.copy(self._local, staging, has_attributes=mount.type in data_directories.FILE_SYSTEMS)
        self._require_unused()
        for parent in reversed(self._target.parents):
            if not parent.exists():  # the node's own parents may have kept others out
                parent.mkdir(0o700)
                atomic_files.sync_folder(parent.parent)
        (self._target / data_request.FILE).unlink(missing_ok=True)  # all that an emptied one has
        self.after_copy(self.node, self._local)  # first: only this node can finish the copy now
        staging.rename(self._target)
        atomic_files.sync_folder(self._target.parent)
        known.image = "" if source else likeness.fingerprint(self._target)
        return known

    def _choose_source(self) -> str:
        return history.choose_source(self.read_cib(), self._local, self.last_node())

    def _require_unused(self) -> None:
        if user := files.user_of(self._local):
            problem = messages.DIRECTORY_IN_USE(directory=self.binding.directory, process=user)
            raise _refusal(problem)

    def _unusable(self, why: str) -> AgentError:
        return StoreRefusalError(
            messages.PATH_UNUSABLE(path=self._place, store=self.binding.store, why=why)
        )


def _refusal(problem: Problem) -> AgentError:
    return AgentError(problem, ocf.ERR_GENERIC)
