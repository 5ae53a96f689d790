"""Formats the results of `make bench-postgresql` as Markdown, and compares them with the goals."""

from collections.abc import Sequence
from dataclasses import dataclass

from muster_bench.switchover_steps import STEPS
from muster_bench.tables import ratio, spread

SIDES = {"muster": "muster", "patroni": "Patroni"}
EVENTS = ("switchover", "crash")
USUAL = IDLE, LOADED, SLOW = ("idle", "pgbench", "slow-stop")
OPTIONAL = DELAYED, SATURATED = ("slow-ec2", "saturated")  # of switchovers only
CONDITIONS = (*USUAL, *OPTIONAL)
OF_EC2 = (SLOW, DELAYED)  # Patroni does not call EC2, so its idle results stand for these
DELAY = 1.0  # seconds
_PARTS = ("detection", "fence", "agents")
# A condition, a key of `Result.seconds`, its row, and the highest ratio that meets the goal.
ROWS = (
    (IDLE, "crash", "from the crash of the primary to the next commit", 0.4),
    (LOADED, "crash", "the same under pgbench", 0.4),
    (SLOW, "crash", "the same, idle, if EC2 takes 20 s to stop the instance", None),
    (IDLE, "pause", "switchover: the pause between commits", 1.0),
    (LOADED, "pause", "the same under pgbench", 1.0),
    (DELAYED, "pause", f"the same, idle, if each call to EC2 takes {DELAY:.0f} s longer", None),
    (SATURATED, "pause", "the same with saturated processors", None),
    (IDLE, "switchover", "switchover: from the command to the end of that pause", 1.0),
    (LOADED, "switchover", "the same under pgbench", 1.0),
)


@dataclass(frozen=True)
class Result:
    """One switchover or crash.

    Attributes:
        seconds: the times of `ROWS`; under Pacemaker, also their parts.
        acknowledged: the rows that the client has committed since the cluster's founding.
        lost: those of them that the new primary does not have.
        load: the load average before the event.
    """

    side: str
    condition: str
    seconds: dict[str, float]
    acknowledged: int
    lost: int
    load: float


def table(found: Sequence[Result]) -> str:
    """Return the comparison; a side without results has dashes."""
    lines = [
        "EC2 stops an instance in 2 s, unless the row says otherwise;"
        f" load average {spread([one.load for one in found])}.",
        "",
        f"| seconds | rounds | {' | '.join(SIDES.values())} | ratio of medians | goal |",
        "|---|---|---|---|---|---|",
    ]
    for condition, name, words, goal in ROWS:
        is_measured = any(each.condition == condition for each in found)
        if any(seconds := _seconds(found, condition, name)) and is_measured:
            shown = " | ".join(spread(each) if each else "-" for each in seconds)
            compared = f"**{ratio(*seconds):.2f}**" if all(seconds) else "-"
            rounds, wanted = min(map(len, filter(None, seconds))), goal and f"at most {goal}"
            lines.append(f"| {words} | {rounds} | {shown} | {compared} | {wanted or '-'} |")
    lost = (
        f"{max(one.lost for one in own)} of {own[-1].acknowledged:,}" if own else "-"
        for own in ([one for one in found if one.side == side] for side in SIDES)
    )
    lines.append(f"| acknowledged rows that were lost | | {' | '.join(lost)} | | none |")
    parts = {name: _seconds(found, IDLE, name)[0] for name in _PARTS}
    if all(parts.values()):
        listed = ", ".join(f"{name} {spread(each)}" for name, each in parts.items())
        lines += ["", f"muster's seconds after an idle primary's crash: {listed}."]
    return "\n".join([*lines, *_format_steps(found)])


def _format_steps(found: Sequence[Result]) -> list[str]:
    conditions = [each for each in CONDITIONS if _seconds(found, each, STEPS[0])[0]]
    if not conditions:
        return []
    head = f"| muster's pause, step by step | {' | '.join(conditions)} |"
    lines = ["", head, "|---" * (len(conditions) + 1) + "|"]
    for step in STEPS:
        cells = (spread(_seconds(found, each, step)[0], 2) for each in conditions)
        lines.append(f"| {step} | {' | '.join(cells)} |")
    return lines


def missed(found: Sequence[Result]) -> list[str]:
    """Return the measurements in which muster misses its goal."""
    slow = [
        f"{name}, {condition}"
        for condition, name, _, goal in ROWS
        if goal and all(seconds := _seconds(found, condition, name)) and ratio(*seconds) > goal
    ]
    return slow + ["lost rows"] * any(one.lost for one in found if one.side == "muster")


def _seconds(found: Sequence[Result], condition: str, name: str) -> list[list[float]]:
    wanted = {"muster": condition, "patroni": IDLE if condition in OF_EC2 else condition}
    return [
        [
            one.seconds[name]
            for one in found
            if (one.side, one.condition) == (side, wanted[side]) and name in one.seconds
        ]
        for side in SIDES
    ]
