"""Formats spec values as pcs arguments."""

import re
from collections.abc import Iterable, Iterator, Mapping
from itertools import groupby

from muster_common.model.config_diff import Part, Place, Values
from muster_spec.spec.sections.values import PATTERN, Scalar

_INTERVAL = re.compile(r"(\d+)\s*(ms|msec|s|sec|m|min|h|hr)?")
_MILLISECONDS = {"ms": 1, "msec": 1, "m": 60_000, "min": 60_000, "h": 3_600_000, "hr": 3_600_000}
STOP_ALL = ("cluster", "stop", "--all")
START_ALL = ("cluster", "start", "--all", "--wait=180")  # seconds until all must have started


def scalar(value: Scalar) -> str:
    """Return a TOML value as agents and Pacemaker spell it."""
    return str(value).lower() if isinstance(value, bool) else str(value)


def pairs(options: Mapping[str, Scalar]) -> tuple[str, ...]:
    """Return `name=value` words."""
    return tuple(f"{name}={scalar(value)}" for name, value in options.items())


def pattern_of(name: str) -> re.Pattern[str] | None:
    """Return the regular expression in `regexp%PATTERN`; None for anything else."""
    if not name.startswith(PATTERN):
        return None
    try:
        return re.compile(name.removeprefix(PATTERN))
    except re.error:
        return None


def interval(action: str, options: Mapping[str, Scalar]) -> object:
    """Return an operation's interval for comparison, in milliseconds if it is a duration.

    Without one pcs writes 60 s for a monitor, and 0 for any other action.
    """
    text = scalar(options.get("interval", "60s" if action == "monitor" else "0s"))
    found = _INTERVAL.fullmatch(text.lower())
    return int(found[1]) * _MILLISECONDS.get(found[2] or "s", 1000) if found else text


def assignments(places: Iterable[Place], values: Values) -> list[str]:
    """Return `name=value` arguments for these places; an empty value removes the option."""
    return [f"{place.name}={values.get(place, '')}" for place in sorted(places)]


def by_part(places: Iterable[Place]) -> Iterator[tuple[Part, Iterator[Place]]]:
    """Group places by their part, in sorted order."""
    return groupby(sorted(places), key=lambda place: place.part)
