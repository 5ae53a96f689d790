"""The environment of a command: streams, paths, clock. Tests pass their own."""

import os
import sys
import time
from collections.abc import Callable, Mapping

from muster.display.layout import Screen, printable
from muster.errors import NotAllowedError
from muster_api.constants import ADMIN_SOCKET, SPEC_FILE, STATUS_FILE, STATUS_SOCKET
from muster_api.transport import Transport

TYPE_CHECKING = False  # typing's own constant costs 4 ms of import
if TYPE_CHECKING:
    from typing import TextIO

NARROWEST = 40  # columns; narrower cells would be unreadable
LOWEST = 10  # lines


def require_root(action: str) -> None:
    """Raise NotAllowedError for other users; `action` completes "cannot ... as this user"."""
    if os.geteuid() != 0:
        raise NotAllowedError(
            f"cannot {action} as this user", why="this requires root", fix="run it with sudo"
        )


class Context:
    """Streams, paths and clock of a command.

    Args:
        out: for results. Default: standard output.
        err: for errors and notes. Default: standard error.
        sockets: the status and the admin socket.
        status_file: the last status that musterd wrote.
        spec_file: the spec that `muster join` can write.
        answers: input for prompts. Default: standard input.
        wall: seconds since 1970.
        environ: the environment, for NO_COLOR (no-color.org), TERM, COLUMNS and LINES.
    """

    def __init__(
        self,
        *,
        out: "TextIO | None" = None,
        err: "TextIO | None" = None,
        sockets: tuple[str, str] = (STATUS_SOCKET, ADMIN_SOCKET),
        status_file: str = STATUS_FILE,
        spec_file: str = SPEC_FILE,
        answers: "TextIO | None" = None,
        wall: Callable[[], float] = time.time,
        environ: Mapping[str, str] = os.environ,
    ) -> None:
        self.out = sys.stdout if out is None else out
        if hasattr(self.out, "reconfigure"):  # some locales cannot encode every character
            self.out.reconfigure(errors="backslashreplace")
        self.err = sys.stderr if err is None else err
        self.client = Transport(*sockets)
        self.status_file = status_file
        self.spec_file = spec_file
        self.wall = wall
        self.terminal = self.out.isatty()
        self._answers = sys.stdin if answers is None else answers
        self._environ = environ

    @property
    def colour(self) -> bool:
        """Whether to use colours: on a terminal that has them, unless NO_COLOR is set."""
        wanted = not self._environ.get("NO_COLOR") and self._environ.get("TERM") != "dumb"
        return self.terminal and wanted

    @property
    def width(self) -> int:
        """Columns of the terminal; 0 (no limit) for a pipe or a file."""
        if not self.terminal:
            return 0
        return max(self._size("COLUMNS", 0, 80), NARROWEST)

    @property
    def height(self) -> int:
        """Lines of the terminal; 0 (no limit) for a pipe or a file."""
        return max(self._size("LINES", 1, 24), LOWEST) if self.terminal else 0

    def _size(self, variable: str, index: int, otherwise: int) -> int:
        """Return a size from the environment, else from the terminal itself."""
        given = self._environ.get(variable, "")
        if given.isascii() and given.isdigit() and len(given) < 5 and int(given):
            return int(given)
        try:
            return os.get_terminal_size(self.out.fileno())[index] or otherwise
        except OSError:  # some terminal recorders report no size
            return otherwise

    def screen(self) -> Screen:
        """Return an empty screen that fits the output."""
        return Screen(self.wall(), colour=self.colour, width=self.width, height=self.height)

    def say(self, *lines: str) -> None:
        """Print lines to standard output and flush it."""
        self.out.write("".join(printable(line) + "\n" for line in lines))
        self.out.flush()

    @property
    def asks(self) -> bool:
        """Whether the user can be prompted."""
        return self.terminal and self._answers.isatty()

    def ask(self, question: str) -> str:
        """Prompt the user; return the answer in lower case, "" at end of input."""
        self.out.write(printable(question))
        self.out.flush()
        return self._answers.readline().strip().lower()

    def complain(self, *lines: str) -> None:
        """Print lines to standard error."""
        self.err.write("".join(printable(line) + "\n" for line in lines))
        self.err.flush()
