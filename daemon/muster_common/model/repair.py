"""The result of the helper's verb `repair`."""

from dataclasses import dataclass

from muster_common.messages.message import Problem

RETIRING = "muster-retiring"
"""The node attribute by which root marks a stopped member that a spare is about to replace."""


@dataclass(frozen=True)
class RepairResult:
    """What root has done about absent members, or what it waits for.

    Attributes:
        repair: what was repaired, and why.
        node: the member that the repair concerns, "" for several.
        waiting: why nothing is repaired.
        spared: instance ids of the members that are not to be started after a fence: their owner
            has stopped them, or a spare is about to replace them.
        is_pending: time alone may change the decision, so root should soon be asked again.
    """

    repair: Problem | None = None
    node: str = ""
    waiting: Problem | None = None
    spared: tuple[str, ...] = ()
    is_pending: bool = False
