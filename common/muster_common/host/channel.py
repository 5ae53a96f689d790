"""Carries messages through a Corosync process group, which needs no disk and no Pacemaker.

Source: cpg_overview(3). Every call blocks while Corosync hangs.
"""

import ctypes
import select
from ctypes import POINTER, byref, c_int, c_size_t, c_uint32, c_uint64, c_void_p

from muster_common.corosync import cpg

_MEMBERS = POINTER(c_uint32 * 3), c_size_t  # each is a node id, a process id and a reason
_OnChange = ctypes.CFUNCTYPE(None, c_uint64, c_void_p, *_MEMBERS * 3)

Delivery = tuple[int, bytes | None]
"""A sender's node id and its message; None when it has left the group."""


class Channel:
    """A connection that is made again whenever Corosync has restarted.

    Attributes:
        own_id: this node's id, 0 while there is no connection.
        members: the ids of the nodes in the group; empty until this node's join is delivered.
    """

    def __init__(self, group: bytes) -> None:
        """Raises OSError if libcpg is not installed."""
        self._group = cpg.Name(len(group), group)
        self._library, self._handle = ctypes.CDLL(cpg.LIBRARY), c_uint64()
        # ctypes frees a callback that nothing refers to.
        self._callbacks = cpg.OnMessage(self._on_message), _OnChange(self._on_change)
        self._inbox: list[Delivery] = []
        self.own_id = 0
        self.members: frozenset[int] = frozenset()

    def receive(self, wait: float = 0.0) -> list[Delivery]:
        """Return what other nodes have sent since the last call.

        While connected, it first waits up to `wait` seconds for a message or a change of members.
        """
        if not self.own_id:
            self._connect()
        if wait and self.own_id:
            self._await_input(wait)
        if self.own_id and self._library.cpg_dispatch(self._handle, cpg.DISPATCH_ALL) != cpg.OK:
            self._close()
        received, self._inbox = self._inbox, []
        return received

    def send(self, message: bytes) -> bool:
        """Send a message to all members; return False if Corosync does not accept it now."""
        return bool(self.own_id) and cpg.send(self._library, self._handle, message) == cpg.OK

    def _await_input(self, seconds: float) -> None:
        descriptor = c_int()
        if self._library.cpg_fd_get(self._handle, byref(descriptor)) == cpg.OK:
            select.select([descriptor.value], [], [], seconds)

    def _connect(self) -> None:
        library, handle, own = self._library, c_uint64(), c_uint32()
        callbacks = (c_void_p * 2)(*(ctypes.cast(each, c_void_p) for each in self._callbacks))
        if library.cpg_initialize(byref(handle), callbacks) != cpg.OK:
            return
        self._handle = handle
        has_id = library.cpg_local_get(handle, byref(own)) == cpg.OK
        if has_id and library.cpg_join(handle, byref(self._group)) == cpg.OK:
            self.own_id = own.value
        else:
            self._close()

    def _close(self) -> None:
        self._library.cpg_finalize(self._handle)
        self.own_id, self.members = 0, frozenset()

    def _on_message(self, _: int, _name: int, node: int, _pid: int, at: int, size: int) -> None:
        if node != self.own_id:
            self._inbox.append((node, ctypes.string_at(at, size)))

    def _on_change(
        self,
        _: int,
        _name: int,
        members: "ctypes._Pointer[ctypes.Array[c_uint32]]",
        size: int,
        left: "ctypes._Pointer[ctypes.Array[c_uint32]]",
        count: int,
        *_joined: object,
    ) -> None:
        self.members = frozenset(members[index][0] for index in range(size))
        self._inbox.extend((left[index][0], None) for index in range(count))
