"""Validation that several tables share, and the spec key of a problem."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Protocol, TypeVar

from muster_common.messages.message import Problem
from muster_common.messages.tables import common as messages
from muster_common.redaction import is_secret, redact
from muster_spec.cib.pcs import scalar
from muster_spec.spec.sections.values import Scalar

_Entry = TypeVar("_Entry")


class _Named(Protocol):
    @property
    def id(self) -> str: ...


OPTION_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_-]{0,63}")


def at(key: str, *problems: Problem) -> Iterator[Problem]:
    """Yield the problems with `params["key"]` set; a key that they have becomes relative to it."""
    for each in problems:
        inner = each.params.get("key")
        whole = redact(f"{key}.{inner}" if inner else key)  # a key can be arbitrary user input
        yield replace(each, params={**each.params, "key": whole})


def validate_each(
    key: str, entries: Iterable[_Entry], check: Callable[[_Entry], Iterable[Problem]]
) -> Iterator[Problem]:
    """Yield the problems of each entry of an array, under `key.INDEX`."""
    for index, entry in enumerate(entries):
        yield from at(f"{key}.{index}", *check(entry))


def ids_of(key: str, entries: Iterable[_Named]) -> Iterator[tuple[str, str]]:
    """Yield the spec key and the id of each entry of an array."""
    return ((f"{key}.{index}.id", each.id) for index, each in enumerate(entries))


def validate_options(where: str, key: str, options: Mapping[str, Scalar]) -> Iterator[Problem]:
    """Yield the options that must not reach pcs: invalid names, control characters, secrets.

    pcs reads `--name` anywhere as its own option, so a name must not begin with a dash.

    Args:
        where: the table as messages name it, such as `[fencing.options]`.
        key: its spec key.
        options: its content.
    """
    for name, value in options.items():
        if not OPTION_NAME.fullmatch(name):
            problem = messages.OPTION_NAME_INVALID(where=where, name=repr(name))
        elif is_secret(name):
            # The CIB is readable by the group haclient, and ends up in every support bundle.
            problem = messages.OPTION_SECRET(where=where, name=name)
        elif not scalar(value).isprintable():
            problem = messages.OPTION_NOT_PRINTABLE(where=where, name=name)
        else:
            continue
        yield from at(f"{key}.{name}", problem)
