"""Writes plain data as TOML 1.0."""

import json
import re
from collections.abc import Mapping

from muster_user_data.yaml_text import Value

BARE_KEY = re.compile(r"[A-Za-z0-9_-]+")  # TOML 1.0, "Keys"


def document(table: Mapping[str, Value]) -> str:
    """Return the table as a file: one header per top-level table, the rest inline."""
    lines: list[str] = []
    for name, section in table.items():
        if isinstance(section, dict):
            lines.append(f"[{_key(name)}]")
            lines.extend(f"{_key(key)} = {_value(below)}" for key, below in section.items())
    plain = [
        f"{_key(name)} = {_value(value)}"
        for name, value in table.items()
        if not isinstance(value, dict)
    ]
    return "\n".join([*plain, *lines, ""])


def _key(name: str) -> str:
    return name if BARE_KEY.fullmatch(name) else _value(name)


def _value(value: Value) -> str:
    if isinstance(value, list):
        return f"[{', '.join(map(_value, value))}]"
    if isinstance(value, dict):
        return f"{{{', '.join(f'{_key(key)} = {_value(below)}' for key, below in value.items())}}}"
    # JSON writes scalars as TOML does, except DEL and escaped surrogate pairs.
    return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")
