"""Notifies systemd of a service's state (sd_notify(3))."""

import os
import socket
import struct


def send(state: bytes, descriptor: int | None = None) -> None:
    """Send a state such as `READY=1`; do nothing outside a unit that listens. Raises OSError."""
    if address := os.environ.get("NOTIFY_SOCKET", ""):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            passed = [] if descriptor is None else [struct.pack("i", descriptor)]
            rights = [(socket.SOL_SOCKET, socket.SCM_RIGHTS, each) for each in passed]
            sender.sendmsg([state], rights, 0, f"\0{address[1:]}" if address[0] == "@" else address)
