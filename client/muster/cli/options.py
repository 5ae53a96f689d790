"""Types of command-line options."""

import argparse

_LONGEST = 10 * 365 * 86_400  # seconds


def seconds(words: str, *, zero: bool = False) -> float:
    """Parse a timeout: seconds, or a duration such as `10m`. argparse reports the error."""
    try:
        value = float(words)
    except ValueError:
        from muster_common.text import durations

        length = durations.milliseconds(words)
        value = -1.0 if length is None else length / 1000
    if not (0 < value < _LONGEST or (zero and value == 0)):
        raise argparse.ArgumentTypeError(
            f"invalid duration {words!r}; give seconds, or a duration such as 90s, 10m or 1h30m"
        )
    return value


def gibibytes(words: str) -> int:
    """Parse a volume's size: GiB, or a size such as `40GB`. argparse reports the error."""
    from muster_common.text import sizes

    # int() would take +10, which means "10 more" to lvextend, for a total of 10.
    digits = words.strip().replace("_", "")
    size = int(digits) if digits.isdecimal() else sizes.parse_gib(words)
    if size is None:
        raise argparse.ArgumentTypeError(
            f"invalid size {words!r}; give the new total in whole GiB, such as 40, 40GB or 2TiB"
        )
    return size
