"""The result of the helper's verb `repair`."""

from dataclasses import dataclass

from muster_common.messages.message import Problem


@dataclass(frozen=True)
class RepairResult:
    """The repair of absent members, or the reason for waiting.

    Attributes:
        repair: the repair and its reason.
        node: the member that the repair concerns, "" for several.
        waiting: why nothing is repaired.
        spared: instance ids of the members that must not be started after a fence, because their
            owner has stopped them or a spare is about to replace them.
        is_pending: the decision may change with time alone, so the request should be repeated soon.
        retiring: those of `spared` that a spare is about to replace.
    """

    repair: Problem | None = None
    node: str = ""
    waiting: Problem | None = None
    spared: tuple[str, ...] = ()
    is_pending: bool = False
    retiring: tuple[str, ...] = ()
