"""The age of each database's newest backup, as its agent has reported it."""

import re
from collections.abc import Iterator

from muster_api.models import RestorePointStatus
from muster_common.messages.message import Problem
from muster_common.messages.stores.postgresql import BACKUP_OVERDUE
from muster_common.postgresql.options import BACKUP_CODE
from musterd.state import queries
from musterd.state.node_state import NodeState
from musterd.state.replicas import replica_sets
from musterd.status.subjects.timestamps import rfc3339

_OVERDUE = 36  # hours: one is due after 24, and may take long


def list_statuses(state: NodeState, wall: float) -> Iterator[RestorePointStatus]:
    """Yield the newest backup that any instance knows of; a new primary takes a moment."""
    for resource in replica_sets(state):
        reports = (report for replica in resource.replicas for report in replica.reports)
        details = [report.detail for report in reports if report.code == BACKUP_CODE]
        matches = (re.fullmatch(r"([0-9]{1,10}) ([\w-]{1,64})", detail) for detail in details)
        awaited = (int(detail) for detail in details if re.fullmatch(r"[0-9]{1,10}", detail))
        if backups := [(int(match[1]), match[2]) for match in matches if match]:
            time, label = max(backups)
            is_overdue = wall - time > _OVERDUE * 3600
            yield RestorePointStatus(resource.resource, label, rfc3339(time), is_overdue)
        elif any(wall - since > _OVERDUE * 3600 for since in awaited):
            yield RestorePointStatus(resource.resource, "", "", overdue=True)


def findings(state: NodeState, wall: float) -> Iterator[Problem]:
    """Yield the backups that are overdue."""
    for point in list_statuses(state, wall):
        if point.overdue:
            cluster = queries.spec_of(state).cluster.name
            why = f"the newest is of {point.time}" if point.time else "no good one has completed"
            yield BACKUP_OVERDUE(resource=point.store, hours=_OVERDUE, why=why, cluster=cluster)
