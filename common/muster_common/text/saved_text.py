"""Decodes files, and knows the characters that only look like ASCII. Standard library only."""

import re
import unicodedata
from io import BytesIO, TextIOWrapper

# Limits of a spec, in TOML or YAML. 500 resources with 500 constraints use less than half of each.
MAX_BYTES = 1_048_576
MAX_ITEMS = 50_000  # keys, values, tables and lists
MAX_DEPTH = 16

SPACES = "\u00a0\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u202f\u3000"
INVISIBLE = "\u00ad\u200b\u200c\u200d\u200e\u200f\u2060\ufeff"
DOUBLE_QUOTES, SINGLE_QUOTES = "\u201c\u201d\u201e", "\u2018\u2019\u201a"
DASHES = "\u2010\u2011\u2012\u2013\u2014\u2212"

_TYPOGRAPHIC = re.compile(f"[{SPACES}{INVISIBLE}{DOUBLE_QUOTES}{SINGLE_QUOTES}{DASHES}]")
_PLAIN = str.maketrans(
    dict.fromkeys(SPACES, " ") | dict.fromkeys(INVISIBLE, "") | dict.fromkeys(DASHES, "-")
)
_FENCE = re.compile(r"^[ \t]{0,8}(?:```|~~~)[`~]{0,8} ?[\w-]{0,32}[ \t]{0,8}$", re.MULTILINE)
UNDECODED = re.compile("[\udc80-\udcff]")  # see `decode`


def decode(content: bytes) -> str:
    """Return UTF-8 text without a byte order mark, with LF line ends.

    Bytes that cannot be decoded become lone surrogates, which `UNDECODED` finds.
    """
    return TextIOWrapper(BytesIO(content), "utf-8-sig", "surrogateescape").read()


def unwrapped(text: str) -> str:
    """Return a stored token without the fence, quotes and spaces that were pasted with it.

    Nodes may not write to Secrets Manager, so no migration can remove these.
    """
    return plain(_FENCE.sub("", text)).strip().strip(f"\"'`{DOUBLE_QUOTES}{SINGLE_QUOTES}")


def plain(text: str) -> str:
    """Return a value with ASCII for typographic spaces and dashes, without invisible marks."""
    return text.translate(_PLAIN)


def typographic(text: str) -> str:
    """Name the first character that only looks like ASCII, such as a curly quote; else ""."""
    found = _TYPOGRAPHIC.search(text)
    if found is None:
        return ""
    name = unicodedata.name(found[0]).lower().replace("no-break", "non-breaking")
    return f"{'an' if name[0] in 'aeiou' else 'a'} {name} (U+{ord(found[0]):04X})"
