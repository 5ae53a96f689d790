"""Finds mistakes in a health check that is a command, without running it. Pure.

No result quotes the command, which may contain a password.
"""

import re
import shlex
from collections.abc import Iterator
from contextlib import suppress
from posixpath import basename

from muster_common.health.checks import shell_for, strip_quoted
from muster_common.text import shell
from muster_common.text.shell import Command, Word

_URL = "write a URL such as http://localhost:8080/health"
_NO_COMMAND = {
    r"(?i)(y|yes|on|enabled?|auto|default|https?|tcp)$|(?-i:True|TRUE)$": (
        "it does not say what to check; write a URL or a command"
    ),
    r"(?i)(n|disabled?|null|nil|never|skip|n/a|-|~)$": "for no check, write health = false",
    r"(HEALTHCHECK|CMD|CMD-SHELL)[ ,]": "that is Docker's syntax; write only the command after CMD",
    r"""\[\s*["']?[\w/.-]+["']?\s*,|\[["']""": "it is a list; write the command as one line",
    r"(GET|HEAD|POST) /|/$|/[\w/.-]*\?\w+=": f"it is only the path of a request; {_URL}",
    r"(?i)(//)?(localhost|[0-9]+(\.[0-9]+){3}|\[[0-9a-f:]+\]"
    r"|[\w.-]+\.(com|net|org|io|internal|local))([/?:]|$)|[0-9]+/|(https?|tcp)(//| [0-9]+$)": (
        f"it lacks a scheme; {_URL}"
    ),
    r"(?i)\W(https?|tcp)://": "remove the quotes or brackets around the URL",
}
_BACKGROUND = re.compile(r"(?<![&<>|])&(?![&>])")
_LAST_IN_BACKGROUND = re.compile(f"{_BACKGROUND.pattern}$")
_CUT_URL = re.compile(r"(?:://|\?)[^\s&;|<>]*(&(?![&>\s]|$)|;\w+=)")
_ASSIGNMENT = re.compile(r"[A-Za-z_]\w*=")
# Programs that run their arguments -> their options that take a value.
_WRAPPERS = {
    "timeout": {"-k", "-s", "--kill-after", "--signal"},
    "sudo": {"-u", "-g", "--user", "--group"},
    "runuser": {"-u", "-g", "--user", "--group"},
    "nice": {"-n"},
    "env": {"-u"},
    "exec": set(),
}
_BUILTIN = re.compile(
    r":|\[\[?|test|true|false|echo|printf|read|exit|return|exec|set|unset|export|cd|pwd|kill|wait"
    r"|trap|umask|ulimit|command|type|hash|time|let|declare|typeset|readonly|shopt|shift|mapfile"
)
_ALWAYS_PASS = {"true", ":", "echo", "printf", "logger", "sleep"}
_FILTERS = {"cat", "head", "tail", "tee", "wc", "cut", "tr", "sort", "uniq"}
_SHALLOW = re.compile(
    r"(pgrep|pidof|kill -0|systemctl( \S+)* (is-active|status)|service \S+ status"
    r"|(nc|ncat|netcat)( \S+)* -\w*z\w*)( |$)"
)
_PROGRAM_FOLDER = re.compile(
    r"/(usr|s?bin|opt|etc|srv|var|home|root|lib|snap|mnt)/|.*(/s?bin/|\.(sh|py)$)"
)


def error(text: str) -> str:
    """Return why a command can never pass, "" if it may."""
    for pattern, why in _NO_COMMAND.items():
        if re.match(pattern, text):
            return why
    commands = _commands(text)
    try:
        shlex.split(text)
    except ValueError:
        if not commands:  # each of the two parsers lacks some valid syntax
            return "a quote is not closed"
    if re.fullmatch(r"[^#]*[^\\](&&|\|)", text):
        return "a command is missing after its last operator"
    return ""


def warnings(text: str) -> Iterator[str]:
    """Yield why a command may pass for a failed service, or fail for a working one."""
    if why := find_early_end(text):
        yield why
    if re.fullmatch(r"/\S*", text) and not _PROGRAM_FOLDER.match(text):
        yield f"it runs as a program; if it is the path of a request, {_URL}"
    if re.search("(^| )[\u2013\u2014\u2018\u201c]", text):
        yield "it has typographic quotes or dashes, which the shell does not know; type them again"
    if not (commands := _commands(text)):
        return
    if _LAST_IN_BACKGROUND.search(_unquoted(text)) and text.endswith("&") and not _waits(commands):
        yield "it runs in the background, so it always passes; remove the last &"
    elif text in {"true", ":"}:
        yield "it is a command that always passes; write a URL, or health = false for no check"
    elif _hides_failure(commands, text):
        yield "only its last command decides, and that passes even if the service has failed"
    elif len(commands) == 1 and _SHALLOW.match(" ".join(_arguments(commands[0]))):
        yield "it passes for a frozen service too; use a URL or the service's client"
    yield from _of_programs(commands)


def find_early_end(text: str) -> str:
    """Return the warning about an & or ; in the middle of a command, "" if there is none."""
    if not (commands := _commands(text)):
        return ""
    unquoted = _unquoted(text.removesuffix("&"))
    if cut := _CUT_URL.search(unquoted):
        return f"the shell ends the command at the {cut[1][0]} in its URL; put the URL in quotes"
    if _BACKGROUND.search(unquoted) and not _waits(commands):
        return "a command runs in the background, so its failure is ignored; remove the &"
    return ""


def _unquoted(text: str) -> str:
    return strip_quoted(text).partition(" #")[0]


def _waits(commands: list[Command]) -> bool:
    return any(_arguments(each)[0] == "wait" for each in commands)


def _of_programs(commands: list[Command]) -> Iterator[str]:
    piped = [each.previous for each in commands if each.operator == "|"]
    for each in commands:
        name, *arguments = _arguments(each)
        if name in {"sh", "bash", "su"} and "-c" in arguments[:-1]:
            script = arguments[arguments.index("-c") + 1]
            if name == "sh" and basename(shell_for(script)) != name:
                yield "it gives Bash's syntax to sh, which lacks it on Debian; write bash -c"
            if len(commands) == 1:
                yield from warnings(script)
        elif why := _misuse(name, arguments, is_read=each.is_captured or each in piped):
            yield why


def programs(text: str) -> Iterator[str]:
    """Yield the names and absolute paths of the programs without which a command cannot work."""
    commands = _commands(text)
    names = {_arguments(each)[0] for each in commands}
    alternatives = {_arguments(each)[0] for each in commands if each.operator == "||"}
    may_define = names & {".", "source", "eval", "alias"} or re.search(
        r"PATH=|\(\s*\)|function |\[\[|\(\(", text
    )
    if may_define or alternatives - {"exit", "false"}:
        return
    for each in commands:
        for first, *_ in () if each.is_nested else _layers(each):
            is_relative = "/" in first.text and not first.text.startswith("/")
            if first.is_literal and not is_relative and not _BUILTIN.fullmatch(first.text):
                yield first.text
            if basename(first.text) in {"sudo", "runuser"}:
                break  # they have a search path of their own


def _commands(text: str) -> list[Command]:
    with suppress(shell.ShellSyntaxError):
        return shell.commands(text)
    return []


def _layers(command: Command) -> Iterator[list[Word]]:
    """Yield a command's words, and then those of what a wrapper such as `timeout` runs."""
    words = command.words
    while True:
        while words and _ASSIGNMENT.match(words[0].text):
            words = words[1:]
        if not words:
            return
        yield words
        name, words = basename(words[0].text), words[1:]
        if name not in _WRAPPERS:
            return
        while words and (option := words[0].text).startswith("-"):
            if option != "--" and option not in _WRAPPERS[name]:
                return
            words = words[1 if option == "--" else 2 :]
        words = words[1:] if name == "timeout" else words


def _arguments(command: Command) -> list[str]:
    """Return the name and the arguments of the program that does the work."""
    first, *rest = [[Word("")], *_layers(command)][-1]
    return [basename(first.text), *(each.text for each in rest)]


def _has(arguments: list[str], letters: str, *names: str) -> bool:
    """Return True if one of these short or long options is given."""
    return any(
        re.match(f"-[A-Za-z0-9]*[{letters}]", each) or each.startswith(names) for each in arguments
    )


def _hides_failure(commands: list[Command], text: str) -> bool:
    *earlier, last = commands
    if last.operator == "||" and _arguments(last)[0] == "exit" and last.previous in earlier:
        return _arguments(last) == ["exit", "0"] or _hides_failure(earlier, text)
    name, *arguments = _arguments(last)
    may_exit = any(_arguments(each)[0] in {"exit", "set", "exec"} for each in earlier)
    if last.is_nested or may_exit or last.operator == "&&" or "/dev/tcp/" in text:
        return False
    if last.operator == "|":
        return name in _FILTERS or (name == "jq" and not _has(arguments, "e", "--exit-status"))
    return name in _ALWAYS_PASS or (name, arguments) == ("exit", ["0"])


def _misuse(name: str, arguments: list[str], *, is_read: bool) -> str:
    """Return what a well-known program lacks; `is_read` if another one judges its output."""
    if name == "curl" and not is_read and not _has(arguments, "fK", "--fail", "--config"):
        return "curl exits with 0 on an HTTP error such as 503; add -f, or write only the URL"
    if name in {"redis-cli", "valkey-cli"} and not is_read and "-e" not in arguments:
        return f"{name} exits with 0 on an error reply such as LOADING; add -e"
    if name == "wget" and not _has(arguments, "O", "--spider", "--output-doc", "--delete-after"):
        return "wget saves a new file at every check; add -O /dev/null, or write only the URL"
    if name == "ping" and not _has(arguments, "cw"):
        return "ping never ends without -c"
    if name == "docker" and arguments[:2] in (["exec", "-it"], ["exec", "-ti"]):
        return "a check has no terminal; remove -it"
    return ""
