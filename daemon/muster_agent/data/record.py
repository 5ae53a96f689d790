"""What a store remembers about one directory, in a file at its root."""

import json
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path

from muster_common import atomic_files
from muster_common.data_directories import OWN_PREFIX, record_file

_REQUIRED = ("path", "cluster", "source", "is_complete", "owners", "moving")  # others may be absent
# A value of `has_files`; the next start replaces it with True.
AT_STOP = "at-stop"


class DamagedError(OSError):
    """A record cannot be parsed."""


@dataclass
class Record:
    """One directory.

    Attributes:
        path: its place on the store.
        cluster: the cluster that uses it; "" on a shared disk.
        source: the only node that may make the first copy; "" for any.
        is_complete: the first copy has ended, so no other is ever made.
        owners: `user:NAME` or `group:NAME` -> the id that its files have.
        moving: the key and the new id of an owner whose files are being changed.
        accounts: the ids of all accounts on the node that used it last, as in `owners`.
        directory: where it was mounted.
        users: the resources that used it.
        has_files: it had entries at a start or a stop; None if that is unknown. `AT_STOP` if
            its service has left files there, and has not started since.
        image: the fingerprint of a copy from the image, until the service changes the files.
        requests: the label of each spent request -> the time of its fresh start, or 0.
        has_visible_files: at its last start or stop, not all of its entries were hidden.
        stamp: it grows at each stop, and so shows an older copy; 0 if it is unknown.
    """

    path: str
    cluster: str = ""
    source: str = ""
    is_complete: bool = False
    owners: dict[str, int] = field(default_factory=dict)
    moving: tuple[str, int] | None = None
    accounts: dict[str, int] = field(default_factory=dict)
    directory: str = ""
    users: list[str] = field(default_factory=list)
    has_files: bool | str | None = None
    image: str = ""
    requests: dict[str, float] = field(default_factory=dict)
    has_visible_files: bool = False
    stamp: float = 0

    def folder(self, store: Path) -> Path:
        """Return the directory that it describes."""
        return store / self.path.lstrip("/")

    def save(self, store: Path) -> None:
        """Write it durably. Raises OSError."""
        atomic_files.replace(file_of(store, self.path), json.dumps(asdict(self)).encode(), 0o600)


def file_of(store: Path, path: str) -> Path:
    """Return the file of a directory's record."""
    return record_file(store, path)


def read(file: Path) -> Record | None:
    """Return a record, None if there is none. Raises OSError, also if it is damaged."""
    try:
        values = json.loads(file.read_bytes())
        names = (name for name in asdict(Record("")) if name in _REQUIRED or name in values)
        return Record(**{name: values[name] for name in names})
    except FileNotFoundError:
        return None
    except (KeyError, TypeError, ValueError):
        raise DamagedError(f"{file} is not as muster wrote it") from None


def read_all(store: Path) -> list[Record]:
    """Return the records at a store's root, without damaged ones."""
    records: list[Record] = []
    for file in sorted(store.glob(f"{OWN_PREFIX}*.json")):
        with suppress(OSError):
            records += filter(None, [read(file)])
    return records
