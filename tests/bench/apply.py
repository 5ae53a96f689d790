"""`make bench-apply`: `muster apply` of one changed option on the quick start's PostgreSQL cluster.

The current package and an older one each have a cluster. They take turns, so one is at rest while
the other is measured.
"""

import json
import subprocess
import sys
import time
from dataclasses import dataclass
from itertools import pairwise

import postgresql
from fake_ec2.ports import MachineError
from muster_bench import options, rest, side_by_side, tables
from muster_bench.rounds import LIMIT, load
from muster_bench.side_by_side import CURRENT, OLDER
from muster_lab.client import Lab
from observe import said
from postgresql import Database

MOST = 1.1  # of the older package's time
FILE = "/root/muster.toml"
COMMAND, HEALTHY = "`muster apply FILE`", "until `--wait` ends"
CPU, SILENCE = "CPU seconds of all nodes", "longest time without a line"
_QUIET = 3.0  # seconds for the surveys that follow a change


@dataclass(frozen=True)
class Run:
    """One command: its lines with the seconds since its start, and the nodes' CPU seconds."""

    lines: list[tuple[float, str]]
    cpu: float

    def figures(self) -> dict[str, float]:
        """Return the table's values. Without `--wait`, the command ends with `applied plan`."""
        times = [0.0, *(at for at, _ in self.lines)]
        return {
            COMMAND: next(at for at, line in self.lines if line.startswith("applied plan")),
            HEALTHY: times[-1],
            CPU: self.cpu,
            SILENCE: max(after - before for before, after in pairwise(times)),
        }


def main() -> int:
    """Measure, print the results, and check the ratio."""
    parser = options.parser("apply", __doc__, "benchapply", is_published=False)
    parser.add_argument("--rounds", type=int, default=3, help="(default 3)")
    side_by_side.add_option(parser)
    asked = parser.parse_args()
    try:
        with side_by_side.labs(asked, postgresql.PACKAGES) as labs:
            runs = _measure({label: _launch(lab) for label, lab in labs.items()}, asked.rounds)
    except MachineError as error:
        print(f"apply: {error}", file=sys.stderr)
        return 1
    print(table(runs, load()))
    if OLDER in runs and (ratio := _compare(runs, COMMAND)) > MOST:
        print(f"apply: it takes {ratio:.2f} of the time, the limit is {MOST}", file=sys.stderr)
        return 1
    return 0


def _launch(lab: Lab) -> Database:
    database = Database(lab, None, postgresql.spec())
    database.launch(database.size)
    return database


def _measure(databases: dict[str, Database], rounds: int) -> dict[str, list[Run]]:
    for database in databases.values():
        database.lab.wait_boot()
        database.healthy(LIMIT)
    for database in databases.values():
        _apply(database, "")  # as the first `tofu apply` does
    runs: dict[str, list[Run]] = {label: [] for label in databases}
    for number in range(rounds):
        for label, database in databases.items():
            time.sleep(_QUIET)
            value = f"{8 + number}MB"
            runs[label].append(run := _apply(database, f'settings = "work_mem={value}"'))
            for at, line in run.lines:
                print(f"{label:>7} {at:5.1f} {line}", file=sys.stderr)
            _await_setting(database, value)
    return runs


def _await_setting(database: Database, value: str) -> None:
    def has_effect() -> bool:
        return all(database.psql(node, "show work_mem") == value for node in database.nodes)

    database.until(has_effect, "every server has the setting", LIMIT)


def _apply(database: Database, option: str) -> Run:
    """Apply the spec with this option on the DC. Raises MachineError."""
    lab, nodes = database.lab, [node.instance_id for node in database.nodes]
    name = json.loads(said(lab, nodes[0], "muster", "status", "--json"))["cluster"]["dc"]
    dc = next(node.instance_id for node in database.nodes if node.hostname == name)
    lab.run(dc, "tee", FILE, stdin=postgresql.spec(options=option))
    command = lab.node_command(dc, ("muster", "apply", "--wait", FILE))
    before, began = sum(rest.node_cpu(lab.layout, node) for node in nodes), time.monotonic()
    with subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as applying:
        lines = [(time.monotonic() - began, line.rstrip()) for line in applying.stdout]
    if applying.returncode:
        raise MachineError("\n".join(("`muster apply` has failed:", *(line for _, line in lines))))
    return Run(lines, sum(rest.node_cpu(lab.layout, node) for node in nodes) - before)


def _collect(runs: list[Run], name: str) -> list[float]:
    return [run.figures()[name] for run in runs]


def _compare(runs: dict[str, list[Run]], name: str) -> float:
    return tables.ratio(_collect(runs[CURRENT], name), _collect(runs[OLDER], name))


def table(runs: dict[str, list[Run]], load_average: float) -> str:
    """Return each package's figures, and their ratios, as Markdown."""
    heads = [f"{label} package" for label in runs] + (["ratio"] if OLDER in runs else [])
    lines = [
        f"{len(runs[CURRENT])} changes of `work_mem` on each cluster, in turn; load average"
        f" {load_average:.1f}.",
        "",
        f"| seconds | {' | '.join(heads)} |",
        f"|---|{'---|' * len(heads)}",
    ]
    for name in (COMMAND, HEALTHY, CPU, SILENCE):
        cells = [tables.spread(_collect(each, name)) for each in runs.values()]
        if OLDER in runs:
            cells.append(f"**{_compare(runs, name):.2f}**")
        lines.append(f"| {name} | {' | '.join(cells)} |")
    return "\n".join(lines)


if __name__ == "__main__":
    sys.exit(main())
