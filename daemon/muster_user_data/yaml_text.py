"""YAML as it is written: `0644`, `NO` and `1:30` stay what they are, and no key is lost.

PyYAML's nodes are read, not its values: YAML 1.1 makes 420, false and 90 of those, keeps the last
of two equal keys, and fails for tags of other tools anywhere in the text.
"""

import json
import re
from collections.abc import Iterator
from typing import Any

from muster_user_data.refusals import ContentError, Refusal, UserDataError

Value = str | int | bool | list["Value"] | dict[str, "Value"]

# Without it a text has no `muster` key: as such, as an explicit key, or with a letter escaped.
MAY_HOLD = re.compile(
    r"""muster["']?\s*:|\?\s+["']?muster|\\(?:x|u00|U000000)[4-7]""", re.IGNORECASE
)
NUMBER_OR_TRUTH = re.compile(r"-?[1-9][0-9]*|0|true|false")  # the same in YAML, JSON and TOML
YAML_TYPE = "tag:yaml.org,2002:"
MERGE = f"{YAML_TYPE}merge"
KINDS = {"bool", "float", "int", "map", "merge", "seq", "str", "timestamp", "value"}
# A key may be a mistyped token (`token:secret`), so only what looks like a name is shown.
SHOWN = re.compile(r"[A-Za-z][A-Za-z0-9_-]{0,31}")
LARGEST = 5_000  # values; aliases of aliases make any number of them from a few lines
NO_TEXT = re.compile("[\ud800-\udfff\N{REPLACEMENT CHARACTER}]")  # the latter: it was not UTF-8


def muster_of(text: str) -> dict[str, Value] | None:
    """Return what a cloud-config has under `muster:`, None when it has no such key.

    Raises:
        ContentError: it is no YAML, or the mapping cannot be taken as it is written.
        UserDataError: the library is missing.
    """
    document = _document(text)
    if document is None or document.id != "mapping":
        raise ContentError(Refusal.PLACE)
    # Only what concerns us is judged: `muster` in any spelling, and what `<<` brings in.
    document.value = [
        (key, value)
        for key, value in document.value
        if key.id == "scalar" and (key.tag == MERGE or _is_ours(key.value))
    ]
    reader = _Reader()
    try:
        ours = {key: value for key, value in reader.keys(document).items() if _is_ours(key)}
        if not ours:
            return None
        if "muster" not in ours:
            raise ContentError(Refusal.SPELLING, _line(*ours.values()))
        found = reader.value(ours["muster"], "muster")
    except RecursionError:
        raise ContentError(Refusal.SIZE) from None
    if not isinstance(found, dict):
        raise ContentError(Refusal.SECTIONS, _line(ours["muster"]))
    return found


class _Reader:
    """Turns nodes into values, up to a number of them."""

    def __init__(self) -> None:
        self._left = LARGEST

    def keys(self, node: Any, name: str = "") -> dict[str, Any]:
        """Return a mapping's nodes by key, with those that `<<` brings in below its own."""
        own: dict[str, Any] = {}
        merged: dict[str, Any] = {}
        for key, value in node.value:
            self._count()
            if key.tag == MERGE:
                for source in value.value if value.id == "sequence" else [value]:
                    if source.id != "mapping":
                        raise ContentError(Refusal.YAML, _line(key))
                    merged = {**self.keys(source, name), **merged}
            elif key.id != "scalar":
                raise ContentError(Refusal.KEY, _line(key))
            elif NO_TEXT.search(key.value):
                raise ContentError(Refusal.ENCODING, _line(key))
            elif key.value in own:
                raise ContentError(Refusal.TWICE, _line(key, f"{name}.{key.value}".strip(".")))
            else:
                own[key.value] = value
        return merged | own

    def value(self, node: Any, name: str) -> Value:
        """Return a node as plain data.

        Args:
            node: of PyYAML's.
            name: its dotted key, for the error.
        """
        self._count()
        kind = node.tag.removeprefix(YAML_TYPE)
        if kind == "null":
            raise ContentError(Refusal.EMPTY, _line(node, name))
        if kind not in KINDS:
            raise ContentError(Refusal.TAG, _line(node, name))
        if node.id == "mapping":
            return {
                key: self.value(value, f"{name}.{key}")
                for key, value in self.keys(node, name).items()
            }
        if node.id == "sequence":
            return [self.value(each, name) for each in node.value]
        written = str(node.value)
        if NO_TEXT.search(written):
            raise ContentError(Refusal.ENCODING, _line(node, name))
        if kind != "str" and NUMBER_OR_TRUTH.fullmatch(written):
            number: int | bool = json.loads(written)
            return number
        return written

    def _count(self) -> None:
        self._left -= 1
        if self._left < 0:
            raise ContentError(Refusal.SIZE)


def entries(text: str) -> Iterator[tuple[bytes, str, frozenset[str]]]:
    """Yield each part of a cloud-config archive: content, declared type, names of its fields.

    Raises:
        ContentError: the archive cannot be read, and may have a `muster:` mapping.
    """
    try:
        document = _document(text)
    except UserDataError:
        if MAY_HOLD.search(text):
            raise
        return
    listed = document is not None and document.id == "sequence"
    for entry in document.value if listed else [document]:
        fields: dict[str, Any] = {"content": entry}
        if listed and entry.id == "mapping":
            fields = {str(key.value): value for key, value in entry.value}
        content, kind = fields.get("content"), fields.get("type")
        if listed and content is not None and content.id == "scalar":
            yield content.value.encode(), kind.value if kind else "", frozenset(fields)
        elif entry and MAY_HOLD.search(text[entry.start_mark.index : entry.end_mark.index]):
            raise ContentError(Refusal.PLACE, _line(entry))


def _document(text: str) -> Any:
    """Return the root node, None for an empty text."""
    try:
        import yaml  # type: ignore[import-untyped] # it ships no types
    except ImportError:
        raise UserDataError(Refusal.LIBRARY_MISSING) from None
    try:
        return yaml.compose(text, Loader=yaml.SafeLoader)
    except yaml.YAMLError as error:
        # Only the place: the text may hold the cluster token.
        mark = getattr(error, "problem_mark", None)
        raise ContentError(Refusal.YAML, f" at line {mark.line + 1}" if mark else "") from None
    except RecursionError:
        raise ContentError(Refusal.SIZE) from None


def _is_ours(key: str) -> bool:
    return key.strip().lower() == "muster"


def _line(node: Any, name: str = "") -> str:
    shown = name and all(SHOWN.fullmatch(word) for word in name.split("."))
    return f"{f': `{name}`' if shown else ''} at line {node.start_mark.line + 1}"
