"""Value types and patterns shared by all tables of the spec."""

from typing import Annotated, Any, Literal

from pydantic import ConfigDict, Field

# RFC 1123 with underscores: hostnamectl, Corosync, Pacemaker and pcs accept them.
HOST_NAME = r"^[A-Za-z0-9_](?:[A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?(?:\.[A-Za-z0-9_-]{1,63}){0,8}$"
# An XML id as pcs accepts it: the CIB uses resource and group names as ids.
CIB_ID = r"^[A-Za-z_][A-Za-z0-9_.-]{0,254}$"

PATTERN = "regexp%"  # prefix of a regular expression where pcs expects a name

# pydantic reads this attribute of a plain dataclass: a misspelt key is an error, never ignored.
STRICT = ConfigDict(extra="forbid")

MEANT: dict[str, str] = {}
"""A pattern of the spec -> its description for error messages."""


def text(pattern: str, meant: str, max_length: int | None = None) -> Any:
    """Return the constraint for a string: its pattern, with a description for users."""
    MEANT[pattern] = meant
    return Field(pattern=pattern, max_length=max_length)


CibId = Annotated[str, text(CIB_ID, "a letter or _, followed by letters, digits, _, . and -")]
Scalar = str | int | bool
Options = dict[str, Scalar]
Role = Literal["Started", "Stopped", "Promoted", "Unpromoted"]
