"""Decodes one HTTP/1.1 response as its bytes arrive. No I/O.

The standard library's http.client costs 25 ms of imports (email, ssl), too much for a status.
musterd uses a small part of RFC 9112: a head, then a body that is chunked (section 7.1), has a
Content-Length (6.2), or ends when the connection closes (6.3).
"""

from muster.errors import UnintelligibleError, UnreachableError

HEAD_LIMIT = 16_384  # bytes
CHUNK_LINE_LIMIT = 256  # bytes: a hexadecimal size and unused extensions
CRLF = b"\r\n"
LENGTH_LIMIT = 18  # digits of a Content-Length
HEX_DIGITS = b"0123456789abcdefABCDEF"


def _wrong(why: str) -> UnintelligibleError:
    return UnintelligibleError(
        "the response on musterd's socket is not valid HTTP",
        why=why,
        fix="muster --version; systemctl status musterd",
    )


def request(method: str, target: str, body: bytes | None = None) -> bytes:
    """Return the bytes of one request, with `Connection: close`."""
    lines = [
        f"{method} {target} HTTP/1.1",
        "Host: localhost",
        "Accept: application/json",
        "Connection: close",
    ]
    if body is not None:
        lines += ["Content-Type: application/json", f"Content-Length: {len(body)}"]
    return "\r\n".join([*lines, "", ""]).encode("ascii") + (body or b"")


class Response:
    """An incremental response parser that returns the bytes of the body.

    Attributes:
        status: the status code, 0 until the head is complete.
        headers: field names in lower case -> values.
        done: whether the body is complete.
    """

    def __init__(self) -> None:
        self.status = 0
        self.headers: dict[str, str] = {}
        self.done = False
        self._buffer = b""
        self._chunked = False
        self._left: int | None = 0  # bytes left of the body or chunk; None: until close
        self._in_chunk = False
        self._trailer = False

    def feed(self, data: bytes) -> bytes:
        """Parse received bytes and return those that belong to the body.

        Raises:
            UnintelligibleError: it is not an HTTP/1.x response.
        """
        self._buffer += data
        if not self.status and not self._take_head():
            return b""
        return self._take_chunks() if self._chunked else self._take_plain()

    def close(self) -> None:
        """Record that the server has closed the connection.

        Raises:
            UnreachableError: the response is incomplete.
        """
        if self.status and self._left is None and not self._chunked:
            self.done = True
        if not self.done:
            raise UnreachableError(
                "musterd's response is incomplete",
                why="the connection was closed early",
                fix="sudo journalctl -u musterd -n 50",
            )

    def _take_head(self) -> bool:
        """Read the status line and the header fields; return False if they are incomplete."""
        end = self._buffer.find(CRLF + CRLF)
        if end < 0:
            if len(self._buffer) > HEAD_LIMIT:
                raise _wrong(f"its header is longer than {HEAD_LIMIT} bytes")
            return False
        lines = self._buffer[:end].decode("latin-1").split("\r\n")
        self._buffer = self._buffer[end + 4 :]
        version, _, rest = lines[0].partition(" ")
        code = rest[:3]
        known = code.isascii() and code.isdigit() and code >= "100"
        if not version.startswith("HTTP/1.") or not known:
            raise _wrong(f"it begins with {lines[0][:40]!r}")
        for line in lines[1:]:
            name, _, value = line.partition(":")
            self.headers[name.strip().lower()] = value.strip()
        self.status = int(code)
        self._choose_framing()
        return True

    def _choose_framing(self) -> None:
        """Decide how the body ends (RFC 9112, section 6.3)."""
        if self.headers.get("transfer-encoding", "").lower() == "chunked":
            self._chunked = True
            return
        length = self.headers.get("content-length")
        if length is None:
            self._left = None
        elif length.isascii() and length.isdigit() and len(length) <= LENGTH_LIMIT:
            self._left = int(length)
        else:
            raise _wrong(f"its Content-Length is {length[:40]!r}")
        self.done = self._left == 0 or self.status in {204, 304}

    def _take_plain(self) -> bytes:
        """Return the bytes of a body without chunks."""
        data, self._buffer = self._buffer, b""
        if self._left is None:
            return data
        data = data[: self._left]
        self._left -= len(data)
        self.done = self._left == 0
        return data

    def _take_chunks(self) -> bytes:
        """Return the bytes of the chunks received so far."""
        parts = []
        while not self.done:
            if self._left:
                part = self._buffer[: self._left]
                if not part:
                    break
                self._buffer = self._buffer[len(part) :]
                self._left -= len(part)
                parts.append(part)
            elif not self._take_chunk_line():
                break
        return b"".join(parts)

    def _take_chunk_line(self) -> bool:
        """Read a line between chunks (end, size or trailer); return False if it is incomplete."""
        end = self._buffer.find(CRLF)
        if end < 0:
            if len(self._buffer) > CHUNK_LINE_LIMIT:
                raise _wrong("a chunk size line is not terminated")
            return False
        line, self._buffer = self._buffer[:end], self._buffer[end + 2 :]
        if self._trailer:
            self.done = not line
        elif self._in_chunk:
            if line:
                raise _wrong("a chunk is longer than its declared size")
            self._in_chunk = False
        else:
            size = line.partition(b";")[0].strip()
            if not size or size.strip(HEX_DIGITS):
                raise _wrong(f"invalid chunk size {size[:20]!r}")
            self._left = int(size, 16)
            self._trailer = self._left == 0
            self._in_chunk = not self._trailer
        return True
