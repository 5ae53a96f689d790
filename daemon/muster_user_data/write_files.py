"""The effects of `write_files` on muster.toml, as in cloudinit/config/cc_write_files.py."""

import posixpath
from base64 import b64decode
from collections.abc import Iterator
from typing import Any

from muster_user_data import effects, scripts
from muster_user_data.cloud_config import Item
from muster_user_data.effects import DEFAULT_MODE, Action, Effect
from muster_user_data.parts import unzip
from muster_user_data.refusals import ContentError

# Users and groups that every node has before cloud-init creates any.
_ACCOUNTS = {"", "root", "musterd", "muster", "hacluster", "haclient", "nobody", "adm", "daemon"}
_PACKED = {f"{packer}+{code}" for packer in ("gz", "gzip") for code in ("b64", "base64")}


def is_deferred(entry: Item) -> bool:
    """Return True for an entry that is written after the packages are installed."""
    return isinstance(entry.value, dict) and _is_true(entry.value.get("defer"))


def of_entry(entry: Item, is_used: scripts.IsUsed) -> list[Effect]:
    """Return the effects of one entry.

    Raises:
        ValueError: cloud-init fails on it, and writes no later entry.
    """
    fields = entry.value
    if not isinstance(fields, dict):
        raise ValueError("not a mapping")  # noqa: TRY004 - the mistake is the user's
    if not fields.get("path"):
        return [*effects.of_text(entry.source)]
    if not all(isinstance(fields.get(key) or "", str) for key in ("path", "owner", "encoding")):
        raise ValueError("`path`, `owner` or `encoding` is not a string")
    path, content = posixpath.join("/", fields["path"]), _content(fields)
    if effects.is_spec_path(path):
        return [Effect(Action.MAY_WRITE)] if "source" in fields else [*_of_spec(entry, content)]
    if posixpath.basename(path) == "muster.toml":
        return [Effect(Action.WRITE_ELSEWHERE, entry.line, arguments=(path,))]
    return [*scripts.of_file(path, content.decode(errors="replace"), is_used)]


def unknown_accounts(entry: Item) -> list[str]:
    """Return the owners of a valid entry that an image may lack."""
    return [each for each in _owner(entry.value) if each not in _ACCOUNTS]


def _of_spec(entry: Item, content: bytes) -> Iterator[Effect]:
    fields = entry.value
    source = entry.member("content") if "content" in fields else entry
    lines = source.lines(content.decode(errors="replace"))
    action = Action.APPEND if _is_true(fields.get("append")) else Action.WRITE
    yield Effect(action, entry.line, content, lines)
    if mode := _mode(fields.get("permissions")):
        given = entry.member("permissions") if "permissions" in fields else entry
        yield Effect(Action.CHMOD, given.line, mode=mode)
    yield Effect(Action.CHOWN, arguments=_owner(fields))


def _content(fields: dict[str, Any]) -> bytes:
    content = fields.get("content", "")
    if not isinstance(content, str | bytes):
        raise ValueError("`content` is not a string")  # noqa: TRY004 - the mistake is the user's
    encoding = (fields.get("encoding") or "").lower().strip()
    try:
        if encoding in {"b64", "base64", *_PACKED}:
            content = b64decode(content)
        content = content.encode() if isinstance(content, str) else content
        return unzip(content) if encoding in {"gz", "gzip", *_PACKED} else content
    except (ValueError, ContentError):
        raise ValueError("`content` does not match `encoding`") from None


def _mode(given: object) -> int:
    """Return the mode; a YAML number without a leading 0 is decimal."""
    try:
        return int(given) if isinstance(given, int | float) else int(str(given), 8)
    except (ValueError, OverflowError):
        return DEFAULT_MODE


def _owner(fields: dict[str, Any]) -> tuple[str, ...]:
    names = (
        each.strip() for each in str(fields.get("owner", "root:root") or "").partition(":")[::2]
    )
    return tuple("" if each.lower() in {"-1", "none"} else each for each in names)


def _is_true(value: object) -> bool:
    return str(value).lower().strip() in {"true", "1", "on", "yes"}
