"""When a failure is due to be cleared. No I/O, no clock.

Pauses count from this supervisor's own observations, so neither a wrong clock nor a change of DC
shortens them.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from muster_common import patience
from muster_common.model.reports.retries import Key, Outlook, RetryMark
from muster_supervisor.retry.failures import Entry, Facts, Failure

LONGEST_PAUSE, LONGEST_STABLE = 600.0, 86_400.0  # seconds; the limits of the growing periods
MONITOR_MARGIN = 30.0
FORGIVEN = 3_600.0  # seconds without a failure, at least, after which releases no longer count
BATCH = 25  # failures that are cleared together

Marks = Mapping[Key, RetryMark]


@dataclass(frozen=True)
class Refusal:
    """The scheduler's objection to clearing a failure, and when to ask it again."""

    outlook: Outlook
    until: float


@dataclass(frozen=True)
class Memory:
    """What the supervisor has observed; times are monotonic seconds.

    Attributes:
        facts: the latest.
        appeared: when each failure was first seen as it is now.
        changed: when each resource last failed, started or stopped.
        refusals: for present failures.
    """

    facts: Facts = field(default_factory=Facts)
    appeared: Mapping[Key, float] = field(default_factory=dict)
    changed: Mapping[str, float] = field(default_factory=dict)
    refusals: Mapping[Failure, Refusal] = field(default_factory=dict)


def observe(memory: Memory, facts: Facts, marks: Marks, now: float) -> Memory:
    """Return the memory with new facts."""
    before = {each.key: (each.entries, each.attributes) for each in memory.facts.failures}
    new = {
        each.key
        for each in facts.failures
        if before.get(each.key) != (each.entries, each.attributes)
    }
    appeared = {
        each.key: now if each.key in new else memory.appeared[each.key] for each in facts.failures
    }
    active = facts.unsettled.union(resource for resource, _ in new)
    changed = {
        name: memory.changed.get(name, now)
        if name not in active and facts.running.get(name) == memory.facts.running.get(name)
        else now
        for name, _ in (*appeared, *marks)
    }
    refusals = {each: memory.refusals[each] for each in facts.failures if each in memory.refusals}
    return Memory(facts, appeared, changed, refusals)


def with_restored(facts: Facts, deleted: Mapping[Key, tuple[Entry, ...]]) -> Facts:
    """Return the facts in which failures that have come back are not to be cleared again.

    Newer Pacemakers answer the deletion with an election, in which the node reports its last
    failure again. Deleting that once more would never end.
    """

    def judged(failure: Failure) -> Failure:
        is_back = set(failure.entries) <= set(deleted.get(failure.key, ()))
        if failure.outlook is not Outlook.CLEAR or failure.attributes or not is_back:
            return failure
        matters = any(each.hard or each.persists for each in failure.entries)
        return replace(failure, outlook=Outlook.RESTORED if matters else Outlook.CLEARED)

    return replace(facts, failures=tuple(map(judged, facts.failures)))


def retry_pause(mark: RetryMark) -> float:
    """Return the seconds from a failure to the next attempt on its node."""
    return min(
        patience.RETRY_PAUSE.seconds + patience.RETRY_STEP.seconds * mark.retries, LONGEST_PAUSE
    )


def stable_after(failure: Failure, mark: RetryMark) -> float:
    """Return the seconds for which a resource must be undisturbed before a failure is cleared."""
    usual = max(patience.RESOURCE_STABLE.seconds, failure.monitor_cycle + MONITOR_MARGIN)
    return max(usual, _doubled(mark)) if failure.is_ban else usual


def _doubled(mark: RetryMark) -> float:
    return min(patience.RESOURCE_STABLE.seconds * (1 << min(mark.releases, 16)), LONGEST_STABLE)


def due(memory: Memory, marks: Marks, now: float) -> tuple[Failure, ...]:
    """Return the failures to clear next, if the scheduler agrees.

    They are cleared one command after another, and Pacemaker reacts to each. One prediction covers
    all those steps only because no two of the failures affect the same resources.
    """

    def is_due(failure: Failure) -> bool:
        mark, refusal = marks.get(failure.key, RetryMark()), memory.refusals.get(failure)
        if failure.resource in memory.facts.unsettled or (refusal and now < refusal.until):
            return False
        if failure.outlook is Outlook.RETRY:
            return now - memory.appeared[failure.key] >= retry_pause(mark)
        stable = now - memory.changed[failure.resource] >= stable_after(failure, mark)
        return failure.outlook is Outlook.CLEAR and stable

    def order(failure: Failure) -> tuple[float, bool, float]:
        refusal = memory.refusals.get(failure)
        asked = refusal.until if refusal else float("-inf")
        return asked, failure.outlook is not Outlook.RETRY, memory.appeared[failure.key]

    batch: dict[str, Failure] = {}
    for each in sorted(filter(is_due, memory.facts.failures), key=order):
        batch.setdefault(each.component, each)
    return () if memory.facts.is_held else tuple(batch.values())[:BATCH]


def refused(memory: Memory, outlooks: Mapping[Failure, Outlook], until: float) -> Memory:
    """Return the memory with the scheduler's objections."""
    refusals = {failure: Refusal(outlook, until) for failure, outlook in outlooks.items()}
    return replace(memory, refusals={**memory.refusals, **refusals})


def counted(marks: Marks, cleared: Iterable[Failure]) -> Marks:
    """Return the marks with the longer pauses that follow the clearing of these failures."""
    result = dict(marks)
    for each in cleared:
        mark = marks.get(each.key, RetryMark())
        if each.outlook is Outlook.RETRY:
            result[each.key] = replace(mark, retries=mark.retries + 1)
        elif each.is_ban:
            result[each.key] = replace(mark, releases=mark.releases + 1)
    return result


def updated(memory: Memory, marks: Marks, now: float) -> Marks:
    """Return the marks with the present outlooks, and without counters that have lapsed."""
    outlooks = {
        (name, each.node): memory.refusals[each].outlook
        if each in memory.refusals
        else each.outlook
        for each in memory.facts.failures
        for name in (each.resource, *each.parts)
    }
    result = {}
    for key in {*marks, *outlooks}:
        mark = replace(marks.get(key, RetryMark()), outlook=outlooks.get(key, Outlook.NONE))
        quiet = now - memory.changed.get(key[0], now)
        is_stable = quiet >= patience.RESOURCE_STABLE.seconds
        if is_stable and mark.outlook in {Outlook.NONE, Outlook.CLEAR, Outlook.CLEARED}:
            mark = replace(mark, retries=0)
        if quiet >= max(FORGIVEN, 4 * _doubled(mark)):
            mark = replace(mark, releases=0)
        if mark != RetryMark():
            result[key] = mark
    return result
