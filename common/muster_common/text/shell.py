"""Splits a shell script into simple commands. It expands nothing and evaluates no condition.

The token rules are those of POSIX (Shell Command Language, 2.2 to 2.7), with Bash's `&>` and `<<<`.
"""

import re
from dataclasses import dataclass, field
from typing import NamedTuple

_BLANKS = re.compile(r"(?:[ \t]|\\\n)*+(?:#[^\n]*+)?")
_REDIRECTION = re.compile(r"[0-9]?(?:<<<|<<-|<<|>>|<&|>&|<>|>\||[<>](?!\())|&>>?")
_OPERATOR = re.compile(r"&&|\|\||\|&|;;&?|;&|[;&|()\n]")
_PLAIN = re.compile(r"""[^ \t\n;&|()<>'"\\$`]++""")
_QUOTED = re.compile(r'[^"\\$`]++')
_PATTERN = re.compile(r"[*?\[{]|^~")
_PARAMETER = re.compile(r"\$(?:\{[^}]*+\})?")
_BACKQUOTED = re.compile(r"`((?:[^`\\]|\\.)*+)`", re.DOTALL)
_EXPANSION = re.compile(r"[$`\\]")
_CLOSERS = {"if": "fi", "case": "esac", "{": "}"} | dict.fromkeys(("for", "while", "until"), "done")
_CONNECTORS = {"then", "else", "elif", "do", "!"}
_DEEPEST = 16  # command substitutions inside each other


class ShellSyntaxError(Exception):
    """The script is invalid, or uses syntax that this module does not know."""


class Word(NamedTuple):
    """A word without its quotes; if it is not `is_literal`, the shell expands it."""

    text: str
    is_literal: bool = True


class Document(NamedTuple):
    """A here-document; `line` is the index of its first line in the script."""

    text: str
    is_literal: bool
    line: int


@dataclass
class Command:
    """A simple command.

    Attributes:
        line: the index of its first line in the script.
        is_nested: whether it is in a compound command, a function or a command substitution.
        is_captured: whether its output becomes part of another command.
        operator: `&&`, `||` or `|` if one of them joins it to `previous`.
        outputs: the redirections to files: operator and target.
        document: its standard input.
    """

    line: int
    is_nested: bool
    is_captured: bool
    operator: str = ""
    previous: "Command | None" = field(default=None, repr=False)
    words: list[Word] = field(default_factory=list)
    outputs: list[tuple[str, Word]] = field(default_factory=list)
    document: Document | None = None


def commands(script: str) -> list[Command]:
    """Return the commands in the order of the text. Raises ShellSyntaxError."""
    splitter = _Splitter(script)
    splitter.read_list(0)
    return splitter.commands


class _Splitter:
    def __init__(self, text: str) -> None:
        self.commands: list[Command] = []
        self._text = text
        self._at = self._counted = self._lines = 0
        self._documents: list[tuple[Command, str, bool, bool]] = []  # they begin on the next line

    def read_list(self, depth: int) -> None:
        """Read to the end of the text, or to the `)` of a command substitution."""
        if depth > _DEEPEST:
            raise ShellSyntaxError
        closers: list[str] = []
        operator, previous = "", None
        while True:
            command = self._read_command(closers, depth)
            following = self._take(_OPERATOR)
            is_pattern = following == ")" and closers[-1:] == ["esac"]
            if (command.words or command.outputs) and not is_pattern:
                command.operator, command.previous = operator, previous if operator else None
                self.commands.append(command)
                operator, previous = "", command
            if following in {"&&", "||", "|", "|&"}:
                operator = following.replace("|&", "|")
            elif following == "\n":
                self._read_documents()
            elif following == "(":
                closers.append(")")
            elif following in {")", ""} and not closers and bool(following) == bool(depth):
                return
            elif following in {")", ""} and not is_pattern:
                _close(closers, following)

    def _read_command(self, closers: list[str], depth: int) -> Command:
        self._take(_BLANKS)
        command = Command(self._line(), bool(closers or depth), bool(depth))
        while True:
            self._take(_BLANKS)
            if redirection := self._take(_REDIRECTION):
                self._read_target(command, redirection, depth)
            elif self._at == len(self._text) or _OPERATOR.match(self._text, self._at):
                return command
            else:
                word = self._read_word(depth)
                if command.words or not _is_keyword(word.text, closers):
                    command.words.append(word)
                    command.is_nested |= bool(closers)
                if [each.text for each in command.words[::2]] == ["function", "{"]:
                    closers.append("}")
                    command.words.clear()

    def _read_target(self, command: Command, operator: str, depth: int) -> None:
        self._take(_BLANKS)
        start = self._at
        word = self._read_word(depth)
        if operator.endswith("<<<"):
            command.document = Document(f"{word.text}\n", False, command.line)
        elif "<<" in operator:
            is_quoted = self._text[start : self._at] != word.text
            self._documents.append((command, word.text, is_quoted, operator.endswith("-")))
        elif ">" in operator:
            command.outputs.append((operator, word))

    def _read_documents(self) -> None:
        for command, delimiter, is_quoted, strips_tabs in self._documents:
            tabs = r"\t*" if strips_tabs else ""
            last = re.compile(rf"^{tabs}{re.escape(delimiter)}$\n?", re.MULTILINE)
            end = last.search(self._text, self._at)
            body = self._text[self._at : end.start() if end else None]
            body = re.sub(r"(?m)^\t+", "", body) if strips_tabs else body
            is_literal = is_quoted or not _EXPANSION.search(body)
            command.document = Document(body, is_literal, self._line())
            self._at = end.end() if end else len(self._text)
        self._documents.clear()

    def _read_word(self, depth: int) -> Word:
        pieces: list[Word] = []
        in_quotes = False
        while True:
            ahead = self._text[self._at : self._at + 2]
            if plain := self._take(_QUOTED if in_quotes else _PLAIN):
                pieces.append(Word(plain, in_quotes or not _PATTERN.search(plain)))
            elif ahead.startswith('"'):
                self._at += 1
                in_quotes = not in_quotes
                pieces.append(Word(""))
            elif ahead.startswith("'"):
                pieces.append(self._read_single_quoted())
            elif ahead.startswith("\\"):
                self._at += len(ahead)
                is_kept = in_quotes and ahead[1:] not in '$`"\\\n'
                pieces.append(Word(ahead if is_kept else ahead[1:].strip("\n")))
            elif ahead.startswith(("$", "`", "<(", ">(")):
                pieces.append(self._read_expansion(ahead, depth))
            elif in_quotes or not pieces:
                raise ShellSyntaxError
            else:
                text = "".join(each.text for each in pieces)
                return Word(text, all(each.is_literal for each in pieces))

    def _read_single_quoted(self) -> Word:
        start, end = self._at + 1, self._text.find("'", self._at + 1)
        if end < 0:
            raise ShellSyntaxError
        self._at = end + 1
        return Word(self._text[start:end])

    def _read_expansion(self, ahead: str, depth: int) -> Word:
        if ahead.endswith("(") and ahead[0] != "`":
            self._at += 2
            self.read_list(depth + 1)
        elif ahead[0] == "$":
            return Word(self._take(_PARAMETER), False)
        elif quoted := self._take(_BACKQUOTED):
            inner = _Splitter(f"{quoted[1:-1]}\n)")
            inner.read_list(depth + 1)
            self.commands += inner.commands
        else:
            raise ShellSyntaxError
        return Word("$()", False)

    def _take(self, pattern: re.Pattern[str]) -> str:
        found = pattern.match(self._text, self._at)
        self._at = found.end() if found else self._at
        return found[0] if found else ""

    def _line(self) -> int:
        self._lines += self._text.count("\n", self._counted, self._at)
        self._counted = self._at
        return self._lines


def _is_keyword(word: str, closers: list[str]) -> bool:
    """Return True for a reserved word, and track the compound commands that are open."""
    if word in _CLOSERS:
        closers.append(_CLOSERS[word])
    elif word in _CLOSERS.values():
        _close(closers, word)
    else:
        return word in _CONNECTORS
    return True


def _close(closers: list[str], word: str) -> None:
    if not closers or closers.pop() != word:
        raise ShellSyntaxError
