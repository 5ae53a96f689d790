"""Earlier versions of the spec's arrays, by which a plan finds the values that changed (ADR 17).

The record has one hash for a whole array such as `[[resource]]`. Root keeps each version that it
has read under that hash, on every node.
"""

import json
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from muster_common import atomic_files
from muster_common.errors import SettingsError
from muster_helper.system.node import Host
from muster_spec.spec.loader import Settings, normalized, of_tables, tables_of
from muster_spec.spec.schema import Spec
from muster_spec.tables.registry import TABLES

_KEPT = 20  # versions of each array


def remember(host: Host, settings: Settings) -> None:
    """Store the arrays that are new. A full disk only makes later plans less precise."""
    files = {key: _file(host, key, settings.keys[key]) for key in _arrays(settings.keys)}
    if new := {key: file for key, file in files.items() if not file.exists()}:
        tables = tables_of(settings.spec)
        with suppress(OSError):
            for key, file in new.items():
                file.parent.mkdir(mode=0o700, exist_ok=True)
                atomic_files.replace(file, json.dumps(tables.get(key, [])).encode(), 0o600)
                versions = sorted(file.parent.glob(f"{key}.*"), key=lambda one: one.stat().st_mtime)
                for old in versions[:-_KEPT]:
                    old.unlink()


def former(host: Host, spec: Spec, applied: Mapping[str, str]) -> tuple[Spec, tuple[str, ...]]:
    """Return the spec with its arrays as they were applied, and the keys of those that were found.

    Args:
        host: this node.
        spec: the current spec.
        applied: changed key -> its applied hash, "" if the spec did not have the key.
    """
    found: dict[str, object] = {}
    for key in _arrays(applied):
        with suppress(ValueError):
            text = host.read(_file(host, key, applied[key])) if applied[key] else "[]"
            found[key] = json.loads(text or "")
    try:  # a stored version may have other spellings, which are no change of the spec
        return normalized(of_tables(tables_of(spec) | found)), tuple(found)
    except SettingsError:
        return spec, ()


def _arrays(keys: Mapping[str, str]) -> list[str]:
    """Return the keys that are whole arrays; other tables have a key for each value."""
    return sorted(keys.keys() & {key for each in TABLES for key in each.keys if "." not in key})


def _file(host: Host, key: str, digest: str) -> Path:
    return host.paths.state / "spec-history" / f"{key}.{digest}.json"
