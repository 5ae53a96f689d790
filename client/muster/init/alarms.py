"""Who is told of a new cluster's alarms."""

import argparse
import re
from collections.abc import Sequence

from muster.errors import UsageError
from muster.init.services import Service

NOBODY = "none"  # the module takes the same word
# It admits no character that needs an escape in HCL.
_ADDRESS = re.compile(r"[\w.+'=&/-]{1,64}@[\w-]{1,63}(\.[\w-]{1,63})+", re.ASCII)


def parse(text: str) -> list[str]:
    """Return the addresses of one --alarm-email. Raises ArgumentTypeError."""
    named = [each.strip() for each in text.split(",")]
    if not all(each == NOBODY or _ADDRESS.fullmatch(each) for each in named):
        raise argparse.ArgumentTypeError(
            f"invalid value {text!r}; write such as on-call@example.com, or {NOBODY}"
        )
    return named


def choose_recipients(named: Sequence[str], service: Service) -> tuple[str, ...]:
    """Return the module's `alarm_emails`. Raises UsageError if data would fail unnoticed."""
    recipients = tuple(dict.fromkeys(named))
    if NOBODY in recipients and len(recipients) > 1:
        raise UsageError(f"--alarm-email names both addresses and `{NOBODY}`", fix="leave one out")
    if not recipients and (service.has_data or service.is_database):
        raise UsageError(
            "a cluster with data needs --alarm-email",
            why="otherwise nobody hears of a failed backup or a full disk",
            fix=f"add --alarm-email ADDRESS; or --alarm-email {NOBODY} to tell nobody",
        )
    return recipients


def describe(recipients: Sequence[str]) -> str:
    """Return the line for `muster init`."""
    if not recipients or NOBODY in recipients:
        return "  alarms   reach nobody until you put an address into alarm_emails in main.tf"
    return f"  alarms   go to {', '.join(recipients)}; confirm AWS's email after `apply`"
