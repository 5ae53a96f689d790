"""Probes the ring through Corosync's libraries (cpg_overview(3), quorum_overview(3)).

A probe is three messages of this process to itself, each sent when the one before has returned.
Corosync sends a message only while it has the token. The first may use a token that has waited
here through a stall. The second needs one that has since passed every member. The third is not
accepted while a new ring is being synchronized, so by its return any new ring has been reported.
"""

import ctypes
import os
import re
import select
import time
from ctypes import POINTER, byref, c_uint32, c_uint64, c_void_p

from muster_common import lease
from muster_common.corosync.cpg import DISPATCH_ALL, LIBRARY, OK, TRY_AGAIN, Name, OnMessage, send
from muster_common.lease import Probe, Ring

_TRACK_CURRENT_AND_CHANGES = 3
_MESSAGES = 3
_MOST_PROCESSES = 128  # CPG_MEMBERS_MAX; each is a node id, a process id and a reason
_RESET = re.compile(rb"reset ([0-9]+) ([0-9]+)")
_GROUP = b"muster-watchdog"
_CONTROLLERS = b"crmd\0"  # Pacemaker counts the terminator as part of the name
_PAUSE = 0.05  # seconds, while Corosync accepts no message

_OnQuorum = ctypes.CFUNCTYPE(None, c_uint64, c_uint32, c_uint64, c_uint32, POINTER(c_uint32))


class Connection:
    """A connection that is made again whenever Corosync has restarted. Calls block while it hangs.

    Attributes:
        own_id: this node's id, 0 until the first connection.
        ring: the latest, None while there is no connection.
        since: when that ring was first reported here (monotonic seconds).
        first_quorum: the number of the first ring that had quorum, or 0; the caller clears it.
        fenced: node id -> the highest number that `announce_fence` has sent for it. It has this
            node, and those that were outside the ring then.
    """

    def __init__(self) -> None:
        """Raises OSError if the libraries are not installed."""
        self._cpg, self._quorum = ctypes.CDLL(LIBRARY), ctypes.CDLL("libquorum.so.5")
        self._group, self._tracker, self._descriptor = c_uint64(), c_uint64(), ctypes.c_int(-1)
        # ctypes frees a callback that nothing refers to.
        self._callbacks = _OnQuorum(self._on_quorum), OnMessage(self._on_message)
        self._awaited, self._count = b"", 0
        self.own_id = 0
        self.ring: Ring | None = None
        self.since = 0.0
        self.first_quorum = 0
        self.fenced: dict[int, int] = {}

    def probe(self) -> Probe | None:
        """Return a probe, or None unless it returns in time and within one ring."""
        if self._descriptor.value < 0 and not self._connect():
            self.close()
            return None
        sent = time.monotonic()
        try:
            self._dispatch()
            before = self.ring
            returned = all(self._echo(sent + lease.FRESH) for _ in range(_MESSAGES))
            self._dispatch()
        except ConnectionError:
            self.close()
            return None
        return Probe(before, sent) if returned and before and before == self.ring else None

    def announce_fence(self, node: int, before: int) -> None:
        """Tell all feeders of a fence (`lease.is_doomed`). It may not arrive."""
        self._send(f"reset {node} {before}".encode())

    def feeders(self) -> frozenset[int]:
        """Return the nodes with a connection like this one. Raises ConnectionError."""
        return self._nodes_in(_GROUP)

    def controllers(self) -> frozenset[int]:
        """Return the nodes that run Pacemaker's controller. Raises ConnectionError."""
        return self._nodes_in(_CONTROLLERS)

    def close(self) -> None:
        """Disconnect."""
        if self._group.value:
            self._cpg.cpg_finalize(self._group)
        if self._tracker.value:
            self._quorum.quorum_finalize(self._tracker)
        self._group, self._tracker, self._descriptor = c_uint64(), c_uint64(), ctypes.c_int(-1)
        self.ring, self.fenced = None, {}  # another cluster would count its rings anew

    def _nodes_in(self, group: bytes) -> frozenset[int]:
        listed, count = (c_uint32 * 3 * _MOST_PROCESSES)(), ctypes.c_int(_MOST_PROCESSES)
        name = Name(len(group), group)
        if self._cpg.cpg_membership_get(self._group, byref(name), listed, byref(count)) != OK:
            raise ConnectionError("Corosync does not list its process groups")
        return frozenset(each[0] for each in listed[: count.value])

    def _connect(self) -> bool:
        cpg, quorum, kind, own = self._cpg, self._quorum, c_uint32(), c_uint32()
        on_quorum, on_message = (ctypes.cast(each, c_void_p) for each in self._callbacks)
        tracker, group = c_uint64(), c_uint64()  # a failed call leaves a dead handle in them
        if quorum.quorum_initialize(byref(tracker), (c_void_p * 1)(on_quorum), byref(kind)) != OK:
            return False
        self._tracker = tracker
        if cpg.cpg_initialize(byref(group), (c_void_p * 2)(on_message, None)) != OK:
            return False
        self._group = group
        if cpg.cpg_local_get(group, byref(own)) != OK:
            return False
        self.own_id = own.value
        return bool(
            quorum.quorum_trackstart(tracker, _TRACK_CURRENT_AND_CHANGES) == OK
            and cpg.cpg_join(group, byref(Name(len(_GROUP), _GROUP))) == OK
            and cpg.cpg_fd_get(group, byref(self._descriptor)) == OK
        )

    def _echo(self, deadline: float) -> bool:
        self._count += 1
        self._awaited = f"{self.own_id} {os.getpid()} {self._count}".encode()
        status = TRY_AGAIN
        while self._awaited and (left := deadline - time.monotonic()) > 0:
            if status == TRY_AGAIN:
                status = self._send(self._awaited)
            if status not in {OK, TRY_AGAIN}:
                raise ConnectionError
            select.select([self._descriptor.value], [], [], left if status == OK else _PAUSE)
            self._dispatch()
        return not self._awaited

    def _send(self, message: bytes) -> int:
        return send(self._cpg, self._group, message)

    def _dispatch(self) -> None:
        statuses = (
            self._cpg.cpg_dispatch(self._group, DISPATCH_ALL),
            self._quorum.quorum_dispatch(self._tracker, DISPATCH_ALL),
        )
        if statuses != (OK, OK):
            raise ConnectionError

    def _on_quorum(
        self, _: int, quorate: int, number: int, count: int, ids: "ctypes._Pointer[c_uint32]"
    ) -> None:
        if self.ring is None or self.ring.number != number:
            self.since = time.monotonic()
        self.ring = Ring(number, frozenset(ids[:count]), bool(quorate))
        self.first_quorum = self.first_quorum or (number if quorate else 0)

    def _on_message(self, _: int, _name: int, _node: int, _pid: int, at: int, size: int) -> None:
        message = ctypes.string_at(at, size)
        if fence := _RESET.fullmatch(message):
            node, before = int(fence[1]), int(fence[2])
            if node == self.own_id or (self.ring is not None and node not in self.ring.members):
                self.fenced[node] = max(before, self.fenced.get(node, 0))
        if message == self._awaited:
            self._awaited = b""
