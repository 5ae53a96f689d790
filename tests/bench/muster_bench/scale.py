"""Measures the cost per node of a founding of any size, and of the idle cluster."""

import time
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from statistics import median

from muster_bench import mustered
from muster_bench.rest import Usage
from muster_bench.rounds import cpu, everywhere, fresh, load
from muster_lab.client import Lab
from muster_lab.image import Image
from muster_lab.views import Node

PATIENCE = 900  # seconds for all nodes to form a cluster
SETTLED = 15.0  # seconds from then until the idle measurement
FOUND = f"""
systemctl unmask --runtime musterd.service
systemctl start musterd.service
muster wait --timeout {PATIENCE}
"""
ALL = "all, with the rest of the system"
WORK = {
    "Corosync": ("corosync.service",),
    "Pacemaker": ("pacemaker.service",),
    "pcsd": ("pcsd.service", "pcsd-ruby.service"),
    "muster-helper, with pcs and the fence agent": (r"system-muster\x2dhelper.slice",),
    "musterd": ("musterd.service",),
}


@dataclass(frozen=True)
class Founding:
    """The measurements of one founding.

    Attributes:
        size: the number of nodes.
        seconds: from the start of musterd until every node reported the cluster as formed.
        cpu: CPU seconds per node in that time, for all processes.
        work: the share of those seconds for each part of `WORK`.
        calls: EC2 calls in that time: seconds since the start, node number, action.
        resting: idle musterd's CPU usage in per cent of a core; maximum over all nodes.
        resident: musterd's resident memory in MiB; maximum.
        private: MiB that would be freed without musterd; maximum.
        polled: EC2 calls per minute and node while idle, by action.
        load: the machine's load average before the run.
    """

    size: int
    seconds: float
    cpu: float
    work: Mapping[str, float]
    calls: Sequence[tuple[float, int, str]]
    resting: float
    resident: float
    private: float
    polled: Mapping[str, float]
    load: float


def measure(lab: Lab, built: Image, size: int, address: str, rest: float) -> Founding:
    """Found a cluster on fresh nodes, and let it idle for `rest` seconds.

    Raises:
        MachineError: a node did not report the cluster as formed in time.
    """
    with fresh(lab, built, mustered.user_data(size, address), size) as (nodes, _):
        used, busy, begun, wall = _used(lab), load(), time.monotonic(), time.time()
        everywhere(lab, nodes, FOUND, limit=PATIENCE + 10)
        seconds, spent = time.monotonic() - begun, _used(lab)
        calls = _calls(lab, nodes, wall)
        time.sleep(SETTLED)
        wall, begun = time.time(), time.monotonic()
        before = [_usage(lab, node) for node in nodes]
        time.sleep(rest)
        after, passed = [_usage(lab, node) for node in nodes], time.monotonic() - begun
        pairs = zip(before, after, strict=True)
        shares = [(last.cpu - first.cpu) / passed * 100 for first, last in pairs]
        polled = Counter(action for _, _, action in _calls(lab, nodes, wall))
        return Founding(
            size=size,
            seconds=round(seconds, 1),
            cpu=round((spent[ALL] - used[ALL]) / size, 1),
            work={part: round((spent[part] - used[part]) / size, 1) for part in WORK},
            calls=calls,
            resting=round(max(shares), 2),
            resident=round(max(each.rss for each in after), 1),
            private=round(max(each.private for each in after), 1),
            polled={name: round(n / size / passed * 60, 2) for name, n in polled.items()},
            load=busy,
        )


def table(found: Sequence[Founding]) -> str:
    """Return one line for each size; medians where there are several foundings."""
    loads = [each.load for each in found]
    lines = [
        f"Load average before the foundings {min(loads):.1f} to {max(loads):.1f}, on two"
        " processors.",
        "",
        "| nodes | formed after | CPU seconds per node | EC2 calls per node | musterd at rest"
        " | its memory | private | EC2 calls per node and minute at rest |",
        "|---|---|---|---|---|---|---|---|",
    ]
    for size in sorted({each.size for each in found}):
        same = [each for each in found if each.size == size]
        figures = (
            f"{median(each.seconds for each in same):.0f} s",
            f"{median(each.cpu for each in same):.1f}",
            f"{median(len(each.calls) / size for each in same):.1f}",
            f"{median(each.resting for each in same):.2f} % of a core",
            f"{median(each.resident for each in same):.0f} MiB",
            f"{median(each.private for each in same):.0f} MiB",
            f"{median(sum(each.polled.values()) for each in same):.1f}",
        )
        lines.append(f"| {size} | {' | '.join(figures)} |")
    return "\n".join(lines)


def work_table(found: Sequence[Founding]) -> str:
    """Return a breakdown of a node's CPU seconds, with one column for each size."""
    sizes = sorted({each.size for each in found})
    lines = [
        f"| CPU seconds per node | {' | '.join(f'{size} nodes' for size in sizes)} |",
        f"|---|{'---|' * len(sizes)}",
    ]
    for part in (*WORK, ALL):
        same = ([one for one in found if one.size == size] for size in sizes)
        spent = (median({**one.work, ALL: one.cpu}[part] for one in each) for each in same)
        lines.append(f"| {part} | {' | '.join(f'{one:.1f}' for one in spent)} |")
    return "\n".join(lines)


def _used(lab: Lab) -> dict[str, float]:
    used = {part: sum(cpu(lab, unit) for unit in units) for part, units in WORK.items()}
    return {**used, ALL: cpu(lab)}


def _usage(lab: Lab, node: Node) -> Usage:
    return Usage.of(lab.layout, node.instance_id, "musterd.service")


def _calls(lab: Lab, nodes: Sequence[Node], since: float) -> list[tuple[float, int, str]]:
    """Return the nodes' calls of EC2 since a moment (seconds since 1970)."""
    numbers = {node.instance_id: number for number, node in enumerate(nodes)}
    made = [
        (datetime.fromisoformat(call.at).timestamp() - since, numbers[call.caller], call.action)
        for call in lab.calls(service="ec2")
        if call.caller in numbers
    ]
    return [(round(at, 2), number, action) for at, number, action in made if at >= 0.0]
