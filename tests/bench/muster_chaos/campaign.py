"""Plays a schedule on as many clusters as it takes, and prints its progress."""

import itertools
import shutil
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path

from clusters import found
from muster_chaos.checker import Event, History, Violation
from muster_chaos.runner import RECOVERY, running
from muster_chaos.schedules import Round
from muster_chaos.workloads import Workload
from muster_lab.client import CHECKOUT

# Of one node. muster keeps a node off for ever longer if it is fenced again and again.
REBOOTS = 5


def report_folders(name: str) -> Iterator[Path]:
    """Return a folder for each cluster of a run."""
    folder = CHECKOUT / "build" / "chaos" / f"{time.strftime('%Y%m%d-%H%M%S')}-{name}"
    return (folder / f"cluster-{number}" for number in itertools.count(1))


def play_all(
    workload: Workload,
    rounds: Iterable[Round],
    folders: Iterator[Path],
    package: Path | None = None,
    recovery: float = RECOVERY,
) -> Iterator[tuple[History, list[Violation]]]:
    """Yield each round's result, and found a new cluster whenever one is spent."""
    rounds = iter(rounds)
    for first in rounds:
        with (
            found(workload.kind, package=package) as cluster,
            running(cluster.lab, workload, next(folders)) as run,
        ):
            print(f"{time.strftime('%T')} a new cluster; its report is in {run.folder}")
            for steps in itertools.chain([first], rounds):
                print(time.strftime("%T"), ", ".join(map(str, steps)))
                violations = run.play(steps, recovery)
                for text in dict.fromkeys(event.text for event in run.history.of("refused")):
                    print(f"  refused: {text}")
                for each in violations:
                    print(f"  VIOLATION {each.code}: {each.text}")
                    if not (replay := run.folder / f"{each.code}.json").exists():
                        shutil.copy(run.folder / "schedule.json", replay)
                yield run.history, violations
                if is_spent(violations, run.seen.events):
                    break


def is_spent(violations: Iterable[Violation], events: Iterable[Event]) -> bool:
    """Return True if further rounds on a cluster could not be judged fairly."""
    boots = Counter(event.node for event in events if event.kind == "reboot")
    is_damaged = any(each.code in {"no-recovery", "lost-write"} for each in violations)
    return is_damaged or max(boots.values(), default=0) >= REBOOTS
