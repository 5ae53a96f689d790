"""The grammar of the times that users type. Ambiguous input is rejected.

`datetime.fromisoformat` and the lenient libraries guess: they read `14.05` as 14:00:00.05, and
`14-05` as an hour with an offset.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta, timezone

from muster.errors import UsageError
from muster_common.text import durations, saved_text

_DAY = 86_400  # seconds
_LONGEST_AGE = 100 * 365 * _DAY
_WEEKDAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_MONTHS = (
    *("january", "february", "march", "april", "may", "june", "july", "august"),
    *("september", "october", "november", "december"),
)
_YEAR, _MONTH, _MONTH_DAY = r"(?P<year>\d{4})", r"(?P<month>[a-z]{3,9})", r"(?P<day>\d\d?)"
_CLOCK = r"(?P<clock>\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[ap]m)?|\d\d? ?[ap]m)"
# Without colons, `14-05` and `1405-10` could be a time with an offset or without.
_COMPACT_CLOCK = r"(?P<compact>\d{6}(?:[.,]\d+)?|(?:\d\d){1,2}(?!-\d\d?$))"
_OFFSET = r"[+-](?:\d\d?(?::\d\d)?|\d{4})"
# A zone's name counts only beside its offset: CST and IST each name three zones.
_ZONE = rf"(?: ?\(?(?P<zone>z|utc|gmt|(?:utc|gmt)? ?{_OFFSET}(?: (?:utc|[a-z]{{2,4}}t))?)\)?)?"
_DATES = (
    rf"{_YEAR}(?P<mark>[-/])(?P<month>\d\d?)(?P=mark){_MONTH_DAY}",
    r"(?P<iso>\d{8}|\d{4}-?w\d\d(?:-?\d)?)",
    rf"{_MONTH_DAY}[ /-]{_MONTH}[ /-]{_YEAR}",
    rf"{_MONTH} {_MONTH_DAY},? {_YEAR}",
)
_FORMS = (
    *(rf"{day}(?:(?:,? |[t_,/:@.-])(?:{_CLOCK}|{_COMPACT_CLOCK}))?{_ZONE}" for day in _DATES),
    rf"(?P<relative>today|yesterday) ?{_CLOCK}?{_ZONE}",
    rf"{_CLOCK}{_ZONE}",
    rf"{_MONTH} {_MONTH_DAY} {_CLOCK}{_ZONE} {_YEAR}",  # date(1)
    rf"{_MONTH_DAY} {_MONTH} {_CLOCK}{_ZONE} {_YEAR}",
    rf"{_MONTH} {_MONTH_DAY} {_CLOCK} {_YEAR}{_ZONE}",  # git log
)
_WEEKDAY = r"(?:(?P<weekday>(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*),? )?"
_EXAMPLES = 'write it as "2026-03-01 14:05" in UTC, as "2026-03-01 14:05+01:00", or as "2h ago"'


@dataclass(frozen=True)
class _Reading:
    seconds: float  # since 1970
    has_zone: bool = True


def parse_since(words: str, now: float) -> float | None:
    """Return the start of a period in seconds since 1970, or None if the text is not a time.

    A time of day in the future refers to yesterday.
    """
    try:
        return _read(words, now, may_be_yesterday=True).seconds
    except (ValueError, OverflowError):
        return None


def parse_restore_time(words: str, now: float, warn: Callable[[str], None]) -> float:
    """Return a past moment in seconds since 1970. Raises UsageError."""
    try:
        reading = _read(words, now, may_be_yesterday=False)
        local = datetime.fromtimestamp(reading.seconds, UTC).astimezone()
    except (ValueError, OverflowError) as invalid:
        raise UsageError(f"{words!r} is not a time", why=str(invalid), fix=_EXAMPLES) from None
    if re.fullmatch(r"-?(\d|1[012]) ?M( ago)?", words.strip()):
        raise UsageError(
            f"{words!r} is ambiguous",
            why="M can mean minutes or months",
            fix='write it as "2min ago" or "60 days ago"',
        )
    if reading.seconds > now:
        raise UsageError(
            f"{local.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ} is in the future",
            why="a time without an offset is in UTC, and one without a date is today",
            fix='add the date and your offset, as in "2026-03-01 14:05+01:00"',
        )
    if local.utcoffset() and not reading.has_zone:
        warn(
            f"{words!r} has no offset, so it is read as UTC. That is"
            f" {local.isoformat(' ', 'seconds')} in your time zone"
        )
    return reading.seconds


def _read(typed: str, now: float, *, may_be_yesterday: bool) -> _Reading:
    """Raises ValueError with the reason."""
    words = " ".join(saved_text.plain(typed).lower().split())
    age = words.removeprefix("-").removesuffix(" ago")
    if re.search("[a-z]", age) and (length := durations.milliseconds(age)) is not None:
        if length >= 1000 * _LONGEST_AGE:
            raise ValueError("that is more than 100 years ago")
        return _Reading(now - length / 1000)
    if words == "now" or re.fullmatch(r"@[0-9]{1,11}(\.[0-9]+)?", words):
        return _Reading(now if words == "now" else float(words[1:]))
    matches = (re.fullmatch(_WEEKDAY + form, words, re.ASCII) for form in _FORMS)
    if (found := next(filter(None, matches), None)) is None:
        raise ValueError("its form or its time zone is unknown or ambiguous")
    parts = {name: text for name, text in found.groupdict().items() if text}
    zone = _read_zone(parts.get("zone", ""))
    today = datetime.fromtimestamp(now, zone).date()
    day = _read_date(parts, today)
    moment = datetime.combine(day or today, _read_clock(parts), zone)
    if may_be_yesterday and day is None and moment.timestamp() > now:
        moment -= timedelta(days=1)
    if not (weekday := _WEEKDAYS[moment.weekday()]).startswith(parts.get("weekday", "")):
        raise ValueError(f"{moment.date()} is a {weekday.title()}")
    return _Reading(moment.timestamp(), "zone" in parts)


def _read_date(parts: dict[str, str], today: date) -> date | None:
    if "relative" in parts:
        return today - timedelta(days=parts["relative"] == "yesterday")
    if "iso" in parts:
        return date.fromisoformat(parts["iso"].upper())
    if (month := parts.get("month")) is None:
        return None
    named = [number for number, name in enumerate(_MONTHS, 1) if name.startswith(month)]
    if not (named or month.isdigit()):
        raise ValueError(f"{month} is not a month")
    return date(int(parts["year"]), named[0] if named else int(month), int(parts["day"]))


def _read_clock(parts: dict[str, str]) -> time:
    if "compact" in parts:
        return time.fromisoformat(parts["compact"])
    clock = parts.get("clock", "0:00")
    digits, _, rest = clock.rstrip(" apm").partition(":")
    hour = int(digits)
    if clock.endswith("m"):
        if not 1 <= hour <= 12:
            raise ValueError("with am or pm, the hour is 1 to 12")
        hour = hour % 12 + 12 * clock.endswith("pm")
    return time.fromisoformat(f"{hour:02}:{rest or '00'}")


def _read_zone(text: str) -> timezone:
    if (found := re.search(r"([+-])(\d\d?):?(\d\d)?", text)) is None:
        return UTC
    minutes = found[3] or "00"
    offset = timedelta(hours=int(found[2]), minutes=int(minutes)) * int(f"{found[1]}1")
    # This also rejects most ranges, such as 14:05-14:10.
    if minutes not in {"00", "30", "45"} or not -12 <= offset / timedelta(hours=1) <= 14:
        raise ValueError(f"no time zone has the offset {found[0]}")
    if offset and text.endswith(("utc", "gmt")):
        raise ValueError("it names two time zones")
    return timezone(offset)
