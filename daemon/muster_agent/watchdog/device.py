"""The kernel's watchdog device (Documentation/watchdog/watchdog-api.rst).

Opening it, setting its timeout and closing it each count as a feed. So systemd keeps a copy of the
descriptor: a feeder that dies closes nothing, and its successor opens nothing.
"""

import errno
import fcntl
import os
import struct
from contextlib import suppress
from pathlib import Path

from muster_common import process
from muster_common.host import notify
from muster_common.host.paths import Paths

DEVICE = "/dev/muster-watchdog"  # a link: /dev/watchdog may be hardware that EC2 does not emulate
_CLASS = "/sys/class/watchdog"
_SOFTDOG = "Software Watchdog"
# These override modprobe.d: it must reset the machine, and a clean stop must disarm it.
_LOAD = ("/sbin/modprobe", "softdog", "soft_noboot=0", "soft_panic=0", "nowayout=0")
_SET_TIMEOUT = 0xC0045706  # WDIOC_SETTIMEOUT
_INHERITED = 3  # sd_listen_fds(3)
_SECONDS = 30.0  # for a program


class Device:
    """The watchdog, open or not. Every method raises OSError."""

    def __init__(self, paths: Paths) -> None:
        self._paths, self._timeout = paths, 0
        inherits = os.environ.get("LISTEN_PID") == str(os.getpid())
        self._descriptor = _INHERITED if inherits else None

    def feed(self, timeout: int) -> None:
        """Arm it if necessary; the machine resets `timeout` seconds from now."""
        is_new = self._descriptor is None
        if self._descriptor is None:
            flags = os.O_WRONLY | os.O_NONBLOCK | os.O_CLOEXEC
            self._descriptor = os.open(self._paths.below(DEVICE), flags)
        try:
            if is_new:
                notify.send(b"FDSTORE=1\nFDNAME=watchdog\nFDPOLL=0", self._descriptor)
            if timeout != self._timeout:
                self._require_timeout(timeout)
        except OSError:
            if is_new:
                self.disarm()
            raise
        os.write(self._descriptor, b".")

    def shorten(self, seconds: int) -> None:
        """Reset the machine this soon, unless it is fed again or its timeout is fixed."""
        if self._descriptor is not None:
            self._timeout = 0
            self._set_timeout(seconds)

    def disarm(self) -> None:
        """Stop the timer and close the device."""
        if self._descriptor is not None:
            os.write(self._descriptor, b"V")
            notify.send(b"FDSTOREREMOVE=1\nFDNAME=watchdog")
            os.close(self._descriptor)
            self._descriptor, self._timeout = None, 0

    def _require_timeout(self, seconds: int) -> None:
        found = self._set_timeout(seconds)
        if found is None:
            name = self._paths.below(DEVICE).resolve().name
            found = int(_read(self._paths.below(_CLASS) / name / "timeout") or 0)
        if found != seconds:
            raise OSError(errno.EINVAL, f"its timeout is {found} s, and must be {seconds} s")
        self._timeout = seconds

    def _set_timeout(self, seconds: int) -> int | None:
        """Return the timeout that the driver has chosen, None if it cannot be set."""
        try:
            answer = fcntl.ioctl(self._descriptor or -1, _SET_TIMEOUT, struct.pack("i", seconds))
        except OSError as failed:
            if failed.errno in {errno.ENOTTY, errno.EOPNOTSUPP}:
                return None
            raise
        return int(struct.unpack("i", answer)[0])


def provide(paths: Paths) -> None:
    """Load softdog and link `DEVICE` to it, unless that exists. Raises OSError."""
    link = paths.below(DEVICE)
    if link.exists():
        return
    if paths.below("/run/systemd/container").exists():
        raise OSError("a container has no kernel of its own")
    if _find_softdog(paths) is None:
        loaded = process.run(_LOAD, timeout=_SECONDS)
        if loaded.returncode != 0:
            raise OSError(process.describe_failure(loaded))
    found = _find_softdog(paths)
    if found is None:
        raise OSError(f"{_CLASS} does not list softdog")
    if _read(found / "nowayout") == "1":
        raise OSError("softdog was loaded with nowayout, so a clean stop would reset the node")
    link.unlink(missing_ok=True)
    link.symlink_to(found.name)


def _find_softdog(paths: Paths) -> Path | None:
    listed = sorted(paths.below(_CLASS).glob("watchdog*"))
    return next((each for each in listed if _read(each / "identity") == _SOFTDOG), None)


def _read(path: Path) -> str:
    with suppress(OSError):
        return path.read_text(encoding="ascii").strip()
    return ""
