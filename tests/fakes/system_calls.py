"""Adds the Linux calls that portable builds of Python lack, and that every node's Python has.

The Makefile installs this file as `sitecustomize` of the virtualenvs, so that the tests' child
processes get it too.
"""

import os
import sys


def _call(name, *arguments):
    import ctypes

    if (result := getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments)) < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


if sys.platform == "linux":
    vars(os).setdefault("MFD_CLOEXEC", 1)
    vars(os).setdefault(
        "memfd_create", lambda name, flags=1: _call("memfd_create", os.fsencode(name), flags)
    )
    vars(os).setdefault("pidfd_open", lambda pid, flags=0: _call("pidfd_open", pid, flags))
