"""Runs the tests of a release on the current commit, and continues where it was interrupted."""

import argparse
import fcntl
import json
import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

from muster_gate import lanes
from muster_gate.results import Part, summary
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package

MARKERS = {"release-check": "long and not soak", "soak": "long and soak"}
# The longest parts start first, so that the lanes end together. The others follow by their size.
LONGEST = (
    *("terraform", "test", "kind-postgresql", "kind-trio", "kind-trio13", "kind-fallback"),
    *("kind-data", "deployment", "kind-pair", "founding", "kind-unarchived", "kind-features"),
    "terraform-no-nodes",
)
# These would change what the tests do, and the results are kept by commit alone.
IGNORED = ("MAKEFLAGS", "MUSTER_LAB_KEEP", "MUSTER_SUITE", "PYTEST_ADDOPTS", "SUITE")


def clean_commit() -> str:
    """Return the commit that is checked out; exit if the files differ from it."""
    if changes := _git("status", "--porcelain"):
        sys.exit(f"Results belong to a commit. Commit or stash these changes first:\n{changes}")
    return _git("rev-parse", "HEAD")[:12]


def _git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], text=True).rstrip()


def plan(goal: str, folder: Path) -> list[Part]:
    """Return all parts in the order of their start. The tests are collected once per commit."""
    file = folder / "plan.json"
    if not file.exists():
        collect = [*lanes.PYTEST, "--collect-only", "-qq", "-m", MARKERS[goal]]
        done = subprocess.run(
            [*collect, f"--gate-plan={file}"], capture_output=True, text=True, check=False
        )
        if done.returncode:
            file.unlink(missing_ok=True)
            sys.exit(f"{done.stdout}{done.stderr}\nThe tests cannot be collected; see above.")
    parts = [Part(folder, **each) for each in json.loads(file.read_text("utf-8"))]
    if goal == "release-check":
        command = ["make", "test", "test-more", "ONE_LAB=1"]
        parts.append(Part(folder, "test", boots_nodes=True, tests={"test": ""}, command=command))
    ranks = {name: rank for rank, name in enumerate(LONGEST)}
    return sorted(parts, key=lambda part: (ranks.get(part.name, len(ranks)), -len(part.tests)))


def prepare(goal: str, parts: list[Part]) -> None:
    """Install and build what the parts need, so that it counts against no test's timeout."""
    if subprocess.run(["make", "--no-print-directory", f"{goal}-needs"], check=False).returncode:
        sys.exit("No test has run, because something that they need is missing; see above.")
    for suite, *packages in (part.image for part in parts if part.image):
        lab = Lab(suite=suite)
        lab.prepare(package=newest_package(CHECKOUT, lab.suite), extra=packages)


def run(goal: str, parts: list[Part], folder: Path) -> None:
    """Run the parts until they end or a signal arrives."""

    def check() -> None:
        if clean_commit() != folder.name:
            sys.exit(f"Another commit was checked out meanwhile. Delete {folder}, and start again.")

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup
            signal.signal(number, signal.default_int_handler)
    with Path("build/gate.lock").open("wb") as lock, suppress(KeyboardInterrupt):
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"Another run uses this checkout. For its progress: make {goal} STATUS=1")
        prepare(goal, parts)
        check()
        print(f"Logs and results: {folder}", flush=True)
        lanes.run(parts, lock.fileno(), check)


def main() -> int:
    """Return 0 if every selected part has passed."""
    parser = argparse.ArgumentParser(prog="muster_gate", description=__doc__)
    parser.add_argument("goal", choices=MARKERS)
    parser.add_argument("parts", nargs="*", help="default: all")
    parser.add_argument("--status", action="store_true", help="print the results; run nothing")
    options = parser.parse_args()
    for name in IGNORED:
        os.environ.pop(name, None)
    folder = Path("build", options.goal, clean_commit()).resolve()
    folder.mkdir(parents=True, exist_ok=True)
    parts = {part.name: part for part in plan(options.goal, folder)}
    if unknown := [name for name in options.parts if name not in parts]:
        sys.exit(f"There is no part {unknown[0]}. The parts are: {' '.join(parts)}")
    selected = [parts[name] for name in dict.fromkeys(options.parts or parts)]
    if not options.status and any(part.remaining() for part in selected):
        run(options.goal, selected, folder)
    lacking = " ".join(name for name, part in parts.items() if not part.has_passed())
    verdict = f"NOT passed; failed or unfinished: {lacking}" if lacking else "passed"
    text = f"{summary(list(parts.values()))}\n\n{options.goal} of {folder.name}: {verdict}\n"
    (folder / "summary.txt").write_text(text, "utf-8")
    print(text, end="")
    return 0 if options.status or all(part.has_passed() for part in selected) else 1


if __name__ == "__main__":
    sys.exit(main())
