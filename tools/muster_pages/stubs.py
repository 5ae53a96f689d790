"""Pages of which git holds only the introduction, so that links to them work in a clone.

The builds of the packages and of the site replace what follows MARK. This module needs only the
standard library.
"""

from collections.abc import Callable
from pathlib import Path

from muster_pages import messages, reference

MARK = "<!-- The packages and the site replace the rest with generated text. -->\n"
PARTS: dict[str, Callable[[], str]] = {
    "docs/reference/api.md": reference.api,
    "docs/reference/cli.md": reference.cli,
    "docs/reference/messages.md": messages.entries,
    "contributing/adr/README.md": reference.decisions,
}


def read(page: Path) -> str:
    """Return any page of the checkout as it is published."""
    introduction, mark, _ = page.read_text(encoding="utf-8").partition(MARK)
    if not mark:
        return introduction
    return introduction + PARTS[page.resolve().relative_to(reference.ROOT).as_posix()]()
