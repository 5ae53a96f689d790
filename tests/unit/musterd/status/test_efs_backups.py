"""What status says of AWS Backup's jobs."""

from dataclasses import replace

import pytest
from tests.unit.musterd.operations.members import formed

from muster_common.model.cloud import BackupJob
from muster_common.model.scaling_group import ScalingGroup
from muster_spec.spec.sections.efs import Efs
from muster_spec.spec.sections.resources import Data, Resource
from musterd.state.node_state import GroupMemory
from musterd.state.restore_points import FILE_SYSTEMS
from musterd.status import problems
from musterd.status.subjects import efs_backups

HOUR, NOW, ID = 3600, 1_800_000_000, "fs-00000001"
OVERDUE, FAILED, AUTOMATIC = (
    "efs-backup-overdue",
    "efs-backup-failed",
    "aws/efs/automatic-backup-vault",
)
OLD_GROUP = GroupMemory(ScalingGroup("web", 3, created=NOW - 100 * HOUR))


def job(hours_ago, state="COMPLETED", vault="muster-web-1", **more):
    return BackupJob(f"job-{hours_ago}", NOW - hours_ago * HOUR, state, vault, **more)


def with_efs(*jobs, age=100, **keys):
    state, service = formed(), Resource("ci", "systemd:ci", data=Data("/srv", "files"))
    tables = {"efs": (Efs("files", **keys),), "efs_ids": {"files": ID}, "resource": (service,)}
    instances = tuple(replace(one, created=NOW - age * HOUR) for one in state.candidates.instances)
    return replace(
        state,
        settings=replace(state.settings, spec=replace(state.settings.spec, **tables)),
        candidates=replace(state.candidates, instances=instances),
        backup_jobs={ID: jobs},
    )


CASES = {
    "first day": (with_efs(age=35), [""], []),
    "no job ever": (with_efs(age=37), [""], [OVERDUE]),
    "just rolled": (replace(with_efs(age=1), scaling=OLD_GROUP), [""], [OVERDUE]),
    "late start": (with_efs(job(57), job(33), job(1, "RUNNING")), ["job-33"], []),
    "never ends": (with_efs(job(40), job(16, "RUNNING")), ["job-40"], [OVERDUE]),
    "first job fails": (with_efs(job(1, "FAILED"), age=2), [""], [FAILED]),
    "expired": (with_efs(job(30), job(9, "EXPIRED"), job(1, "RUNNING")), ["job-30"], [FAILED]),
    "success": (with_efs(job(1, category="SUCCESS"), job(2, category="Success")), ["job-1"], []),
    "with issues": (with_efs(job(25), job(1, category="AccessDenied")), ["job-25"], [FAILED]),
    "only a message": (with_efs(job(25), job(1, error="no key")), ["job-25"], [FAILED]),
    "always issues": (with_efs(job(1, category="AccessDenied")), [""], [FAILED, OVERDUE]),
    "repaired": (with_efs(job(3, "FAILED"), job(1)), ["job-1"], []),
    "former cluster": (with_efs(job(90), job(66, "FAILED"), age=1), ["job-90"], []),
    "only automatic": (with_efs(job(1, vault=AUTOMATIC)), [""], [OVERDUE]),
    "turned off": (with_efs(job(1, "FAILED"), backup_max_age_h=0), [], []),
    "the user's": (with_efs(file_system=ID), [], []),
    "the user's, weekly": (with_efs(job(99), file_system=ID, backup_max_age_h=170), ["job-99"], []),
}


@pytest.mark.parametrize(("state", "shown", "codes"), CASES.values(), ids=CASES)
def test_newest_backup_is_shown_and_a_failed_or_late_one_is_a_warning(state, shown, codes):
    assert [each.id for each in efs_backups.list_statuses(state, NOW)] == shown
    found = [each for each in problems.findings(state, NOW) if "backup" in each.code]
    assert [(each.code, each.severity) for each in found] == [(code, "warning") for code in codes]


def test_unreadable_jobs_are_reported_unless_a_recent_one_is_known():
    def judge(state):
        refused = replace(state, troubles={FILE_SYSTEMS: "denied"})
        return [each.code for each in efs_backups.findings(refused, NOW)]

    assert judge(with_efs(job(1))) == []
    assert judge(with_efs(job(40))) == ["backups-unchecked"]
    assert judge(replace(with_efs(), backup_jobs={})) == ["backups-unchecked"]
