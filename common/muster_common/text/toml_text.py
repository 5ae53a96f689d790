"""Parses a muster.toml within the spec's limits. Standard library only: the client uses it too."""

import re
import tomllib
from collections.abc import Iterator, Mapping
from typing import Any

from muster_common.text import saved_text
from muster_common.text.saved_text import MAX_BYTES, MAX_DEPTH, MAX_ITEMS

# Prefix of a comment in which muster-user-data records an error: `CODE;WHERE`.
NOTE = "# mistake: "

# Closing quotes are optional, so that an unterminated string is scanned only once.
_TOKEN = re.compile(
    r"""
      (?P<string> "{3} (?:[^"\\]++|\\.|"(?!""))*+ "{0,5} | '{3} (?:[^']++|'(?!''))*+ '{0,5}
                | " (?:[^"\\\n]++|\\[^\n])*+ "? | ' [^'\n]*+ '? )
    | (?P<comment> \#[^\n]*+ )
    | (?P<word> [^ \t\n"'\#=,.\[\]{}]++ )
    | (?P<mark> \n[ \t\n]*+ | [=,.\[\]{}] )
    """,
    re.VERBOSE | re.DOTALL,
)
_LONGEST_WORD = 256  # characters of a bare key or a number
_POSITION = re.compile(r"at line (\d+)")
_NOT_UTF8 = (
    "it is not UTF-8; save the file as UTF-8: in Notepad under Save As, Encoding; in PowerShell"
    " with `Set-Content -Encoding utf8`"
)
_REASONS = {  # prefix of tomllib's message -> the usual cause
    "Invalid value": "invalid value; text needs quotes",
    "Cannot overwrite a value": "duplicate key",
    "Cannot declare": "duplicate table",
    "Unescaped": "invalid escape; use single quotes for text with a backslash",
    "Expected newline or end": "unexpected text after the value; text and durations need quotes",
}


class TomlError(ValueError):
    """The text cannot be parsed. The message has the line but no content, which may be secret."""

    def __init__(self, reason: str, line: int | None = None) -> None:
        super().__init__(f"{reason} (at line {line})" if line else reason)
        self.line = line


class LimitError(TomlError):
    """The text exceeds a limit of `saved_text`."""


class WrittenFloat(float):
    """A float that remembers its spelling: to an agent, `1.10` is not `1.1`."""

    text: str


def loads(content: bytes) -> dict[str, Any]:
    """Return the tables of a file in UTF-8.

    Raises:
        TomlError: it is invalid, or exceeds a limit.
    """
    if len(content) > MAX_BYTES:
        raise LimitError(f"it is larger than {MAX_BYTES >> 20} MiB")
    text = saved_text.decode(content)
    if "\0" in text:  # TOML has none, and UTF-16 has one beside each ASCII character
        line = text.count("\n", 0, text.index("\0")) + 1
        raise TomlError(f"it contains zero bytes, as UTF-16 does, so {_NOT_UTF8}", line)
    for token in tokens(text):
        if token.lastgroup != "comment" and saved_text.UNDECODED.search(token[0]):
            raise TomlError(_NOT_UTF8, _line(token))
    try:
        return tomllib.loads(text, parse_float=_written_float)
    except tomllib.TOMLDecodeError as invalid:
        raise _explained(str(invalid), text) from None


def tokens(text: str) -> Iterator[re.Match[str]]:
    """Yield strings, comments, words and punctuation; `lastgroup` is the kind.

    tomllib recurses on brackets and is quadratic in the dots of a key, so limits are checked here.

    Raises:
        LimitError: there are too many items, or they are nested too deeply.
    """
    depth = dots = items = 0
    for count, token in enumerate(_TOKEN.finditer(text)):
        if token.lastgroup == "mark":
            mark = token[0]
            depth += (mark in "[{") - (mark in "]}")
            dots = dots + 1 if mark == "." else 0
            items += mark in "[{"
        elif token.lastgroup != "comment":
            items += 1
        if max(depth, dots) > MAX_DEPTH:
            raise LimitError(f"it is nested more than {MAX_DEPTH} levels deep", _line(token))
        if items > MAX_ITEMS or count > 6 * MAX_ITEMS:
            raise LimitError(f"it has more than {MAX_ITEMS:,} keys and values")
        if token.lastgroup == "word" and len(token[0]) > _LONGEST_WORD:
            reason = f"a key or number is longer than {_LONGEST_WORD} characters"
            raise LimitError(reason, _line(token))
        yield token


def folded(key: str) -> str:
    """Return a key in a form to compare: the spec ignores letter case, and `_` equals `-`."""
    return saved_text.plain(key).strip().lower().replace("_", "-")


def section(tables: Mapping[str, Any], name: str) -> dict[str, Any]:
    """Return a top-level table under any spelling that the loader accepts, with `folded` keys."""
    return {
        folded(key): value
        for written, table in tables.items()
        if folded(written) == name and isinstance(table, dict)
        for key, value in table.items()
    }


def _line(token: re.Match[str]) -> int:
    return token.string.count("\n", 0, token.start()) + 1


def _written_float(text: str) -> float:
    number = WrittenFloat(text)
    number.text = text
    return number


def _explained(message: str, text: str) -> TomlError:
    lines = text.rstrip("\n").split("\n")
    position = _POSITION.search(message)
    number = min(int(position[1]), len(lines)) if position else len(lines)
    reason = message.rpartition(" (at ")[0]
    reason = next((ours for begin, ours in _REASONS.items() if reason.startswith(begin)), reason)
    line = lines[number - 1]
    if re.match(r"\s*[\w-]+:(\s|$)", line):
        reason = "`key: value` is YAML; TOML has `key = value`"
    elif re.match(r"\s*(```|~~~)", line):
        reason = "it contains a Markdown fence; keep only the text inside"
    elif odd := saved_text.typographic(line):
        reason = f"{reason}; the line contains {odd}: retype it in plain ASCII"
    elif re.search(r"=\s*(True|TRUE|False|FALSE)\b", line):
        reason = f"{reason}; `true` and `false` are lower case"
    elif "\x1a" in line:
        reason = "it contains DOS's end-of-file mark (Ctrl-Z); delete it"
    return TomlError(reason[:1].lower() + reason[1:], number)
