"""Runs many seeds in parallel, one process per CPU, and collects their results."""

import gc
import json
import multiprocessing
import os
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path

import structlog

from muster_sim.run import Verdict

BLOCK = 20  # seeds per batch of a process


@dataclass(frozen=True)
class Result:
    """The summary of a run. Times are virtual seconds."""

    seed: int
    size: int
    nodes: int
    problem: str
    formed_at: float | None
    calm_at: float
    troubled: bool
    seconds: float
    hellos: int
    messages: int
    repairs: Sequence[str] = ()
    assumed: int | None = None
    events: Sequence[str] = ()


def results(
    run: Callable[[int], Verdict], seeds: Sequence[int], processes: int
) -> Iterator[Result]:
    """Yield each seed's result, in any order; `run` runs one seed and must be module-level."""
    blocks = [seeds[first : first + BLOCK] for first in range(0, len(seeds), BLOCK)]
    if processes <= 1:
        for block in blocks:
            yield from _block(run, block)
        return
    context = multiprocessing.get_context("spawn")
    with context.Pool(processes) as pool:
        for found in pool.imap_unordered(partial(_block, run), blocks):
            yield from found


def processors() -> int:
    """Return the number of CPUs that this process may use; on PyPy, the total number."""
    usable = getattr(os, "sched_getaffinity", None)
    return len(usable(0)) if usable is not None else os.cpu_count() or 1


def quiet() -> None:
    """Disable the daemons' logging; only the transcript matters."""
    structlog.configure(
        wrapper_class=structlog.make_filtering_bound_logger(50), cache_logger_on_first_use=True
    )


def commit() -> str:
    """Return the current commit; any change to the stories changes all seeds."""
    asked = ("git", "describe", "--always", "--dirty", "--abbrev=10")
    told = subprocess.run(
        asked, cwd=Path(__file__).parent, capture_output=True, text=True, check=False
    )
    return told.stdout.strip() or "unknown"


def kept(path: Path, found: Iterable[Result]) -> Iterator[Result]:
    """Yield the results, after appending each to a JSON Lines file."""
    now = commit()
    with path.open("a", encoding="utf-8", buffering=1) as file:
        for result in found:
            file.write(json.dumps({"commit": now, **asdict(result)}) + "\n")
            yield result


def read(paths: Iterable[Path]) -> tuple[tuple[Result, ...], tuple[str, ...]]:
    """Return the results in such files by seed, and the commits that they came from."""
    found: dict[int, Result] = {}
    commits: dict[str, None] = {}
    for path in paths:
        for line in path.read_text(encoding="utf-8").splitlines():
            values = json.loads(line)
            commits[values.pop("commit")] = None
            found[values["seed"]] = Result(**values)
    return tuple(found[seed] for seed in sorted(found)), tuple(commits)


def _block(run: Callable[[int], Verdict], seeds: Sequence[int]) -> list[Result]:
    """Run some seeds; what a run leaves behind is collected after it, not while it runs.

    Not so by PyPy: its collector finds the right moments, and a whole collection is dear there.
    """
    quiet()
    if sys.implementation.name == "pypy":
        return [_result(run(seed)) for seed in seeds]
    gc.disable()
    try:
        return [_result(run(seed)) for seed in seeds]
    finally:
        gc.enable()
        gc.collect()


def _result(verdict: Verdict) -> Result:
    return Result(
        seed=verdict.seed,
        size=verdict.size,
        nodes=verdict.nodes,
        problem=verdict.problem,
        formed_at=verdict.formed_at,
        calm_at=verdict.calm_at,
        troubled=verdict.troubled,
        seconds=verdict.seconds,
        hellos=verdict.hellos,
        messages=verdict.messages,
        repairs=verdict.repairs,
        assumed=verdict.assumed,
        events=verdict.events,
    )
