"""Finds the files of a member that are missing, empty, truncated or zeroed (ADR 68).

Root records which files it has seen intact, so a file that the cluster never had is not missed.
"""

import json
import zlib
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from muster_common import atomic_files
from muster_common.corosync import corosync_conf
from muster_common.host import cluster_mark
from muster_common.host.paths import Paths
from muster_common.model.reports.readiness import ClusterFile

_HEAD = 16  # bytes by which a truncated key is told from a new one; as many zeros are no chance
_KEYS = (ClusterFile.COROSYNC_KEY, ClusterFile.PACEMAKER_KEY)


def damaged(paths: Paths) -> tuple[ClusterFile, ...]:
    """Return the damaged files of a member that muster manages. Raises OSError."""
    if not cluster_mark.read(paths) or _is_foreign(paths):
        return ()
    seen = _recorded(paths)
    return tuple(file for file in ClusterFile if is_damaged(paths, file, seen))


def is_damaged(paths: Paths, file: ClusterFile, seen: Mapping[str, str]) -> bool:
    """Return True if a file is damaged; `seen` has those that were intact once."""
    if paths.below(file).is_symlink():  # the administrator keeps it elsewhere
        return False
    content = read(paths.below(file))
    if file is ClusterFile.SPEC:
        if content and content == read(unconverted_spec(paths)):  # cloud-init has written it again
            return True
        return _is_spec_damaged(content or b"", read(spec_copy(paths)) or b"")
    if content is None:
        return file in seen or file is ClusterFile.COROSYNC_CONF
    if file in _KEYS:
        size, _, head = seen.get(file, "0:").partition(":")
        is_cut = len(content) < int(size) and (len(content) < _HEAD or _head(content) == head)
        return not content or content.endswith(bytes(_HEAD)) or is_cut
    return b"\0" in content or not _is_complete(file, content)


def is_torn(content: bytes, original: bytes) -> bool:
    """Return True if an incomplete write of `original` can have left this content."""
    written = content.rstrip(b"\0")
    is_part = len(written) <= len(original) and all(
        byte in {0, wanted} for byte, wanted in zip(written, original, strict=False)
    )
    return is_part and content != original


def record(paths: Paths) -> None:
    """Note the intact files of a member; forget them once it has left. Raises OSError."""
    if not cluster_mark.read(paths):
        atomic_files.remove(_record_file(paths))
        atomic_files.remove(spec_copy(paths))
        return
    before, broken = _recorded(paths), damaged(paths)
    seen = dict(before)
    for file in set(ClusterFile) - set(broken):
        content = read(paths.below(file))
        if content and file is not ClusterFile.SPEC:
            seen[file] = f"{len(content)}:{_head(content)}" if file in _KEYS else ""
        elif content and content != read(spec_copy(paths)):
            atomic_files.replace(spec_copy(paths), content, 0o600)
    if seen != before:
        atomic_files.replace(_record_file(paths), json.dumps(seen).encode(), 0o600)


def spec_copy(paths: Paths) -> Path:
    """Return root's copy of the last intact muster.toml."""
    return paths.state / "muster.toml.intact"


def unconverted_spec(paths: Paths) -> Path:
    """Return where the migration keeps a muster.toml that it had to convert."""
    return paths.state / "muster.toml.unconverted"


def read(path: Path) -> bytes | None:
    """Return a file's content, None if it is missing. Raises OSError."""
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return None


def _is_complete(file: ClusterFile, content: bytes) -> bool:
    if file in {ClusterFile.PCSD_KEY, ClusterFile.PCSD_CERTIFICATE}:
        return content.count(b"-----END ") == content.count(b"-----BEGIN ") > 0
    try:
        if file is ClusterFile.COROSYNC_CONF:
            conf = corosync_conf.parse(content.decode(errors="replace"))
            return bool(conf.all("nodelist") and conf.all("quorum"))
        json.loads(content)
    except ValueError:
        return False
    return True


def _is_spec_damaged(content: bytes, copy: bytes) -> bool:
    """An administrator may delete the last lines, so a shorter file alone proves nothing."""
    if b"\0" in content:
        return not content.strip(b"\0") or is_torn(content, copy)  # otherwise it is UTF-16
    if content == copy or not copy.startswith(content):
        return False
    if not content or (copy.endswith(b"\n") and not copy[len(content) - 1 :].startswith(b"\n")):
        return not content or copy[len(content) :].strip() != b""
    import tomllib  # lazy import: the supervisor rarely gets here

    try:
        tomllib.loads(content.decode())
    except ValueError:
        return True
    return False


def _is_foreign(paths: Paths) -> bool:
    """Return True if somebody has configured another cluster since the mark was written."""
    content = read(paths.corosync_conf) or b""
    return _is_complete(ClusterFile.COROSYNC_CONF, content) and not cluster_mark.is_valid(paths)


def _head(key: bytes) -> str:
    return f"{zlib.crc32(key[:_HEAD]) >> 16:04x}"


def _record_file(paths: Paths) -> Path:
    return paths.state / "intact-files.json"


def _recorded(paths: Paths) -> dict[str, str]:
    with suppress(ValueError, TypeError):
        return dict(json.loads(read(_record_file(paths)) or b"{}"))
    return {}
