"""contributing/helper-requests.md states what each field of each request is validated against.

A new field needs a decision: no field may be a path, command, option or configuration.
"""

import re
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from pathlib import Path
from types import UnionType
from typing import Any, get_args, get_origin, get_type_hints

from muster_helper.dispatcher import VERBS

PAGE = Path(__file__).parents[2] / "contributing/helper-requests.md"
HEADER = "| field | in the requests of | validated against |"


def paths(shape: Any, prefix: str = "") -> Iterator[str]:
    """Yield the dotted path of every value; a request in a request adds nothing to it."""
    if is_dataclass(shape):
        hints = get_type_hints(shape)
        for each in fields(shape):
            hint = hints[each.name]
            nested = getattr(hint, "__name__", "").endswith("Params")
            yield from paths(hint, prefix if nested else f"{prefix}.{each.name}".lstrip("."))
    elif get_origin(shape) is tuple or isinstance(shape, UnionType):
        yield from paths(get_args(shape)[0], prefix)
    else:
        yield prefix


def rows() -> Iterator[tuple[str, str]]:
    """Yield each field with each verb that the table has for it."""
    table = PAGE.read_text(encoding="utf-8").partition(HEADER)[2].partition("\n\n")[0]
    for line in table.splitlines()[2:]:
        _, named, verbs, held, _ = line.split("|")
        assert held.strip()
        for field in re.findall(r"`([^`]+)`", named):
            yield from ((verb, field) for verb in re.findall(r"`([^`]+)`", verbs))


def test_the_page_has_each_field_of_each_request_once() -> None:
    said = list(rows())
    assert sorted(said) == sorted(
        (verb.value, path) for verb, entry in VERBS.items() for path in paths(entry.params)
    )
