"""`make bench-postgresql`: switchovers and crashes of the primary, with muster and with Patroni.

Each product's cluster is founded once, in the same lab and with the same client. Every result is
saved at once, and a run measures only what is missing. A missed goal, or a missing round of the
chosen sides and scenarios, gives the exit code 1.
"""

import signal
import sys
import time
import traceback
from argparse import Namespace
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from math import inf
from pathlib import Path

from fake_ec2.ports import MachineError
from muster_bench import (
    database_table,
    mustered_database,
    options,
    patroni,
    pauses,
    pgbench,
    saved,
    switchover_steps,
    tables,
)
from muster_bench.commits import Commits, committing, longest_pause
from muster_bench.database_scenarios import (
    MUSTER,
    PATRONI,
    SCENARIOS,
    SIDES,
    TUNED,
    USUAL,
    Scenario,
    measured_as,
    spread_phases,
)
from muster_bench.database_table import Result
from muster_bench.failures import read_journals, recovery_parts
from muster_bench.rounds import LIMIT, load
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package
from muster_lab.views import Node
from observe import PACES
from postgresql import lost_rows

Cluster = mustered_database.Mustered | patroni.Patroni
Batch = tuple[str, str, list[float]]  # a side, a scenario, and the phase of each missing round

KEPT = CHECKOUT / "build" / "postgresql.json"
_NO_FAILOVER = 60.0  # seconds without a commit, after which a held stop is released


def main(arguments: list[str]) -> int:
    """Run the missing measurements, print the results, and write them if requested."""
    asked = parse(arguments)
    found = [
        x for x in saved.read(asked.kept, Result) if not (asked.fresh and _is_chosen(asked, x))
    ]
    if found:
        _note(f"{len(found)} results are from {asked.kept}; --fresh measures them again")
    try:
        for sides in () if asked.report else ({MUSTER}, {PATRONI, TUNED}):
            if batches := [each for each in find_missing(asked, found) if each[0] in sides]:
                _measure(asked, batches, found)
    except KeyboardInterrupt:
        _note("stopped")
    if found:
        print(text := database_table.table(found))
        if asked.write:
            tables.write("postgresql", text)
    if missing := [f"{side} {name}" for side, name, _ in find_missing(asked, found)]:
        _note(f"rounds are missing, which the next run adds: {'; '.join(missing)}")
    if missed := database_table.missed(found):
        _note(f"muster misses its goals: {'; '.join(missed)}")
    return 1 if missing or missed else 0


def parse(arguments: list[str]) -> Namespace:
    """Return the options."""
    parser = options.parser("database", __doc__, "benchsql")
    add = parser.add_argument
    add("--rounds", type=int, default=5, help="of each scenario (default 5)")
    add("--sides", nargs="+", choices=SIDES, default=[*SIDES])
    add("--scenarios", nargs="+", choices=SCENARIOS, default=USUAL, help=f"({' '.join(USUAL)})")
    add("--kept", type=Path, default=KEPT, help=f"the saved results ({KEPT})")
    add = parser.add_mutually_exclusive_group().add_argument
    add("--fresh", action="store_true", help="discard the results of these sides and scenarios")
    add("--report", action="store_true", help="measure nothing")
    asked = parser.parse_args(arguments)
    if asked.rounds < 1:
        parser.error("the number of rounds must be at least 1")
    return asked


def find_missing(asked: Namespace, found: Sequence[Result]) -> Iterator[Batch]:
    """Yield the rounds that are left. A scenario without a failover is not repeated."""
    for side, name in _list_chosen(asked):
        done = [x.seconds.get("outage") for x in found if (x.side, x.scenario) == (side, name)]
        if inf not in done and (phases := spread_phases(asked.rounds)[len(done) :]):
            yield side, name, phases


def _list_chosen(asked: Namespace) -> list[tuple[str, str]]:
    chosen = {(side, measured_as(side, name)) for side in asked.sides for name in asked.scenarios}
    return [(side, name) for side in SIDES for name in SCENARIOS if (side, name) in chosen]


def _is_chosen(asked: Namespace, result: Result) -> bool:
    return (result.side, result.scenario) in _list_chosen(asked)


def _measure(asked: Namespace, batches: Sequence[Batch], found: list[Result]) -> None:
    """Found one cluster, and add its results to `found` and to the file."""
    lab = Lab(asked.name)
    if batches[0][0] == MUSTER:
        forming = mustered_database.formed(lab, asked.deb or newest_package(CHECKOUT))
    else:
        forming = patroni.formed(lab)
    try:
        with forming as cluster, committing(lab, cluster.hosts, cluster.login) as commits:
            series = Series(lab, cluster, commits)
            for side, name, phases in batches:
                if side == TUNED:
                    cluster.timings = patroni.SHORTEST
                for result in series.run(side, name, phases):
                    found.append(result)
                    saved.write(asked.kept, found)
                    _note(str(result))
    except Exception:  # noqa: BLE001 (the other cluster can still be measured)
        traceback.print_exc()


def _note(text: str) -> None:
    print(f"{time.strftime('%T')} {text}", file=sys.stderr, flush=True)


class Series:
    """The measurements on one cluster."""

    def __init__(self, lab: Lab, cluster: Cluster, commits: Commits) -> None:
        self._lab, self._cluster, self._commits = lab, cluster, commits
        self._has_pacemaker = isinstance(cluster, mustered_database.Mustered)
        self._crashed: Node | None = None
        self._acknowledged = self._lost = 0

    def run(self, side: str, name: str, phases: Sequence[float]) -> Iterator[Result]:
        """Yield a result for each phase: the share of Patroni's loop that precedes a crash."""
        scenario, cluster = SCENARIOS[name], self._cluster
        with ExitStack() as stack:
            if scenario.pgbench:
                self._settle()
                stack.enter_context(pgbench.running(self._lab, cluster.hosts, cluster.login))
            for phase in phases:
                primary, standby = self._arrange(scenario)
                if scenario.pgbench:
                    pgbench.wait_for_load(self._lab, primary, cluster.login["dbname"])
                busy = load()
                if scenario.crashes:
                    cluster.prepare_crash(primary, standby, phase)
                    seconds = self._crash(scenario, primary)
                else:
                    seconds = self._switch_over(scenario, primary, standby)
                rounded = {key: round(each, 2) for key, each in seconds.items()}
                yield Result(side, name, rounded, *self._count(cluster.successor(primary)), busy)
                if inf in seconds.values():
                    return

    def _arrange(self, scenario: Scenario) -> tuple[Node, Node]:
        nodes = self._settle()
        if not (scenario.crashes and self._has_pacemaker):
            return nodes
        has_moved = self._cluster.place_application(*nodes, with_primary=scenario.hits_application)
        return self._settle() if has_moved else nodes

    def _settle(self) -> tuple[Node, Node]:
        if self._crashed is not None:
            self._end_stop(self._crashed)
            self._cluster.bring_back(self._crashed)
            self._crashed = None
        primary, standby = self._cluster.settle()
        self._commits.wait_for_commits(timeout=LIMIT)
        return primary, standby

    def _end_stop(self, node: Node) -> None:
        self._lab.pace(*PACES["quick"])
        self._lab.land_stops(node.instance_id)

    def _switch_over(self, scenario: Scenario, first: Node, second: Node) -> dict[str, float]:
        with ExitStack() as stack:
            if scenario.delay:
                self._lab.fault("*", delay=scenario.delay)
                stack.callback(self._lab.clear_faults)
            if scenario.saturated:
                stack.enter_context(pauses.saturated(self._lab, self._lab.nodes()))
                self._commits.wait_for_commits(timeout=LIMIT)  # the load has begun by then
            commanded = time.time()
            self._cluster.switch_over(first, second)
            self._commits.wait_for_commits(timeout=LIMIT)
        stopped, resumed = longest_pause(self._commits.acknowledged(), commanded)
        if self._cluster.successor(first) != second:
            raise MachineError(f"the switchover did not promote {second.hostname}")
        seconds = {"pause": resumed - stopped, "command": resumed - commanded}
        if self._has_pacemaker:
            journal = read_journals(self._lab, self._lab.nodes(), commanded)
            seconds |= switchover_steps.divide(journal, stopped, resumed)
        return seconds

    def _crash(self, scenario: Scenario, primary: Node) -> dict[str, float]:
        self._lab.pace(*PACES["usual"])
        if scenario.holds_stop:
            self._lab.hold_stops(primary.instance_id)
        crashed, self._crashed = time.time(), primary
        self._lab.kill(primary.instance_id)
        try:
            self._commits.wait_for_commits(timeout=_NO_FAILOVER if scenario.holds_stop else LIMIT)
        except AssertionError:
            if not scenario.holds_stop:
                raise
            self._end_stop(primary)
            self._commits.wait_for_commits(timeout=LIMIT)
            return {"outage": inf}
        _, recovered = longest_pause(self._commits.acknowledged(), crashed)
        seconds = {"outage": recovered - crashed}
        if self._has_pacemaker:
            others = [node for node in self._lab.nodes() if node.instance_id != primary.instance_id]
            seconds |= recovery_parts(self._lab, others, primary, crashed, recovered)
        return seconds

    def _count(self, primary: Node) -> tuple[int, int]:
        """Return how many rows were acknowledged and lost since the last call."""
        dbname, acknowledged = self._cluster.login["dbname"], len(self._commits.acknowledged())
        lost = len(lost_rows(self._lab, primary.instance_id, dbname, self._commits))
        added = acknowledged - self._acknowledged, lost - self._lost
        self._acknowledged, self._lost = acknowledged, lost
        return added


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # and end the lab
    sys.exit(main(sys.argv[1:]))
