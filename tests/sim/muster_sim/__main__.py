"""`python -m muster_sim`: run many seeds, replay one, or explore the large spaces."""

import argparse
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path

from muster_sim import broken, cost, hard_life, many, report, spaces
from muster_sim.explore import Explorer
from muster_sim.life import live
from muster_sim.postgresql import broken as broken_agent
from muster_sim.postgresql import life as postgresql
from muster_sim.run import Verdict, run
from muster_sim.supervised import life as supervised

TELL_EVERY = 30.0  # seconds


def main(argv: list[str] | None = None) -> int:
    """Run the requested simulation; the exit status is 1 if an invariant was violated."""
    parser = argparse.ArgumentParser(prog="muster_sim", description=__doc__)
    parser.add_argument("--seeds", type=int, default=300, help="how many seeds (default 300)")
    parser.add_argument("--first", type=int, default=0, help="the first seed (default 0)")
    parser.add_argument("--processes", type=int, default=many.processors(), help="side by side")
    parser.add_argument("--keep", type=Path, metavar="FILE", help="append each result to a file")
    parser.add_argument("--report", type=Path, nargs="+", metavar="FILE", help="report from these")
    parser.add_argument("--seed", type=int, help="run this seed alone")
    parser.add_argument("--transcript", action="store_true", help="with --seed: tell what happens")
    parser.add_argument("--lives", action="store_true", help="of day two, not of the founding")
    parser.add_argument("--hard", action="store_true", help="lives with lost majorities")
    parser.add_argument("--supervised", action="store_true", help="lives of the supervisor")
    parser.add_argument("--postgresql", action="store_true", help="lives of the database's agent")
    parser.add_argument("--mixed", action="store_true", help="with day two in the stories")
    parser.add_argument("--explore", action="store_true", help="explore the large spaces instead")
    parser.add_argument("--broken", action="store_true", help="find what is written wrongly")
    parser.add_argument("--cost", type=int, nargs="+", metavar="N", help="messages of N nodes")
    asked = parser.parse_args(argv)
    many.quiet()
    if asked.explore:
        return _explore()
    if asked.cost:
        return _cost(asked.cost)
    if asked.broken:
        return _broken_agent(asked.seeds) if asked.postgresql else _broken(asked.seeds)
    if asked.seed is not None:
        verdict = _runner(asked)(asked.seed, transcript=asked.transcript)
        for line in verdict.transcript:
            print(line)
        print(f"seed {asked.seed}: {verdict.problem or 'every promise was kept'}")
        return int(bool(verdict.problem))
    if asked.report:
        return _reported(asked, *many.read(asked.report))
    seeds = range(asked.first, asked.first + asked.seeds)
    found = many.results(_runner(asked), seeds, asked.processes)
    told = tuple(_told(many.kept(asked.keep, found) if asked.keep else found))
    return _reported(asked, told, (many.commit(),))


def _runner(asked: argparse.Namespace) -> Callable[..., Verdict]:
    if asked.postgresql:
        return postgresql.live
    if asked.supervised:
        return supervised.live
    if asked.hard:
        return hard_life.live
    return live if asked.lives else partial(run, mixed=asked.mixed)


def _told(found: Iterable[many.Result]) -> Iterator[many.Result]:
    """Tell of each violation as it is found, and now and then how far the run is."""
    began = told = time.monotonic()
    for number, result in enumerate(found, 1):
        if result.problem:
            print(f"seed {result.seed}: {result.problem}", flush=True)
        if time.monotonic() - told > TELL_EVERY:
            told = time.monotonic()
            print(f"{number} seeds in {told - began:.0f} s", file=sys.stderr, flush=True)
        yield result


def _reported(
    asked: argparse.Namespace, found: Sequence[many.Result], commits: Iterable[str]
) -> int:
    has_lives = asked.postgresql or asked.hard or asked.supervised or asked.lives
    print((report.lives if has_lives else report.summary)(found, commits))
    return int(any(result.problem for result in found))


def _cost(sizes: Iterable[int]) -> int:
    """Found a cluster of each size, undisturbed, and count its messages."""
    print(*report.COST, sep="\n")
    for size in sizes:
        print(report.cost(cost.cost(size)), flush=True)
    return 0


def _broken(seeds: int) -> int:
    """Find each wrong election by exploration, and by stories where they can."""
    missed = 0
    print(*report.WRONG, sep="\n")
    for variant in broken.VARIANTS:
        found, verdict = variant.explored(), variant.sought(seeds)
        missed += not found.broken
        print(report.wrong(variant.name, found, verdict, seeds), flush=True)
    return int(missed > 0)


def _broken_agent(seeds: int) -> int:
    """Find each defect of the PostgreSQL agent by random lives."""
    missed = 0
    for defect in broken_agent.DEFECTS:
        verdict = defect.seek(range(seeds))
        missed += verdict is None
        outcome = f"seed {verdict.seed}: {verdict.problem}" if verdict else "not found"
        print(f"{defect.name}: {outcome}", flush=True)
    return int(missed > 0)


def _explore() -> int:
    failed = states = 0
    print(*report.EXPLORED, sep="\n")
    for scenario in (*spaces.QUICK, *spaces.LARGE):
        found = Explorer(scenario).run()
        states += found.states
        print(report.explored(scenario.name, str(spaces.Bounds(scenario)), found), flush=True)
        if found.broken:
            failed += 1
            print("\n".join((found.broken, *found.transcript)))
    print(f"{states:,} states: **{failed} scenarios with a violation**.")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
