"""Wall-clock times as RFC 3339."""

from datetime import UTC, datetime
from functools import lru_cache


def rfc3339(wall: float) -> str:
    """Return a wall-clock time (seconds since 1970) as RFC 3339 in UTC, to the second."""
    return _to_the_second(int(wall))


@lru_cache(maxsize=256)
def _to_the_second(wall: int) -> str:
    return datetime.fromtimestamp(wall, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
