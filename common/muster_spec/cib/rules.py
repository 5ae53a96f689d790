"""Pacemaker rules: splits and checks their pcs syntax, and prints a CIB rule in that syntax."""

import re
import shlex
from xml.etree.ElementTree import Element

from muster_spec.cib.tracked import Reading

_WORD = re.compile(r"[^\s()]+")
_COMPARISONS = {"lt", "gt", "lte", "gte", "eq", "ne"}
_TYPES = {"string", "integer", "number", "version"}
_KEYWORDS = frozenset(
    {"and", "or", "date", "date-spec", "defined", "not_defined", "op", "resource"}
)
_TYPED = {"integer": r"-?\d+", "number": r"-?\d+(\.\d+)?", "version": r"\d+(\.\d+)*"}
_PAIR = re.compile(r"[a-z]+=[0-9-]+")


def rule_words(text: str) -> tuple[str, ...]:
    """Split a rule into pcs arguments; each parenthesis is one."""
    try:
        words = shlex.split(text.replace("(", " ( ").replace(")", " ) "))
    except ValueError:  # an unterminated quotation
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


def rule_text(rule: Element, reading: Reading) -> str:
    """Return a rule in the syntax of pcs(8). A part that pcs cannot write stays unread."""
    # Only the score of a location's own rule counts, and its table reads that.
    reading.mark(rule, "score")
    parts = (_part(each, reading) for each in rule)
    return f" {reading.get(rule, 'boolean-op', 'and')} ".join(filter(None, parts))


def _part(part: Element, reading: Reading) -> str:
    match part.tag:
        case "rule":
            return f"({rule_text(part, reading)})"
        case "rsc_expression":
            named = (reading.get(part, key) for key in ("class", "provider", "type"))
            return f"resource {':'.join(named)}"
        case "op_expression":
            interval = reading.get(part, "interval")
            return f"op {reading.get(part, 'name')}" + (f" interval={interval}" if interval else "")
        case "date_expression":
            return _date(part, reading)
        case "expression":
            return _comparison(part, reading)
    return ""


def _comparison(part: Element, reading: Reading) -> str:
    attribute, value = part.get("attribute", ""), part.get("value", "")
    if _KEYWORDS & {attribute, value} or re.search(r"[()]", attribute + value):
        return ""
    reading.mark(part, "attribute", *(("value-source",) * (part.get("value-source") == "literal")))
    operation, kind = reading.get(part, "operation"), part.get("type", "")
    if operation in {"defined", "not_defined"}:
        reading.mark(part, "type", "value")  # Pacemaker ignores both here
        return f"{operation} {attribute}"
    if re.fullmatch(_TYPED.get(kind, ".*"), value):
        reading.mark(part, "type", "value")
    return " ".join(filter(None, (attribute, operation, kind, shlex.quote(value))))


def _date(part: Element, reading: Reading) -> str:
    inner = next(iter(part), None)
    names = [name for name in inner.attrib if name != "id"] if inner is not None else []
    inside = " ".join(f"{name}={reading.get(inner, name)}" for name in names if inner is not None)
    match reading.get(part, "operation", "in_range"):
        case "lt":
            return f"date lt {reading.get(part, 'end')}"
        case "gt":
            return f"date gt {reading.get(part, 'start')}"
        case "date_spec":
            return f"date-spec {inside}"
        case "in_range" if inside:
            return f"date in_range {reading.get(part, 'start')} to duration {inside}"
        case "in_range" if {"start", "end"} <= part.attrib.keys():
            return f"date in_range {reading.get(part, 'start')} to {reading.get(part, 'end')}"
    return ""
