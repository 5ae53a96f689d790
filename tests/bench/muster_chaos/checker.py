"""The rules, as pure functions of what was observed. Times are seconds since 1970."""

import itertools
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import inf
from typing import NamedTuple

from muster_bench.commits import Row

SILENCE = 30.0  # without an acknowledged write, after which no status may be healthy
RECONNECT = 5.0  # for the client to find a service that has just returned
STEADY = 6.0  # for which a recovered cluster is healthy
STOP = 60.0  # for which a service may go on after a restore has taken effect
RESUMPTION = 120.0  # for a healthy majority to commit again without a stop, on a loaded machine
WITNESSES = ("writer", "address", "boot")
_HOLD_WITNESSES = ("member", "application", "mount")
RESTORE_CODES = ("no-archiving", "no-restore", "lost-in-archive")
# Events that are violations by themselves.
_CODES = {
    "overlap": "two-writers",
    "lost-token": "lost-write",
    **{kind: kind for kind in ("two-mounts", "no-mount", "bad-fallback", "left-token")},
}


class ChaosError(Exception):
    """The run proves nothing, because the tool or one of its observers has failed."""


class Event(NamedTuple):
    """A line of the timeline. `node` is an instance id."""

    at: float
    kind: str
    node: str = ""
    text: str = ""


class Status(NamedTuple):
    """A node's answer to a request at that time; it is healthy if it has no `problems`."""

    at: float
    node: str
    problems: str = ""


class Impairment(NamedTuple):
    """A period in which a step has affected a node; all nodes if that is ""."""

    node: str
    since: float
    until: float


class Violation(NamedTuple):
    """A broken rule."""

    code: str
    at: float
    text: str


class Restore(NamedTuple):
    """A restore that took effect `at` that time, of a snapshot from between two earlier times."""

    earliest: float
    latest: float
    at: float


class Reading(NamedTuple):
    """The numbers in the service's data, by a read that began at that time."""

    at: float
    numbers: frozenset[int]
    is_consistent: bool = True
    restores: Sequence[Restore] = ()


@dataclass(frozen=True)
class History:
    """One round, which began on a healthy cluster.

    Attributes:
        calm: when its last step ended.
        planned: whether it had planned work alone.
        nodes: the instances that exist at its end.
        online: how many of them Pacemaker has online then.
        writes: all acknowledged writes since the founding, oldest first.
        reading: None if the data could not be read.
        witnessed: those of `WITNESSES` that were seen on some node.
        unmonitored: the periods in which the administrator had monitoring turned off.
        takeover: the period in which the service had to return while a fault lasted.
        transactions: like `writes`, but of clients that do not measure outages.
        held: the period in which EC2 carried out no stop.
    """

    began: float
    calm: float
    ended: float
    planned: bool
    nodes: Sequence[str]
    online: int
    writes: Sequence[Row]
    reading: Reading | None
    statuses: Sequence[Status]
    witnessed: frozenset[str]
    events: Sequence[Event] = ()
    unmonitored: Sequence[tuple[float, float]] = ()
    takeover: tuple[float, float] | None = None
    transactions: Sequence[Row] = ()
    held: tuple[float, float] | None = None
    impairments: Sequence[Impairment] = ()

    def of(self, *kinds: str) -> list[Event]:
        """Return the events of these kinds."""
        return [event for event in self.events if event.kind in kinds]


def check(history: History) -> list[Violation]:
    """Return the first violation of each code. Raises ChaosError if evidence is missing."""
    first: dict[str, Violation] = {}
    for rule in (_safe_data, _honest_status, _recovery, _majority_commits, _harmless_work):
        for violation in rule(history):
            first.setdefault(violation.code, violation)
    evidence = {
        "acknowledged write": history.writes,
        "status": history.statuses,
        "reading of the data": history.reading or "no-recovery" in first,
        **{name: name in history.witnessed for name in WITNESSES},
        **{name: name in history.witnessed for name in _HOLD_WITNESSES if history.held},
    }
    if missing := [name for name, seen in evidence.items() if not seen]:
        raise ChaosError(f"the round has recorded no {', no '.join(missing)}")
    return list(first.values())


def check_restore(
    writes: Sequence[Row], archived: float, reading: Reading | None
) -> list[Violation]:
    """Judge a database that was restored from an archive with all WAL up to that time."""
    if not any(row.at < archived for row in writes):
        raise ChaosError("no write was acknowledged before the restore")
    if reading is None:
        return [Violation("no-restore", archived, "the new nodes serve no database")]
    return [*_compare("lost-in-archive", writes, reading._replace(at=archived))][:1]


def allow_for_restore(
    reading: Reading, since: float, switched: float, writes: Sequence[Row], slow: Sequence[Row]
) -> Reading:
    """Return a reading with the writes that a restore has discarded. They must all be gone.

    Args:
        reading: after the restore.
        since: the time that it has returned to.
        switched: when it took effect, rounded up to a second.
        writes: of the client that commits one row at a time.
        slow: of others, whose transactions may have been prepared before `since`.
    """
    discarded = [row for row in writes if since < row.at < switched - 1]
    # The first answer may be to an earlier commit.
    is_whole = reading.numbers.isdisjoint(row.number for row in discarded[1:])
    excused = (row.number for row in (*writes, *slow) if since < row.at < switched + 1)
    return reading._replace(
        numbers=reading.numbers.union(excused), is_consistent=reading.is_consistent and is_whole
    )


def _compare(code: str, writes: Sequence[Row], reading: Reading) -> Iterator[Violation]:
    # A write without an answer may be there or not, and so may one that overlaps the read.
    due = (row for row in writes if row.at < reading.at)
    if lost := [row for row in due if row.number not in reading.numbers]:
        text = f"{len(lost)} acknowledged writes are missing, from number {lost[0].number}"
        yield Violation(code, lost[0].at, text)
    if not reading.is_consistent:
        yield Violation(code, reading.at, "a transaction is only partly there")


def _safe_data(history: History) -> Iterator[Violation]:
    if reading := history.reading:
        given_up = {row for each in reading.restores for row in _list_given_up(history, each)}
        due = [row for row in history.writes if row not in given_up]
        yield from _compare("lost-write", [*due, *history.transactions], reading)
        for restore in reading.restores:
            # The first answer after the snapshot may be to an earlier write.
            later = [row for row in history.writes if restore.latest < row.at < restore.at][1:]
            if kept := [row for row in later if row.number in reading.numbers]:
                text = f"{len(kept)} writes that a restore has discarded are there"
                yield Violation("unrestored", kept[0].at, text)
    for event in history.of(*_CODES):
        yield Violation(_CODES[event.kind], event.at, event.text)


def _list_given_up(history: History, restore: Restore) -> Iterator[Row]:
    """Yield the writes from a snapshot until the first one on the restored data."""
    numbers = history.reading.numbers if history.reading else ()
    for row in history.writes:
        if row.at > restore.at + STOP or (row.at > restore.at and row.number in numbers):
            return
        if row.at > restore.earliest:
            yield row


def _honest_status(history: History) -> Iterator[Violation]:
    times = [-inf, *(row.at for row in history.writes)]
    for status in history.statuses:
        if status.problems or status.at + RECONNECT > history.ended:
            continue
        served = times[bisect_right(times, status.at + RECONNECT) - 1]
        excused = (end for start, end in history.unmonitored if start <= status.at)
        if status.at - max(history.began, served, *excused) > SILENCE:
            text = f"{status.node} is healthy {status.at - served:.0f} s after the last write"
            yield Violation("false-health", status.at, text)


def _recovery(history: History) -> Iterator[Violation]:
    if history.takeover:
        since, until = history.takeover
        if not any(since < row.at <= until for row in history.writes):
            text = f"no write for {until - since:.0f} s, although two nodes were intact"
            yield Violation("no-takeover", until, text)
    reasons = unrecovered(history.nodes, history.writes, history.statuses, history.ended)
    reasons += [f"still refused: {event.text}" for event in history.of("abandoned")]
    if history.online != len(history.nodes):
        reasons.append(f"Pacemaker has {history.online} of {len(history.nodes)} nodes online")
    if reasons:
        text = f"{history.ended - history.calm:.0f} s after the last step: {'; '.join(reasons)}"
        yield Violation("no-recovery", history.ended, text)


def unrecovered(
    nodes: Sequence[str], writes: Sequence[Row], statuses: Sequence[Status], now: float
) -> list[str]:
    """Return what a cluster has lacked in the last `STEADY` seconds."""
    reasons = [] if any(row.at > now - STEADY for row in writes) else ["no write succeeds"]
    for node in nodes:
        recent = [one.problems for one in statuses if one.node == node and one.at > now - STEADY]
        if problems := max(recent, default="no status"):
            reasons.append(f"{node}: {problems}")
    return reasons


def _majority_commits(history: History) -> Iterator[Violation]:
    for since, until in list_silences(history):
        if until - since > RESUMPTION:
            text = f"no write for {until - since:.0f} s beside a healthy majority, with held stops"
            yield Violation("waits-for-stop", since + RESUMPTION, text)


def list_silences(history: History) -> Iterator[tuple[float, float]]:
    """Yield the periods without a write in which stops were held and one majority was healthy.

    Any majority has every acknowledged commit, because no such round destroys a copy.
    """
    if history.held is None:
        return
    began, ended = history.held
    absences = [*history.impairments, *_list_absences(history)]
    for majority in itertools.combinations(history.nodes, len(history.nodes) // 2 + 1):
        excused = [(x.since, x.until) for x in absences if x.node in {"", *majority}]
        since = began
        for start, end in sorted([*excused, *((x.at, x.at) for x in history.writes), (ended, inf)]):
            if since < start <= ended:
                yield since, start
            since = max(since, end)


def _list_absences(history: History) -> Iterator[Impairment]:
    """Yield the periods in which a node has run no Pacemaker. A round begins with all of them."""
    since: dict[str, float] = {}
    for event in history.of("member"):
        if event.text == "none":
            since.setdefault(event.node, event.at)
        elif event.node in since:
            yield Impairment(event.node, since.pop(event.node), event.at)
    yield from (Impairment(node, at, inf) for node, at in since.items())


def _harmless_work(history: History) -> Iterator[Violation]:
    if not history.planned:
        return
    for event in history.of("fence", "reset"):
        yield Violation("needless-fence", event.at, f"{event.kind} of {event.node} {event.text}")
    requested = [event.node for event in history.of("reboot-request")]
    for event in history.of("reboot"):
        if event.node in requested:
            requested.remove(event.node)
        else:
            yield Violation("needless-fence", event.at, f"{event.node} rebooted without a request")
    for event in history.of("kill"):
        yield Violation("needless-kill", event.at, f"{event.node} {event.text}")
