"""Writes plain data as TOML 1.0, in an idiomatic layout for people or a compact one."""

import json
from collections.abc import Mapping

WIDTH = 88  # columns; a longer inline table gets a header of its own

Table = Mapping[str, object]


def format_value(item: object, *, compact: bool = False) -> str:
    """Return a value on one line; strings, numbers and booleans look the same in JSON."""
    if isinstance(item, dict):
        pairs = ", ".join(_format_pair(*pair, compact=compact) for pair in item.items())
        return f"{{ {pairs} }}" if pairs and not compact else f"{{{pairs}}}"
    if isinstance(item, list):
        return f"[{', '.join(format_value(each, compact=compact) for each in item)}]"
    # JSON leaves some control characters as they are. TOML forbids DEL; terminals must get none.
    text = json.dumps(item, ensure_ascii=False)
    if compact:
        return text.replace("\x7f", "\\u007f")
    return "".join(each if each.isprintable() else f"\\U{ord(each):08x}" for each in text)


def format_key(name: str, *, compact: bool = False) -> str:
    """Return a key, quoted where TOML needs it (TOML 1.0, "Keys")."""
    letters = name.replace("-", "a").replace("_", "a")
    return name if letters.isascii() and letters.isalnum() else format_value(name, compact=compact)


def format_lines(tables: Table) -> list[str]:
    """Return the lines of an idiomatic file with these tables and arrays of tables."""
    lines: list[str] = []
    for name, content in tables.items():
        key = format_key(name)
        if isinstance(content, dict):
            lines += ["", *_format_table(key, content, f"[{key}]")]
        elif isinstance(content, list):
            for entry in content:
                lines += ["", *_format_table(key, entry, f"[[{key}]]")]
    return lines[1:]


def format_compact(document: Table) -> str:
    """Return a file with one header per top-level table, and the rest inline.

    The bytes must not change: nodes of different releases compare their user data in this form.
    """
    values: list[str] = []
    tables: list[str] = []
    for name, content in document.items():
        if isinstance(content, dict):
            tables.append(f"[{format_key(name, compact=True)}]")
            tables += (_format_pair(*pair, compact=True) for pair in content.items())
        else:
            values.append(_format_pair(name, content, compact=True))
    return "\n".join([*values, *tables, ""])


def _format_pair(name: str, item: object, *, compact: bool = False) -> str:
    return f"{format_key(name, compact=compact)} = {format_value(item, compact=compact)}"


def _format_table(path: str, table: Table, header: str) -> list[str]:
    lines, subtables = [header], []
    for name, item in table.items():
        line = _format_pair(name, item)
        if len(line) <= WIDTH or not isinstance(item, dict | list):
            lines.append(line)
        elif isinstance(item, dict):
            inner = f"{path}.{format_key(name)}"
            subtables += ["", *_format_table(inner, item, f"[{inner}]")]
        else:
            entries = (f"    {format_value(each)}," for each in item)
            lines += [f"{format_key(name)} = [", *entries, "]"]
    # Inner tables imply their table, but not an entry of an array.
    if lines == [header] and subtables and not header.startswith("[["):
        return subtables[1:]
    return [*lines, *subtables]
