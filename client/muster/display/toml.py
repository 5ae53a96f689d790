"""Formats values and tables as idiomatic TOML 1.0."""

import json

from muster_api.json_fields import Document

WIDTH = 88  # columns; a longer inline table gets a header of its own


def value(item: object) -> str:
    """Return a value; strings, numbers and booleans look the same in JSON."""
    if isinstance(item, dict):
        if not item:
            return "{}"
        return "{ " + ", ".join(f"{key(name)} = {value(one)}" for name, one in item.items()) + " }"
    if isinstance(item, list):
        return "[" + ", ".join(map(value, item)) + "]"
    # JSON leaves some control characters as they are; TOML and terminals must not get them.
    return "".join(
        letter if letter.isprintable() else f"\\U{ord(letter):08x}"
        for letter in json.dumps(item, ensure_ascii=False)
    )


def key(name: str) -> str:
    """Return a key, quoted where TOML needs it (TOML 1.0, keys)."""
    bare = name.replace("-", "").replace("_", "")
    return name if bare.isascii() and bare.isalnum() else value(name)


def document(tables: Document) -> list[str]:
    """Return the lines of a file with these tables."""
    lines: list[str] = []
    for name, held in tables.items():
        if isinstance(held, dict):
            lines += ["", *_table(key(name), held, f"[{key(name)}]")]
        elif isinstance(held, list):
            for entry in held:
                lines += ["", *_table(key(name), entry, f"[[{key(name)}]]")]
    return lines[1:]


def _table(path: str, held: Document, header: str) -> list[str]:
    lines, below = [header], []
    for name, item in held.items():
        line = f"{key(name)} = {value(item)}"
        if len(line) <= WIDTH:
            lines.append(line)
        elif isinstance(item, dict):
            inner = f"{path}.{key(name)}"
            below += ["", *_table(inner, item, f"[{inner}]")]
        elif isinstance(item, list):
            lines += [f"{key(name)} = [", *(f"    {value(one)}," for one in item), "]"]
        else:
            lines.append(line)
    # Inner tables imply their table, but not an entry of an array.
    if lines == [header] and below and not header.startswith("[["):
        return below[1:]
    return [*lines, *below]
