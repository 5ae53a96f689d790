"""Reads the process groups that `corosync-cpgtool` lists."""

import re
from collections.abc import Iterator

COMMAND = ("corosync-cpgtool", "-e")


def members(output: str) -> Iterator[tuple[str, int]]:
    """Yield the group and the node id of each member."""
    group = ""
    for line in output.splitlines():
        member = re.match(r"\s+\d+\s+(\d+)", line)
        if member is None:
            group = line.strip()
        else:
            yield group, int(member[1])
