"""The packages from which upgrades are tested: the last two releases, or $MUSTER_OLDER."""

import os
from pathlib import Path

from releases import COMPARED, ROOT

_GIVEN = os.environ.get("MUSTER_OLDER")
OLDER = ["given"] if _GIVEN else list(COMPARED)


def older_package(name):
    """Return the file for an entry of `OLDER`."""
    if name not in COMPARED:
        assert Path(_GIVEN).is_file(), f"MUSTER_OLDER must name a package, but {_GIVEN} is no file"
        return Path(_GIVEN).resolve()
    file = f"build/released/{COMPARED[name]}.deb"
    assert (ROOT / file).exists(), f"the package of {name} is not built. Run: make {file}"
    return ROOT / file
