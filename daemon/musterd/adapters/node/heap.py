"""Returns unused heap memory to the kernel after a busy period."""

import ctypes
import gc


def release() -> None:
    """Collect reference cycles, then release free pages; takes a few milliseconds.

    Closed connections and failed calls end as cycles, with OpenSSL's buffers in them. Python counts
    objects, not bytes, so a quiet daemon would keep them for hours. Without a trim, glibc returns
    only the top of its heap (malloc_trim(3)).
    """
    gc.collect()
    trim = getattr(ctypes.pythonapi, "malloc_trim", None)
    if trim is not None:
        trim(0)
