"""The current time, which also records the next deadline of the rules evaluated against it."""

from math import inf


class Moment:
    """A point in time that every time-dependent rule queries.

    Each such rule is written once, where it is evaluated. No result changes before the earliest
    pending wait ends, so the engine can sleep until then without missing anything.

    Attributes:
        now: monotonic seconds.
        changes_at: the earliest pending deadline (monotonic seconds); infinite for never.
    """

    def __init__(self, now: float) -> None:
        self.now = now
        self.changes_at = inf

    def passed(self, since: float, seconds: float) -> bool:
        """Return True if that many seconds have passed since a moment."""
        ends = since + seconds
        if self.now >= ends:
            return True
        self.changes_at = min(self.changes_at, ends)
        return False
