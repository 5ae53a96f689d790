"""Whether a fence can end when a host has failed, for `muster init`, `check` and `doctor`."""

from muster_common.messages.cloud import host_loss as messages
from muster_common.messages.cluster.fence_holds import OTHERS_WAIT
from muster_common.messages.message import Problem, Severity
from muster_spec.spec.schema import Spec
from muster_spec.tables.fencing import commits
from muster_spec.zone_loss import (
    Layout,
    Survival,
    find_commit_obstacles,
    list_foreign_agents,
    name_waiting,
)

_ANSWERS = {Severity.OK: Survival.YES, Severity.UNPROVEN: Survival.UNKNOWN}


def verdict(spec: Spec, layout: Layout) -> Problem:
    """Return how the cluster fails over if EC2 does not stop the instance, or why it waits."""
    further = commits.list_further_databases(spec)
    obstacles = find_commit_obstacles(spec, layout) or [
        f"it could be the primary of a second database, {name}" for name in further[:1]
    ]
    waiting = name_waiting(spec, layout)
    if not (obstacles or waiting):
        return messages.COMMITS_FENCED()
    if spec.fencing.has_fallback:
        unarmed = ", ".join(x.name for x in layout.hosts if x.is_online and not x.is_armed)
        return messages.WATCHDOG_UNARMED(nodes=unarmed) if unarmed else messages.WATCHDOG_RESETS()
    if not obstacles:
        return OTHERS_WAIT(resources=waiting)
    if foreign := list_foreign_agents(spec):
        return messages.AGENT_DECIDES(agents=", ".join(foreign))
    if commits.has_database(spec):
        return messages.DATABASE_UNCOVERED(obstacles=", and ".join(obstacles))
    return messages.DISK_NEEDS_STOP() if spec.shared_disk else messages.NEEDS_STOP()


def as_document(found: Problem) -> dict[str, str]:
    """Return a verdict's form in JSON."""
    answer = _ANSWERS.get(found.severity, Survival.NO).value
    return {"fails_over": answer, "code": found.code, "what": found.sentence, "fix": found.fix}
