"""Writes `/etc/muster/muster.toml`. The options of `muster join` never change an existing file."""

import grp
import json
from pathlib import Path

from muster.cluster.trusted import Trusted
from muster.errors import ClientError, SpecConflictError
from muster_common import atomic_files, join_spec
from muster_common.text import toml_text

GROUP = "musterd"  # the daemon reads the file through its group
MODE = 0o640  # it may hold an inline token

Table = dict[str, object]


def from_options(
    cluster: Trusted | None, size: int | None, address: Trusted | None, elastic_ip: Trusted | None
) -> Table:
    """Return the options of `muster join`, which root has typed, as tables of the spec."""
    return join_spec.from_options(cluster, size, address, elastic_ip)


def contradictions(existing: Table, requested: Table) -> list[str]:
    """Return a message for each option that the file contradicts; other values are not shown.

    Args:
        existing: the file's tables.
        requested: the result of `from_options`. A key that the file lacks is a contradiction too.
    """
    found = []
    theirs, ours = toml_text.section(existing, "cluster"), requested.get("cluster")
    if isinstance(ours, dict):
        for key, value in ours.items():
            if theirs.get(key) != value:
                present = json.dumps(theirs[key]) if key in theirs else "not set"
                found.append(
                    f"cluster.{key} is {present} in the file, but {json.dumps(value)} was requested"
                )
    addresses, requested_addresses = existing.get("address"), requested.get("address")
    if isinstance(requested_addresses, list):
        listed = addresses if isinstance(addresses, list) else []
        for entry in requested_addresses:
            if not any(isinstance(item, dict) and entry.items() <= item.items() for item in listed):
                found.append(f"address: the file does not list {_inline(entry)}")
    return found


def _inline(entry: Table) -> str:
    return ", ".join(f"{key} = {json.dumps(value)}" for key, value in entry.items())


def ensure(path: Path, requested: Table) -> bool:
    """Write the file if it does not exist; return True if it was written.

    Raises:
        SpecConflictError: the file exists and contradicts the options.
        ClientError: the file cannot be read or written.
    """
    try:
        existing = toml_text.loads(path.read_bytes())
    except FileNotFoundError:
        _write(path, join_spec.format_file(requested).encode())
        return True
    except toml_text.TomlError as broken:
        raise SpecConflictError(
            f"{path} is not valid TOML",
            why=str(broken),
            fix=f"sudoedit {path}, then: sudo muster join",
        ) from None
    except OSError as error:
        raise _file_error(path, error) from error
    different = contradictions(existing, requested)
    if different:
        raise SpecConflictError(
            f"{path} exists and contradicts the options; it was not changed",
            why="; ".join(different),
            fix=f"sudoedit {path}, then: sudo muster join"
            f" (or, to start over: sudo mv {path} {path}.old, then this command again)",
        )
    return False


def replace(path: Path, content: bytes) -> None:
    """Replace a file, preserving its owner and mode. Raises ClientError."""
    try:
        atomic_files.rewrite(path, content)
    except OSError as error:
        raise _file_error(path, error) from error


def put(path: Path, content: bytes | None) -> None:
    """Create or replace the spec, or remove it if `content` is None. Raises ClientError."""
    if content is None:
        path.unlink(missing_ok=True)
    elif path.exists():
        replace(path, content)
    else:
        _write(path, content)


def keep(path: Path, content: bytes) -> None:
    """Write a copy of a spec that only its owner can read: it may hold an inline token."""
    atomic_files.replace(path, content, 0o600)


def create(path: Path, words: Trusted) -> bool:
    """Write a whole file unless it exists; return True if it was written. Raises ClientError."""
    if path.exists():
        return False
    _write(path, words.encode())
    return True


def _write(path: Path, content: bytes) -> None:
    """Create the file; an existing one is never replaced, not even one created a moment ago."""
    group = _group_id()
    try:
        path.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
        atomic_files.create(path, content, MODE, (0, group))
    except OSError as error:
        raise _file_error(path, error) from error


def _group_id() -> int:
    try:
        return grp.getgrnam(GROUP).gr_gid
    except KeyError:
        raise ClientError(
            f"the group {GROUP} does not exist",
            why="installing the package did not create it",
            fix="sudo systemd-sysusers, then this command again",
        ) from None


def _file_error(path: Path, error: OSError) -> ClientError:
    return ClientError(
        f"cannot read or write {path}",
        why=error.strerror or str(error),
        fix=f"ls -ld {path.parent} {path}; df {path.parent}",
    )
