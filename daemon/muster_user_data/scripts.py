"""The effects of a script on muster.toml.

Only a few plain forms are certain: a here-document into `cat` or `tee`, `muster join`, `rm`,
`chmod` and `chown`, with literal words and outside any condition. Programs that only read have no
effect. Any other command that names the file may write it. Commands are assumed to succeed.
"""

import posixpath
import re
from collections.abc import Callable, Iterator
from fnmatch import fnmatchcase
from itertools import pairwise

from muster_common.text import shell
from muster_common.text.shell import Command, Document, Word
from muster_user_data import effects
from muster_user_data.effects import NAMES_FOLDER, NAMES_SPEC, Action, Effect, Lines

_SHEBANG = re.compile(
    r"#![ \t]*(?:/usr)?/bin/(?:env +(?=\w+\s*\n))?(sh|dash|bash)( +-[euxv]+)? *\n"
)
# These end a script where /bin/sh is dash.
_BASH_ONLY = re.compile(r"pipefail|<<<|\w=\(|[<>]\(|^\s*+function\s", re.MULTILINE)
_ASSIGNMENT = re.compile(r"[A-Za-z_]\w*+\+?=")
_OCTAL = re.compile(r"[0-7]{1,5}")
_SHELLS = {"sh", "dash", "bash"}
_WRAPPERS = {"sudo", "env", "command", "exec", "nohup", "nice", "time"}
_PRINTERS = {"echo", "printf", "ls", "realpath", "readlink", "dirname"}  # they print their words
_READERS = _PRINTERS | frozenset(
    """: [ [[ auditctl b2sum base64 cat chattr chcon cksum cmp cut diff du egrep false fgrep file
    getfacl grep head inotifywait less logger lsattr md5sum mkdir more nl od restorecon sha1sum
    sha256sum sha512sum sleep stat strings sync tac tail test true wall wc""".split()  # noqa: SIM905
)
_RUN_INPUT = _SHELLS | {"at", "batch", "crontab", "xargs", "su", "python3", "read"}
# Before `&&` these prepare the next command; others may be its condition.
_PREPARATIONS = frozenset(
    """apt apt-get cat cd chgrp chmod chown dnf echo install mkdir rm sleep systemctl tee true umask
    yum""".split()  # noqa: SIM905
)
_COPIERS = {"cp", "mv", "ln", "install", "rsync", "scp"}
# Files here are run or applied although no command names them.
_AUTOMATIC = re.compile(r"/(?:systemd|cron[^/]*|tmpfiles\.d|cloud|rc\.d|init\.d)/|/rc\.local|/cron")
_DEEPEST = 4  # scripts inside scripts

IsUsed = Callable[[str], bool]
"""Whether the user data refers to the file with this path, apart from writing it."""


def of_script(text: str, lines: Lines, is_used: IsUsed, depth: int = 0) -> list[Effect]:
    """Return the effects of an executable file, in their order."""
    if not effects.CONCERNS_MUSTER.search(text):
        return []
    shebang = _SHEBANG.match(text)
    if shebang is None or depth > _DEEPEST:
        return [*effects.of_program(text)]
    try:
        found = [*_Script(text, lines, is_used, depth).read()]
    except shell.ShellSyntaxError:
        return [*effects.of_program(text)]
    is_portable = shebang[1] == "bash" or not _BASH_ONLY.search(text)
    return found if is_portable else [*effects.uncertain(found)]


def of_file(path: str, text: str, is_used: IsUsed, depth: int = 0) -> Iterator[Effect]:
    """Yield the effects of writing a file other than the spec: it may be run later."""
    if text.startswith("#!"):
        lines = effects.lines_of(text, None)
        yield from effects.uncertain(of_script(text, lines, is_used, depth + 1))
    elif _AUTOMATIC.search(path) or is_used(path):
        yield from effects.of_text(text)


class _Script:
    """Reads the commands of one script in order."""

    def __init__(self, text: str, lines: Lines, is_used: IsUsed, depth: int) -> None:
        self._text, self._lines, self._is_used, self._depth = text, lines, is_used, depth
        self._umask: int | None = 0o022
        self._may_have_ended = self._is_in_folder = False

    def read(self) -> Iterator[Effect]:
        is_conditional = False
        for command in shell.commands(self._text):
            if not command.is_captured:
                is_conditional = _is_conditional(command, after_condition=is_conditional)
            is_certain = not (is_conditional or command.is_nested or self._may_have_ended)
            prefix, name, arguments = _split(command)
            found = [
                *self._of_unknown([each for each in prefix if _ASSIGNMENT.match(each.text)]),
                *self._of_outputs(command, name, arguments),
                *self._of_program(command, name, arguments),
            ]
            yield from found if is_certain else effects.uncertain(found)
            self._track(prefix, name, [each.text for each in arguments], is_certain=is_certain)

    def _track(self, prefix: list[Word], name: str, words: list[str], *, is_certain: bool) -> None:
        """Note what a command means for the later ones."""
        if name == "umask" and words:
            self._umask = int(words[0], 8) if is_certain and _OCTAL.fullmatch(words[0]) else None
        elif name in {"cd", "pushd"}:
            self._is_in_folder |= any(map(NAMES_FOLDER.search, words))
        elif name == "exit":
            handles_error = not is_certain and words and words[0].isdigit() and words[0] != "0"
            self._may_have_ended |= not handles_error
        elif name in {"reboot", "poweroff", "shutdown"} or (name and Word("exec") in prefix):
            self._may_have_ended = True

    def _of_outputs(self, command: Command, name: str, arguments: list[Word]) -> Iterator[Effect]:
        """Yield the effects of redirections and of `tee`."""
        document = _input(command) if name == "tee" or _copies_input(command) else None
        targets = [(operator.removeprefix("1"), word) for operator, word in command.outputs]
        is_plain = len(targets) <= 1
        if name == "tee":
            options = {each.text for each in arguments if each.text.startswith("-")}
            is_plain &= options <= {"-a", "--append"}
            targets += [(">>" if options else ">", each) for each in _operands(arguments)]
        for operator, target in targets:
            if not _is_spec(target):
                yield from self._of_target(target)
                printed = " ".join(each.text for each in arguments) if name in _PRINTERS else ""
                text = document.text if document else printed
                yield from of_file(target.text, text, self._is_used, self._depth)
            elif document and is_plain and operator in {">", ">>", ">|"}:
                yield self._write(command, document, appends=operator == ">>")
            else:
                yield Effect(Action.MAY_WRITE)

    def _write(self, command: Command, document: Document, *, appends: bool) -> Effect:
        uses_sudo = Word("sudo") in command.words  # it has a umask of its own
        if not document.is_literal or self._umask is None or (uses_sudo and self._umask != 0o022):
            return Effect(Action.MAY_WRITE)
        return Effect(
            Action.APPEND if appends else Action.WRITE,
            self._lines[command.line],
            document.text.encode(),
            self._lines[document.line :],
            0o666 & ~self._umask,
        )

    def _of_program(self, command: Command, name: str, arguments: list[Word]) -> Iterator[Effect]:
        line = self._lines[min(command.line, len(self._lines) - 1)]
        words = [each.text for each in arguments]
        if name == "muster":
            yield from self._of_muster(arguments, line)
        elif name in {"rm", "unlink", "chmod", "chown", "chgrp"}:
            yield from self._of_metadata(name, arguments, line)
        elif name in _COPIERS or [name, *words[:2]] == ["aws", "s3", "cp"]:
            yield from self._of_copy(name, arguments[2:] if name == "aws" else arguments)
        elif name == "touch":
            yield from (effect for each in arguments for effect in self._of_target(each))
        elif name in _SHELLS and _is_inline_script(arguments):
            text = f"#!/bin/{name}\n{words[1]}"
            lines = effects.lines_of(text, line, verbatim=False)
            found = of_script(text, lines, self._is_used, self._depth + 1)
            yield from found if self._umask == 0o022 else effects.uncertain(found)
        elif name in _PRINTERS and command.is_captured:
            if any(map(self._may_be_spec, arguments)):  # the path may end up in a variable
                yield Effect(Action.MAY_FILL_FOLDER)
        elif name not in {"", "tee", "cd", "pushd"} and not _only_reads(name, words):
            yield from self._of_unknown([*command.words, *_piped_code(command, name)])
            yield from [Effect(Action.MAY_FILL_FOLDER)] if self._is_in_folder else ()

    def _of_muster(self, arguments: list[Word], line: int | None) -> Iterator[Effect]:
        if arguments[:1] != [Word("join")]:
            return
        join = Effect(Action.JOIN, line, arguments=tuple(each.text for each in arguments[1:]))
        if all(each.is_literal for each in arguments):
            yield join
        elif join.creates_file or effects.SPEC_OPTION.search(self._text):
            yield Effect(Action.MAY_JOIN)
        elif any(
            not word.is_literal and before.text != "--timeout"
            for before, word in pairwise(arguments)
        ):
            yield Effect(Action.MAY_FILL_FOLDER)

    def _of_metadata(self, name: str, arguments: list[Word], line: int | None) -> Iterator[Effect]:
        """Yield the effect of a command that removes a file, or changes its mode or owner."""
        operands = _operands(arguments)
        if not any(map(self._may_be_spec, operands)):
            return
        value = operands[0]
        is_plain = any(map(_is_spec, operands)) and not any(
            each.text.startswith("--") for each in arguments
        )
        if is_plain and name in {"rm", "unlink"}:
            yield Effect(Action.REMOVE, line)
        elif is_plain and name == "chmod" and _OCTAL.fullmatch(value.text):
            yield Effect(Action.CHMOD, line, mode=int(value.text, 8))
        elif is_plain and name != "chmod" and re.fullmatch(r"[\w-]*(:[\w-]+)?", value.text):
            user, _, group = value.text.partition(":") if name == "chown" else ("", "", value.text)
            yield Effect(Action.CHOWN, line, arguments=(user, group))
        else:
            yield Effect(Action.MAY_CHANGE)

    def _of_copy(self, name: str, arguments: list[Word]) -> Iterator[Effect]:
        options = "".join(each.text for each in arguments if re.match(r"-\w", each.text))
        if name == "install" and "d" in options:
            if any(map(self._may_be_spec, arguments)) and _closes_folder(arguments):
                yield Effect(Action.MAY_CHANGE)
            return
        # The destination is not the last word if options follow it, or one of them gives it.
        if "t" in options or len(arguments) < 2 or _has_late_options(arguments):
            yield from self._of_unknown(arguments)
            return
        *sources, target = _operands(arguments) or arguments
        if not (NAMES_FOLDER.search(target.text) or (self._is_in_folder and target.text == ".")):
            yield from self._of_target(target)
        elif any(fnmatchcase("muster.toml", posixpath.basename(each.text)) for each in sources):
            yield Effect(Action.MAY_WRITE)
        elif not all(each.is_literal and each.text[-1:] not in "./" for each in arguments[:-1]):
            yield Effect(Action.MAY_FILL_FOLDER)
        if name == "mv" and any(map(self._may_be_spec, sources)):
            yield Effect(Action.MAY_CHANGE)

    def _of_target(self, target: Word) -> Iterator[Effect]:
        """Yield the effect of writing unknown content to a path."""
        is_elsewhere = target.is_literal and re.fullmatch(r"(?:/|\w+://)[^\r]*", target.text)
        if _is_spec(target) or (NAMES_SPEC.search(target.text) and not is_elsewhere):
            yield Effect(Action.MAY_WRITE)
        elif not target.is_literal and self._may_be_spec(target):
            yield Effect(Action.MAY_FILL_FOLDER)

    def _of_unknown(self, words: list[Word]) -> Iterator[Effect]:
        return effects.of_program(" ".join(each.text for each in words))

    def _may_be_spec(self, word: Word) -> bool:
        """Return True if a word may stand for the file or its directory."""
        if word.is_literal and word.text.startswith("/"):
            return _is_spec(word) or bool(NAMES_FOLDER.match(word.text))
        is_named = NAMES_SPEC.search(word.text) or NAMES_FOLDER.search(word.text)
        return bool(is_named) or (self._is_in_folder and not word.is_literal)


def _split(command: Command) -> tuple[list[Word], str, list[Word]]:
    """Return a command's assignments and wrappers, the name of its program, and the arguments."""
    words, start = command.words, 0
    while start < len(words):
        name = re.sub(r"^(?:/usr)?(?:/local)?/s?bin/", "", words[start].text)
        if name not in {*_WRAPPERS, "timeout"} and not _ASSIGNMENT.match(name):
            return words[:start], name, words[start + 1 :]
        start += 2 if name == "timeout" else 1
    return words, "", []


def _is_conditional(command: Command, *, after_condition: bool) -> bool:
    if command.previous is None or command.operator == "||":
        return bool(command.operator)
    is_prepared = command.operator == "|" or _split(command.previous)[1] in _PREPARATIONS
    return after_condition or not is_prepared


def _is_spec(word: Word) -> bool:
    return word.is_literal and effects.is_spec_path(word.text)


def _operands(arguments: list[Word]) -> list[Word]:
    return [each for each in arguments if not each.text.startswith("-")]


def _copies_input(command: Command) -> bool:
    _, name, arguments = _split(command)
    return name == "cat" and arguments in ([], [Word("-")])


def _input(command: Command) -> Document | None:
    """Return the here-document that a command reads, directly or from `cat`."""
    source = command.previous if command.operator == "|" else None
    if command.document is None and source and _copies_input(source) and not source.outputs:
        return source.document
    return command.document


def _piped_code(command: Command, name: str) -> list[Word]:
    """Return the standard input of a program, as far as it may be code or names of files."""
    document = _input(command)
    source = command.previous if command.operator == "|" and name in _RUN_INPUT else None
    return [
        *([Word(f"\n{document.text}\n")] if document else ()),
        *(source.words if source else ()),
    ]


def _only_reads(name: str, words: list[str]) -> bool:
    if name in {"sed", "awk"}:
        edits = re.compile(r"-[A-Za-z]*i|--in|.*(?:\bw|>).*muster\.toml")
        return not any(map(edits.match, words))
    if name == "find":
        return not any(each.startswith(("-exec", "-ok", "-delete", "-fprint")) for each in words)
    if name == "tar":
        return bool(words and re.fullmatch(r"-?[a-wyzJ]*c[a-wyzJ]*|--create", words[0]))
    return name in _READERS


def _is_inline_script(arguments: list[Word]) -> bool:
    if len(arguments) != 2 or not arguments[1].is_literal:
        return False
    return re.fullmatch(r"-[eulx]*c[eulx]*", arguments[0].text) is not None


def _has_late_options(arguments: list[Word]) -> bool:
    return (
        any(each.text.startswith(("--target", "--output")) for each in arguments)
        or any(each.text.startswith("--") for each in arguments[-2:])
        or arguments[-1].text.startswith("-")
    )


def _closes_folder(arguments: list[Word]) -> bool:
    """Return True if `install -d` may leave a directory that musterd cannot enter."""
    given = " ".join(each.text for each in arguments)
    mode = re.search(r"(?:-d?m|--mode)[ =]?(\S+)", given)
    allowed = r"0?7[57][05]" if "musterd" in given else r"0?7[57]5"
    return mode is not None and not re.fullmatch(allowed, mode[1])
