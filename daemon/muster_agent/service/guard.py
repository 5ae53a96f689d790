"""Explains a start that the unit's guard has skipped for the sake of its data."""

import os
from contextlib import suppress
from pathlib import Path

from muster_common.host import mounts, unit_state
from muster_common.messages.data import UNIT_LACKS_FILES, UNIT_LACKS_MOUNT
from muster_common.messages.message import Problem


def find_unmet(unit: str) -> Problem | None:
    """Return the condition that does not hold, None if all do."""
    with suppress(OSError):
        lines = Path(unit_state.GUARDS, f"{unit}.d", unit_state.GUARD).read_text().splitlines()
        points = {each.point for each in mounts.parse(mounts.read())}
        for name, _, directory in (line.partition("=") for line in lines):
            if name == unit_state.IS_MOUNTED and Path(directory).resolve() not in points:
                return UNIT_LACKS_MOUNT(unit=unit, directory=directory)
            if name == unit_state.HAS_FILES:
                with os.scandir(directory) as entries:
                    if next(entries, None) is None:
                        return UNIT_LACKS_FILES(unit=unit, directory=directory)
    return None
