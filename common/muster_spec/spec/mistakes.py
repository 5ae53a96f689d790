"""Translates pydantic's validation errors into problems that name source, key and expected value.

No text of pydantic is passed on: it describes patterns and Python types.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from difflib import get_close_matches
from typing import Any

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from muster_common import redaction
from muster_common.messages import spec as messages
from muster_common.messages.message import Problem
from muster_common.text import saved_text
from muster_common.text.toml_text import folded
from muster_spec.spec.sections.addresses import KINDS
from muster_spec.spec.sections.values import MEANT
from muster_spec.spec.spelling import Path, known_keys

Sources = Sequence[tuple[str, Mapping[str, Any]]]
"""The name and tables of each source; later ones take precedence."""

MOST = 100  # problems of one spec
_SHOWN = 200  # characters of an invalid value
_TAGGED = {"address", "constraint"}  # pydantic inserts the kind of these after their index
_UNKNOWN = {"unexpected_keyword_argument", "extra_forbidden"}
_NO_KIND = {"union_tag_not_found", "union_tag_invalid"}
_MISSING = {"missing", "union_tag_not_found"}
_EXPECTED = {  # by prefix of the error type; the first match wins
    "int_": "a whole number",
    "finite_number": "a whole number",
    "bool_": "true or false",
    "dict_": "a table",
    "dataclass_": "a table",
    "model_": "a table",
    "tuple_": "a list",
    "too_short": "a list with at least one entry",
    "too_long": "a list with at most {max_length} entries",
    "string_too_short": "text that is not empty",
    "string_too_long": "at most {max_length} characters long",
    "string_": "text",
    "ip_v4_address": "an IPv4 address",
    "greater_than_equal": "at least {ge}",
    "less_than_equal": "at most {le}",
    "literal_error": "{expected}",
    "enum": "{expected}",
    "union_tag_": "one of {expected_tags}",
}
_NOT_IPV4 = (
    (r"[0-9.]+(/[0-9.]+)", "leave out {}; the prefix length comes from the subnet"),
    (r"eipalloc-\w+", "write the address, not its allocation id"),
    (r"[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*(?:/\d+)?", "muster supports IPv4 only"),
    (r"(?=.*\b0\d)[0-9.]+", "leave out leading zeros"),
)


def explained(
    invalid: ValidationError, values: Mapping[str, Any], sources: Sources
) -> Iterator[Problem]:
    """Yield one problem for each invalid key.

    Args:
        invalid: the result of validating `values`.
        values: the merged sources.
        sources: to name the one that has the key.
    """
    places: dict[Path, list[ErrorDetails]] = {}
    for error in invalid.errors(include_url=False):
        places.setdefault(_path(error, values), []).append(error)
    # In a union, the best-fitting alternative is the one that fails deepest.
    parents = {path[:length] for path in places for length in range(len(path))}
    paths = [path for path in places if path not in parents][:MOST]
    meant = {path: _closest(path, values) for path in paths if places[path][0]["type"] in _UNKNOWN}
    misspelled = {(*path[:-1], name) for path, name in meant.items()}
    for path in paths:
        source, key = source_of(path, sources), dotted(path)
        if path in meant:
            unknown = messages.KEY_UNKNOWN(source=source, key=key)
            yield unknown.because(_hint(path, meant[path]))
        elif path not in misspelled or places[path][0]["type"] not in _MISSING:
            yield messages.KEY_UNUSABLE(source=source, key=key, why=reason(places[path], path))


def remove(invalid: ValidationError, values: dict[str, Any], depth: int | None) -> None:
    """Delete the invalid keys from `values`; with a `depth`, the tables above them."""
    for path in [_path(error, values)[:depth] for error in invalid.errors(include_url=False)]:
        table: Any = values
        for part in (found := _followed(path, values))[:-1]:
            table = table[part]
        if found == path and isinstance(table, dict):
            del table[path[-1]]


def dotted(path: Path) -> str:
    """Return a key as messages show it, such as `resource.2.agent`."""
    return ".".join(redaction.redact_value("", str(part))[:_SHOWN] for part in path)


def source_of(path: Path, sources: Sources) -> str:
    """Return the source that sets a key, or else the nearest table above it."""
    lists = [place for place, part in enumerate(path) if isinstance(part, int)]
    path = path[: lists[0]] if lists else path  # a list is replaced whole
    return max(reversed(sources), key=lambda each: len(_followed(path, each[1])))[0]


def reason(errors: Sequence[ErrorDetails], path: Path = ()) -> str:
    """Return what a value should be, given the error of each type that it may have."""
    if errors[0]["type"] in _MISSING:
        return "it is missing"
    value = errors[0]["input"]
    expected = dict.fromkeys(map(_expected, errors))
    why = f"it should be {' or '.join(expected)}"
    # Never a value of [secret] or a whole table: either may contain the token.
    if isinstance(value, dict | list) or any(redaction.is_secret(str(part)) for part in path):
        return why
    text = str(value).lower() if isinstance(value, bool) else str(value)
    shown = redaction.redact_recipient(text) if "alert" in path else text
    shown = redaction.redact_check(shown) if path[-1:] in {("health",), ("check",)} else shown
    why += f" (got {redaction.redact_value('', shown[: 10 * _SHOWN])[:_SHOWN]!r})"
    if odd := saved_text.typographic(text):
        return f"{why}; it contains {odd}"
    if path[:1] + path[2:] == ("shared_disk", "create", "size"):
        return f"{why}; the unit is GiB"
    if re.fullmatch(r"resource\.[0-9]+\.data(\.[0-9]+)?", dotted(path)):
        if text.lower() in {"", "none"}:  # as in `muster init --data none`
            return f"{why}; write data = [] for a service without files"
        directory = text if re.fullmatch(r"/[\w./@+-]{1,200}", text) else "/srv/app"
        entry = f'{{ directory = "{directory}", on = "NAME" }}'
        return f"{why}; write {entry}, with the name of a [[shared_disk]] or [[efs]]"
    for pattern, advice in _NOT_IPV4 if _EXPECTED["ip_v4_address"] in expected else ():
        if found := re.fullmatch(pattern, text[:_SHOWN]):
            return f"{why}; {advice.format(*found.groups())}"
    return why


def _expected(error: ErrorDetails) -> str:
    context = error.get("ctx", {})
    if context.get("pattern") in MEANT:
        return MEANT[context["pattern"]]
    if error["loc"][:1] + error["loc"][3:] == ("address", "kind"):  # not only those of one shape
        return f"{', '.join(map(repr, KINDS[:-1]))} or {KINDS[-1]!r}"
    kind = error["type"]
    words = next((text for begin, text in _EXPECTED.items() if kind.startswith(begin)), None)
    return words.format(**context) if words else "as docs/configuration.md describes it"


def _path(error: ErrorDetails, values: Mapping[str, Any]) -> Path:
    """Return the keys that lead to an error, without pydantic's labels for members of unions."""
    parts = error["loc"]
    if parts[0] in _TAGGED:
        parts = (*parts[:2], *parts[3:])
    path = _followed(parts, values, skipping=True)
    if error["type"] in _NO_KIND:
        return (*path, "type")
    return (*path, parts[-1]) if error["type"] == "missing" else path


def _followed(parts: Path, value: Any, *, skipping: bool = False) -> Path:
    """Return the parts that exist in a value; up to the first that does not, unless `skipping`."""
    found: list[str | int] = []
    for part in parts:
        in_list = isinstance(value, list) and isinstance(part, int)
        if in_list or (isinstance(value, dict) and part in value):
            found.append(part)
            value = value[part]
        elif not skipping:
            break
    return tuple(found)


def _closest(path: Path, values: Mapping[str, Any]) -> str:
    name = folded(str(path[-1]))[:_SHOWN]
    return next(iter(get_close_matches(name, known_keys(values, path[:-1]), 1, 0.7)), "")


def _hint(path: Path, closest: str) -> str:
    if closest:
        return f"did you mean {closest}?"
    if odd := saved_text.typographic(str(path[-1])):
        return f"it contains {odd}"
    name = folded(str(path[-1]))
    if len(path) > 1 and name in map(folded, known_keys({}, ())):
        return f"{name} belongs at the top level of the spec"
    if name in map(folded, known_keys({"cluster": {}}, ("cluster",))):
        return f"{path[-1]} belongs in [cluster]"
    return ""
