"""Human-readable times: converts RFC 3339 to "4 minutes ago"."""

from datetime import UTC, datetime

JUST_NOW = 2.0  # seconds
UNITS = ((86_400, "day"), (3_600, "hour"), (60, "minute"), (1, "second"))
DAY = 86_400.0  # seconds
_LONGEST_AGE = 100 * 365 * DAY
SHORT = {"second": "s", "minute": "min", "hour": "h"}


def parse(stamp: str) -> float | None:
    """Return an RFC 3339 time as seconds since 1970, None if it is anything else."""
    try:
        moment = datetime.fromisoformat(stamp)
    except ValueError:
        return None
    return moment.timestamp() if moment.tzinfo is not None else None


def span(seconds: float, *, short: bool = False) -> str:
    """Return a duration in its largest unit: "4 minutes", "1 hour"; short: "4 min", "1 h"."""
    for size, unit in UNITS:
        if seconds >= 2 * size or (seconds >= size and size < 86_400):
            count = int(seconds // size)
            plural = unit + "s" if count != 1 else unit
            return f"{count} {SHORT.get(unit, plural) if short else plural}"
    return "a moment"


def ago(stamp: str, now: float, *, short: bool = False) -> str:
    """Return how long ago `stamp` was, "never" if it is empty.

    Args:
        stamp: RFC 3339, as musterd writes it.
        now: seconds since 1970.
        short: abbreviate the unit.
    """
    if not stamp:
        return "never"
    moment = parse(stamp)
    if moment is None:
        return stamp
    seconds = now - moment
    if abs(seconds) < JUST_NOW:
        return "just now"
    words = span(abs(seconds), short=short)
    return f"{words} ago" if seconds > 0 else f"in {words}"


def moment(words: str, now: float) -> float | None:
    """Parse a user-supplied time to seconds since 1970; None if it is invalid or ambiguous.

    Args:
        words: an age (30min, 1h30m, 2 days ago), a time of day, today, yesterday, @SECONDS, or an
            ISO 8601 time. UTC unless it has an offset.
        now: seconds since 1970.
    """
    import re  # lazy import: `muster status` needs neither

    from muster_common import durations

    words = " ".join(words.lower().split())
    age = words.removeprefix("-").removesuffix(" ago")
    if re.search("[a-z]", age) and (length := durations.milliseconds(age)) is not None:
        return now - length / 1000 if length < 1000 * _LONGEST_AGE else None
    if words == "now" or re.fullmatch(r"@[0-9]{1,11}", words):
        return now if words == "now" else float(words[1:])
    words = re.sub(r"^(?:mon|tue|wed|thu|fri|sat|sun) | ?(?:utc|gmt|z)$| (?=[+-])", "", words)
    clock = re.fullmatch(r"(today|yesterday)? ?([0-9]{1,2}:[0-9]{2}(?::[0-9]{2})?)?", words)
    if clock and words:
        day = datetime.fromtimestamp(now - DAY * (clock[1] == "yesterday"), UTC).date()
        hour, _, rest = (clock[2] or "0:00").partition(":")
        words = f"{day}T{hour:0>2}:{rest}"
    try:
        typed = datetime.fromisoformat(words.upper())
        found = (typed if typed.tzinfo is not None else typed.replace(tzinfo=UTC)).timestamp()
    except ValueError:
        return None
    # A time of day in the future refers to yesterday.
    return found - DAY if clock and not clock[1] and found > now else found
