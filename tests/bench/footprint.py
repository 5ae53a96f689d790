"""`make bench-footprint`: resource usage and EC2 calls of muster's processes in a cluster.

Two of three founders boot and wait for the third. Then it boots, and the cluster forms and idles.
"""

import sys
import time
from dataclasses import replace

from fake_ec2.ports import MachineError
from muster_bench import options, side_by_side, tables
from muster_bench.rest import HELPERS, SERVICES, Usage
from muster_bench.rounds import SIZE
from muster_bench.side_by_side import CURRENT, OLDER
from muster_common.patience import SURVEY
from muster_lab.client import Lab

# The budget of an idle member, for all of its muster processes together.
MAX_RESIDENT, MAX_CPU = 1.1, 1.1  # of the older package's, in the same run
MAX_READS = 1.0  # DescribeInstances per node and ten seconds, while forming
RESIDENT, CPU = "resident, MiB", "% of one core"

WAITING = 60.0
"""Seconds that two founders wait for the third while their calls are counted."""

SETTLING = 20.0
"""Seconds between a healthy cluster and the measurement, in which the last helper exits."""

_SURVEY_ENDS = 3.0  # seconds

Member = dict[str, Usage]
"""A member's usage, by unit."""


def main() -> int:
    """Measure, print the results, and check them against the budget."""
    parser = options.parser("footprint", __doc__, "benchrest")
    parser.add_argument("--seconds", type=float, default=300.0, help="of rest (default 300)")
    parser.add_argument("--no-calls", action="store_true", help="skip the minute of EC2 calls")
    side_by_side.add_option(parser)
    asked = parser.parse_args()
    try:
        with side_by_side.labs(asked) as labs:
            reads = _form(labs, count_calls=not asked.no_calls)
            usage = _measure_idle(labs, asked.seconds)
    except MachineError as error:
        print(f"footprint: {error}", file=sys.stderr)
        return 1
    text = table(usage[CURRENT], reads, asked.seconds)
    print(text)
    if asked.older:
        print(f"\n{asked.older}: {table(usage[OLDER], [], asked.seconds)}\n")
        ratios = side_by_side.comparison({label: _medians(usage[label]) for label in usage})
        print(ratios)
        text += f"\n\n{ratios}"
    if asked.write:
        tables.write("footprint", text)
    exceeded = exceeded_limits(usage[CURRENT], reads, usage.get(OLDER))
    for name, (value, limit) in exceeded.items():
        print(f"footprint: {name} is {value:.2f}, the limit is {limit}", file=sys.stderr)
    return 1 if exceeded else 0


def _form(labs: dict[str, Lab], *, count_calls: bool) -> list[float]:
    """Form the clusters; return the current package's rates of `_count_calls`, if wanted."""
    reads = _count_calls(labs[CURRENT]) if count_calls else []
    for lab in labs.values():
        side_by_side.launch_founders(lab, SIZE - len(lab.nodes()))
    for lab in labs.values():
        side_by_side.wait_until_healthy(lab)
    return reads


def _count_calls(lab: Lab) -> list[float]:
    """Launch all founders but one; return each one's DescribeInstances in ten seconds."""
    side_by_side.launch_founders(lab, SIZE - 1)
    lab.wait_boot()
    before = {each.instance_id: _reads(lab, each.instance_id) for each in lab.nodes()}
    time.sleep(WAITING)
    return [(_reads(lab, name) - count) / WAITING * 10 for name, count in before.items()]


def _reads(lab: Lab, caller: str) -> int:
    return len(lab.calls(action="DescribeInstances", caller=caller))


def _measure_idle(labs: dict[str, Lab], seconds: float) -> dict[str, list[Member]]:
    """Return the usage of each lab's members; `cpu` is in per cent of a core."""
    time.sleep(SETTLING)
    is_short = seconds < SURVEY.usual
    surveys = {label: _time_survey(lab) if is_short else 0.0 for label, lab in labs.items()}
    first = {label: _snapshot(lab) for label, lab in labs.items()}
    begun = time.monotonic()
    time.sleep(seconds)
    last = {label: _snapshot(lab) for label, lab in labs.items()}
    elapsed = time.monotonic() - begun

    def share(label: str, unit: str, spent: float) -> float:
        return (spent / elapsed + (surveys[label] / SURVEY.usual if unit == HELPERS else 0)) * 100

    return {
        label: [
            {
                unit: replace(usage, cpu=share(label, unit, usage.cpu - before[unit].cpu))
                for unit, usage in after.items()
            }
            for before, after in zip(first[label], last[label], strict=True)
        ]
        for label in labs
    }


def _time_survey(lab: Lab) -> float:
    """Return the CPU seconds of the helper's periodic survey, which a short rest would miss.

    `muster doctor` has the other members do one, and their period begins anew.
    """
    _, *before = _snapshot(lab)
    lab.run(lab.nodes()[0].instance_id, "muster", "doctor", check=False)
    time.sleep(_SURVEY_ENDS)
    _, *after = _snapshot(lab)
    spent = [
        late[HELPERS].cpu - early[HELPERS].cpu for early, late in zip(before, after, strict=True)
    ]
    if not all(spent):
        raise MachineError("`muster doctor` has not caused a survey on every member")
    return tables.middle(spent)


def _snapshot(lab: Lab) -> list[Member]:
    return [
        {unit: Usage.of(lab.layout, node.instance_id, unit) for unit in (*SERVICES, HELPERS)}
        for node in lab.nodes()
    ]


def _totals(members: list[Member]) -> list[Usage]:
    return [Usage.total(member.values()) for member in members]


def _medians(members: list[Member]) -> dict[str, float]:
    totals = _totals(members)
    return {
        RESIDENT: tables.middle([each.rss for each in totals]),
        "private, MiB": tables.middle([each.private for each in totals]),
        CPU: tables.middle([each.cpu for each in totals]),
    }


def table(members: list[Member], reads: list[float], seconds: float) -> str:
    """Return each unit's usage and their total as Markdown."""
    lines = [
        f"{SIZE} nodes at rest for {seconds:.0f} s; median (range).",
        "",
        "| | resident, MiB | proportional, MiB | private, MiB | % of one core |",
        "|---|---|---|---|---|",
    ]
    rows = {unit: [member[unit] for member in members] for unit in SERVICES}
    rows["muster-helper@.service"] = [member[HELPERS] for member in members]
    rows["**total**"] = _totals(members)
    for name, nodes in rows.items():
        columns = (
            tables.spread([each.rss for each in nodes]),
            tables.spread([each.pss for each in nodes]),
            tables.spread([each.private for each in nodes]),
            tables.spread([each.cpu for each in nodes], 2),
        )
        lines.append(f"| {name} | {' | '.join(columns)} |")
    if reads:
        lines += [
            "",
            f"While {SIZE - 1} founders waited {WAITING:.0f} s for the last one, each called"
            f" DescribeInstances {tables.spread(reads, 2)} times in ten seconds.",
        ]
    return "\n".join(lines)


def exceeded_limits(
    members: list[Member], reads: list[float], older: list[Member] | None = None
) -> dict[str, tuple[float, float]]:
    """Return the value and the limit of each figure that is over its budget.

    Memory and CPU time depend on the machine, so they are judged only beside `older`.
    """
    own, base = _medians(members), _medians(older or members)
    figures = {
        f"the ratio of {name}": (own[name] / base[name], limit)
        for name, limit in ((RESIDENT, MAX_RESIDENT), (CPU, MAX_CPU))
        if older
    }
    figures |= {
        "DescribeInstances in ten seconds": (max(reads, default=0.0), MAX_READS),
    }
    return {name: (value, limit) for name, (value, limit) in figures.items() if value > limit}


if __name__ == "__main__":
    sys.exit(main())
