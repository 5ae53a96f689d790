"""Lazily created, cached pydantic type adapters.

Each takes up to 45 ms and 100 KiB, and a node never uses most types.
"""

from typing import Any, TypeVar

from pydantic import TypeAdapter

Shape = TypeVar("Shape")

_MADE: dict[type, TypeAdapter[Any]] = {}


def adapter(shape: type[Shape]) -> TypeAdapter[Shape]:
    """Return the adapter that validates and dumps values of a type."""
    if shape not in _MADE:
        _MADE[shape] = TypeAdapter(shape)
    return _MADE[shape]
