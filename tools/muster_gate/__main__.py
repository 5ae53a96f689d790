"""Runs the tests of a release on the current commit, and continues where it was interrupted."""

import argparse
import fcntl
import json
import os
import shlex
import signal
import subprocess
import sys
from contextlib import suppress
from functools import partial
from pathlib import Path

from muster_gate import checkpoint, lanes, soak
from muster_gate.results import FAILED, Part, summary
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package

# The longest parts start first, so that the lanes end together. The others follow by their size.
LONGEST = (
    *("terraform", "test", "kind-postgresql", "kind-trio", "kind-trio13", "kind-fallback"),
    *("kind-data", "deployment", "kind-pair", "founding", "kind-unarchived", "kind-features"),
    "terraform-no-nodes",
)
# These would change what the tests do, and the results are kept by commit alone.
IGNORED = (
    "MAKEFLAGS",
    "MUSTER_LAB_KEEP",
    "MUSTER_POSTGRESQL",
    "MUSTER_SUITE",
    "PYTEST_ADDOPTS",
    "SUITE",
)


def clean_commit() -> str:
    """Return the commit under test; exit if the files differ from it."""
    if changes := _git("status", "--porcelain", "--", *checkpoint.TESTED_FILES):
        sys.exit(f"Results belong to a commit. Commit or stash these changes first:\n{changes}")
    return checkpoint.commit_under_test()


def _git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], text=True).rstrip()


def plan(folder: Path) -> list[Part]:
    """Return all parts in the order of their start. The tests are collected once per commit."""
    file = folder / "plan.json"
    if not file.exists():
        collect = [*lanes.PYTEST, "--collect-only", "-qq", "-m", "long"]
        done = subprocess.run(
            [*collect, f"--gate-plan={file}"], capture_output=True, text=True, check=False
        )
        if done.returncode:
            file.unlink(missing_ok=True)
            sys.exit(f"{done.stdout}{done.stderr}\nThe tests cannot be collected; see above.")
    parts = [Part(folder, **each) for each in json.loads(file.read_text("utf-8"))]
    notes = shlex.join(["-p", "muster_gate.plugin", f"--gate-notes={folder / 'test.jsonl'}"])
    # Another lane has the second lab.
    command = ["env", "MUSTER_CI_LABS=1", f"MUSTER_GATE_OPTIONS={notes}", ".ci/run"]
    parts.append(Part(folder, "test", boots_nodes=True, tests={"test": ""}, command=command))
    ranks = {name: rank for rank, name in enumerate(LONGEST)}
    ranks |= {soak.PREFIX + name: rank for name, rank in ranks.items()}
    return sorted(parts, key=lambda part: (ranks.get(part.name, len(ranks)), -len(part.tests)))


def prepare(parts: list[Part]) -> None:
    """Install and build what the parts need, so that it counts against no test's timeout."""
    if subprocess.run(["make", "--no-print-directory", "long-deps"], check=False).returncode:
        sys.exit("No test has run, because something that they need is missing; see above.")
    for suite, *packages in (part.image for part in parts if part.image):
        lab = Lab(suite=suite)
        lab.prepare(package=newest_package(CHECKOUT, lab.suite), extra=packages)


def require_same_commit(folder: Path) -> None:
    """Exit unless the files are still those to which the folder's results belong."""
    if clean_commit() != folder.name:
        sys.exit(f"Another commit was checked out meanwhile. Delete {folder}, and start again.")


def run(parts: list[Part], folder: Path) -> None:
    """Run the parts until they end or a signal arrives."""
    check = partial(require_same_commit, folder)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup
            signal.signal(number, signal.default_int_handler)
    with Path("build/gate.lock").open("wb") as lock, suppress(KeyboardInterrupt):
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(
                "Another run uses this checkout. For its progress: make release-check STATUS=1"
            )
        prepare(parts)
        check()
        print(f"Logs and results: {folder}", flush=True)
        lanes.run(parts, lock.fileno(), check)


def main() -> int:
    """Return 0 if every selected part has passed."""
    parser = argparse.ArgumentParser(prog="muster_gate", description=__doc__)
    parser.add_argument("parts", nargs="*", help="default: all that this gate needs")
    parser.add_argument("--status", action="store_true", help="print the results; run nothing")
    parser.add_argument("--save", action="store_true", help=f"also write them to {checkpoint.FILE}")
    options = parser.parse_args()
    for name in IGNORED:
        os.environ.pop(name, None)
    folder = Path("build/release-check", clean_commit()).resolve()
    folder.mkdir(parents=True, exist_ok=True)
    parts = {part.name: part for part in plan(folder)}
    if unknown := [name for name in options.parts if name not in parts]:
        sys.exit(f"There is no part {unknown[0]}. The parts are: {' '.join(parts)}")
    checkpoint.restore(list(parts.values()), folder)
    soaked = [part for part in parts.values() if part.name.startswith(soak.PREFIX)]
    share = soak.share(soaked, folder)
    later = {part.name for part in soaked}.difference(share)
    names = options.parts or [name for name in parts if name not in later]
    selected = [parts[name] for name in dict.fromkeys(names)]
    if not options.status:
        if any(part.remaining() for part in selected):
            run(selected, folder)
            require_same_commit(folder)  # an interruption skips the last check
        soak.record(soaked)
    if options.save:
        checkpoint.save(list(parts.values()), folder, share)
    # A part outside the share is optional, but its failure is as final as any other.
    lacking = " ".join(
        name
        for name, part in parts.items()
        if (FAILED in part.outcomes().values() if name in later else not part.has_passed())
    )
    waiting = [part for part in soaked if part.name in later and not part.entries()]
    text = summary([part for part in parts.values() if part not in waiting]) + soak.summary(waiting)
    if _git("status", "--porcelain", "--", str(soak.RECORD)):
        text += f"\n\nCommit {soak.RECORD} once this gate is over: it has new passes."
    if options.save:
        text += f"\n\nCommit {checkpoint.FILE}; any clone then continues from these results."
    verdict = f"NOT passed; failed or unfinished: {lacking}" if lacking else "passed"
    text += f"\n\nrelease-check of {folder.name}: {verdict}\n"
    (folder / "summary.txt").write_text(text, "utf-8")
    print(text, end="")
    has_passed = all(part.has_passed() for part in selected) if options.parts else not lacking
    return 0 if options.status or has_passed else 1


if __name__ == "__main__":
    sys.exit(main())
