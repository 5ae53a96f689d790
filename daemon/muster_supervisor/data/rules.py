"""Whether files outside a store are a service's state, or only something beside it. No I/O."""

from enum import IntEnum
from typing import NamedTuple

from muster_common.model.reports.local_data import Cause
from muster_supervisor.data import names


class Weight(IntEnum):
    """How strongly a changed file on the node's own disk suggests that it is the service's data."""

    KEPT = 0  # a key, or a file of an earlier run; it need not have changed
    DOUBTED = 1  # it may be a cache or the like, or another service's
    SETTINGS = 2  # below /etc, or written by a master process only at its start
    POSSIBLE = 3  # another program may have written it, or it may be a log
    STATE = 4
    DATABASE = 5  # by its name, or because the service keeps it open and updates it in place


class Stray(NamedTuple):
    """A file on the node's own disk that has changed since the service's start.

    Attributes:
        path: on the node.
        directory: the one to report; a container's own path if `is_in_container`.
        is_in_container: it is in a container's own file system, and on none of its volumes.
        is_hidden: it is in a directory of `data`, but not on the store.
        writer: the process that has it open, if one has.
        is_indirect: only a helper unit or a session links it to the service.
        is_unattributed: no look has seen it open in the service's own unit, or changing often.
        is_far: it is in no directory that the service names.
    """

    path: str
    directory: str
    weight: Weight
    modified: float
    is_in_container: bool = False
    is_hidden: bool = False
    writer: int = 0
    is_indirect: bool = False
    is_unattributed: bool = False
    is_far: bool = False


class StoreUse(NamedTuple):
    """What a service's directories on its stores hold, without logs and temporary files.

    Attributes:
        has_files: one of them is not empty.
        has_empty: one of them is empty, as a mistyped one would be.
        was_written: a file there is the service's own work, and no copy; or they are too large
            to tell.
        is_active: a file there is open for writing, or has changed since the service's start.
        file_names: without their directories.
    """

    has_files: bool = False
    has_empty: bool = False
    was_written: bool = False
    is_active: bool = False
    file_names: frozenset[str] = frozenset()


def weigh_open_file(path: str, *, is_updated_in_place: bool, is_appended: bool) -> Weight:
    """Return the weight of a file that the service has open for writing."""
    if is_updated_in_place and not names.is_text(path):
        return Weight.DATABASE
    return _weigh(path, is_certain=not is_appended or names.is_for_state(path))


def weigh_changed_file(path: str, *, is_own_account: bool, is_own_directory: bool) -> Weight:
    """Return the weight of a file that belongs to an account of the service.

    Args:
        path: as the service sees it.
        is_own_account: no other service runs as its owner, and that is not root.
        is_own_directory: it is in a directory that the service names, or that has its name.
    """
    is_certain = is_own_account or (is_own_directory and names.is_for_state(path))
    return _weigh(path, is_certain=is_certain)


def _weigh(path: str, *, is_certain: bool) -> Weight:
    if names.is_below(path, "/etc"):
        return Weight.SETTINGS
    if not is_certain:
        return Weight.POSSIBLE
    return Weight.DATABASE if names.is_database(path) else Weight.STATE


def needs_store(stray: Stray) -> bool:
    """Return True if `judge` depends on what the store holds."""
    return not (stray.is_hidden or stray.weight <= Weight.SETTINGS or _is_database(stray))


def _is_database(stray: Stray) -> bool:
    return stray.weight is Weight.DATABASE and not stray.is_unattributed


def judge(stray: Stray, store: StoreUse | None) -> Cause:
    """Return what a file means; `store` is None for a service without `data`."""
    if stray.is_hidden:
        return Cause.BYPASSED
    if stray.weight is Weight.DATABASE:
        # Beside a store that is in use, a mere name may be that of an administrator's dump.
        is_dump = not _is_database(stray) and store is not None and _is_used(store, stray)
        return Cause.BESIDE if is_dump else Cause.DATABASE
    if stray.weight is Weight.KEPT:
        return Cause.KEPT
    if store is None or stray.weight <= Weight.SETTINGS:
        return Cause.BESIDE
    if stray.weight is Weight.POSSIBLE:
        return Cause.BESIDE if store.has_files else Cause.STORE_UNUSED
    return Cause.BESIDE if _is_used(store, stray) else Cause.STORE_UNUSED


def _is_used(store: StoreUse, stray: Stray) -> bool:
    if store.has_empty or store.is_active:
        return not store.has_empty
    # The same name on the store: the service has been pointed at another directory.
    is_replaced = stray.path.rpartition("/")[2] in store.file_names
    return store.was_written and (not is_replaced or (stray.is_far and stray.is_unattributed))
