"""Finds the queues whose files are too short-lived for any look. Their directories show them."""

from collections.abc import Iterable, Iterator, Set

from muster_supervisor.data import files, names
from muster_supervisor.data.files import Entry

_FOLDERS, _SPOOLS = 500, 10


class Spools:
    """For one run of a service."""

    def __init__(self) -> None:
        self._times: dict[str, float] = {}  # of the directories that were empty at the last visit
        self._found: dict[str, Entry] = {}

    def note_file(self, path: str) -> None:
        """Take a file. If it goes, someone may merely have tidied up."""
        self._times.pop(path.rpartition("/")[0], None)

    def note_empty(self, folders: Iterable[str], accounts: Set[int]) -> None:
        """Take empty directories of the service; one that has changed has had files meanwhile."""
        for folder in filter(names.is_for_state, folders):
            entry, before = files.describe_any_file(folder), self._times.pop(folder, None)
            if entry is None or entry.owner not in accounts or len(self._times) >= _FOLDERS:
                continue
            self._times[folder] = entry.modified
            if before not in {None, entry.modified} and len(self._found) < _SPOOLS:
                self._found[folder] = entry

    def __iter__(self) -> Iterator[Entry]:
        """Yield an entry that stands for the files of each queue."""
        return iter(self._found.values())
