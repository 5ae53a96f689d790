"""Which parts of the soak a gate runs, and the record of their last passes."""

import json
import math
import sys
from collections.abc import Mapping
from datetime import UTC, datetime
from pathlib import Path

from muster_gate.results import Part, write_json

PREFIX = "soak-"
SHARES = 3
SHARE = "share.json"
# Tracked, so that a fresh clone has it. It affects no test, so it may differ from the commit.
RECORD = Path("tools/muster_gate/soak-passes.json")


def longest_waiting(sizes: Mapping[str, int], passed: Mapping[str, str]) -> list[str]:
    """Return a third of the parts, given their numbers of tests and the times of their passes."""
    by_size = sorted(sizes, key=lambda name: (-sizes[name], name))
    # Among those that have never passed, each gate gets some of the large ones.
    dealt = [name for first in range(SHARES) for name in by_size[first::SHARES]]
    return sorted(dealt, key=lambda name: passed.get(name, ""))[: math.ceil(len(dealt) / SHARES)]


def share(parts: list[Part], folder: Path) -> list[str]:
    """Return the parts for a commit. They are chosen once, because each pass changes the order."""
    file = folder / SHARE
    if not file.exists():
        sizes = {part.name: len(part.tests) for part in parts}
        write_json(file, longest_waiting(sizes, {name: at for name, (at, _) in read().items()}))
    return list(json.loads(file.read_text("utf-8")))


def read() -> dict[str, tuple[str, str]]:
    """Return the time and the commit of each part's last pass."""
    try:
        passes = json.loads(RECORD.read_text("utf-8"))
        return {name: (each["time"], each["commit"]) for name, each in passes.items()}
    except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
        sys.exit(f"{RECORD} cannot be read: {error}. Run: git checkout HEAD {RECORD}")


def record(parts: list[Part]) -> None:
    """Add the passes of the soak's parts, and forget the parts that no longer exist."""
    known = read()
    passes = {part.name: known[part.name] for part in parts if part.name in known}
    for part in filter(Part.has_passed, parts):
        if part.name in known and known[part.name][1] == part.folder.name:
            continue  # a restored file has the time of its restore
        ended = datetime.fromtimestamp(part.file("jsonl").stat().st_mtime, UTC)
        own = ended.isoformat(timespec="seconds"), part.folder.name
        passes[part.name] = max(own, passes.get(part.name, own))
    if passes != known:
        rows = sorted(passes.items())
        write_json(RECORD, {name: {"time": at, "commit": commit} for name, (at, commit) in rows})


def summary(waiting: list[Part]) -> str:
    """Return a list of the parts that are left to later gates."""
    passes = {name: f"last passed {at[:10]} on {commit}" for name, (at, commit) in read().items()}
    lines = [f"\n  {part.name:28}{passes.get(part.name, 'no recorded pass')}" for part in waiting]
    return "\n\nLeft to later gates:" + "".join(lines) if lines else ""
