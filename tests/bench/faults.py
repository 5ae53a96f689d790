"""`make bench-faults`: the outage and the recovery after single faults, with real timers."""

import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from muster_bench import options
from muster_bench.commits import PAUSE, Row, longest_pause
from muster_chaos.actions import ACTIONS
from muster_chaos.campaign import play_all, report_folders
from muster_chaos.checker import ChaosError, History, Violation
from muster_chaos.schedules import Setup, Step
from muster_chaos.workloads import WORKLOADS

_BOTH = ("power-cut", "isolate", "terminate", "kill-service", "freeze-service", "stall-data")
_STACK = ("kill-corosync", "freeze-corosync", "kill-pacemaker", "freeze-musterd")
FAULTS = {
    "unit": (*_BOTH, *_STACK, "hang", "partition", "stall-root", "fill-root", "aws-down"),
    "postgresql": _BOTH,
}
# `bench-failover` and `bench-postgresql` measure these in several rounds.
ELSEWHERE = {
    "unit": {"power-cut", "hang", "kill-service", "freeze-service"},
    "postgresql": {"power-cut"},
}
HEAD = """| service | fault on its node | outage, s | recovery, s | fenced nodes | violations |
|---|---|---|---|---|---|"""


def cells(history: History, violations: Sequence[Violation]) -> list[str]:
    """Return the outage, the recovery, the fences and the violations of a round."""
    codes = [each.code for each in violations]
    before, after = longest_pause([*history.writes, Row(0, history.ended)], history.began)
    outage = f"{after - before:.1f}" if after - before > PAUSE else f"under {PAUSE}"
    unhealthy = (one.at for one in history.statuses if one.problems and one.node in history.nodes)
    recovery = f"{max([history.calm, *unhealthy]) - history.calm:.0f}"
    return [
        "as long as the fault" if "no-takeover" in codes else outage,
        "none" if "no-recovery" in codes else recovery,
        str(len({event.node for event in history.of("fence")})),
        ", ".join(codes),
    ]


def _rows(name: str, faults: Sequence[str], package: Path | None) -> Iterator[str]:
    folders = report_folders(f"bench-{name}")
    # A cluster for each, because muster's pauses grow when a node fails again and again.
    for fault in faults:
        rounds = [[Step(fault, seconds=20 if ACTIONS[fault].end else 0, lasting=True)]]
        [(history, violations)] = play_all(WORKLOADS[name](Setup(name)), rounds, folders, package)
        if not history.of("done"):
            raise ChaosError(f"{fault} was refused")
        yield f"| {' | '.join([name, f'`{fault}`', *cells(history, violations)])} |"


def main() -> None:
    """Measure, and print the table."""
    parser = options.parser("faults", __doc__, "faults", is_published=False)
    parser.add_argument("--only", nargs="+", choices=FAULTS["unit"])
    asked = parser.parse_args()
    os.environ.setdefault("MUSTER_LAB", asked.name)
    lines = [f"One run of each; load average before the first {os.getloadavg()[0]:.1f}.", "", HEAD]
    for name, faults in FAULTS.items():
        wanted = asked.only or set(faults) - ELSEWHERE[name]
        lines += _rows(name, [fault for fault in faults if fault in wanted], asked.deb)
    print("\n".join(lines))


if __name__ == "__main__":
    main()
