"""Types that separate values root may act on from values reported by musterd.

Responses from musterd are `str` and `object`, for display. Functions that change the cluster or
write a file take these types, so mypy rejects such a response there. Options from argparse are
`Any` and are accepted: root entered them. Only modules that cannot reach musterd call the
constructors (`tests/security/test_client_boundary.py`).
"""

from typing import NewType

Trusted = NewType("Trusted", str)
"""Text that root entered, or read from its own files, the CIB or crm_mon."""

Command = NewType("Command", list[str])
"""Arguments built from constants and `Trusted` text."""

NOTHING = Trusted("")
"""No node or resource: the whole cluster, or Pacemaker's choice."""
