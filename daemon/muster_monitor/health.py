"""The health metrics of one minute, from the statuses that were sampled in it."""

import re
from collections.abc import Mapping, Sequence

from muster_api.constants import CLUSTER_NAME, ERROR
from muster_api.goals import is_lagging, is_unhealthy
from muster_api.json_fields import Document, flag, part, rows, text

HEALTHY = "Healthy"
_WORST = {HEALTHY: min, "Quorate": min, "NodesOnline": min, "ResourcesDown": max, "Errors": max}
# Metric -> the codes of the findings that it counts. Each has an alarm of its own, so that a disk
# that stays well filled hides no failed backup (ADR 88).
COUNTED = {
    "BackupProblems": re.compile(
        "postgresql-(archive|backup)-.+|((efs-)?backup|(volume-)?snapshot)-(failed|overdue)"
        "|backups-unchecked"
    ),
    "SpaceProblems": re.compile("disk-(filling|full|inodes-.+|not-grown)"),
}
_WORST |= dict.fromkeys(COUNTED, max)

Sample = Mapping[str, int]


def cluster_name(status: Document | None) -> str:
    """Return the cluster's name in a status, "" unless it is valid: musterd is not trusted."""
    name = text(part(status or {}, "cluster"), "name")
    return name if re.fullmatch(CLUSTER_NAME, name) else ""


def sample(status: Document | None) -> Sample:
    """Return the metrics of a status; None means that musterd did not respond.

    A metric whose value is unknown is left out: zero errors would look like good news.
    """
    if status is None:
        return {HEALTHY: 0}
    errors = sum(text(one, "severity") == ERROR for one in rows(status, "findings"))
    lags = any(map(is_lagging, rows(status, "replicas")))
    is_wrong = lags or any(map(is_unhealthy, rows(status, "findings")))
    found = {
        HEALTHY: int(text(status, "phase") == "formed" and not is_wrong),
        "Quorate": int(flag(part(status, "cluster"), "quorate")),
        "NodesOnline": sum(flag(node, "online") for node in rows(status, "nodes")),
        "Errors": errors,
    }
    codes = [text(one, "code") for one in rows(status, "findings")]
    for name, pattern in COUNTED.items():
        count = sum(bool(pattern.fullmatch(code)) for code in codes)
        if count or found["Quorate"]:  # without quorum, status omits the agents' reports
            found[name] = count
    if resources := rows(status, "resources"):
        wanted = {text(one, "id") for one in resources if not flag(one, "disabled")}
        started = {text(one, "id") for one in resources if text(one, "state") == "Started"}
        found["ResourcesDown"] = len(wanted - started)
    return found


def worst(samples: Sequence[Sample]) -> Sample:
    """Return the worst value of each metric, so that an outage shorter than a minute shows."""
    values = {name: [one[name] for one in samples if name in one] for name in _WORST}
    return {name: _WORST[name](found) for name, found in values.items() if found}


def is_outsider(status: Document) -> bool:
    """Return True on a node that is joining or has left a running cluster.

    It does not publish for the cluster: the members report an instance that cannot join.
    """
    nodes, own = rows(status, "nodes"), text(part(status, "self"), "instance_id")
    belongs = any(text(node, "instance_id") == own and text(node, "role") for node in nodes)
    phase = text(status, "phase")
    return (phase in {"joining", "leaving"} or (phase != "formed" and not belongs)) and any(
        text(node, "phase") == "formed" for node in nodes
    )
