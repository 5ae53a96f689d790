"""Remove guards of data one at a time in build/guards, and run the tests that must notice."""

import argparse
import fcntl
import random
import sys
from pathlib import Path

from muster_guards import entries, scratch
from muster_guards.runner import Runner, Verdict


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/muster_guards/run", description=__doc__)
    parser.add_argument("files", nargs="+", type=Path, help="lists of guards, in TOML")
    parser.add_argument("--only", default="", metavar="TEXT", help="a part of their names")
    parser.add_argument("--draw", type=int, metavar="N", help="take N of them at random")
    parser.add_argument("--seed", type=int, default=0, help="of the draw (default: 0)")
    parser.add_argument("--list", action="store_true", help="only print their names")
    options = parser.parse_args()
    guards = [guard for guard in entries.load(*options.files) if options.only in guard.name]
    if options.draw is not None:
        guards = random.Random(options.seed).sample(guards, min(options.draw, len(guards)))
    if not guards:
        parser.error("no guard matches; --list prints their names")
    if options.list:
        print("\n".join(guard.name for guard in guards))
        return 0
    copy = Path.cwd() / "build/guards"
    copy.mkdir(parents=True, exist_ok=True)
    with (copy / ".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        scratch.update(Path.cwd(), copy)
        runner, noticed = Runner(copy), 0
        for guard in guards:
            verdict = runner.check(guard)
            noticed += verdict is Verdict.NOTICED
            print(f"{verdict:12} {guard.name}", flush=True)
            if verdict in {Verdict.ERROR, Verdict.FAILS_ANYWAY}:
                print(runner.log.read_text()[-1500:], file=sys.stderr)
    print(f"{noticed} of {len(guards)} removals noticed")
    return int(noticed < len(guards))


if __name__ == "__main__":
    sys.exit(main())
