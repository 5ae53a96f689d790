"""`muster-grow`: grows one file system. The supervisor starts it outside its own sandbox."""

import sys
from pathlib import Path

from muster_common.host import growth
from muster_common.host.paths import Paths


def main() -> int:
    """Return 0 unless the file system stays smaller than its volume."""
    if len(sys.argv) != 2 or not sys.argv[1].startswith("/"):
        print(f"usage: {sys.argv[0]} MOUNT-POINT", file=sys.stderr)
        return 2
    mount_point = Path(sys.argv[1])
    try:
        if growth.grow(mount_point, Paths()):
            print(f"{mount_point} has grown to the size of its volume")
    except OSError as error:
        print(f"cannot grow {mount_point}: {error.strerror}", file=sys.stderr)
        return 1
    return 0
