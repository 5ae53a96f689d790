"""Maps dotted keys of the spec to the lines of the file that sets them."""

from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress

from muster_common.text import toml_text
from muster_common.text.toml_text import folded
from muster_spec.spec.property_names import NEW_NAMES

Lines = Mapping[str, int]
"""`folded` dotted key, with list indexes -> line number."""


def line_of(key: str, lines: Lines) -> int | None:
    """Return the line of a key, or else of the nearest table above it."""
    found, prefix = None, ""
    for part in folded(key).split("."):
        if part == "0" and f"{prefix}0" not in lines:
            continue  # a single table was written for a list of them
        if prefix + part not in lines:
            part = NEW_NAMES.get(part, part)  # the loader has renamed it
        prefix += f"{part}."
        found = lines.get(prefix[:-1], found)
    return found


def of_toml(text: str) -> Lines:
    """Return the lines of a valid TOML document."""
    reader = _Reader(text)
    with suppress(StopIteration):
        reader.document()
    return reader.lines


def _words(text: str) -> Iterator[tuple[str, int]]:
    """Yield the tokens without comments, each with its line."""
    line = 1
    for token in toml_text.tokens(text):
        if token.lastgroup != "comment":
            yield token[0][:1] if token.lastgroup == "mark" else token[0], line
        line += token[0].count("\n")
    yield "\n", line


class _Reader:
    """A recursive descent over the tokens, which records keys and skips values."""

    def __init__(self, text: str) -> None:
        self.lines: dict[str, int] = {}
        self._words = _words(text)
        self._entries: Counter[str] = Counter()  # of each array of tables
        self._word, self._line = "\n", 1

    def document(self) -> None:
        table = ""
        while True:
            self._skip("\n")
            if self._word == "[":
                table = self._header()
            else:
                self._pair(table)

    def _header(self) -> str:
        self._advance()
        is_array = self._word == "["
        self._skip("[")
        table = self._key("")
        if is_array:
            self._entries[table] += 1
            table = self._noted(table, str(self._entries[table] - 1))
        self._skip("]")
        return table

    def _key(self, table: str) -> str:
        while True:
            table = self._noted(table, folded(self._word.strip("\"'")))
            self._advance()
            if self._word != ".":
                return table
            self._advance()
            if table in self._entries:
                table = f"{table}.{self._entries[table] - 1}"

    def _pair(self, table: str) -> None:
        key = self._key(table)
        self._advance()
        self._value(key)

    def _value(self, key: str) -> None:
        closing = {"[": "]", "{": "}"}.get(self._word)
        if closing is None:
            while self._word not in {",", "]", "}", "\n"}:
                self._advance()
            return
        self._advance()
        index = 0
        while self._skip(",", "\n") != closing:
            if closing == "}":
                self._pair(key)
            else:
                self._value(self._noted(key, str(index)))
                index += 1
        self._advance()

    def _noted(self, table: str, name: str) -> str:
        key = f"{table}.{name}" if table else name
        self.lines.setdefault(key, self._line)
        return key

    def _skip(self, *words: str) -> str:
        while self._word in words:
            self._advance()
        return self._word

    def _advance(self) -> None:
        self._word, self._line = next(self._words)
