"""Tells when a file has been written, replaced or removed, so that nobody has to poll for it.

Source: inotify(7). It watches the files' directories, which may come and go.
"""

import ctypes
import os
import select
from contextlib import suppress
from pathlib import Path

# IN_MODIFY, IN_MOVED_FROM, IN_MOVED_TO, IN_CREATE, IN_DELETE, IN_DELETE_SELF and IN_MOVE_SELF.
# IN_CLOSE_WRITE would miss a writer that keeps its file open.
_EVENTS = 0x2 | 0x40 | 0x80 | 0x100 | 0x200 | 0x400 | 0x800


class FileWatch:
    """It may also report a change of another file in the same directory.

    Attributes:
        descriptor: becomes readable at a change after `arm`; negative without inotify.
    """

    def __init__(self, *files: Path) -> None:
        self._libc, self._folders = ctypes.CDLL(None), [bytes(each.parent) for each in files]
        self.descriptor: int = self._libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)

    def arm(self) -> bool:
        """Forget earlier changes; return False if a later one could be missed.

        Look at the files after this call, and poll them if it fails.
        """
        with suppress(OSError):
            while os.read(self.descriptor, 4096):
                continue
        add = self._libc.inotify_add_watch
        return all(add(self.descriptor, folder, _EVENTS) >= 0 for folder in self._folders)

    def wait(self, seconds: float) -> None:
        """Return at the first change since a successful `arm`, or after so many seconds."""
        select.select([self.descriptor], [], [], max(seconds, 0.0))

    def __del__(self) -> None:
        with suppress(OSError):
            os.close(self.descriptor)
