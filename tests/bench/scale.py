"""`make bench-scale`: foundings of 3 to 16 nodes, the idle cluster, and EC2's rate limits.

Results are saved to a file, so a run resumes where the last one ended.
"""

import json
import sys
import time
from dataclasses import asdict
from math import inf
from pathlib import Path
from typing import Any

from fake_ec2.ports import MachineError
from muster_bench import budget, options, scale
from muster_bench.scale import Founding
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package

KEPT = CHECKOUT / "build" / "scale.json"
CLUSTERS = 100  # of the largest size, in one account
POLLING = 20.0  # seconds of the EC2 polling period per node; a shorter rest may see no call


def main() -> int:
    """Run the missing measurements, and print the results."""
    parser = options.parser("scale", __doc__, "benchscale", is_published=False)
    parser.add_argument("--sizes", default="3,5,8,16", help="(default: 3,5,8,16)")
    parser.add_argument("--rounds", type=int, default=1, help="of each size (default 1)")
    parser.add_argument("--rest", type=float, help="seconds at rest (default: one polling period)")
    parser.add_argument("--address", default="", help="TOML for [[address]]")
    parser.add_argument("--minutes", type=float, default=inf, help="begin no cluster after these")
    parser.add_argument("--kept", type=Path, default=KEPT, help=f"what was measured ({KEPT})")
    asked = parser.parse_args()
    ends, lab = time.monotonic() + 60 * asked.minutes, Lab(asked.name)
    found = [Founding(**each) for each in _read(asked.kept)]
    try:
        built = lab.prepare(package=asked.deb or newest_package(CHECKOUT))
        for size in map(int, asked.sizes.split(",")):
            while [one.size for one in found].count(size) < asked.rounds:
                if time.monotonic() > ends:
                    break
                rest = asked.rest or POLLING * size
                found.append(scale.measure(lab, built, size, asked.address, rest))
                asked.kept.parent.mkdir(exist_ok=True)
                kept = json.dumps([asdict(each) for each in found])
                asked.kept.write_text(kept, encoding="utf-8")
                print(scale.table(found[-1:]), file=sys.stderr, flush=True)
    except MachineError as wrong:
        print(f"scale: {wrong}", file=sys.stderr)
        return 1
    if not found:
        return 0
    largest = max(found, key=lambda each: each.size)
    limited = budget.simulate(largest.calls, largest.size, CLUSTERS)
    refused = budget.table(limited, largest.size, CLUSTERS)
    text = "\n\n".join((scale.table(found), scale.work_table(found), refused))
    print(text)
    return 0


def _read(kept: Path) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = json.loads(kept.read_text()) if kept.exists() else []
    return found


if __name__ == "__main__":
    sys.exit(main())
