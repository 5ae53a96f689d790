"""`make bench-form`: founding time of muster and of a bare pcs script, in turn in one lab."""

import json
import sys
from dataclasses import asdict
from pathlib import Path

from fake_ec2.ports import MachineError
from muster_bench import bare, mustered, options, tables
from muster_bench.rounds import SIZE, Round
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package


def main() -> int:
    """Run the rounds, print the results, and write them if requested."""
    parser = options.parser("form", __doc__, "benchform")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--address", default="", help="TOML for muster's [[address]]")
    parser.add_argument("--json", type=Path, help="where to put all figures")
    asked = parser.parse_args()
    lab = Lab(asked.name)
    try:
        package = asked.deb or newest_package(CHECKOUT)
        ours, theirs = _rounds(lab, asked.rounds, package, asked.address)
    except MachineError as wrong:
        print(f"form: {wrong}", file=sys.stderr)
        return 1
    text = tables.founding(ours, theirs, SIZE)
    print(text)
    if asked.json:
        figures = {"muster": [asdict(each) for each in ours], "bare": [asdict(o) for o in theirs]}
        asked.json.write_text(json.dumps(figures, indent=1) + "\n", encoding="utf-8")
    if asked.write:
        tables.write("founding", text)
    return 0


def _rounds(lab: Lab, count: int, package: Path, address: str) -> tuple[list[Round], list[Round]]:
    clean, ready = lab.prepare(package=None), lab.prepare(package=package)
    ours: list[Round] = []
    theirs: list[Round] = []
    for number in range(1, count + 1):
        for name, rounds in (("bare", theirs), ("muster", ours)):
            rounds.append(
                bare.run(lab, clean) if rounds is theirs else mustered.run(lab, ready, address)
            )
            last = rounds[-1]
            print(
                f"round {number}, {name}: {last.seconds:.1f} s, {last.cpu:.1f} processor seconds,"
                f" load {last.load:.1f}",
                file=sys.stderr,
                flush=True,
            )
    return ours, theirs


if __name__ == "__main__":
    sys.exit(main())
