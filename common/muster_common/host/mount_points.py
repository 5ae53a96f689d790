"""Whether a directory of `data` can be mounted on this node; for its agent and the supervisor."""

from collections.abc import Iterable
from pathlib import Path

from muster_common import data_directories
from muster_common.messages.message import Problem
from muster_common.messages.stores.data import DIRECTORY_IS_FILE, DIRECTORY_IS_MOUNTED
from muster_common.messages.tables.data import DIRECTORY_OF_NODE


def find_obstacle(
    resource: str, directory: str, mounted: Iterable[Path], fstab: Path
) -> Problem | None:
    """Return why it cannot, given the node's mount points. Raises OSError."""
    local = Path(directory).resolve()
    if not directory or data_directories.belongs_to_node(str(local)):
        return DIRECTORY_OF_NODE(resource=resource, directory=local)
    if file := data_directories.find_file(local):
        return DIRECTORY_IS_FILE(directory=directory, file=file)
    points = (each for each in mounted if each.is_relative_to(local))
    for point in (*points, *data_directories.in_fstab(fstab, str(local))):
        return DIRECTORY_IS_MOUNTED(directory=directory, point=point)
    return None
