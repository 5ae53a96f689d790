"""The slices of the long tests: `make lab-long SLICE=NAME` runs one, in under an hour on two cores.

A long test belongs to the slice that is named after its folder, unless a pattern below selects its
file. Split a folder when its slice approaches the hour.
"""

import argparse
import subprocess
import sys
import time
from collections import defaultdict
from fnmatch import fnmatch
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
RESULTS = ROOT / "build" / "slices"

# Slice -> its folder below tests/, and its files without `test_` and `.py`.
SPLITS = {
    "bad-days-addresses": ("lab/bad_days", "address_* unreachable_*"),
    "bad-days-aws": ("lab/bad_days", "aws_*"),
    "bad-days-fences": ("lab/bad_days", "fence* split_pair"),
    "bad-days-hangs": ("lab/bad_days", "hangs supervisor_*"),
    "bad-days-pairs": ("lab/bad_days", "last_of_pair"),
    "bad-days-quorum": ("lab/bad_days", "*_majority"),
    "bad-days-replacements": ("lab/bad_days", "restart_loop unstartable"),
    "bad-days-services": ("lab/bad_days", "health_checks retries service_*"),
    "bad-days-specs": ("lab/bad_days", "changed_spec lost_secret"),
    "configuration-builds": ("lab/configuration", "check_builds *_specs"),
    "deployment-upgrades": ("lab/deployment", "image_roll new_release upgrade"),
    "failover-fencing": ("lab/failover", "fenc*"),
    "founding-faults": ("lab/founding", "given_up killed trouble_*"),
    "founding-user-data": ("lab/founding", "user_data*"),
    "membership-faults": ("lab/membership", "*_daemon *_disks *_killed *_trouble"),
    "operations-guides": ("lab/operations", "drill guides_run"),
    "operations-maintenance": ("lab/operations", "maintenance* reboots scheduled_events"),
    "postgresql-archive": ("lab/postgresql", "pgbackrest total_loss"),
    "postgresql-holds": ("lab/postgresql", "holds pair"),
    "zone-loss-fallback": ("lab/zone_loss", "fallback"),
    "zone-loss-planned-work": ("lab/zone_loss", "planned_work"),
}
# Long tests that need other tools have a make target instead of a slice.
TARGETS = {
    "emulated": ("packaging", "emulated"),
    "lab-cockpit": ("cockpit", "lab"),
    "packages": ("packaging", "linters targets"),
    "sim-largest": ("sim", "nodes_without_a_vote"),
    "softdog": ("lab/zone_loss", "softdog"),
    "test-cockpit": ("cockpit", "actions login packages page"),
    "test-terraform": ("terraform", "*"),
}


def long_files(root: Path = ROOT) -> list[Path]:
    """Return the files with long tests, relative to `root`. Collecting them takes half a minute."""
    return [
        path.relative_to(root)
        for path in sorted((root / "tests").glob("*/**/test_*.py"))
        if "mark.long" in path.read_text(encoding="utf-8")
    ]


def matches(path: Path, folder: str, pattern: str) -> bool:
    return path.parent == Path("tests", folder) and fnmatch(path.name, f"test_{pattern}.py")


def owners(path: Path) -> list[str]:
    """Return the slices and targets that run a file's long tests; there must be exactly one."""
    selected = [
        name
        for name, (folder, patterns) in (SPLITS | TARGETS).items()
        if any(matches(path, folder, pattern) for pattern in patterns.split())
    ]
    return selected or [path.parent.name.replace("_", "-")]


def slices(root: Path = ROOT) -> dict[str, list[Path]]:
    """Return the files of each slice."""
    files = defaultdict(list)
    for path in long_files(root):
        for name in owners(path):
            files[name].append(path)
    return {name: files[name] for name in sorted(files.keys() - TARGETS.keys())}


def listing() -> str:
    """Return the slices, each with its last result on this machine, and the targets."""
    lines = ["Run one with `make lab-long SLICE=NAME`:"]
    for name, files in slices().items():
        result = RESULTS / name
        last = result.read_text(encoding="utf-8") if result.exists() else "not run here"
        count = f"{len(files):2} file{'s' if len(files) > 1 else ' '}"
        lines.append(f"  {name:24} {count}  {last}")
    lines.append("The other long tests have their own targets:")
    return "\n".join([*lines, *(f"  make {name}" for name in TARGETS)])


def run(name: str, files: list[Path], root: Path = ROOT, results: Path = RESULTS) -> int:
    """Run the long tests of these files, print and keep the result, and return pytest's code."""
    describe = ["git", "describe", "--always", "--dirty"]
    commit = subprocess.run(describe, cwd=root, capture_output=True, text=True).stdout.strip()
    began = time.monotonic()
    pytest = [sys.executable, "-m", "pytest", "-m", "long", "--durations", "10"]
    code = subprocess.run([*pytest, *files], cwd=root).returncode
    minutes, seconds = divmod(round(time.monotonic() - began), 60)
    verdict = "FAILED" if code else "passed"
    result = f"{verdict} in {minutes} min {seconds} s, at {commit or 'an unknown commit'}"
    results.mkdir(parents=True, exist_ok=True)
    (results / name).write_text(result, encoding="utf-8")
    print(f"slice {name}: {result}")
    return code


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("slice", nargs="?", help="without one, list them")
    parser.add_argument("--files", action="store_true", help="print its files, and run nothing")
    options = parser.parse_args()
    if options.slice is None:
        print(listing())
        return 0
    files = slices().get(options.slice)
    if files is None:
        print(f"There is no slice {options.slice!r}. {listing()}", file=sys.stderr)
        return 2
    if options.files:
        print(*files, sep="\n")
        return 0
    return run(options.slice, files)


if __name__ == "__main__":
    sys.exit(main())
