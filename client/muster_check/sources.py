"""Reads a file together with the other sources that a node would merge it with."""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from muster_check import embedded
from muster_common.errors import SettingsError
from muster_common.messages.spec import NO_CLUSTER_NAME
from muster_common.text import saved_text, toml_writer
from muster_spec.spec import lines, loader
from muster_spec.spec.findings import Finding, Inspection
from muster_spec.spec.inherited import FILE_NAME
from muster_spec.spec.schema import Tags
from muster_spec.spec.tags import table_of
from muster_user_data import inspection, mapping
from muster_user_data.effects import lines_of

USER_DATA_LIMIT = 16_384  # bytes before base64 (EC2 user guide)

Source = tuple[str, dict[str, Any]]


def of_file(content: bytes, name: str, tags: Tags) -> Inspection:
    """Inspect a muster.toml, or user data including the muster.toml that it writes.

    `awaited` is set only if that file is not known before the boot.
    """
    found = inspection.inspect(content, name, tags)
    if found.kind == "toml" or len(content) > 2 * USER_DATA_LIMIT:  # too large even as base64
        return found
    outer = mapping.reading(content)
    if outer.errors:
        return found
    inner, count = embedded.outcome(outer.boot.effects), len(outer.mistakes + outer.boot.mistakes)
    mistakes, of_mapping = found.findings[:count], found.findings[count:]
    if (found.awaited and not inner.is_known) or (inner.file and inner.file.content.strip()):
        mistakes = tuple(map(_harmless, mistakes))  # a node with the file ignores them
    skipped = (Finding(each.problem(), line=each.line) for each in outer.boot.warnings)
    findings = (*mistakes, *map(_harmless, skipped), *inner.findings)
    found = replace(found, awaited=not inner.is_known, accounts=tuple(outer.boot.accounts))
    if inner.file is None:
        # A file that is written at boot may have the name.
        kept = (
            each
            for each in of_mapping
            if inner.is_known or each.problem.code != NO_CLUSTER_NAME.code
        )
        return replace(found, findings=(*findings, *kept))
    document = toml_writer.format_compact(outer.section.mapping if outer.section else {})
    below = [(name, loader.parse(document.encode(), name))]
    return _with_toml(replace(found, findings=findings), below, inner.file, name, tags)


def _harmless(mistake: Finding) -> Finding:
    """Return a mistake in user data as a warning, because the node gets a spec in spite of it."""
    problem = replace(mistake.problem, what="a part of the user data has no effect")
    return embedded.as_warning(replace(mistake, problem=problem))


def of_mapping(user_data: bytes) -> tuple[dict[str, Any], tuple[Finding, ...]]:
    """Return the `muster:` mapping of a cloud-config, and the values that a node would refuse."""
    found = mapping.reading(user_data)
    document = toml_writer.format_compact(found.section.mapping if found.section else {})
    refused = tuple(Finding(each.problem()) for each in (*found.errors, *found.mistakes))
    return loader.parse(document.encode(), "user data"), refused


def layered(below: Source, content: bytes | None, name: str) -> Inspection:
    """Inspect the tables of user data, with a muster.toml on top of them if there is one."""
    if content is None:
        found = Inspection("user-data")
        settings, problems = loader.examine(Tags(), [(name, below[1])])
        return replace(found, settings=settings, findings=tuple(map(found.locate, problems)))
    whole = embedded.Embedded(content, lines_of(saved_text.decode(content), 1))
    return _with_toml(Inspection("toml"), [below], whole, name, Tags())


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
    whole = embedded.Embedded(content, lines_of(saved_text.decode(content), 1))
    return _with_toml(Inspection("toml"), below, whole, name, tags)


def _with_toml(
    found: Inspection, below: list[Source], file: embedded.Embedded, name: str, tags: Tags
) -> Inspection:
    try:
        table = loader.parse(file.content, name if found.kind == "toml" else "its muster.toml")
    except SettingsError as invalid:
        syntax = found.locate(invalid.problem)
        syntax = replace(syntax, line=file.line(syntax.line))
        return replace(found, settings=None, findings=(*found.findings, syntax))
    own = lines.of_toml(saved_text.decode(file.content))
    moved = {key: number for key, line in own.items() if (number := file.line(line))}
    found = replace(found, lines={**found.lines, **moved})
    settings, problems = loader.examine(tags, [*below, (name, table)])
    findings = (*found.findings, *map(found.locate, problems))
    return replace(found, settings=settings, findings=findings)
