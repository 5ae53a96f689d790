"""The one `muster:` mapping of the user data, or why there is none that could be used."""

import re

from muster_user_data.parts import CONFIG, INCLUDE, PATCH, PROGRAM, Part, parts
from muster_user_data.refusals import ContentError, Refusal, UserDataError
from muster_user_data.yaml_text import MAY_HOLD, Value, muster_of

# What makes /etc/muster/muster.toml while cloud-init runs, which is after musterd's start.
JOINS = re.compile(
    r"""muster[\s"',-]+join\b.{0,200}?--(?:cluster|size|address)\b|\bmuster\.toml\b""",
    re.DOTALL,
)
COMMENT = re.compile(r"^\s*#.*$", re.MULTILINE)
# As cloud-init's filters/launch_index.py has it: the others of one launch do not get that part.
SOME = re.compile(r"""launch-index["']?\s*:""")
SPEC_TABLE = re.compile(r"^\s*\[cluster\]\s*(?:#.*)?$", re.MULTILINE)
MERGES = re.compile(r"""merge_(?:how|type)["']?\s*:""")


def read(user_data: bytes) -> dict[str, Value] | None:
    """Return the mapping, None when there is none.

    The last part that has one counts, as cloud-init replaces a key by that of a later part. So a
    part that may have one and cannot be read matters only if none follows. A part that cloud-init
    overlooks counts only if no other has one.

    Raises:
        UserDataError: there is, or may be, a mapping that cannot be read.
    """
    found: dict[str, Value] | None = None
    refused: UserDataError | None = None
    for part in parts(user_data):
        try:
            mapping = _of(part)
            if mapping is None or (part.overlooked and found is not None):
                continue
            if (found is not None or refused) and (part.merges or MERGES.search(part.text)):
                raise ContentError(Refusal.MERGE)
            if part.some or SOME.search(part.text):
                raise ContentError(Refusal.SOME)
            found, refused = mapping, None
        except UserDataError as error:
            found, refused = None, error
    if refused:
        raise refused
    return found


def makes_spec_file(user_data: bytes) -> bool:
    """Return True if a script or command of the user data writes /etc/muster/muster.toml."""
    return any(
        part.kind in {CONFIG, PROGRAM} and JOINS.search(COMMENT.sub("", part.text))
        for part in parts(user_data)
    )


def _of(part: Part) -> dict[str, Value] | None:
    if part.refusal:
        raise part.refusal
    if part.kind == INCLUDE:
        raise ContentError(Refusal.INCLUDE)
    if part.kind == PATCH and "muster" in part.text:
        raise ContentError(Refusal.PATCH)
    if not part.kind and SPEC_TABLE.search(part.text):
        raise ContentError(Refusal.TOML)
    if part.kind in {PROGRAM, PATCH} or not MAY_HOLD.search(part.text):
        return None
    if part.kind != CONFIG:
        raise ContentError(Refusal.HEADER)
    return muster_of(part.text)
