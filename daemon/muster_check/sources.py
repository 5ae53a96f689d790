"""Reads a file together with the other sources that a node would merge it with."""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from muster_check import embedded
from muster_common import saved_text, toml_text
from muster_common.errors import SettingsError
from muster_common.spec import lines, loader
from muster_common.spec.findings import Finding, Inspection
from muster_common.spec.inherited import FILE_NAME
from muster_common.spec.schema import Tags
from muster_common.spec.tags import table_of
from muster_user_data import inspection, mapping, toml

USER_DATA_LIMIT = 16_384  # bytes before base64 (EC2 user guide)

Source = tuple[str, dict[str, Any]]


def of_file(content: bytes, name: str, tags: Tags) -> Inspection:
    """Inspect a muster.toml, or user data including the muster.toml that it writes.

    `awaited` stays set only if that file is computed at boot.
    """
    found = inspection.inspect(content, name, tags)
    if not found.awaited or len(content) > 2 * USER_DATA_LIMIT:  # too large even as base64
        return found
    inner, outer = embedded.spec_file(content), mapping.reading(content)
    if inner is None or outer.errors:
        return found
    # The loader's findings for the mapping alone no longer apply.
    found = replace(found, findings=found.findings[: len(outer.mistakes)], awaited=False)
    if inner.problem is not None:
        failing = Finding(inner.problem, line=inner.line)
        return replace(found, settings=None, findings=(*found.findings, failing))
    document = toml.document(outer.section.mapping if outer.section else {})
    below = [(name, loader.parse(document.encode(), name))]
    return _with_toml(found, below, inner, name, tags)


def on_node(content: bytes, path: Path, name: str, tags: Tags) -> Inspection:
    """Inspect a node's muster.toml on top of its user data, or of what it has inherited."""
    below: list[Source] = []
    # musterd reports these sources if they are unreadable.
    with suppress(OSError, SettingsError):
        members = loader.read_inherited(path.with_name(FILE_NAME))
        given = members.user_data.encode() if members else loader.USER_DATA_FILE.read_bytes()
        table = loader.parse(given, "user data")
        below = [("the members' tags", table_of(members.tags))] if members else []
        marks = {"awaited", "unreadable"}
        below.append(("user data", {key: table[key] for key in table if key not in marks}))
    whole = embedded.Embedded(content, 1, verbatim=True)
    return _with_toml(Inspection("toml"), below, whole, name, tags)


def _with_toml(
    found: Inspection, below: list[Source], file: embedded.Embedded, name: str, tags: Tags
) -> Inspection:
    def outer(line: int | None) -> int | None:
        return file.line + line - 1 if file.verbatim and file.line and line else file.line

    try:
        table = loader.parse(file.content, name if found.kind == "toml" else "its muster.toml")
    except SettingsError as invalid:
        syntax = found.locate(invalid.problem)
        syntax = replace(syntax, line=outer(syntax.line))
        return replace(found, settings=None, findings=(*found.findings, syntax))
    own = lines.of_toml(toml_text.repaired(saved_text.decode(file.content)))
    moved = {key: number for key, line in own.items() if (number := outer(line))}
    found = replace(found, lines={**found.lines, **moved})
    settings, problems = loader.examine(tags, [*below, (name, table)])
    findings = (*found.findings, *map(found.locate, problems))
    return replace(found, settings=settings, findings=findings)
