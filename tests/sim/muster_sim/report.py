"""Reports of simulation runs."""

from collections import Counter
from collections.abc import Iterable, Sequence

from muster_sim.cost import Cost
from muster_sim.explore import Found
from muster_sim.many import Result
from muster_sim.run import Verdict

PARTS = {"min": 0.0, "median": 0.5, "p90": 0.9, "p99": 0.99, "max": 1.0}


def percentile(sorted_values: Sequence[float], part: float) -> float:
    """Return the smallest value that at least this fraction of the values does not exceed."""
    count = len(sorted_values)
    place = min(count - 1, max(0, int(-(-part * count // 1)) - 1))
    return sorted_values[place]


def summary(found: Sequence[Result], commits: Iterable[str]) -> str:
    """Return the whole report as Markdown."""
    broken = [result for result in found if result.problem]
    formed = [result for result in found if result.formed_at is not None and not result.problem]
    waiting = len(found) - len(broken) - len(formed)
    virtual = sum(result.seconds for result in found)
    messages = sum(result.hellos + result.messages for result in found)
    return "\n".join(
        (
            f"{len(found):,} seeds: **{len(broken)} violations**; {len(formed):,} formed one"
            f" cluster, and {waiting:,} correctly wait for a missing instance.",
            f"Commit {', '.join(commits)}, {virtual / 3600:,.0f} virtual hours,"
            f" {messages:,} hellos and messages.",
            "",
            *_sizes(found),
            "",
            *_times(formed),
        )
    )


def lives(found: Sequence[Result], commits: Iterable[str]) -> str:
    """Return the report of many runs of formed clusters."""
    broken = sum(1 for result in found if result.problem)
    virtual = sum(result.seconds for result in found)
    calm = sorted(r.formed_at - r.calm_at for r in found if r.formed_at is not None)
    told = f"median {percentile(calm, 0.5):.1f}, max {calm[-1]:.1f}" if calm else "never"
    made = Counter(code for result in found for code in result.repairs)
    repairs = ", ".join(f"`{code}` {count:,}" for code, count in made.most_common())
    assumed = [result.assumed for result in found if result.assumed is not None]
    fallback = f" {len(assumed):,} had the fallback, which ended {sum(assumed):,} fences."
    events = Counter(event for result in found for event in result.events).most_common()
    counted = f" They had {', '.join(f'{count:,} {event}' for event, count in events)}."
    return (
        f"{len(found):,} seeds: **{broken} violations**. Virtual seconds from the last event until"
        f" the cluster had recovered: {told}.{fallback if assumed else ''}"
        f"{counted if events else ''}\n"
        f"Commit {', '.join(commits)},"
        f" {sum(r.nodes for r in found):,} instances, {virtual / 3600:,.0f} virtual hours."
    ) + (f" Repairs: {repairs}." if repairs else "")


def _sizes(found: Sequence[Result]) -> list[str]:
    sizes = Counter(result.size for result in found)
    return [
        "| founders | " + " | ".join(str(size) for size in sorted(sizes)) + " |",
        "|---|" + "---|" * len(sizes),
        "| seeds | " + " | ".join(f"{sizes[size]:,}" for size in sorted(sizes)) + " |",
    ]


def _times(formed: Sequence[Result]) -> list[str]:
    """Tell how long founding took, undisturbed, and how soon after the troubles all was well."""
    calm = [r for r in formed if not r.troubled]
    lasting = [r for r in formed if r.troubled and r.seconds - r.calm_at > 1.0]
    rows = {
        "without trouble: from the last instance's boot until all say formed": [
            max(0.0, r.formed_at - r.calm_at) for r in calm if r.formed_at is not None
        ],
        "with trouble: from the first boot until all first say formed": [
            r.formed_at for r in formed if r.troubled and r.formed_at is not None
        ],
        "with trouble that outlasts the founding: from its end until all say formed": [
            r.seconds - r.calm_at for r in lasting
        ],
    }
    lines = [
        "| virtual seconds | seeds | " + " | ".join(PARTS) + " |",
        "|---|---|" + "---|" * len(PARTS),
    ]
    for name, values in rows.items():
        ordered = sorted(values)
        told = [f"{percentile(ordered, part):.1f}" if ordered else "" for part in PARTS.values()]
        lines.append(f"| {name} | {len(ordered):,} | " + " | ".join(told) + " |")
    return lines


EXPLORED = ("| scenario | bounds | states |", "|---|---|---|")


def explored(name: str, bounds: str, found: Found) -> str:
    """Return a scenario's row for the table with the header `EXPLORED`."""
    return f"| {name} | {bounds} | {found.states:,}{' up to a violation' * bool(found.broken)} |"


WRONG = (
    "| what is wrong | found by exploration, after states | in steps | found by seeds, after |",
    "|---|---|---|---|",
)


def wrong(name: str, found: Found, verdict: Verdict | None, seeds: int) -> str:
    """Return a broken election's row for the table with the header `WRONG`."""
    told = f"{found.states:,} | {len(found.transcript)}" if found.broken else "not found | "
    after = f"not among {seeds:,}"
    if verdict is not None:
        after = f"{verdict.seed + 1:,}: {verdict.problem.partition(';')[0]}"
    return f"| {name} | {told} | {after} |"


COST = (
    "| nodes | decided after | formed after | hellos a node | hellos a node and peer"
    " | election messages: the leader | a peer and second | any other node |",
    "|---|---|---|---|---|---|---|---|",
)


def cost(found: Cost) -> str:
    """Return a founding's row for the table with the header `COST`."""
    peers = found.nodes - 1
    return (
        f"| {found.nodes} | {found.decided:.1f} s | {found.formed:.1f} s"
        f" | {found.hellos / found.nodes:.0f} | {found.hellos / found.nodes / peers:.1f}"
        f" | {found.leader} | {found.leader / peers / found.formed:.2f} | {found.others} |"
    )
