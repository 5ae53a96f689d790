"""Parses durations for the spec and the command line. Standard library only."""

import re
from fractions import Fraction

_MILLISECONDS = {
    unit: size
    for size, units in (
        (1, "ms msec msecs millisecond milliseconds"),
        (1_000, "s sec secs second seconds"),
        (60_000, "m min mins minute minutes"),
        (3_600_000, "h hr hrs hour hours"),
        (86_400_000, "d day days"),
        (604_800_000, "w week weeks"),
    )
    for unit in units.split()
}
_LONGEST = 64  # characters
_NUMBER = r"(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)"
_TERM = re.compile(rf"({_NUMBER}) ?([a-z]+)")
_TERMS = re.compile(rf"(?:{_NUMBER} ?[a-z]++(?:,? (?:and )?)?)+")
# ISO 8601 without years and months, which have no fixed length.
_ISO = re.compile(rf"p((?:{_NUMBER}[wd])*)(?:t((?:{_NUMBER}[hms])+))?")


def milliseconds(text: str) -> int | None:
    """Return a duration in milliseconds, or None if the text is not one.

    Accepts `90` (seconds, as in Pacemaker), `90s`, `1.5 min`, `1h30m`, `2 days` and `PT5M`, in any
    letter case.
    """
    words = " ".join(text.lower().split())
    if len(words) > _LONGEST:
        return None
    if iso := _ISO.fullmatch(words):
        words = iso[1] + (iso[2] or "")
    elif re.fullmatch(_NUMBER, words):
        words += "s"
    terms = _TERM.findall(words) if _TERMS.fullmatch(words) else []
    if not terms or any(unit not in _MILLISECONDS for _, unit in terms):
        return None
    total = sum((Fraction(count) * _MILLISECONDS[unit] for count, unit in terms), Fraction())
    return int(total) if total.denominator == 1 else None
