"""Finds the one `muster:` mapping in user data."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from difflib import get_close_matches

from muster_user_data.boot import Boot, of_parts
from muster_user_data.effects import of_text
from muster_user_data.parts import CONFIG, INCLUDE, PATCH, PROGRAM, Part, parts
from muster_user_data.refusals import ContentError, Refusal, UserDataError
from muster_user_data.yaml_text import MAY_HOLD, Section, Value, muster_of

# As in cloud-init's filters/launch_index.py: other instances of the launch do not get that part.
SOME = re.compile(r"""launch-index["']?\s*:""")
SPEC_TABLE = re.compile(r"^[ \t]*\[cluster\][ \t\r]*(?:#.*)?$", re.MULTILINE | re.IGNORECASE)
MERGES = re.compile(r"""merge_(?:how|type)["']?\s*:""")
# A key with the spec's tables below it, and those tables without any key above them.
_ABOVE_SPEC = re.compile(
    r"^(?P<indent>[ -]*+)(?P<key>\w{4,12}+):[\s{]++(?:cluster|address|resource)\s*:", re.MULTILINE
)
_BARE_SPEC = re.compile(
    r"^(?:cluster:(?=.{0,100}\bsize:)|address:(?=.{0,100}private.ip:)|resource:(?=.{0,200}agent:))",
    re.MULTILINE | re.DOTALL,
)


@dataclass
class Reading:
    """What user data has for muster.

    Attributes:
        section: the one that counts, None if there is none.
        text: of the part that has the section or the errors; their lines refer to it.
        errors: why the user data is unusable.
        mistakes: what was probably meant for muster and is not read. These prevent a founding,
            but stop no running cluster.
        boot: what cloud-init does to /etc/muster/muster.toml.
    """

    section: Section | None = None
    text: str = ""
    errors: list[UserDataError] = field(default_factory=list)
    mistakes: list[ContentError] = field(default_factory=list)
    boot: Boot = field(default_factory=Boot)

    def mapping(self) -> dict[str, Value] | None:
        """Return the mapping, None if there is none. Raises the first error."""
        if self.errors:
            raise self.errors[0]
        return self.section.mapping if self.section else None


def read(user_data: bytes) -> dict[str, Value] | None:
    """Return the mapping, None if there is none.

    Raises:
        UserDataError: there is, or may be, a mapping that cannot be read.
    """
    return reading(user_data).mapping()


def reading(user_data: bytes) -> Reading:
    """Return the mapping with all of its problems.

    The last part with a mapping counts, as cloud-init replaces a key by that of a later part. So an
    unreadable part matters only if no mapping follows. A part that cloud-init ignores counts only
    if no other has a mapping.
    """
    found, every = Reading(), [*parts(user_data)]
    mistakes: list[ContentError] = []
    for part in every:
        try:
            section = _section(part)
            if section is None:
                mistakes += _overlooked(part.text) if part.kind == CONFIG or part.damage else ()
                continue
            if part.overlooked and found.section and not (found.errors or section.errors):
                continue
            if (found.section or found.errors) and (part.merges or MERGES.search(part.text)):
                raise ContentError(Refusal.MERGE)
            if part.some or SOME.search(part.text):
                raise ContentError(Refusal.SOME)
            found = Reading(section, part.text, [*section.errors], section.mistakes)
        except UserDataError as error:
            found = Reading(None, part.text, [error])
    found.boot, found.mistakes = of_parts(every), [*found.mistakes, *mistakes]
    return found


def _section(part: Part) -> Section | None:
    if part.refusal:
        raise part.refusal
    if part.kind == INCLUDE:
        raise ContentError(Refusal.INCLUDE)
    if part.kind == PATCH and "muster" in part.text:
        raise ContentError(Refusal.PATCH)
    is_toml = not part.kind and SPEC_TABLE.search(part.text)
    if is_toml and not any(of_text(part.text)):  # else it writes one, and lacks its header
        raise ContentError(part.damage, 1) if part.damage else ContentError(Refusal.TOML)
    if part.kind in {PROGRAM, PATCH} or not MAY_HOLD.search(part.text):
        return None
    if part.kind != CONFIG:
        raise ContentError(part.damage or Refusal.HEADER, 1)
    return muster_of(part.text)


def _overlooked(text: str) -> Iterator[ContentError]:
    """Yield the signs of a spec in a cloud-config that has no top-level `muster:` key."""
    for found in _ABOVE_SPEC.finditer(text):
        if (
            get_close_matches(found["key"].lower(), ["muster"], 1, 0.8)
            and found["key"] != "cluster"
        ):
            code = Refusal.PLACE if found["indent"] else Refusal.SPELLING
            yield ContentError(code, text.count("\n", 0, found.start()) + 1)
            return
    if bare := _BARE_SPEC.search(text):
        yield ContentError(Refusal.OUTDENTED, text.count("\n", 0, bare.start()) + 1, bare[0][:-1])
