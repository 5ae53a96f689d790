"""Reads the factor by which a test cluster shortens the periods of `patience`.

The file grants no new privilege: it counts only if nobody but root can change it.
"""

from pathlib import Path

from muster_common import root_paths
from muster_common.paths import TIME_SCALE_FILE
from muster_common.patience import Period

_MAX_BYTES = 32


def read(root: Path = Path("/")) -> float:
    """Return the factor; 1 unless a trusted file holds a number between 0 and 1."""
    file = root / TIME_SCALE_FILE.lstrip("/")
    try:
        if root_paths.open_step(file, root, sticky=False) or not file.is_file():
            return 1.0
        found = file.stat()
        # `open_step` also accepts the caller's own files, and musterd is not root.
        if found.st_uid != root.stat().st_uid or found.st_size > _MAX_BYTES:
            return 1.0
        factor = float(file.read_bytes())
    except (OSError, ValueError):
        return 1.0
    return factor if 0 < factor < 1 else 1.0


def apply() -> None:
    """Scale this process's periods. Call it once, at the start."""
    Period.factor = read()
