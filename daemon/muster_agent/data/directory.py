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

from muster_agent import ocf
from muster_agent.data import continuity, files, history, ledger, likeness, owners, record
from muster_agent.data.continuity import Continuity
from muster_agent.data.record import Record
from muster_common import atomic_files, data_directories, process
from muster_common.errors import AgentError
from muster_common.host import mounts
from muster_common.messages import data as messages
from muster_common.messages.message import Problem
from muster_common.messages.tables.data import DIRECTORY_OF_NODE
from muster_common.pacemaker import data_ledger, data_request
from muster_common.pacemaker.data_ledger import Binding, LedgerEntry

FSTAB = Path("/etc/fstab")
_RELABEL = 30.0  # seconds
# After these, no node has newer files than another: all have the outdated ones under the mount.
_LOSSES = {
    each.code for each in (messages.PATH_GONE, messages.PATH_EMPTIED, messages.FILES_MISSING)
}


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

    def prepare(self) -> bool:
        """Return once the store has the directory, with this node's owners.

        Returns:
            True if store and cluster both know that it has data, so a stop has nothing to add.

        Raises:
            AgentError, OSError: the service must not start.
        """
        table = mounts.parse(mounts.read())
        mount = self._require_store(table)
        self._require_mount_point(table)
        known = self._read_record()
        stored, is_routine = known and asdict(known), self._is_routine(known)
        if known is None or not is_routine:
            known = self._check_and_fill(known, mount)
        is_changed = asdict(known) != stored
        if self.binding.fresh_start:
            known.requests.setdefault(self.binding.fresh_start, 0)
        self._note_use(known)
        if is_changed:
            known.save(self._root)
        owners.align(self._target, known, lambda: known.save(self._root), self.before_long_work)
        is_noted = asdict(known) == stored or self._try_save(known)
        try:
            self._update_ledger(known, has_data=True)
        except OSError:
            if not is_routine:
                raise
            return False  # a failover does not depend on it
        return is_noted and bool(known.has_files) and not known.image

    def note_stop(self) -> None:
        """Record what has become of the directory since its start. Raises OSError."""
        known = record.read(self._record_file)
        if known is not None and known.is_complete and self._target.is_dir():
            self._note_use(known)
            known.accounts = owners.merge_accounts(known)
            self._try_save(known)
        entry = data_ledger.read(self.read_cib()).get(self.binding.directory)
        if entry is None or not entry.is_given_up:
            has_data = not continuity.is_unused(self._root, known)
            self._update_ledger(known or Record(self._place), has_data=has_data)

    def preview(self) -> Problem | None:
        """Return why a start would need a request, or would fail. Raises OSError."""
        try:
            self._require_store(mounts.parse(mounts.read()))
            known = self._read_record()
        except AgentError as refused:
            return refused.problem
        cib = self.read_cib()
        objection = self._examine(known, data_ledger.read_with_running(cib)).find_objection()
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
            raise _refusal(problem)
        return known

    def _require_mount_point(self, table: tuple[mounts.Mount, ...]) -> None:
        local, directory = self._local, self.binding.directory
        if not directory or data_directories.belongs_to_node(str(local)):
            raise _refusal(DIRECTORY_OF_NODE(resource=ocf.resource(), directory=local))
        if file := data_directories.find_file(local):
            raise _refusal(messages.DIRECTORY_IS_FILE(directory=directory, file=file))
        with suppress(FileNotFoundError):
            if local.samefile(self._target):
                return
        points = [each.point for each in table if each.point.is_relative_to(local)]
        for point in (*points, *data_directories.in_fstab(FSTAB, str(local))):
            raise _refusal(messages.DIRECTORY_IS_MOUNTED(directory=directory, point=point))
        if not local.is_dir():
            local.mkdir(0o755, parents=True)
            with suppress(OSError):  # only systems with SELinux have it
                process.run(("/sbin/restorecon", str(local)), timeout=_RELABEL)

    def _is_routine(self, known: Record | None) -> bool:
        """Return True if the store alone shows that this is the service's data."""
        if known is None or not known.is_complete:
            return False
        return (known.directory or known.path) == self.binding.directory and self._has_files

    def _examine(self, known: Record | None, entries: dict[str, LedgerEntry]) -> Continuity:
        configured = data_ledger.read_bindings(self.read_cib()).values()
        return Continuity(self.binding, known, entries, configured, bool(self.last_node()))

    def _check_and_fill(self, known: Record | None, mount: mounts.Mount) -> Record:
        """Use the files that the store has, or else copy this node's. A fresh start is refused."""
        start = self._examine(known, data_ledger.read(self.read_cib()))
        objection = start.find_objection()
        if objection is not None and not start.is_requested():
            raise _refusal(objection)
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
        known.has_files = True if self._has_files else known.has_files
        if known.image and known.image != likeness.fingerprint(self._target):
            known.image = ""

    def _try_save(self, known: Record) -> bool:
        """Return False if that fails: a full store must not keep its service from starting."""
        with suppress(OSError):
            known.save(self._root)
            return True
        return False

    def _update_ledger(self, known: Record, *, has_data: bool) -> None:
        cib = self.read_cib()
        entry = replace(ledger.derive_entry(self.binding, known, cib), has_data=has_data)
        if entry != data_ledger.read(cib).get(entry.directory):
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
        return _refusal(messages.PATH_UNUSABLE(path=self._place, store=self.binding.store, why=why))


def _refusal(problem: Problem) -> AgentError:
    return AgentError(problem, ocf.ERR_GENERIC)
