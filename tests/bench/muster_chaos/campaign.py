"""Plays a schedule on as many clusters as it takes, and prints its progress."""

import itertools
import shutil
import time
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from clusters import found
from muster_chaos.checker import ChaosError, Event, History, Violation, list_silences
from muster_chaos.runner import RECOVERY, running
from muster_chaos.schedules import Round, Setup, draw
from muster_chaos.workloads import Workload
from muster_lab import recipe
from muster_lab.client import CHECKOUT

# Of one node. muster keeps a node off for ever longer if it is fenced again and again.
REBOOTS = 5


def require_steps(done: int) -> None:
    """Raise ChaosError if a run has proved nothing, because all its steps were refused."""
    if not done:
        raise ChaosError("no step was carried out")


def create_setup(workload: str, *, fallback: bool = False, address: str = "") -> Setup:
    """Return the cluster for a random schedule."""
    is_database = workload == "postgresql"
    suite = recipe.suite(None).name
    return Setup(workload, fallback, suite, address, archive=is_database, volumes=is_database)


def draw_for(minutes: float, seed: int, setup: Setup, names: Sequence[str]) -> Iterator[Round]:
    """Return a seed's rounds. They end after some minutes from now, foundings included."""
    ends = time.monotonic() + 60 * minutes
    rounds = draw(seed, names, with_losses=setup.holds_stops)
    return itertools.takewhile(lambda _: time.monotonic() < ends, rounds)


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
    *,
    restores: bool = False,
) -> Iterator[tuple[History, list[Violation]]]:
    """Yield each round's result, and found a new cluster whenever one is spent.

    With `restores`, the last result is that of a restore from the last cluster's archive.
    """
    rounds = iter(rounds)
    steps = next(rounds, None)
    while steps is not None:
        with (
            found(workload.kind, package=package) as cluster,
            running(cluster.lab, workload, next(folders)) as run,
        ):
            print(f"{time.strftime('%T')} a new cluster; its report is in {run.folder}")
            while steps is not None:
                print(time.strftime("%T"), ", ".join(map(str, steps)))
                violations = run.play(steps, recovery)
                for text in dict.fromkeys(event.text for event in run.history.of("refused")):
                    print(f"  refused: {text}")
                if run.history.held:
                    print(f"  {_describe_hold(run.history)}")
                _report(run.folder, violations)
                yield run.history, violations
                steps = next(rounds, None)
                if is_spent(violations, run.seen.events):
                    break
            if restores and steps is None and not is_spent(violations, ()):
                print(time.strftime("%T"), "the loss of all nodes, and a restore from the archive")
                _report(run.folder, violations := run.restore(recovery))
                yield replace(run.history, events=()), violations


def _describe_hold(history: History) -> str:
    longest = max((until - since for since, until in list_silences(history)), default=0)
    stops = len(history.of("landing"))
    return f"held stops: {stops}; longest pause beside a healthy majority: {longest:.0f} s"


def _report(folder: Path, violations: Iterable[Violation]) -> None:
    for each in violations:
        print(f"  VIOLATION {each.code}: {each.text}")
        if not (replay := folder / f"{each.code}.json").exists():
            shutil.copy(folder / "schedule.json", replay)


def is_spent(violations: Iterable[Violation], events: Iterable[Event]) -> bool:
    """Return True if further rounds on a cluster could not be judged fairly."""
    boots = Counter(event.node for event in events if event.kind == "reboot")
    is_damaged = any(each.code in {"no-recovery", "lost-write"} for each in violations)
    return is_damaged or max(boots.values(), default=0) >= REBOOTS
