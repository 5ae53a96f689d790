"""Announces this node's state to other supervisors through Corosync process groups.

Corosync is the one channel between root on two nodes that needs neither Pacemaker nor musterd, and
it withdraws the announcement of a process or node that is gone. Source: cpg_overview(3).
"""

import ctypes
import select
import threading
import time

from muster_common.corosync.cpg import DISPATCH_ALL, LIBRARY, OK, Name

_RETRY = 1.0  # seconds


class Announcer(threading.Thread):
    """A thread, because every call of libcpg blocks while Corosync hangs.

    Attributes:
        group: the group to be in, "" for none.
        changed: set when the group's or Corosync's membership has changed.
        changed_at: when it last did (monotonic seconds).
    """

    def __init__(self) -> None:
        """Raises OSError if libcpg is not installed."""
        super().__init__(daemon=True)
        self._cpg = ctypes.CDLL(LIBRARY)
        self.group = ""
        self.changed = threading.Event()
        self.changed_at = time.monotonic()

    def run(self) -> None:
        """Stay in the wanted group, also across restarts of Corosync."""
        while True:
            group = self.group
            if group:
                self._stay_in(group)
            if group == self.group:
                time.sleep(_RETRY)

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
        while connected and group == self.group:
            if select.select([descriptor.value], [], [], _RETRY)[0]:
                self.changed_at = time.monotonic()
                connected = cpg.cpg_dispatch(handle, DISPATCH_ALL) == OK
                self.changed.set()
        cpg.cpg_finalize(handle)
