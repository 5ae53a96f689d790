"""Rewrites keys and values of a source to the spelling that the schema expects.

Driven by the schema's type hints, so a new key needs nothing here. Only what validation would
reject is rewritten: a spec that is valid as written keeps its digest. Free-form option tables are
handled by `option_values`.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, fields, is_dataclass
from datetime import date, time
from enum import Enum
from functools import cache
from ipaddress import IPv4Address
from types import UnionType
from typing import Annotated, Any, Literal, Union, get_args, get_origin, get_type_hints

from muster_common.text import durations, saved_text, sizes
from muster_common.text.toml_text import WrittenFloat, folded
from muster_spec.spec import database_options
from muster_spec.spec.property_names import former_name
from muster_spec.spec.schema import Spec

Path = tuple[str | int, ...]

SYNONYMS = {
    "master": "promoted",
    "slave": "unpromoted",
    **dict.fromkeys(("+infinity", "inf", "+inf"), "infinity"),
    "-inf": "-infinity",
}
# Integer keys that are durations -> their unit in milliseconds, by the key's last word.
_UNITS = {"ms": 1, "window": 1, "s": 1_000, "ttl": 1_000}
_TOTEM_TIMES = (
    "consensus",
    "downcheck",
    "hold",
    "join",
    "max_network_delay",
    "merge",
    "send_join",
    "token_coefficient",
    "token_retransmit",
)
_COROSYNC_UNITS: dict[Path, int] = {
    **{("corosync", "totem", name): 1 for name in _TOTEM_TIMES},
    ("corosync", "transport", "knet_pmtud_interval"): 1_000,
}
_DISK_SIZE = ("shared_disk", "create", "size")
_DISCRIMINATORS = ("type", "kind")


@dataclass(frozen=True)
class _Type:
    """One alternative of a type hint, with the pattern that a string must match."""

    hint: Any
    pattern: str = ""

    @property
    def origin(self) -> Any:
        return get_origin(self.hint) or self.hint


_Types = tuple[_Type, ...]


class Respelling:
    """One source of the spec in the schema's spelling.

    Attributes:
        table: the rewritten source.
        duplicates: keys that are written twice, in different spellings.
        rounded: option values such as `2.0`, which validation turns into `2`, with their text.
        booleans: keys that take only text and were given true or false, with that text.
    """

    def __init__(self, table: Mapping[str, Any]) -> None:
        self.duplicates: list[Path] = []
        self.rounded: list[tuple[Path, str]] = []
        self.booleans: list[tuple[Path, str]] = []
        self.table: dict[str, Any] = self._value(dict(table), (_Type(Spec),), ())

    def _value(self, value: Any, types: _Types, path: Path) -> Any:
        by_origin = {each.origin: get_args(each.hint) for each in types}
        if isinstance(value, dict):
            if (keys := _keys_for(value, types)) is not None:
                return self._table(value, keys, path)
            if dict in by_origin:
                inner = _alternatives(by_origin[dict][1])
                value = self._with_former_names(value, path)
                return {key: self._value(one, inner, (*path, key)) for key, one in value.items()}
        if tuple in by_origin:
            inner = _alternatives(by_origin[tuple][0])
            single = isinstance(value, dict) or (
                isinstance(value, str) and any(each.origin is str for each in inner)
            )
            if single and value:  # `[address]` for `[[address]]`, or a name for a list of names
                value = [value]
            if isinstance(value, list):
                return [self._value(one, inner, (*path, n)) for n, one in enumerate(value)]
        if isinstance(value, str) and path in _COROSYNC_UNITS:
            return _in_unit(value, _COROSYNC_UNITS[path])
        if isinstance(value, str) and path[:1] + path[2:] == _DISK_SIZE:
            value = value if (size := sizes.parse_gib(value)) is None else size
        is_option = {str, int, bool} <= {*by_origin}
        if isinstance(value, WrittenFloat) and value.is_integer() and is_option:
            self.rounded.append((path, value.text))
        is_text = str in by_origin and bool not in by_origin and "health" not in path
        if isinstance(value, bool) and is_text:
            self.booleans.append((path, _text(value)))
        return _scalar(value, types, str(path[-1]))

    def _with_former_names(self, options: dict[str, Any], path: Path) -> dict[str, Any]:
        """Rename the options of Pacemaker 3.0.2 that belong in this table."""
        if path not in {("fencing", "options"), ("property",)}:
            return options
        found: dict[str, Any] = {}
        for written, value in options.items():
            belongs = folded(written).startswith("fencing-") == (path[0] == "fencing")
            name = former_name(written) if belongs else written
            if name in found:
                self.duplicates.append((*path, name))
            found[name] = value
        return found

    def _table(
        self, table: dict[str, Any], keys: Mapping[str, _Types], path: Path
    ) -> dict[str, Any]:
        spellings, found = {folded(key): key for key in keys}, {}
        if path[:1] == ("resource",):
            table = database_options.flattened(table, _text)
        for written, value in table.items():
            key = written if written in keys else spellings.get(folded(written), written)
            if key in found:
                self.duplicates.append((*path, key))
            found[key] = self._value(value, keys[key], (*path, key)) if key in keys else value
        return found


def known_keys(table: Mapping[str, Any], path: Path) -> tuple[str, ...]:
    """Return the keys that the schema allows in the table at `path` of a respelled source."""
    types: _Types = (_Type(Spec),)
    value: Any = table
    for part in path:
        if isinstance(part, int):
            types = _alternatives(next(get_args(t.hint)[0] for t in types if t.origin is tuple))
        else:
            types = (_keys_for(value, types) or {}).get(part, ())
        value = value[part]
    return tuple(_keys_for(value, types) or ())


@cache
def _keys(shape: Any) -> dict[str, _Types]:
    hints, found = get_type_hints(shape, include_extras=True), {}
    for each in fields(shape):
        hint = hints[each.name]
        aliases = (getattr(note, "alias", None) for note in getattr(hint, "__metadata__", ()))
        found[next(filter(None, aliases), each.name)] = _alternatives(hint)
    return found


def _keys_for(table: Mapping[str, Any], types: _Types) -> dict[str, _Types] | None:
    """Return the keys of a table's dataclass; its `type` or `kind` chooses among several."""
    shapes = [_keys(each.origin) for each in types if is_dataclass(each.hint)]
    if len(shapes) > 1:
        given = {folded(key): value for key, value in table.items()}
        name = next(name for name in _DISCRIMINATORS if name in shapes[0])
        for keys in shapes:
            if folded(str(given.get(name))) in _choices(keys[name]):
                return keys
    return shapes[0] if shapes else None


def _alternatives(hint: Any, pattern: str = "") -> _Types:
    origin = get_origin(hint)
    if origin is Annotated:
        rules = (rule for note in hint.__metadata__ for rule in getattr(note, "metadata", ()))
        patterns = (getattr(rule, "pattern", "") for rule in rules)
        return _alternatives(get_args(hint)[0], next(filter(None, patterns), pattern))
    if origin in {Union, UnionType}:
        return tuple(one for each in get_args(hint) for one in _alternatives(each, pattern))
    return (_Type(hint, pattern),)


def _choices(types: _Types) -> dict[str, str]:
    found: list[str] = []
    for each in types:
        if each.origin is Literal:
            found += get_args(each.hint)
        elif isinstance(each.hint, type) and issubclass(each.hint, Enum):
            found += (member.value for member in each.hint)
    return {folded(str(choice)): choice for choice in found}


def _scalar(value: Any, types: _Types, key: str) -> Any:
    origins = {each.origin for each in types}
    if isinstance(value, dict | list) or value is None:
        return value
    if isinstance(value, str | float) and (choices := _choices(types)):
        word = folded(str(value))
        if (choice := choices.get(word, choices.get(SYNONYMS.get(word, "")))) is not None:
            return choice
    if str in origins:
        if int in origins and (isinstance(value, int) or _is_whole(value)):
            return value
        text = _text(value)
        pattern = next(each.pattern for each in types if each.origin is str)
        return next((one for one in _spellings(text) if re.search(_anchored(pattern), one)), text)
    if not isinstance(value, str):
        return value
    text = saved_text.plain(value).strip()
    if IPv4Address in origins:
        return text.removesuffix("/32")
    unit = _UNITS.get(key.rpartition("_")[2])
    return _in_unit(text, unit) if unit else text


def _in_unit(text: str, unit: int) -> int | str:
    """Return a duration such as `30m` as a whole number of this many milliseconds, if it is one."""
    length = durations.milliseconds(text) if re.search("[A-Za-z]", text) else None
    return length // unit if length and length % unit == 0 else text


def _is_whole(value: object) -> bool:
    return isinstance(value, float) and value.is_integer() and abs(value) < 2**63


def _text(value: object) -> str:
    if isinstance(value, WrittenFloat):
        return value.text
    if isinstance(value, date | time):
        return value.isoformat()
    return str(value).lower() if isinstance(value, bool) else str(value)


def _anchored(pattern: str) -> str:
    """Return a pattern as pydantic reads it: its `$` does not match before a final newline."""
    return f"(?:{pattern})(?!\n)" if pattern else ""


def _spellings(text: str) -> Iterator[str]:
    yield text
    trimmed = saved_text.plain(text).strip()
    yield trimmed
    trimmed = trimmed.removesuffix(".")  # the root of a DNS name
    yield from (trimmed, trimmed.lower(), trimmed.upper())
