"""Types of command-line options."""

import argparse

_LONGEST = 10 * 365 * 86_400  # seconds


def seconds(words: str, *, zero: bool = False) -> float:
    """Parse a timeout: seconds, or a duration such as `10m`. argparse reports the error."""
    try:
        value = float(words)
    except ValueError:
        from muster_common import durations

        length = durations.milliseconds(words)
        value = -1.0 if length is None else length / 1000
    if not (0 < value < _LONGEST or (zero and value == 0)):
        raise argparse.ArgumentTypeError(
            f"invalid duration {words!r}; write seconds, or such as 90s, 10m or 1h30m"
        )
    return value
