"""The supervisor's report on the automatic backup."""

from dataclasses import dataclass


@dataclass(frozen=True)
class BackupReport:
    """The DC's knowledge, which every member repeats. Empty until there is a result.

    Attributes:
        location: of the last backup that is known.
        written: its time, in ISO 8601.
        why: the error of the last attempt, "" if it succeeded.
        fix: for that error.
    """

    location: str = ""
    written: str = ""
    why: str = ""
    fix: str = ""
