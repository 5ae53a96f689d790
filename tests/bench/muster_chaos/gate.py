"""A run of `make chaos` as a test: it ends at the first violation, and says how to replay it."""

import itertools
import shlex
import shutil
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

from muster_chaos.campaign import draw_for, play_all, require_steps
from muster_chaos.schedules import Setup, select
from muster_chaos.workloads import create_workload


def require_no_violation(setup: Setup, seed: int, minutes: float, folder: Path) -> None:
    """Play a seed, and leave the report in `folder`. Any exception has the replay as a note."""
    shutil.rmtree(folder, ignore_errors=True)
    used: list[Path] = []

    def folders() -> Iterator[Path]:
        for number in itertools.count(1):
            used.append(folder / f"cluster-{number}")
            yield used[-1]

    command = _describe_command(setup, seed, minutes)
    print(command)  # also for a timeout, or a kill that the lab finds afterwards
    rounds, done = draw_for(minutes, seed, setup, select(setup)), 0
    try:
        results = play_all(create_workload(setup), rounds, folders(), restores=setup.archive)
        with closing(results):
            for history, violations in results:
                assert not violations, "\n".join(f"{one.code}: {one.text}" for one in violations)
                done += len(history.of("done"))
        require_steps(done)
    except Exception as error:
        error.add_note(f"seed {seed}: {command}")
        if used:
            replay = shlex.quote(str(used[-1] / "schedule.json"))
            error.add_note(f"the report: {used[-1]}\nits rounds alone: make chaos REPLAY={replay}")
        raise


def _describe_command(setup: Setup, seed: int, minutes: float) -> str:
    options = f"SEED={seed} WORKLOAD={setup.workload} MINUTES={minutes} SUITE={setup.suite}"
    return f"make chaos {options}{' CHAOS=--fallback' if setup.fallback else ''}"
