"""The muster.toml that user data leaves on a node, as far as that is certain."""

import argparse
import math
import re
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import NoReturn

from muster_common import join_spec
from muster_common.messages import check as messages
from muster_common.messages.message import Severity
from muster_common.text import durations
from muster_spec.spec.findings import Finding
from muster_user_data.effects import DEFAULT_MODE, Action, Effect, Lines, lines_of

_DAEMON = "musterd"
_DAEMON_GROUPS = {_DAEMON, "muster"}  # as in musterd.service
_JOIN_MODE = 0o640


@dataclass(frozen=True)
class Embedded:
    """A muster.toml.

    Attributes:
        content: the file.
        lines: in the checked file, for each of its own.
        mode_line: the line that decided its mode.
        is_from_join: whether `muster join` wrote it.
    """

    content: bytes
    lines: Lines
    user: str = "root"
    group: str = "root"
    mode: int = DEFAULT_MODE
    mode_line: int | None = None
    is_from_join: bool = False

    def line(self, own: int | None) -> int | None:
        """Return the line in the checked file for one of its own; the first for None."""
        return self.lines[min(own or 1, len(self.lines)) - 1] if self.lines else None


@dataclass
class Outcome:
    """The state after cloud-init has finished.

    Attributes:
        file: None if there is none, or it is not known.
        is_known: False if only the boot shows whether there is a file, and what it contains.
        findings: the problems of the commands and of the file's permissions.
    """

    file: Embedded | None = None
    is_known: bool = True
    findings: list[Finding] = field(default_factory=list)


def outcome(effects: Sequence[Effect]) -> Outcome:
    """Apply the effects to a node whose image has no muster.toml."""
    state = Outcome()
    for effect in effects:
        _apply(state, effect)
    actions = {each.action for each in effects}
    is_awaited = any(each.creates_file for each in effects)
    file = state.file
    if file is None:
        # Unless `muster join` fails, the file was removed again, perhaps after musterd read it.
        state.is_known &= not is_awaited or bool(state.findings and Action.REMOVE not in actions)
    else:
        state.is_known &= Action.MAY_CHANGE not in actions and _has_known_access(file)
    if Action.MAY_JOIN in actions:
        state.is_known &= file is not None and not file.is_from_join
    state.is_known &= actions.isdisjoint({Action.MAY_WRITE, Action.MAY_FILL_FOLDER})
    if file is not None or not (is_awaited and state.is_known):  # the node does not need the join
        state.findings = [as_warning(each) for each in state.findings]
    if not state.is_known:
        state.file = None
    elif file is not None and not _is_readable(file):
        owner, mode = f"{file.user}:{file.group}", f"{file.mode:04o}"
        problem = messages.CHECK_SPEC_UNREADABLE(owner=owner, mode=mode)
        state.findings.append(Finding(problem, line=file.mode_line))
    elif not is_awaited:
        state.findings += (
            Finding(messages.CHECK_SPEC_ELSEWHERE(path=each.arguments[0]), line=each.line)
            for each in effects
            if each.action is Action.WRITE_ELSEWHERE
        )
    return state


def as_warning(finding: Finding) -> Finding:
    """Return a finding that does not make the file invalid."""
    return replace(finding, problem=finding.problem.having(Severity.WARNING))


def _apply(state: Outcome, effect: Effect) -> None:
    file = state.file
    match effect.action:
        case Action.JOIN:
            _join(state, effect)
        case Action.REMOVE:
            state.file = None
        case Action.WRITE if file is None:
            state.file = Embedded(
                effect.content, effect.lines, mode=effect.mode, mode_line=effect.line
            )
        case Action.WRITE if file:
            state.file = replace(
                file, content=effect.content, lines=effect.lines, is_from_join=False
            )
        case Action.APPEND if file:
            lines = file.lines[: file.content.count(b"\n")] + effect.lines
            state.file = replace(file, content=file.content + effect.content, lines=lines)
        case Action.APPEND:
            state.is_known = False  # the image probably has the beginning
        case Action.CHMOD if file:
            state.file = replace(file, mode=effect.mode, mode_line=effect.line)
        case Action.CHOWN if file:
            user, group = effect.arguments
            state.file = replace(file, user=user or file.user, group=group or file.group)


def _has_known_access(file: Embedded) -> bool:
    """Return False if access depends on an account that the image may lack, or give to musterd."""
    if file.mode & 0o444 == 0o444 or (not file.mode & 0o044 and file.user != _DAEMON):
        return not file.user.isdigit()
    return file.user in {"root", _DAEMON} and file.group in {"root", "haclient", *_DAEMON_GROUPS}


def _is_readable(file: Embedded) -> bool:
    if file.user == _DAEMON:
        return bool(file.mode & 0o400)
    return bool(file.mode & (0o040 if file.group in _DAEMON_GROUPS else 0o004))


class _JoinOptions(argparse.ArgumentParser):
    """The options of `muster join`; a test compares them with the command's own."""

    def __init__(self) -> None:
        super().__init__(add_help=False)
        for option in ("--cluster", "--size", "--address", "--elastic-ip", "--timeout"):
            self.add_argument(option)
        for flag in ("--wait", "--no-check"):
            self.add_argument(flag, action="store_true")

    def error(self, message: str) -> NoReturn:
        raise ValueError(message)


def _join(state: Outcome, effect: Effect) -> None:
    try:
        content = _as_toml(_JoinOptions().parse_args(effect.arguments))
    except ValueError as error:
        state.findings.append(Finding(messages.CHECK_JOIN_OPTIONS(why=error), line=effect.line))
        return
    if content and state.file is None:
        lines = lines_of(content, effect.line, verbatim=False)
        state.file = Embedded(
            content.encode(), lines, "root", _DAEMON, _JOIN_MODE, effect.line, is_from_join=True
        )


def _as_toml(options: argparse.Namespace) -> str:
    """Return the file that `muster join` writes. Raises ValueError where it would refuse."""
    _validate(options)
    size = int(options.size) if options.size else None
    tables = join_spec.from_options(options.cluster, size, options.address, options.elastic_ip)
    return join_spec.format_file(tables) if tables else ""


def _validate(options: argparse.Namespace) -> None:
    """Raise ValueError for what `muster join` refuses although the spec's loader accepts it."""
    if options.elastic_ip and not options.address:
        raise ValueError("--elastic-ip needs --address")
    if options.timeout is not None and not options.wait:
        raise ValueError("--timeout needs --wait")
    if options.timeout is not None and not 0 < _seconds(options.timeout) < math.inf:
        raise ValueError("--timeout needs a duration, such as 900 or 15m")
    if options.size is not None and not re.fullmatch(r"[0-9]{1,9}", options.size):
        raise ValueError("--size needs a number")
    if options.cluster is not None and not re.fullmatch(r"[\w-]+", options.cluster, re.ASCII):
        raise ValueError("--cluster needs a name of letters, digits, _ and -")
    for option, value in (("--address", options.address), ("--elastic-ip", options.elastic_ip)):
        if value is not None and not re.fullmatch(r"[0-9.]+", value):
            raise ValueError(f"{option} needs an IPv4 address")


def _seconds(text: str) -> float:
    try:
        return float(text)
    except ValueError:
        return (durations.milliseconds(text) or 0) / 1000
