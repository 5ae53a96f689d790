"""Saves an unfinished gate's results in a tracked file, so that another clone can continue it."""

import json
import subprocess
import sys
from dataclasses import asdict, dataclass
from hashlib import sha256
from pathlib import Path

from muster_gate import soak
from muster_gate.results import Entry, Part, write_json

FILE = Path("tools/muster_gate/checkpoint.jsonl")
# The gate's own files affect no test. This pathspec selects all others.
TESTED_FILES = (f":!{soak.RECORD}", f":!{FILE}")


@dataclass(frozen=True)
class Checkpoint:
    """The results of one commit, by the name of their part, and its share of the soak."""

    commit: str
    digest: str  # of the tested files, because a shallow or rebased clone may lack the commit
    share: list[str]
    entries: list[tuple[str, Entry]]


def read(checkout: Path = Path()) -> Checkpoint | None:
    """Return the checkpoint, if any. Exit if it is damaged: a lost line could be a failure."""
    if not (checkout / FILE).exists():
        return None
    try:
        head, *rows = map(json.loads, (checkout / FILE).read_text("utf-8").splitlines())
        entries = [(row.pop("part"), Entry(**row)) for row in rows]
        if len(entries) == head["entries"]:
            return Checkpoint(head["commit"], head["digest"], head["share"], entries)
        why = f"it has {len(entries)} of {head['entries']} entries"
    except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
        why = str(error)
    sys.exit(
        f"{FILE} cannot be read: {why}. Restore it from git. After a conflict, take the other"
        " machine's version, and add this one's results: make release-check STATUS=1 SAVE=1"
    )


def commit_under_test(checkout: Path = Path()) -> str:
    """Return the checkpoint's commit if only the gate's own files have changed since, else HEAD."""
    saved = read(checkout)
    if saved and saved.digest == _digest(checkout):
        return saved.commit
    return _git(checkout, "rev-parse", "HEAD")[:12]


def _digest(checkout: Path) -> str:
    files = _git(checkout, "ls-files", "--stage", "--", *TESTED_FILES)
    return sha256(files.encode()).hexdigest()


def _git(checkout: Path, *arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=checkout, capture_output=True, text=True).stdout


def restore(parts: list[Part], folder: Path) -> None:
    """Add the saved results of this commit to the clone's own."""
    saved = read()
    if not saved or saved.commit != folder.name:
        return
    write_json(folder / soak.SHARE, saved.share)
    for part in parts:
        known = set(part.entries())
        for name, entry in saved.entries:
            if name == part.name and entry not in known:
                entry.append_to(part.file("jsonl"))


def save(parts: list[Part], folder: Path, share: list[str]) -> None:
    """Write all results so far, also the failures."""
    rows = [{"part": part.name, **asdict(entry)} for part in parts for entry in part.entries()]
    head = {"commit": folder.name, "digest": _digest(Path()), "share": share, "entries": len(rows)}
    draft = folder / FILE.name
    draft.write_text("".join(json.dumps(row) + "\n" for row in [head, *rows]), "utf-8")
    draft.replace(FILE)
