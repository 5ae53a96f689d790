"""How `muster logs` reads another member's log: a request to its supervisor, and the response.

Both travel in a Corosync process group. Unlike an attribute, they are neither stored nor logged,
and musterd cannot join the group.
"""

import json
import re
import zlib
from typing import NamedTuple

GROUP = b"muster-logs"
PATIENCE = 30.0  # seconds for the command on the other member
MOST_LINES = 10_000
_LARGEST = 8 << 20  # bytes of a decompressed message
_RESOURCE = re.compile(r"[\w.:-]{1,255}")


class LogRequest(NamedTuple):
    """`tag` pairs it with its response; `since` is in seconds since 1970, 0 for no limit."""

    tag: str
    node_id: int
    resource: str
    lines: int
    since: int


class LogResponse(NamedTuple):
    """The exit code and the output of `muster logs` on the member."""

    tag: str
    code: int
    out: str
    err: str


def encode(message: LogRequest | LogResponse) -> bytes:
    """Return a message as compressed JSON."""
    return zlib.compress(json.dumps(message._asdict()).encode())


def decode(message: bytes) -> LogRequest | LogResponse | None:
    """Parse a message; None if it is malformed. A later release may add keys."""
    try:
        fields = json.loads(zlib.decompressobj().decompress(message, _LARGEST))
    except (ValueError, RecursionError, zlib.error):
        return None
    match fields:
        case {"tag": str(tag), "code": int(code), "out": str(out), "err": str(err)}:
            return LogResponse(tag, code, out, err)
        case {
            "tag": str(tag),
            "node_id": int(node_id),
            "resource": str(resource),
            "lines": int(lines),
            "since": int(since),
        } if _RESOURCE.fullmatch(resource):
            return LogRequest(tag, node_id, resource, lines, since)
    return None
