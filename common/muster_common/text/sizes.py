"""Parses the sizes of volumes for the spec and the command line."""

import re

from muster_common.text import saved_text


def parse_gib(text: str) -> int | None:
    """Return a size such as `100GB` or `2 TiB` in GiB. Like AWS's prices, it takes GB for GiB."""
    size = re.fullmatch(r"(?i)([0-9]{1,9}) ?([GT])i?B?", saved_text.plain(text).strip())
    return int(size[1]) * (1024 if size[2] in "Tt" else 1) if size else None
