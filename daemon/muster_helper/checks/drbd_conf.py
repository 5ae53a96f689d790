"""Reads the statements of one resource from drbd.conf(5) and the files that it includes."""

import re
from collections.abc import Iterator
from pathlib import PurePosixPath

from muster_helper.system.node import Host

_TOKEN = re.compile(r'"((?:[^"\\]|\\.)*)"|#.*|([{};])|([^\s{};"#]+)')
_DEEPEST = 8  # levels of `include`

Statement = tuple[str, ...]


def statements(host: Host, path: str, resource: str) -> list[Statement] | None:
    """Return the statements of `common`, then the resource's; None if it is not defined.

    Raises:
        OSError: a file cannot be read.
    """
    found = list(_read(host, PurePosixPath(path), (), _DEEPEST))
    own = [words for section, words in found if section == ("resource", resource)]
    return [*(words for section, words in found if section == ("common",)), *own] if own else None


def _read(
    host: Host, path: PurePosixPath, outer: tuple[Statement, ...], depth: int
) -> Iterator[tuple[Statement, Statement]]:
    """Yield each statement with the heading of its top-level section."""
    sections, words = list(outer), list[str]()
    for token in _TOKEN.finditer(host.read(host.paths.below(str(path))) or ""):
        quoted, mark, word = token.groups()
        if mark is None:
            words += [each for each in (quoted, word) if each is not None]
            continue
        if mark == "{":
            sections.append(tuple(words))
        elif mark == "}":
            del sections[-1:]
        elif len(words) > 1 and words[0] == "include" and depth:
            pattern = str(path.parent / words[1]).lstrip("/")
            for file in sorted(host.paths.root.glob(pattern)):
                included = PurePosixPath("/", file.relative_to(host.paths.root))
                yield from _read(host, included, tuple(sections), depth - 1)
        elif words and sections:
            yield sections[0], tuple(words)
        words = []
