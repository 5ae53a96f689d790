"""The types and constants of Corosync's library for process groups (cpg_overview(3))."""

import ctypes
from ctypes import byref, c_size_t, c_uint32, c_uint64, c_void_p

LIBRARY = "libcpg.so.4"
OK, TRY_AGAIN = 1, 6  # cs_error_t
DISPATCH_ALL = 2  # cs_dispatch_flags_t
_AGREED = 2  # cpg_guarantee_t

OnMessage = ctypes.CFUNCTYPE(None, c_uint64, c_void_p, c_uint32, c_uint32, c_void_p, c_size_t)


class Name(ctypes.Structure):
    """A group's name."""

    _fields_ = (("length", c_uint32), ("value", ctypes.c_char * 128))


class _Buffer(ctypes.Structure):
    _fields_ = (("base", ctypes.c_char_p), ("length", c_size_t))


def send(library: ctypes.CDLL, handle: c_uint64, message: bytes) -> int:
    """Send a message to the group that a connection has joined, and return the status."""
    buffer = _Buffer(message, len(message))
    return int(library.cpg_mcast_joined(handle, _AGREED, byref(buffer), 1))
