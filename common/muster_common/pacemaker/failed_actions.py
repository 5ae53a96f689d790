"""The failed actions in crm_mon's status that the supervisor has not cleared (ADR 51)."""

from typing import TYPE_CHECKING

from muster_common.model.reports import retries
from muster_common.pacemaker import crm_mon
from muster_common.pacemaker.attributes import RETRIES
from muster_common.pacemaker.crm_mon import FailedAction

if TYPE_CHECKING:
    from xml.etree.ElementTree import Element


def read(root: "Element") -> list[FailedAction]:
    """Return the failed actions, without the cleared ones that Pacemaker lists again."""
    marks = retries.parse_marks(crm_mon.attribute_values(root, RETRIES))
    cleared = {key for key, mark in marks.items() if mark.outlook is retries.Outlook.CLEARED}
    if cleared:  # a new failure is counted before the supervisor updates the mark
        histories = crm_mon.resource_histories(root)
        cleared -= {(each.resource, each.node) for each in histories if each.fail_count}
    return [each for each in crm_mon.failed_actions(root) if key_of(each) not in cleared]


def key_of(failure: FailedAction) -> retries.Key:
    """Return the resource and the node of a failed action."""
    # RESOURCE_TASK_INTERVAL; intervals and all tasks but those of a migration have no underscore.
    operation = failure.op_key.rpartition("_")[0].removesuffix("_to").removesuffix("_from")
    return operation.rpartition("_")[0], failure.node
