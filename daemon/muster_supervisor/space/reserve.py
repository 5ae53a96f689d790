"""Blocks and inodes that are set aside, for the day on which the disk is full."""

import os
import shutil
from contextlib import suppress
from pathlib import Path

BYTES, FILES = 32 * 1024**2, 128


class Reserve:
    """One directory of muster's own. The methods raise OSError."""

    def __init__(self, folder: Path) -> None:
        self._folder, self._blocks = folder, folder / "blocks"

    def fill(self) -> None:
        """Set the space aside, unless that has been done."""
        with suppress(FileNotFoundError):
            if self._blocks.stat().st_size == BYTES:
                return
        self._folder.mkdir(exist_ok=True)
        for number in range(FILES):
            (self._folder / str(number)).touch()
        with self._blocks.open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, BYTES)

    def release(self) -> bool:
        """Free the space; return False if there was none."""
        if not self._folder.exists():
            return False
        with suppress(FileNotFoundError):
            os.truncate(self._blocks, 0)  # XFS frees the blocks of a deleted file only later
        shutil.rmtree(self._folder)
        return True
