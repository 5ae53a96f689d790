"""What is refused of user data, by code; muster's catalogue has the words.

The catalogue is loaded only to print them: the boot waits for this program.
"""

from enum import StrEnum


class Refusal(StrEnum):
    """A code of `muster_common.messages.host`, which a test compares."""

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
    SECTIONS = "user-data-without-sections"
    TWICE = "user-data-key-twice"
    EMPTY = "user-data-value-missing"
    TAG = "user-data-yaml-tag"
    KEY = "user-data-key-unusable"
    SIZE = "user-data-mapping-too-large"


class UserDataError(Exception):
    """The user data cannot be used.

    Attributes:
        code: names the message.
        params: its parameters, without any value that the user data holds: it may be the cluster
            token.
    """

    def __init__(self, code: Refusal, **params: str) -> None:
        super().__init__(code.value)
        self.code = code
        self.params = params

    def __str__(self) -> str:
        """Return what, why and what to do in one line."""
        from muster_common.messages import host  # noqa: F401 - it fills the catalogue
        from muster_common.messages.message import Message

        problem = Message.catalogue[self.code](**self.params)
        return f"{problem.sentence}; {problem.fix}"


class SilentError(UserDataError):
    """There is no answer yet, which may pass by itself."""


class ContentError(UserDataError):
    """The user data must be written otherwise."""

    def __init__(self, code: Refusal, where: str = "") -> None:
        super().__init__(code, where=where)
