"""Keeps a node's reports for as long as their files are there, also after the service has left."""

from collections.abc import Callable

from muster_common.model.reports.local_data import OF_MOUNTS, Cause, LocalData
from muster_supervisor.data import files, names
from muster_supervisor.data.layout import MountMap

_ENTRIES = 2000


def merge(old: LocalData | None, new: LocalData) -> LocalData:
    """Return the report for a directory in which a look has found something."""
    if old is None or (old.cause in OF_MOUNTS and new.cause is not old.cause):
        return new
    if new.cause in {old.cause, Cause.KEPT}:
        return old
    is_lower = not new.is_error or (old.cause, new.cause) == (Cause.DATABASE, Cause.STORE_UNUSED)
    if old.is_error and is_lower:
        # Only the run that raised an error can show that it was none: by using its store, or by
        # closing the file.
        is_same_file = old.cause is Cause.DATABASE and old.example == new.example
        if old.since < new.since or not (is_same_file or old.cause is Cause.STORE_UNUSED):
            return old
    return new._replace(since=min(old.since, new.since))


def review(
    mark: LocalData, node: MountMap, is_declared: Callable[[str], bool], *, is_replaced: bool
) -> LocalData | None:
    """Return what remains of a report about files that the latest look has not seen in use.

    Args:
        mark: the report.
        node: the node's mounts.
        is_declared: returns True for a path that may stay on the node.
        is_replaced: the cluster mounts a directory of `data` in the place of these files, here or
            on another node. The first copy removes the report of the node that makes it.
    """
    if is_declared(mark.directory):
        return None
    if node.is_local(mark.example) and _are_gone(mark, node, is_declared):
        return None
    if is_replaced:
        # Keys and settings are replaced on purpose: the service needs one node's.
        is_settings = mark.cause is Cause.KEPT or names.is_below(mark.directory, "/etc")
        return None if is_settings and not mark.is_error else mark._replace(cause=Cause.LEFT_BEHIND)
    return mark


def outlive(mark: LocalData) -> LocalData | None:
    """Return what remains of a report about a mount once the service no longer shows it."""
    # With a view of its own, it may have written to the node's disk unseen.
    return mark._replace(cause=Cause.LEFT_BEHIND) if mark.cause is Cause.OWN_VIEW else None


def _are_gone(mark: LocalData, node: MountMap, is_declared: Callable[[str], bool]) -> bool:
    example = mark.example
    if not (files.is_missing(example) or files.is_folder(example) or is_declared(example)):
        return False
    if mark.is_in_container:
        return True
    walk = files.Walk([mark.directory])
    for entry in walk.advance(_ENTRIES, lambda x: node.is_local(x) and not is_declared(x)):
        is_disposable = names.is_disposable(names.within(entry.path, [mark.directory]))
        if entry.modified >= mark.since and not (is_disposable or is_declared(entry.path)):
            return False
    return walk.is_finished and not walk.has_skipped
