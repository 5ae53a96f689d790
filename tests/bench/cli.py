"""`make bench-cli`: command latency on a cluster node, compared with pcs and crm_mon.

The commands are interleaved on one node of a formed cluster, so that all run under the same load.
`muster status`, including its cold start, must take a small part of the time of `pcs status`.
"""

import json
import sys

from fake_ec2.ports import MachineError
from muster_bench import answers, options, side_by_side, tables
from muster_bench.rounds import SIZE, load
from muster_bench.side_by_side import CURRENT
from muster_lab.client import Lab

PEER, MOST = "pcs status", 0.1
"""The limit for the ratio of the medians."""

HELD = ("muster status", "muster status --json")

ROUND = 60.0
"""Seconds that one round of all commands may take; `pcs status` alone takes several when busy."""

# Runs one round in the node; prints each command's milliseconds.
PROGRAM = """
import json, subprocess, sys, time
taken = {}
for name, command in json.load(sys.stdin).items():
    begun = time.perf_counter()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    taken[name] = (time.perf_counter() - begun) * 1000
json.dump(taken, sys.stdout)
"""


def main() -> int:
    """Form a cluster, measure, print the results, and check them against the limit."""
    parser = options.parser("cli", __doc__, "benchcli")
    parser.add_argument("--rounds", type=int, default=15, help="(default 15)")
    side_by_side.add_option(parser)
    asked = parser.parse_args()
    try:
        with side_by_side.labs(asked) as labs:
            for lab in labs.values():
                side_by_side.launch_founders(lab, SIZE)
            for lab in labs.values():
                side_by_side.wait_until_healthy(lab)
            taken = _measure(labs, asked.rounds)
    except MachineError as error:
        print(f"cli: {error}", file=sys.stderr)
        return 1
    text = answers.table(taken[CURRENT], load())
    print(text)
    medians = {
        label: {f"`{name}`, ms": tables.middle(times) for name, times in commands.items()}
        for label, commands in taken.items()
    }
    if asked.older:
        print(f"\n{side_by_side.comparison(medians)}")
    if asked.write:
        tables.write("cli", text)
    over = [
        name for name in HELD if tables.ratio(taken[CURRENT][name], taken[CURRENT][PEER]) > MOST
    ]
    for name in over:
        print(f"cli: {name} took more than {MOST} of the time of {PEER}", file=sys.stderr)
    return 1 if over else 0


def _measure(labs: dict[str, Lab], rounds: int) -> dict[str, dict[str, list[float]]]:
    """Return the milliseconds of each round, by lab and command. The labs take turns."""
    taken = {label: {name: [] for name in answers.COMMANDS} for label in labs}
    commands = json.dumps(answers.COMMANDS)
    for number in range(rounds + 1):
        for label, lab in labs.items():
            done = lab.run("1", "python3", "-c", PROGRAM, stdin=commands, timeout=ROUND)
            if number:  # the first round warms the page cache
                for name, milliseconds in json.loads(done.stdout).items():
                    taken[label][name].append(milliseconds)
    return taken


if __name__ == "__main__":
    sys.exit(main())
