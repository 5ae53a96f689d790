"""Program that purges a node from Pacemaker's controllers and waits for the local one.

`crm_node --remove` closes its connection as soon as it has sent the request, and up to Pacemaker
2.1.6 a controller that has not read it by then drops it. This program sends the same request, then
requests a reply on the same connection: the controller reads both in order, and relays the first to
all members. The functions are public and identical in 2.1 and 3.0 (crm/common/ipc.h,
ipc_controld.h); the server numbers are not, so each server is identified by name. It runs as a
separate process because it loads Pacemaker's library.
"""

import ctypes
import ctypes.util
import sys

_CONTROLLER = b"controller"
_SERVERS = 16  # more than there are
_SYNC = 2  # pcmk_ipc_dispatch_sync: a command waits up to five seconds for its reply


def main(node: str) -> str:
    """Return why the controller was not reached, "" if it was."""
    found = ctypes.util.find_library("crmcommon")
    if found is None:
        return "there is no libcrmcommon"
    library = ctypes.CDLL(found)
    library.pcmk_ipc_name.restype = ctypes.c_char_p
    connection = _controller(library)
    if connection is None:
        return f"{found} knows no controller"
    for call, words in (
        (library.pcmk_connect_ipc, (_SYNC,)),
        (library.pcmk_ipc_purge_node, (node.encode(), ctypes.c_uint32(0))),
        (library.pcmk_controld_api_ping, (None,)),
    ):
        if code := call(connection, *words):
            return f"{call.__name__} returned {code}"
    library.pcmk_free_ipc_api(connection)
    return ""


def _controller(library: ctypes.CDLL) -> ctypes.c_void_p | None:
    """Return a connection to the controller that is not open yet, None if there is none."""
    for server in range(_SERVERS):
        connection = ctypes.c_void_p()
        if library.pcmk_new_ipc_api(ctypes.byref(connection), server) != 0:
            continue
        if library.pcmk_ipc_name(connection, ctypes.c_bool(True)) == _CONTROLLER:
            return connection
        library.pcmk_free_ipc_api(connection)
    return None


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]) or 0)
