"""pydantic's reader and writer of a type, made once and only when it is needed.

One takes up to 45 ms and 100 KiB, and a node never sees most types.
"""

from typing import Any, TypeVar

from pydantic import TypeAdapter

Shape = TypeVar("Shape")

_MADE: dict[type, TypeAdapter[Any]] = {}


def adapter(shape: type[Shape]) -> TypeAdapter[Shape]:
    """Return what validates and dumps values of a type."""
    if shape not in _MADE:
        _MADE[shape] = TypeAdapter(shape)
    return _MADE[shape]
