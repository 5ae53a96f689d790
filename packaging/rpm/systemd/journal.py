"""Writes journal entries using the native protocol (systemd.io/JOURNAL_NATIVE_PROTOCOL)."""

import socket
import struct

PATH = "/run/systemd/journal/socket"


def send(MESSAGE: str, **fields: object) -> None:  # noqa: N803 (python3-systemd's name)
    """Send one entry with a message and additional fields.

    Raises:
        OSError: the journal did not accept it.
    """
    entry = {"MESSAGE": MESSAGE, **fields}
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_CLOEXEC) as sender:
        sender.sendto(b"".join(_field(name, str(value)) for name, value in entry.items()), PATH)


def _field(name: str, text: str) -> bytes:
    value = text.encode("utf-8", "replace")
    if b"\n" not in value:
        return name.encode() + b"=" + value + b"\n"
    return name.encode() + b"\n" + struct.pack("<Q", len(value)) + value + b"\n"
