"""Keeps a node's reports for as long as their files are there, also after the service has left."""

from muster_common.model.local_data import OF_MOUNTS, Cause, LocalData
from muster_supervisor.data import files, names
from muster_supervisor.data.layout import MountMap

_ENTRIES = 2000


def merge(old: LocalData | None, new: LocalData) -> LocalData:
    """Return the report for a directory in which a look has found something."""
    if old is None or old.cause in OF_MOUNTS:
        return new
    # Only the store's use can show that these files are not the service's state after all.
    is_settled = old.is_error and old.cause is not Cause.STORE_UNUSED
    if new.cause in OF_MOUNTS or new.cause is old.cause or (is_settled and not new.is_error):
        return old
    if old.is_error and not new.is_error and old.since < new.since:
        return old  # they were its state in an earlier run
    if old.cause is Cause.DATABASE and new.cause is Cause.STORE_UNUSED:
        return old
    return new._replace(since=min(old.since, new.since))


def review(mark: LocalData, node: MountMap, *, is_replaced: bool) -> LocalData | None:
    """Return what remains of a report about files that the latest look has not seen in use.

    Args:
        mark: the report.
        node: the node's mounts.
        is_replaced: the cluster mounts a directory of `data` in the place of these files, here or
            on another node. The first copy removes the report of the node that makes it.
    """
    if node.is_local(mark.example) and _are_gone(mark, node):
        return None
    if is_replaced:
        return mark._replace(cause=Cause.LEFT_BEHIND) if mark.is_error else None
    return mark


def _are_gone(mark: LocalData, node: MountMap) -> bool:
    if not files.is_missing(mark.example):
        return False
    if mark.is_in_container:
        return True
    walk = files.Walk([mark.directory])
    for entry in walk.advance(_ENTRIES, node.is_local):
        is_kept = not names.is_disposable(names.within(entry.path, [mark.directory]))
        if entry.modified >= mark.since and is_kept:
            return False
    return walk.is_finished and not walk.has_skipped
