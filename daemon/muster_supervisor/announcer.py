"""Announces this node's state to other supervisors through Corosync process groups.

Corosync is the one channel between root on two nodes that needs neither Pacemaker nor musterd, and
it withdraws the announcement of a process or node that is gone. Source: cpg_overview(3).
"""

import ctypes
import os
import select
import threading
import time
from contextlib import suppress

from muster_common.corosync.cpg import DISPATCH_ALL, LIBRARY, OK, Name

_RETRY = 1.0  # seconds


class Announcer(threading.Thread):
    """A thread, because every call of libcpg blocks while Corosync hangs.

    Attributes:
        is_joined: it is in its group, so `changed` tells of every node that leaves that.
        changed: set when the group's or Corosync's membership has changed.
        changed_at: when it last did (monotonic seconds).
    """

    def __init__(self) -> None:
        """Raises OSError if libcpg is not installed."""
        super().__init__(daemon=True)
        self._cpg = ctypes.CDLL(LIBRARY)
        self._group = ""
        self._regrouped = os.eventfd(0, os.EFD_CLOEXEC | os.EFD_NONBLOCK)
        self.is_joined = False
        self.changed = threading.Event()
        self.changed_at = time.monotonic()

    @property
    def group(self) -> str:
        """The group to be in, "" for none."""
        return self._group

    @group.setter
    def group(self, group: str) -> None:
        if group != self._group:
            self._group = group
            os.eventfd_write(self._regrouped, 1)

    def run(self) -> None:
        """Stay in the wanted group, also across restarts of Corosync."""
        while True:
            group = self.group
            if group:
                self._stay_in(group)
            if group == self.group:
                self._wait(_RETRY if group else None)

    def _wait(self, seconds: float | None, *descriptors: int) -> bool:
        """Wait for another `group` or for input; return True if a descriptor has some."""
        ready = select.select([self._regrouped, *descriptors], [], [], seconds)[0]
        with suppress(BlockingIOError):
            os.eventfd_read(self._regrouped)
        return any(each in ready for each in descriptors)

    def _stay_in(self, group: str) -> None:
        cpg, handle, descriptor = self._cpg, ctypes.c_uint64(), ctypes.c_int()
        no_callbacks = (ctypes.c_void_p * 2)()
        if cpg.cpg_initialize(ctypes.byref(handle), no_callbacks) != OK:
            return
        name = Name(len(group), group.encode())
        connected = (
            cpg.cpg_join(handle, ctypes.byref(name)) == OK
            and cpg.cpg_fd_get(handle, ctypes.byref(descriptor)) == OK
        )
        self.is_joined = connected
        while connected and group == self.group:
            if self._wait(None, descriptor.value):
                self.changed_at = time.monotonic()
                connected = cpg.cpg_dispatch(handle, DISPATCH_ALL) == OK
                self.changed.set()
        self.is_joined = False
        cpg.cpg_finalize(handle)
