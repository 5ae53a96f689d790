"""Carries notes through a Corosync process group, which needs no disk and no Pacemaker.

Source: cpg_overview(3). Every call blocks while Corosync hangs.
"""

import ctypes
from ctypes import POINTER, byref, c_size_t, c_uint32, c_uint64, c_void_p

from muster_common.corosync import cpg

_GROUP = b"muster-disks"
_MEMBERS = POINTER(c_uint32 * 3), c_size_t  # each is a node id, a process id and a reason
_OnChange = ctypes.CFUNCTYPE(None, c_uint64, c_void_p, *_MEMBERS * 3)

Delivery = tuple[int, bytes | None]
"""A sender's node id and its message; None when it has left the group."""


class Channel:
    """A connection that is made again whenever Corosync has restarted.

    Attributes:
        own_id: this node's id, 0 while there is no connection.
    """

    def __init__(self) -> None:
        """Raises OSError if libcpg is not installed."""
        self._library, self._handle = ctypes.CDLL(cpg.LIBRARY), c_uint64()
        # ctypes frees a callback that nothing refers to.
        self._callbacks = cpg.OnMessage(self._on_message), _OnChange(self._on_change)
        self._inbox: list[Delivery] = []
        self.own_id = 0

    def receive(self) -> list[Delivery]:
        """Return what other nodes have sent since the last call."""
        if not self.own_id:
            self._connect()
        if self.own_id and self._library.cpg_dispatch(self._handle, cpg.DISPATCH_ALL) != cpg.OK:
            self._close()
        received, self._inbox = self._inbox, []
        return received

    def send(self, message: bytes) -> bool:
        """Send a message to all members; return False if Corosync does not accept it now."""
        return bool(self.own_id) and cpg.send(self._library, self._handle, message) == cpg.OK

    def _connect(self) -> None:
        library, handle, own = self._library, c_uint64(), c_uint32()
        callbacks = (c_void_p * 2)(*(ctypes.cast(each, c_void_p) for each in self._callbacks))
        if library.cpg_initialize(byref(handle), callbacks) != cpg.OK:
            return
        self._handle = handle
        has_id = library.cpg_local_get(handle, byref(own)) == cpg.OK
        if has_id and library.cpg_join(handle, byref(cpg.Name(len(_GROUP), _GROUP))) == cpg.OK:
            self.own_id = own.value
        else:
            self._close()

    def _close(self) -> None:
        self._library.cpg_finalize(self._handle)
        self.own_id = 0

    def _on_message(self, _: int, _name: int, node: int, _pid: int, at: int, size: int) -> None:
        if node != self.own_id:
            self._inbox.append((node, ctypes.string_at(at, size)))

    def _on_change(
        self,
        _: int,
        _name: int,
        _members: object,
        _count: int,
        left: "ctypes._Pointer[ctypes.Array[c_uint32]]",
        count: int,
        *_joined: object,
    ) -> None:
        self._inbox.extend((left[index][0], None) for index in range(count))
