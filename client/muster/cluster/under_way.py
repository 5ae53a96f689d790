"""Applies the table of holds to the activities in musterd's status.

That can only make a command wait. Whatever changes the cluster checks again, on its own reads.
"""

from collections.abc import Iterable

from muster.errors import ClientError
from muster_api.json_fields import Document, rows, text
from muster_common.messages.cluster.fence_holds import WORK_WAITS
from muster_common.safety import holds
from muster_common.safety.activity import MARKED, Activities, Activity, Kind


def reported(status: Document) -> Activities:
    """Return the drills, applies and rolls in a status."""
    listed = (each for each in rows(status, "activities") if text(each, "kind") in MARKED)
    return tuple(Activity(Kind(text(each, "kind")), text(each, "node")) for each in listed)


def require_no_fence_hold(action: str, targets: Iterable[str]) -> None:
    """Raise ClientError if there is a node whose services wait for the proof that it is off."""
    if (target := min(targets, default=None)) is not None:
        problem = WORK_WAITS(action=action, node=target)
        raise ClientError(problem.what, why=problem.why, fix=problem.fix)


def require_no_hold(action: holds.Action, activities: Activities) -> None:
    """Raise ClientError if a command has to wait for one of these activities."""
    if reason := holds.reason(action, activities):
        problem = holds.refusal(action, reason)
        raise ClientError(problem.what, why=problem.why, fix=problem.fix)
