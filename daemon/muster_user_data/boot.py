"""What cloud-init does to muster.toml with this user data, and which steps it never runs."""

import posixpath
import shlex
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from difflib import get_close_matches
from functools import cache

from muster_user_data import effects, scripts, write_files
from muster_user_data.cloud_config import KEYS, Item, Merged
from muster_user_data.effects import CONCERNS_MUSTER, Action, Effect
from muster_user_data.parts import CONFIG, INCLUDE, PATCH, PROGRAM, Part
from muster_user_data.refusals import ContentError, Refusal, UserDataError

# Content types and keys in the order in which cloud-init runs them. Within one stage scripts run in
# the order of their file names, and `runcmd` is one of the last stage's scripts.
_BOOTHOOK, _DEFERRED = "text/cloud-boothook", "deferred"
_STAGES = (
    *("text/part-handler", _BOOTHOOK, "bootcmd", "write_files", _DEFERRED),
    *(f"text/x-shellscript-per-{often}" for often in ("once", "boot", "instance")),
    PROGRAM,
)
_ENCODED = ("b64", "base64", "!!binary")


@dataclass
class Boot:
    """The result of user data, as far as it concerns muster.toml.

    Attributes:
        effects: in their order.
        mistakes: why cloud-init skips a step that would create the file.
        warnings: why it skips other steps that concern muster.
        accounts: users and groups that the image must have, or the file is not written.
    """

    effects: list[Effect] = field(default_factory=list)
    mistakes: list[ContentError] = field(default_factory=list)
    warnings: list[ContentError] = field(default_factory=list)
    accounts: list[str] = field(default_factory=list)

    @property
    def awaited(self) -> bool:
        """Whether a node must wait for the file."""
        return any(each.creates_file for each in self.effects)


def of_parts(parts: Sequence[Part]) -> Boot:
    """Return the result of these parts of user data. Never raises."""
    texts = [each.text for each in parts]
    if not any(CONCERNS_MUSTER.search(text) or any(map(text.count, _ENCODED)) for text in texts):
        return Boot()
    return _Reader("\n".join(texts)).read(parts)


class _Reader:
    def __init__(self, text: str) -> None:
        self._boot, self._merged = Boot(), Merged()
        self._steps: dict[tuple[int, str], list[Effect]] = {}  # by stage and file name
        self._is_used = cache(lambda path: text.count(posixpath.basename(path)) > 1)

    def read(self, parts: Sequence[Part]) -> Boot:
        for part in parts:
            self._add(part)
        for key, entries, error in self._merged.lost:
            if self._merged.is_certain:
                self._skip(self._of_lost(key, entries), error)
            else:
                self._boot.effects += effects.uncertain(self._of_lost(key, entries))
        for item, error in self._merged.ignored:
            if error.code is not Refusal.KEY_IGNORED or _is_misspelled(error.key):
                self._skip(effects.of_text(item.source), error)
            else:
                self._boot.effects += effects.of_text(item.source)  # another module may run it
        lists = self._merged.lists
        files = lists.get("write_files", [])
        deferred = [*filter(write_files.is_deferred, files)]
        early = [each for each in files if not write_files.is_deferred(each)]
        for stage, name, found in (
            ("bootcmd", "", self._of_commands(lists.get("bootcmd", []))),
            ("write_files", "", self._of_files(early)),
            (_DEFERRED, "", self._of_files(deferred)),
            (PROGRAM, "runcmd", self._of_commands(lists.get("runcmd", []))),
        ):
            step = self._steps.setdefault((_STAGES.index(stage), name), [])
            collides = bool(step) and name in lists  # a script part that is named `runcmd`
            step += found
            if collides or (found and not self._merged.is_certain):
                step[:] = [*effects.uncertain(step)]
        self._boot.effects += (each for key in sorted(self._steps) for each in self._steps[key])
        return self._boot

    def _add(self, part: Part) -> None:
        if part.kind in {INCLUDE, PATCH}:
            # It may replace the lists of earlier parts.
            self._merged.is_certain &= not self._merged.lists
        elif part.kind == PROGRAM:
            self._add_script(part)
        elif not part.kind:
            self._skip(effects.of_text(part.text), _error(part.damage or Refusal.HEADER, part))
        elif part.kind == CONFIG and part.skipped:
            self._skip(effects.of_text(part.text), _error(Refusal.IGNORED, part, part.skipped))
        elif part.kind == CONFIG:
            self._add_config(part)

    def _add_config(self, part: Part) -> None:
        is_doubtful = part.is_doubtful or part.some or "launch-index" in part.text
        if is_doubtful and any(key in part.text for key in KEYS):
            self._merged.is_certain = False
            self._boot.effects += effects.of_text(part.text)
        try:
            self._merged.add(part)
        except UserDataError as error:
            if is_doubtful or not isinstance(error, ContentError) or error.code is Refusal.SIZE:
                self._merged.is_certain = False
                self._boot.effects += effects.of_text(part.text)
            else:
                moved = ContentError(error.code, part.line_of(error.line), cause=error.cause)
                self._skip(effects.of_text(part.text), moved)

    def _add_script(self, part: Part) -> None:
        text, first = part.text, part.line
        if text.partition("\n")[0].endswith("\r") or text.startswith("\r\n"):
            text = text.replace("\r\n", "\n")  # cloud-init's dos2unix
        if "\r" in text.partition("\n")[0]:
            error = _error(Refusal.IGNORED, part, "its lines end in CR without LF")
            self._skip(effects.of_text(text.replace("\r", "\n")), error)
            return
        stage = part.stage or PROGRAM
        if stage == _BOOTHOOK or part.is_template:
            body = text.removeprefix("\n")  # the rest of a template's header
            if stage == _BOOTHOOK:
                body = body.removeprefix("#cloud-boothook").lstrip()
            text, first = body, part.line_of(text.count("\n") - body.count("\n") + 1)
        is_executable = text.startswith("#!") and not part.has_byte_order_mark
        runnable = text.lstrip() if text.lstrip().startswith("#!") else f"#!/bin/bash\n{text}"
        if stage == _STAGES[0]:
            found = [*effects.of_program(text)]
        else:
            found = scripts.of_script(runnable, effects.lines_of(runnable, first), self._is_used)
        # Some releases of cloud-init run a boothook or a template that does not begin with `#!`.
        is_doubtful = part.is_doubtful or part.some or not is_executable
        key = _STAGES.index(stage), part.file_name if stage != _BOOTHOOK else f"{part.number:04}"
        if part.skipped:
            self._skip(found, _error(Refusal.IGNORED, part, part.skipped))
        elif not (is_executable or part.is_template or stage in _STAGES[:2]):
            self._skip(found, _error(Refusal.SCRIPT_HEADER, part))
        else:
            error = _error(Refusal.IGNORED, part, "it replaces a script with the same file name")
            self._skip(self._steps.get(key, ()), error)
            self._steps[key] = [*effects.uncertain(found)] if is_doubtful else found

    def _of_commands(self, entries: list[Item]) -> list[Effect]:
        """Return the effects of `bootcmd` or `runcmd`, which cloud-init joins into one script."""
        wrong = [each for each in entries if not isinstance(each.value, str | list | None)]
        if not wrong:
            return self._of_script(entries)
        error = ContentError(Refusal.COMMAND, wrong[0].line)
        self._skip(self._of_script(entries), error)
        return []

    def _of_script(self, entries: list[Item]) -> list[Effect]:
        commands = [(each, _command(each)) for each in entries]
        text = "".join(f"{command}\n" for _, command in commands)
        lines = (None, *(line for each, command in commands for line in each.lines(command)), None)
        return scripts.of_script(f"#!/bin/sh\n{text}", lines, self._is_used)

    def _of_files(self, entries: list[Item]) -> list[Effect]:
        found: list[Effect] = []
        accounts: list[str] = []
        for index, entry in enumerate(entries):
            try:
                own = write_files.of_entry(entry, self._is_used)
            except ValueError as cause:
                error = ContentError(Refusal.FILE_ENTRY, entry.line, cause=str(cause))
                self._skip(self._of_lost("write_files", entries[index:]), error)
                break
            if any(each.action in {Action.WRITE, Action.APPEND} for each in own):
                self._boot.accounts += accounts
            found += own
            accounts += write_files.unknown_accounts(entry)
        return found

    def _of_lost(self, key: str, entries: list[Item]) -> Iterator[Effect]:
        """Yield the effects that entries were meant to have."""
        if key != "write_files":
            yield from self._of_script(entries)
            return
        for entry in entries:
            try:
                yield from write_files.of_entry(entry, self._is_used)
            except ValueError:
                yield from effects.of_text(entry.source)

    def _skip(self, intended: Iterable[Effect], error: ContentError) -> None:
        if found := [*intended]:
            is_needed = any(each.creates_file for each in found)
            (self._boot.mistakes if is_needed else self._boot.warnings).append(error)


def _command(entry: Item) -> str:
    if isinstance(entry.value, list):
        return shlex.join(str(each) for each in entry.value)
    return entry.value if isinstance(entry.value, str) else entry.source


def _is_misspelled(key: str) -> bool:
    return bool(get_close_matches(key.lower(), KEYS, 1, 0.7))


def _error(code: Refusal, part: Part, cause: str = "") -> ContentError:
    return ContentError(code, part.line, cause=cause or ("" if part.line else part.name))
