"""Validates the dates and typed values in a rule, as pcs 0.11 and 0.12 do.

The grammar is checked by the table that has the rule.
"""

import re
from collections.abc import Iterator
from datetime import datetime

_RANGES = {
    "seconds": (0, 59),
    "minutes": (0, 59),
    "hours": (0, 23),
    "monthdays": (1, 31),
    "weekdays": (1, 7),
    "yeardays": (1, 366),
    "months": (1, 12),
    "weeks": (1, 53),
    "years": (0, 9999),
    "weekyears": (0, 9999),
    "moon": (0, 7),
}
_TYPES = {
    "integer": r"[+-]?[0-9]+",
    "number": r"[+-]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?",
    "version": r"[0-9]+(?:\.[0-9]+)*",
}
_COMPARISONS = {"lt", "gt", "lte", "gte", "eq", "ne"}
_BEFORE_OPERAND = {*_COMPARISONS, *_TYPES, "string", "defined", "not_defined"}
_KEYWORDS = {*_COMPARISONS, "and", "or", "defined", "not_defined", "date-spec", "in_range"}
_WORD = re.compile(r"[^\s()]+")


def normalized(rule: str) -> str:
    """Return a rule with its keywords in lower case; `state eq OR` keeps its value."""
    previous = ""

    def keyword(word: re.Match[str]) -> str:
        nonlocal previous
        is_keyword = previous not in _BEFORE_OPERAND and word[0].lower() in _KEYWORDS
        previous = word[0].lower() if is_keyword else word[0]
        return previous

    return _WORD.sub(keyword, rule)


def errors(rule: str) -> Iterator[str]:
    """Yield the reason for each invalid value."""
    words = [word.strip("\"'") for word in _WORD.findall(rule)]
    for place in range(len(words)):
        match words[place:]:
            case ["date-spec", *rest]:
                yield from _date_spec(_pairs(rest))
            case ["to", "duration", *rest]:
                for name, value in _pairs(rest):
                    if name not in {*_RANGES, "days"} or not value.isdecimal():
                        yield f"{name}={value} is not a part of a duration, such as hours=8"
            case ["date", "gt" | "lt", date, *_] | ["date", "in_range", "to", date, *_]:
                yield from _dates(date)
            case ["date", "in_range", start, "to", end, *_]:
                yield from _dates(start) if end == "duration" else _dates(start, end)
            case [comparison, kind, value, *_] if comparison in _COMPARISONS and kind in _TYPES:
                if not re.fullmatch(_TYPES[kind], value):
                    yield f"{value} is not a valid {kind}"


def _pairs(words: list[str]) -> Iterator[tuple[str, str]]:
    for word in words:
        name, sign, value = word.partition("=")
        if not sign:
            return
        yield name, value


def _date_spec(pairs: Iterator[tuple[str, str]]) -> Iterator[str]:
    seen = set()
    for name, value in pairs:
        if name not in _RANGES:
            plural = f"{name}s" in _RANGES
            yield f"date-spec has no {name}; use {f'{name}s' if plural else ', '.join(_RANGES)}"
            continue
        least, most = _RANGES[name]
        found = re.fullmatch(r"([0-9]{1,4})(?:-([0-9]{1,4}))?", value)
        ends = [int(end) for end in found.groups() if end] if found else []
        if not ends or ends != sorted({*ends}) or not least <= ends[0] <= ends[-1] <= most:
            yield f"{name} should be a number or an ascending range from {least} to {most}"
        if name in seen:
            yield f"date-spec has {name} twice"
        seen.add(name)


def _dates(*texts: str) -> Iterator[str]:
    dates = []
    for text in texts:
        try:
            dates.append(datetime.fromisoformat(text).replace(tzinfo=None))
        except ValueError:
            if not re.fullmatch(r"[0-9]{4}-[0-3][0-9]{2}(?:T.+)?", text):  # a day of the year
                yield f"{text} is not an ISO 8601 date, such as 2027-01-31"
    if dates[1:] and dates[0] >= dates[1]:
        yield "the range must start before it ends"
