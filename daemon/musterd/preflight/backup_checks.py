"""The state of the automatic backup, for `muster doctor` and status."""

from collections.abc import Iterator

from muster_common.messages.message import Problem
from muster_common.messages.stores import backups as messages
from muster_common.model.reports.backup import BackupReport
from musterd.preflight.observations import Observations


def failure(report: BackupReport) -> Iterator[Problem]:
    """Yield the error of the last attempt."""
    if report.why:
        yield messages.BACKUP_FAILED(why=report.why, fix=report.fix)


def backup(seen: Observations) -> Iterator[Problem]:
    """Yield when the last backup was written, and why the next one was not."""
    if (report := seen.backup) is None:
        return
    yield from failure(report)
    if report.location:
        yield messages.BACKUP_WRITTEN(at=report.written, location=report.location)
    elif not report.why and seen.spec is not None and seen.spec.backup is not None:
        yield messages.BACKUP_AWAITED()
