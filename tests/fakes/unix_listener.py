"""Unix sockets as systemd creates them for musterd."""

import os
import socket
from pathlib import Path


def unix_listener(path: Path, mode: int = 0o600) -> socket.socket:
    """Bind a unix socket with that mode, replacing any existing file."""
    path.unlink(missing_ok=True)
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    before = os.umask(0o777 & ~mode)
    try:
        listener.bind(str(path))
    finally:
        os.umask(before)
    return listener
