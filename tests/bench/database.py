"""`make bench-postgresql`: switchovers and crashes of the primary, with muster and with Patroni.

Each side's cluster is founded once, in the same lab and with the same client. Results are printed
as they arrive, and the table also after an interruption. A missed goal gives the exit code 1.
"""

import random
import signal
import sys
import time
from argparse import Namespace
from collections.abc import Iterator
from contextlib import ExitStack

from fake_ec2.ports import MachineError
from muster_bench import (
    database_table,
    mustered_database,
    options,
    patroni,
    pauses,
    pgbench,
    switchover_steps,
    tables,
)
from muster_bench.commits import Commits, committing, longest_pause
from muster_bench.database_table import (
    CONDITIONS,
    DELAY,
    DELAYED,
    EVENTS,
    IDLE,
    LOADED,
    OF_EC2,
    OPTIONAL,
    SATURATED,
    SIDES,
    SLOW,
    USUAL,
    Result,
)
from muster_bench.failures import read_journals, recovery_parts
from muster_bench.rounds import LIMIT, load
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package
from muster_lab.views import Node
from observe import PACES
from postgresql import lost_rows

Cluster = mustered_database.Mustered | patroni.Patroni


def main() -> int:
    """Measure, print the results, and write them if requested."""
    asked = _arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # and end the lab
    lab, found, is_complete = Lab(asked.name), [], False
    try:
        for side in [asked.side] if asked.side else SIDES:
            if side == "muster":
                forming = mustered_database.formed(lab, asked.deb or newest_package(CHECKOUT))
            else:
                forming = patroni.formed(lab)
            with forming as cluster, committing(lab, cluster.hosts, cluster.login) as commits:
                for result in Series(lab, side, cluster, commits).run(asked):
                    found.append(result)
                    print(result, file=sys.stderr, flush=True)
        is_complete = True
    except (MachineError, AssertionError, KeyboardInterrupt) as wrong:
        print(f"database: {str(wrong) or 'stopped'}", file=sys.stderr)
    if found:
        print(text := database_table.table(found))
        if asked.write and is_complete:
            tables.write("postgresql", text)
    if missed := database_table.missed(found):
        print(f"database: muster misses its goal for: {'; '.join(missed)}", file=sys.stderr)
    return 0 if is_complete and not missed else 1


def _arguments() -> Namespace:
    parser = options.parser("database", __doc__, "benchsql")
    parser.add_argument("--rounds", type=int, default=3, help="of each scenario (default 3)")
    parser.add_argument("--slow-rounds", type=int, default=1, help=f"of {SLOW} (default 1)")
    parser.add_argument("--side", choices=SIDES, help="only this one")
    parser.add_argument("--events", nargs="+", choices=EVENTS, default=EVENTS)
    parser.add_argument(
        "--conditions",
        nargs="+",
        choices=CONDITIONS,
        default=USUAL,
        help=f"default: {' '.join(USUAL)}",
    )
    parser.add_argument(
        "--optional-rounds", type=int, default=3, help=f"of {' and '.join(OPTIONAL)} (default 3)"
    )
    asked = parser.parse_args()
    if min(asked.rounds, asked.slow_rounds, asked.optional_rounds) < 1:
        parser.error("the number of rounds must be at least 1")
    return asked


class Series:
    """One side's measurements."""

    def __init__(self, lab: Lab, side: str, cluster: Cluster, commits: Commits) -> None:
        self._lab, self._side, self._cluster, self._commits = lab, side, cluster, commits
        self._crashed: Node | None = None

    def run(self, asked: Namespace) -> Iterator[Result]:
        """Yield the results of the scenarios that were asked for."""
        for condition in (each for each in CONDITIONS if each in asked.conditions):
            if condition in OF_EC2 and self._side != "muster":
                continue
            rounds = asked.slow_rounds if condition == SLOW else asked.rounds
            if condition in OPTIONAL:
                rounds = asked.optional_rounds
            with ExitStack() as stack:
                if condition == LOADED:
                    self._settle(IDLE)
                    cluster = self._cluster
                    stack.enter_context(pgbench.running(self._lab, cluster.hosts, cluster.login))
                for number in range(rounds):
                    if "switchover" in asked.events and condition != SLOW:
                        yield self._switch_over(condition)
                    if "crash" in asked.events and condition not in OPTIONAL:
                        yield self._crash(condition, (number + random.random()) / rounds)

    def _settle(self, condition: str) -> tuple[Node, Node]:
        if self._crashed is not None:
            self._lab.pace(*PACES["quick"])
            self._cluster.bring_back(self._crashed)
            self._crashed = None
        primary, standby = self._cluster.settle()
        if condition == LOADED:
            pgbench.wait_for_load(self._lab, primary, self._cluster.login["dbname"])
        self._commits.wait_for_commits(timeout=LIMIT)
        return primary, standby

    def _switch_over(self, condition: str) -> Result:
        first, second = self._settle(condition)
        with ExitStack() as stack:
            if condition == DELAYED:
                self._lab.fault("*", delay=DELAY)
                stack.callback(self._lab.clear_faults)
            if condition == SATURATED:
                stack.enter_context(pauses.saturated(self._lab, self._lab.nodes()))
                self._commits.wait_for_commits(timeout=LIMIT)  # the load has begun by then
            busy, commanded = load(), time.time()
            self._cluster.switch_over(first, second)
            self._commits.wait_for_commits(timeout=LIMIT)
        stopped, resumed = longest_pause(self._commits.acknowledged(), commanded)
        if self._cluster.successor(first) != second:
            raise MachineError(f"{self._side} did not switch over to {second.hostname}")
        seconds = {"pause": resumed - stopped, "switchover": resumed - commanded}
        if self._side == "muster":
            journal = read_journals(self._lab, self._lab.nodes(), commanded)
            seconds |= switchover_steps.divide(journal, stopped, resumed)
        return self._result(condition, seconds, second, busy)

    def _crash(self, condition: str, phase: float) -> Result:
        """Crash the primary; `phase`, from 0 to 1, lets few rounds cover Patroni's whole loop."""
        primary, standby = self._settle(condition)
        self._cluster.prepare_crash(standby, phase)
        self._lab.pace(*PACES["own" if condition == SLOW else "quick"])
        busy, crashed, self._crashed = load(), time.time(), primary
        self._lab.kill(primary.instance_id)
        self._commits.wait_for_commits(timeout=LIMIT)
        _, recovered = longest_pause(self._commits.acknowledged(), crashed)
        survivors = [node for node in self._lab.nodes() if node.instance_id != primary.instance_id]
        parts = recovery_parts(self._lab, survivors, primary, crashed, recovered)
        seconds = {"crash": recovered - crashed, **parts}
        return self._result(condition, seconds, self._cluster.successor(primary), busy)

    def _result(
        self, condition: str, seconds: dict[str, float], primary: Node, busy: float
    ) -> Result:
        dbname, commits = self._cluster.login["dbname"], self._commits
        lost = lost_rows(self._lab, primary.instance_id, dbname, commits)
        rounded = {name: round(each, 2) for name, each in seconds.items()}
        return Result(self._side, condition, rounded, len(commits.acknowledged()), len(lost), busy)


if __name__ == "__main__":
    sys.exit(main())
