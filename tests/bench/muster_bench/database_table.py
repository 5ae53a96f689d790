"""Formats the results of `make bench-postgresql` as Markdown, and compares them with the goals."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import inf
from statistics import median
from typing import NamedTuple

from muster_bench.database_scenarios import MUSTER, PATRONI, SCENARIOS, SIDES, measured_as
from muster_bench.switchover_steps import STEPS
from muster_bench.tables import ratio, spread

_PARTS = ("detection", "fence", "agents")
_DETECTION = 6.6  # seconds; Corosync's timeouts, which count from the last token before the crash
_EARLIEST_DETECTION = 6.0
_LONGEST_OUTAGE = _DETECTION + 3


class Row(NamedTuple):
    """A key of `Result.seconds` in one scenario, and the highest medians that meet its goal."""

    scenario: str
    key: str
    words: str
    ratio: float = inf
    seconds: float = inf


ROWS = (
    Row("crash", "outage", "from the primary's crash to the next commit", 0.35, _LONGEST_OUTAGE),
    Row("held-stop", "outage", "the same if EC2's stop never ends", 0.35, _LONGEST_OUTAGE),
    Row(
        "both-tiers", "outage", "the same with the application on that node", 0.35, _LONGEST_OUTAGE
    ),
    Row("pgbench-crash", "outage", "a crash under pgbench", 0.4),
    Row("pgbench-held-stop", "outage", "a crash under pgbench, if the stop never ends", 0.4),
    Row("switchover", "pause", "switchover: the pause between commits", 1.0),
    Row("pgbench-switchover", "pause", "that pause under pgbench", 1.0),
    Row("slow-ec2", "pause", "that pause if each call to EC2 takes 1 s longer"),
    Row("saturated", "pause", "that pause with saturated processors"),
    Row("switchover", "command", "switchover: from the command to the end of the pause"),
)


@dataclass(frozen=True)
class Result:
    """One switchover or crash.

    Attributes:
        seconds: the times of `ROWS`, infinite without a failover; for muster also their parts.
        acknowledged: the rows that the client has committed since the previous result.
        lost: the acknowledged rows of any age that have gone missing since then.
        load: the load average before the event.
    """

    side: str
    scenario: str
    seconds: dict[str, float]
    acknowledged: int
    lost: int
    load: float


def table(found: Sequence[Result]) -> str:
    """Return the comparison; a side without results has dashes."""
    lines = [
        "EC2 stops an instance in 12 s, unless the row says otherwise;"
        f" load average {spread([one.load for one in found])}.",
        "",
        f"| seconds | rounds | {' | '.join(SIDES.values())} | ratio to the defaults | at most |",
        "|---|---|---|---|---|---|---|",
    ]
    measured = {each.scenario for each in found}
    lines += (_format_row(found, row) for row in ROWS if row.scenario in measured)
    lost = (
        f"{sum(x.lost for x in own)} of {sum(x.acknowledged for x in own):,}" if own else "-"
        for own in ([one for one in found if one.side == side] for side in SIDES)
    )
    lines.append(f"| acknowledged rows that were lost | | {' | '.join(lost)} | | 0 |")
    lines += _format_steps(found, "outage", _PARTS)
    return "\n".join([*lines, *_format_steps(found, "pause", STEPS)])


def _format_row(found: Sequence[Result], row: Row) -> str:
    seconds = ours, theirs, _ = [_seconds(found, side, row.scenario, row.key) for side in SIDES]
    counts = [str(len(each)) for each in seconds if each]
    rounds = counts[0] if len(set(counts)) == 1 else ", ".join(counts)
    is_comparable = ours and theirs and inf not in ours + theirs
    compared = f"**{ratio(ours, theirs):.2f}**" if is_comparable else "-"
    goal = "-" if row.ratio == inf else str(row.ratio)
    if row.seconds != inf:
        goal += f", and {row.seconds:.1f} s"
    return f"| {' | '.join([row.words, rounds, *map(_format_cell, seconds), compared, goal])} |"


def _format_cell(seconds: list[float]) -> str:
    if inf in seconds:
        return f"no failover in {seconds.count(inf)} of {len(seconds)}"
    return spread(seconds) if seconds else "-"


def _format_steps(found: Sequence[Result], whole: str, steps: Sequence[str]) -> list[str]:
    scenarios = [each for each in SCENARIOS if _seconds(found, MUSTER, each, steps[0])]
    if not scenarios:
        return []
    head = f"| muster's {whole}, step by step | {' | '.join(scenarios)} |"
    lines = ["", head, "|---" * (len(scenarios) + 1) + "|"]
    for step in steps:
        cells = (spread(_seconds(found, MUSTER, each, step), 2) for each in scenarios)
        lines.append(f"| {step} | {' | '.join(cells)} |")
    return lines


def missed(found: Sequence[Result]) -> list[str]:
    """Return the goals that muster misses."""
    slow = [f"{row.scenario}: {each}" for row in ROWS for each in _judge(found, row)]
    return slow + ["lost rows"] * any(one.lost for one in found if one.side == MUSTER)


def _judge(found: Sequence[Result], row: Row) -> Iterator[str]:
    ours, theirs = (_seconds(found, side, row.scenario, row.key) for side in (MUSTER, PATRONI))
    if inf in ours:
        yield "no failover"
    elif ours:
        if theirs and ratio(ours, theirs) > row.ratio:
            yield f"above {row.ratio} of Patroni's time"
        if median(ours) > row.seconds:
            yield f"above {row.seconds:.1f} s"
    detection = _seconds(found, MUSTER, row.scenario, "detection")
    if detection and median(detection) < _EARLIEST_DETECTION:
        yield "Corosync's detection is shortened"


def _seconds(found: Sequence[Result], side: str, scenario: str, key: str) -> list[float]:
    wanted = (side, measured_as(side, scenario))
    return [x.seconds[key] for x in found if (x.side, x.scenario) == wanted and key in x.seconds]
