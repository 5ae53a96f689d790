"""The types that separate what root may act on from what musterd says.

Answers of musterd are `str` and `object`, for display. Whatever changes the cluster or writes a
file takes these types, so mypy refuses such an answer there. Options from argparse are `Any` and
pass: root typed them. Only modules that cannot reach musterd call the constructors
(`tests/security/test_client_boundary.py`).
"""

from typing import NewType

Trusted = NewType("Trusted", str)
"""Text that root typed, or read from its own files, the CIB or crm_mon."""

Command = NewType("Command", list[str])
"""Arguments made of constants and `Trusted` text."""

NOTHING = Trusted("")
"""No node or resource: the whole cluster, or Pacemaker's choice."""
