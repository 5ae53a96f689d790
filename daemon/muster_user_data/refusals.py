"""Errors of user data, by code; muster's message catalogue has the text.

The catalogue is loaded only when an error is printed, because the boot waits for this program.
"""

from enum import StrEnum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from muster_common.messages.message import Problem


class Refusal(StrEnum):
    """A code of `muster_common.messages.user_data`, which a test compares."""

    UNFINISHED = "user-data-unfinished"
    SILENT = "user-data-silent"
    LIBRARY_MISSING = "user-data-library-missing"
    READER_FAILED = "user-data-reader-failed"
    TORN = "user-data-torn"
    LARGE = "user-data-too-large"
    PACKED = "user-data-packed-otherwise"
    ENCODING = "user-data-not-utf8"
    HEADER = "user-data-without-header"
    TEMPLATE = "user-data-template"
    INCLUDE = "user-data-include"
    PATCH = "user-data-patch"
    MERGE = "user-data-merge"
    SOME = "user-data-launch-index"
    TOML = "user-data-toml"
    YAML = "user-data-not-yaml"
    PLACE = "user-data-misplaced"
    SPELLING = "user-data-misspelled"
    OUTDENTED = "user-data-outdented"
    PASTED = "user-data-pasted"
    FENCE = "user-data-markdown-fence"
    KEPT = "user-data-kept"
    SECTIONS = "user-data-without-sections"
    TWICE = "user-data-key-twice"
    EMPTY = "user-data-value-missing"
    TAG = "user-data-yaml-tag"
    KEY = "user-data-key-unusable"
    SIZE = "user-data-mapping-too-large"
    SCRIPT_HEADER = "user-data-script-header"
    IGNORED = "user-data-ignored"
    KEY_IGNORED = "user-data-key-ignored"
    REPLACED = "user-data-list-replaced"
    MERGE_UNUSABLE = "user-data-merge-unusable"
    NOT_LIST = "user-data-not-a-list"
    COMMAND = "user-data-command-not-text"
    FILE_ENTRY = "user-data-file-entry"


class UserDataError(Exception):
    """The user data is unusable.

    Attributes:
        code: of the message.
        params: its parameters. They contain no value of the user data, which may be the token.
    """

    def __init__(self, code: Refusal, **params: str) -> None:
        super().__init__(code.value)
        self.code = code
        self.params = params

    def problem(self) -> "Problem":
        """Return the message from the catalogue."""
        from muster_common.messages import user_data  # noqa: F401 - it fills the catalogue
        from muster_common.messages.message import Message

        return Message.catalogue[self.code](**self.params)

    def __str__(self) -> str:
        """Return problem, cause and fix in one line."""
        problem = self.problem()
        return f"{problem.sentence}; {problem.fix}"


class SilentError(UserDataError):
    """The metadata service has not responded yet, which may be temporary."""


class ContentError(UserDataError):
    """The user data must be corrected; line, key and cause are given where they are known."""

    def __init__(
        self, code: Refusal, line: int | None = None, key: str = "", *, cause: str = ""
    ) -> None:
        texts = ((key, f": `{key}`"), (line, f" at line {line}"), (cause, f" ({cause})"))
        super().__init__(code, where="".join(text for known, text in texts if known))
        self.line, self.key, self.cause = line, key, cause
