"""Reads lists of guards."""

import tomllib
from dataclasses import dataclass
from pathlib import Path


class StaleEntryError(Exception):
    """An entry does not fit its source file."""


@dataclass(frozen=True)
class Guard:
    """A piece of source that protects data, and the tests that notice its removal."""

    subject: str
    file: str
    protects: str
    text: str
    replacement: str
    tests: str  # arguments of pytest

    @property
    def name(self) -> str:
        return f"{self.subject}/{Path(self.file).stem}: {self.protects}"

    def remove_from(self, source: str) -> str:
        """Return the source without this guard."""
        if (count := source.count(self.text)) != 1:
            raise StaleEntryError(f"{self.file} contains {self.text!r} {count} times, not once")
        return source.replace(self.text, self.replacement)


def load(*paths: Path) -> list[Guard]:
    """Return the guards in these files."""
    return [
        Guard(path.stem, source["file"], **{"tests": source.get("tests", ""), **entry})
        for path in paths
        for source in tomllib.loads(path.read_text())["source"]
        for entry in source["guard"]
    ]
