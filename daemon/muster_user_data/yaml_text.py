"""Reads YAML as it is written: `0644`, `NO` and `1:30` stay text, and no key is lost.

It works on PyYAML's nodes, not its values. YAML 1.1 turns those three into 420, false and 90, keeps
the last of two equal keys, and fails on another tool's tags anywhere in the text.
"""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import chain
from typing import Any

from muster_common.text import saved_text
from muster_common.text.saved_text import DASHES, INVISIBLE, MAX_BYTES, MAX_DEPTH, MAX_ITEMS, SPACES
from muster_common.text.toml_text import folded
from muster_user_data.refusals import ContentError, Refusal, UserDataError

Value = str | int | bool | list["Value"] | dict[str, "Value"]

# A text without a match has no `muster` key: plain, as an explicit key, or with a letter escaped.
MAY_HOLD = re.compile(
    rf"""muster["'{INVISIBLE}]?\s*:|\?\s+["']?muster|\\(?:x|u00|U000000)[4-7]""", re.IGNORECASE
)
# The spec's tables, and the keys of [cluster]. cloud-init has no top-level key of these names.
SECTIONS = frozenset(
    """acl-group acl-role acl-user address alert auto-scaling backup bundle cluster constraint
    corosync discovery efs efs-ids fencing founding group instance-role monitoring node property
    quorum remote replace resource resource-defaults resource-defaults-set resource-op-defaults
    resource-op-defaults-set scheduled-events secret shared-disk stonith tag size edition
    private-ip elastic-ip""".split()  # noqa: SIM905
)
# The same in YAML, JSON and TOML.
NUMBER_OR_TRUTH = re.compile(r"-?[1-9][0-9]{0,199}|0|true|false")
YAML_TYPE = "tag:yaml.org,2002:"
MERGE = f"{YAML_TYPE}merge"
KINDS = {"bool", "float", "int", "map", "merge", "seq", "str", "timestamp", "value"}
# A key may be a mistyped token (`token:secret`), so only what looks like a name is shown.
SHOWN = re.compile(r"[A-Za-z][A-Za-z0-9_-]{0,31}|[0-9]{1,5}")
NO_TEXT = re.compile("[\ud800-\udfff\N{REPLACEMENT CHARACTER}]")  # the latter: it was not UTF-8
_DEEPEST = 64  # levels of a whole cloud-config
_MOST_ERRORS = 100

_ODD = f"[{SPACES}{INVISIBLE}]"
# Typographic characters in the places where YAML needs a space or a dash.
_PASTED = re.compile(
    rf"""^ [ ]*+ (?: {_ODD} [ {SPACES}{INVISIBLE}]*+ (?:[{DASHES}]\s)? | [{DASHES}]\s )
    | (?<=[:,{{\[-]) [ ]*+ {_ODD} [ {SPACES}{INVISIBLE}]*+
    | (?<!{_ODD}) {_ODD}++ (?= [ ]*+ (?:[:,\#}}\]]|\r?$) )""",
    re.MULTILINE | re.VERBOSE,
)
_CURLY_QUOTED = re.compile("[\u201c\u201e\u2018].*[\u201c\u201d\u2019]")


@dataclass
class Section:
    """The `muster:` section of a cloud-config.

    Attributes:
        mapping: its valid values.
        lines: `folded` dotted key -> line number.
        errors: keys and values that cannot be read.
        mistakes: what was probably meant for the mapping, and did not reach it as meant.
        is_garbled: whether a typographic space or dash has changed the structure.
    """

    mapping: dict[str, Value] = field(default_factory=dict)
    lines: dict[str, int] = field(default_factory=dict)
    errors: list[ContentError] = field(default_factory=list)
    mistakes: list[ContentError] = field(default_factory=list)
    is_garbled: bool = False


def muster_of(text: str) -> Section | None:
    """Return the `muster:` section of a cloud-config, None if it has none.

    Raises:
        ContentError: it is invalid YAML, exceeds a limit, the section is not a mapping, or a
            typographic space or dash has changed its structure.
        UserDataError: PyYAML is missing.
    """
    pasted = _PASTED.search(text)
    try:
        section = _section(text)
        if pasted is None or not (section and (section.is_garbled or section.errors)):
            return section
    except ContentError as error:
        if pasted is None or error.code is Refusal.SIZE:
            raise
    line = text.count("\n", 0, pasted.start()) + 1
    raise ContentError(Refusal.PASTED, line, cause=saved_text.typographic(pasted[0]))


def _section(text: str) -> Section | None:
    document = _document(text)
    if document is None or document.id != "mapping":
        raise ContentError(Refusal.PLACE)
    named = [(key, value) for key, value in document.value if key.id == "scalar"]
    # Only `muster`, and what `<<` brings in, is validated; the rest is cloud-init's.
    document.value = [
        (key, value) for key, value in named if key.tag == MERGE or _is_ours(key.value)
    ]
    reader = _Reader()
    ours = {key: pair for key, pair in reader.pairs(document, "", 0).items() if _is_ours(key)}
    if not ours:
        return None
    key, node = ours.get("muster") or next(iter(ours.values()))
    if len(ours) > 1 and "muster" not in ours:
        raise ContentError(Refusal.SPELLING, _line(key))
    section, mapping = reader.section, reader.value(node, "", 0)
    if not isinstance(mapping, dict) and mapping is not None:
        raise ContentError(Refusal.SECTIONS, _line(node))
    section.mapping = mapping or {}
    others = [key for key, value in named if id(value) not in reader.seen and key.tag != MERGE]
    for other in others:
        if _PASTED.match(other.value):
            cause = saved_text.typographic(other.value)
            section.mistakes.append(ContentError(Refusal.PASTED, _line(other), cause=cause))
        elif _is_ours(other.value):
            section.mistakes.append(ContentError(Refusal.SPELLING, _line(other)))
        elif folded(other.value) in SECTIONS:
            section.mistakes.append(ContentError(Refusal.OUTDENTED, _line(other), other.value))
    return section


class _Reader:
    """Converts nodes to values, within the spec's limits: an alias counts each time it is used."""

    def __init__(self) -> None:
        self.section = Section()
        self.seen: set[int] = set()
        self._items = self._characters = 0

    def pairs(self, node: Any, path: str, depth: int) -> dict[str, tuple[Any, Any]]:
        """Return a mapping's key and value nodes by name; its own override those from `<<`."""
        own: dict[str, tuple[Any, Any]] = {}
        merged: dict[str, tuple[Any, Any]] = {}
        self.seen.add(id(node))
        for key, value in node.value:
            self._count(key, depth)
            if key.tag == MERGE:
                for source in value.value if value.id == "sequence" else [value]:
                    if source.id != "mapping":
                        raise ContentError(Refusal.YAML, _line(key))
                    merged = {**self.pairs(source, path, depth + 1), **merged}
            elif key.id != "scalar":
                self._refuse(Refusal.KEY, key)
            elif NO_TEXT.search(key.value):
                self._refuse(Refusal.ENCODING, key)
            elif key.value in own:
                self._refuse(Refusal.TWICE, key, f"{path}.{key.value}")
            else:
                own[key.value] = key, value
        return merged | own

    def value(self, node: Any, path: str, depth: int) -> Value | None:
        """Return a node as plain data, None if it is invalid. `path` begins with a dot."""
        self._count(node, depth)
        self.seen.add(id(node))
        kind = node.tag.removeprefix(YAML_TYPE)
        if kind not in KINDS:
            self._refuse(Refusal.EMPTY if kind == "null" else Refusal.TAG, node, path)
            return None
        if node.id == "scalar":
            return self._scalar(node, path, is_text=kind == "str")
        if node.id == "mapping":
            children = self.pairs(node, path, depth)
        else:
            children = {str(index): (each, each) for index, each in enumerate(node.value)}
        found = {}
        for name, (key, child) in children.items():
            self.section.lines[f"{path}.{folded(name)}"[1:]] = _line(key)
            if (value := self.value(child, f"{path}.{folded(name)}", depth + 1)) is not None:
                found[name] = value
        return found if node.id == "mapping" else list(found.values())

    def _scalar(self, node: Any, path: str, *, is_text: bool) -> Value | None:
        written = str(node.value)
        if NO_TEXT.search(written):
            self._refuse(Refusal.ENCODING, node, path)
            return None
        if not node.style and _CURLY_QUOTED.fullmatch(written):
            cause = saved_text.typographic(written)
            self.section.mistakes.append(ContentError(Refusal.PASTED, _line(node), cause=cause))
        if not is_text and NUMBER_OR_TRUTH.fullmatch(written):
            number: int | bool = json.loads(written)
            return number
        return written

    def _count(self, node: Any, depth: int) -> None:
        self._items += 1
        if node.id == "scalar":
            self._characters += len(node.value)
            self.section.is_garbled |= not node.style and bool(_PASTED.search(node.value))
        if self._items > MAX_ITEMS or self._characters > MAX_BYTES or depth > MAX_DEPTH:
            raise ContentError(Refusal.SIZE)

    def _refuse(self, code: Refusal, node: Any, path: str | None = None) -> None:
        name = "" if path is None else f"muster{path}".replace("muster.muster", "muster")
        shown = all(SHOWN.fullmatch(word) for word in name.split("."))
        if len(self.section.errors) < _MOST_ERRORS:
            self.section.errors.append(ContentError(code, _line(node), name if shown else ""))


def entries(text: str) -> Iterator[tuple[bytes, str, dict[str, str]]]:
    """Yield each part of a cloud-config archive: content, declared type, and its scalar fields.

    Raises:
        ContentError: the archive cannot be read, and may have a `muster:` mapping.
    """
    try:
        document = _document(text)
    except UserDataError:
        if MAY_HOLD.search(text):
            raise
        return
    listed = document is not None and document.id == "sequence"
    for entry in document.value if listed else [document]:
        fields: dict[str, Any] = {"content": entry}
        if listed and entry.id == "mapping":
            fields = {str(key.value): value for key, value in entry.value}
        content, kind = fields.get("content"), fields.get("type")
        if listed and content is not None and content.id == "scalar":
            body = content.value.encode(errors="replace")
            scalars = {key: each.value for key, each in fields.items() if each.id == "scalar"}
            yield body, str(kind.value) if kind else "", scalars
        elif entry and MAY_HOLD.search(text[entry.start_mark.index : entry.end_mark.index]):
            raise ContentError(Refusal.PLACE, _line(entry))


def loaded(text: str) -> tuple[Any, Any]:
    """Return the root node with `<<` resolved, and the values that cloud-init gets from it.

    Raises:
        ContentError: cloud-init cannot load it, or it exceeds a limit.
        UserDataError: PyYAML is missing.
    """
    node = _document(text)
    if node is None:
        return None, {}
    _measure_aliases(node)
    import yaml  # type: ignore[import-untyped] # it ships no types

    try:
        return node, yaml.SafeLoader("").construct_document(node)
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        cause = "an unknown tag, or a key that is not a string"
        raise ContentError(Refusal.YAML, mark.line + 1 if mark else None, cause=cause) from None
    except (ValueError, LookupError, AttributeError):
        raise ContentError(Refusal.YAML, cause="an invalid date, number or boolean") from None


def _measure_aliases(root: Any) -> None:
    """Raise ContentError if a document exceeds the limits once each alias is expanded."""
    pending, items, characters = [(root, 0)], 0, 0
    while pending:
        node, depth = pending.pop()
        if node.id == "scalar":
            characters += len(node.value)
        else:
            children = node.value if node.id == "sequence" else [*chain(*node.value)]
            pending += ((each, depth + 1) for each in children)
            items += len(children)
        if items > MAX_ITEMS or characters > MAX_BYTES or depth > _DEEPEST:
            raise ContentError(Refusal.SIZE)


def _document(text: str) -> Any:
    """Return the root node, None for an empty text."""
    try:
        import yaml
    except ImportError:
        raise UserDataError(Refusal.LIBRARY_MISSING) from None
    # libyaml measures a large text 20 times faster, but cloud-init's parser decides what is valid.
    try:
        _measure(yaml.parse(text, Loader=getattr(yaml, "CSafeLoader", yaml.SafeLoader)))
    except (yaml.YAMLError, UnicodeError) as error:
        if "depth" in str(getattr(error, "problem", "")):  # its own limit, met while looking ahead
            raise ContentError(Refusal.SIZE) from None
    try:
        return yaml.compose(text, Loader=yaml.SafeLoader)
    except yaml.YAMLError as error:
        raise _invalid(error, text) from None
    except RecursionError:
        raise ContentError(Refusal.SIZE) from None


def _measure(events: Iterator[Any]) -> None:
    depth = items = 0
    for event in events:
        kind = type(event).__name__
        depth += kind.endswith("StartEvent") - kind.endswith("EndEvent")
        items += not kind.endswith("EndEvent")
        if depth > _DEEPEST or items > MAX_ITEMS:
            raise ContentError(Refusal.SIZE)


def _invalid(error: Exception, text: str) -> ContentError:
    """Return a syntax error with its line and cause, but no content: that may be the token."""
    mark, context = getattr(error, "problem_mark", None), getattr(error, "context_mark", None)
    at = mark.index if mark else getattr(error, "position", 0)
    number = text.count("\n", 0, min(at, len(text.rstrip()))) + 1
    line = text.split("\n")[number - 1]
    doing = str(getattr(error, "context", ""))
    if context is not None and ("flow" in doing or "quoted" in doing):
        cause = f"the bracket or quote on line {min(context.line + 1, number)} is not closed"
    elif "single document" in doing:
        cause = "a second document begins"
    elif text[at : at + 1] == "\t":
        cause = "a tab; use spaces"
    elif line.lstrip().startswith(("```", "~~~")):
        cause = "a Markdown fence"
    else:
        cause = saved_text.typographic(line) or ("check the indentation" * ("block" in doing))
    return ContentError(Refusal.YAML, number, cause=cause)


def _is_ours(key: str) -> bool:
    return folded(key) == "muster"


def _line(node: Any) -> int:
    return int(node.start_mark.line) + 1
