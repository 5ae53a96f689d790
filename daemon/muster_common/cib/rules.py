"""Pacemaker rules: splits and checks their pcs syntax, and prints a CIB rule in that syntax."""

import re
import shlex
from collections.abc import Iterator
from xml.etree.ElementTree import Element

_WORD = re.compile(r"[^\s()]+")
_COMPARISONS = {"lt", "gt", "lte", "gte", "eq", "ne"}
_TYPES = {"string", "integer", "number", "version"}
_PAIR = re.compile(r"[a-z]+=[0-9-]+")


def rule_words(text: str) -> tuple[str, ...]:
    """Split a rule into pcs arguments; each parenthesis is one."""
    try:
        words = shlex.split(text.replace("(", " ( ").replace(")", " ) "))
    except ValueError:  # a quotation without an end
        return ()
    return tuple(words)


def is_rule(words: tuple[str, ...]) -> bool:
    """Return True if pcs accepts these arguments as a rule (pcs(8), "location ... rule").

    pcs 0.12 joins them, and then knows no quotation marks: no word may be empty or have a space.
    """
    rest = _expression(list(words))
    return rest == [] and not any(word.startswith("-") or word.split() != [word] for word in words)


def _expression(words: list[str]) -> list[str] | None:
    """Return what follows an expression, None if there is none."""
    rest = _term(words)
    while rest and rest[0] in {"and", "or"}:
        rest = _term(rest[1:])
    return rest


def _term(words: list[str]) -> list[str] | None:
    match words:
        case ["(", *inside]:
            rest = _expression(inside)
            return rest[1:] if rest and rest[0] == ")" else None
        case ["defined" | "not_defined", attribute, *rest] if _WORD.fullmatch(attribute):
            return rest
        case ["date", "gt" | "lt", _, *rest]:
            return rest
        case ["date", "in_range", "to", _, *rest] | ["date", "in_range", _, "to", _, *rest]:
            return _after_pairs(rest)
        case ["date-spec", pair, *rest] if _PAIR.fullmatch(pair):
            return _after_pairs(rest)
        case [attribute, comparison, kind, _, *rest] if kind in _TYPES:
            return rest if comparison in _COMPARISONS and _WORD.fullmatch(attribute) else None
        case [attribute, comparison, _, *rest] if comparison in _COMPARISONS:
            return rest if _WORD.fullmatch(attribute) else None
    return None


def _after_pairs(words: list[str]) -> list[str]:
    """Return what follows the parts of a date or of a duration."""
    while words and _PAIR.fullmatch(words[0]):
        words = words[1:]
    return words


def rule_text(rule: Element) -> str | None:
    """Return a rule in pcs syntax, or None if pcs has no syntax for a part of it."""
    parts = [_part(each) for each in rule]
    if None in parts or not parts:
        return None
    return f" {rule.get('boolean-op', 'and')} ".join(part for part in parts if part)


def _part(part: Element) -> str | None:
    match part.tag:
        case "rule":
            inside = rule_text(part)
            return None if inside is None else f"({inside})"
        case "rsc_expression":
            named = (part.get(key, "") for key in ("class", "provider", "type"))
            return f"resource {':'.join(named)}"
        case "op_expression":
            interval = part.get("interval")
            return f"op {part.get('name')}" + (f" interval={interval}" if interval else "")
        case "date_expression":
            return _date(part)
        case "expression":
            return " ".join(_comparison(part))
    return None


def _comparison(part: Element) -> Iterator[str]:
    attribute, operation = part.get("attribute", ""), part.get("operation", "")
    if operation in {"defined", "not_defined"}:
        yield from (operation, attribute)
        return
    yield from (attribute, operation)
    if kind := part.get("type"):
        yield kind
    yield shlex.quote(part.get("value", ""))


def _date(part: Element) -> str | None:
    """Return a condition on the time."""
    start, end = part.get("start", ""), part.get("end", "")
    inner = next(iter(part), None)
    pairs = inner.items() if inner is not None else ()
    inside = " ".join(f"{name}={value}" for name, value in pairs if name != "id")
    match part.get("operation", ""):
        case "lt":
            return f"date lt {end}"
        case "gt":
            return f"date gt {start}"
        case "date_spec":
            return f"date-spec {inside}"
        case "in_range" if inside:
            return f"date in_range {start} to duration {inside}"
        case "in_range":
            return " ".join(filter(None, ("date in_range", start, "to", end)))
    return None
