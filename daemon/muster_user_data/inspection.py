"""Inspects a muster.toml or user data offline, with the loader that a node uses."""

import re
from dataclasses import replace

from muster_common.errors import SettingsError
from muster_common.text import saved_text, toml_writer
from muster_spec.spec import lines, loader
from muster_spec.spec.findings import Finding, Inspection
from muster_spec.spec.schema import Tags
from muster_user_data import mapping
from muster_user_data.effects import of_text
from muster_user_data.refusals import ContentError, UserDataError

_USER_DATA = re.compile(
    r"^(?:#cloud-|#!|#include|mime-version:|content-type:|muster\s*:)|\A\s*+#(?:cloud-|!)",
    re.IGNORECASE | re.MULTILINE,
)
_TOML = re.compile(
    r"^[^\S\n]*+(?:\[\[?[\w .-]++\]|[\w.-]++[^\S\n]*+=[^\S\n]*+[^=\s])", re.MULTILINE
)


def inspect(content: bytes, name: str, tags: Tags | None = None) -> Inspection:
    """Return the spec that a file gives a new cluster, and all of its problems. Never raises.

    Args:
        content: a muster.toml, or user data in any format that a node accepts.
        name: of the file, for messages.
        tags: of the instances.
    """
    text = saved_text.decode(content[: saved_text.MAX_BYTES])
    looks_like_toml = name.lower().endswith(".toml") or (
        _TOML.search(text) and not any(of_text(text))
    )
    if looks_like_toml and not _USER_DATA.search(text) and not content.startswith(b"\x1f\x8b"):
        return _of_toml(content, name, tags or Tags(), Inspection("toml"))
    found = mapping.reading(content)
    # Line numbers are relative to the part; an unencoded part has an offset in the file.
    offset = text.count("\n", 0, max(text.find(found.text.replace("\r\n", "\n")), 0))
    errors = tuple(_finding(each, offset) for each in (*found.errors, *found.mistakes))
    errors += () if found.errors else tuple(_finding(each, 0) for each in found.boot.mistakes)
    inspection = Inspection("user-data", findings=errors, awaited=found.boot.awaited)
    if found.section is None or (found.errors and not found.section.mapping):
        return inspection
    numbers = {key: line + offset for key, line in found.section.lines.items()}
    document = toml_writer.format_compact(found.section.mapping).encode()
    inspection = _of_toml(document, name, tags or Tags(), replace(inspection, lines=numbers))
    if not found.errors:
        return inspection
    # A value that could not be read is not also missing.
    lost = {each.line for each in errors}
    kept = (each for each in inspection.findings[len(errors) :] if each.line not in lost)
    return replace(inspection, settings=None, findings=(*errors, *kept))


def _of_toml(content: bytes, name: str, tags: Tags, found: Inspection) -> Inspection:
    try:
        table = loader.parse(content, name)
    except SettingsError as invalid:
        return replace(found, findings=(*found.findings, found.locate(invalid.problem)))
    if found.kind == "toml":
        found = replace(found, lines=lines.of_toml(saved_text.decode(content)))
    settings, problems = loader.examine(tags, [(name, table)])
    findings = (*found.findings, *map(found.locate, problems))
    return replace(found, settings=settings, findings=findings)


def _finding(error: UserDataError, offset: int) -> Finding:
    if not isinstance(error, ContentError) or error.line is None:
        return Finding(error.problem())
    moved = ContentError(error.code, error.line + offset, error.key, cause=error.cause)
    return Finding(moved.problem(), error.key.removeprefix("muster."), moved.line)
