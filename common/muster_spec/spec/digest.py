"""Fingerprints of the spec: its non-default values, and the keys that differ."""

from collections.abc import Mapping
from dataclasses import MISSING, Field, fields, is_dataclass
from typing import Any

from pydantic_core import to_jsonable_python


def beyond_defaults(value: object) -> object:
    """Return the non-default values of a part of the spec, as plain values.

    An unset key that only a newer musterd knows is omitted, so instances of a newer image can join
    an older cluster. For the same reason a default may change only if it affects founding alone.
    """
    if is_dataclass(value):
        parts = ((part, getattr(value, part.name)) for part in fields(value))
        return {
            part.metadata.get("key", part.name): beyond_defaults(got)
            for part, got in parts
            if got != _default(part)
        }
    if isinstance(value, dict):
        return {str(key): beyond_defaults(got) for key, got in value.items()}
    if isinstance(value, list | tuple):
        return [beyond_defaults(each) for each in value]
    return to_jsonable_python(value)


def _default(part: Field[Any]) -> object:
    return part.default_factory() if part.default_factory is not MISSING else part.default


def differing(ours: Mapping[str, str], theirs: Mapping[str, str]) -> tuple[str, ...]:
    """Return the dotted keys whose values differ between two nodes' fingerprints."""
    return tuple(key for key in sorted({*ours, *theirs}) if ours.get(key) != theirs.get(key))
