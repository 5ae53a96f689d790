"""The supervisor's report on backups, in status and in `muster doctor`."""

from dataclasses import replace

import pytest
from tests.unit.musterd.status.test_public_status import findings, healthy, known

from muster_common.model.reports.backup import BackupReport
from muster_common.model.reports.supervision import Supervision
from muster_spec.spec import loader
from musterd.preflight import backup_checks
from musterd.preflight.observations import Observations

__all__ = ["healthy", "known"]

WRITTEN = BackupReport("s3://backups/1", "noon")
FAILED = replace(WRITTEN, why="AccessDenied", fix="allow it")


def test_failed_backup_is_a_warning_so_the_cluster_stays_healthy(healthy):
    assert findings(replace(healthy, supervision=Supervision(backup=WRITTEN))) == {}
    failing = replace(healthy, supervision=Supervision(backup=FAILED))
    assert findings(failing) == {"backup-failed": "warning"}


@pytest.mark.parametrize(
    ("report", "has_bucket", "codes"),
    [
        (WRITTEN, True, ["backup-written"]),
        (FAILED, True, ["backup-failed", "backup-written"]),
        (BackupReport(), True, ["backup-awaited"]),
        (BackupReport(), False, []),
        (None, True, []),
    ],
)
def test_doctor_reports_the_last_backup(report, has_bucket, codes):
    table = {"backup": {"bucket": "backups"}} if has_bucket else {}
    spec = loader.of_tables({"cluster": {"name": "web", "size": 3}, **table})
    seen = Observations("i-01", "a", spec, backup=report)
    assert [problem.code for problem in backup_checks.backup(seen)] == codes
