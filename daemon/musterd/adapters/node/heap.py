"""Gives the kernel back the memory that a busy time has left behind."""

import ctypes
import gc


def release() -> None:
    """Free what only refers to itself, and then the free pages; some milliseconds.

    Closed connections and failed calls end as cycles, with OpenSSL's buffers in them. Python counts
    objects, not bytes, so a quiet daemon would keep them for hours. By itself glibc returns only
    the top of its heap (malloc_trim(3)).
    """
    gc.collect()
    trim = getattr(ctypes.pythonapi, "malloc_trim", None)
    if trim is not None:
        trim(0)
