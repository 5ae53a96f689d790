"""The texts in user data, and what cloud-init takes each for.

The rules are those of cloud-init 22.4 to 26.2 (cloudinit/user_data.py, UserDataProcessor;
cloudinit/handlers, type_from_starts_with). Where they are stricter than their purpose (a byte order
mark, whitespace in base64), the text is read all the same: it asks for a cluster.
"""

import binascii
import gzip
import re
import zlib
from base64 import b64decode
from collections.abc import Iterator
from dataclasses import dataclass, replace
from email import message_from_bytes
from io import BytesIO

from muster_user_data.refusals import ContentError, Refusal, UserDataError
from muster_user_data.yaml_text import MAY_HOLD, entries

UNPACKED_LIMIT = 1_048_576  # bytes after gzip
LAYERS = 4  # of gzip and base64 around one text
HEADERS = 4_096  # bytes at the start, in which cloud-init looks for a MIME header
MIME = re.compile(rb"mime-version:|\Acontent-type:", re.IGNORECASE)
GZIP = b"\x1f\x8b"
OTHER_PACKERS = (GZIP, b"BZh", b"\xfd7zXZ", b"\x28\xb5\x2f\xfd", b"PK\x03\x04")

CONFIG = "text/cloud-config"
ARCHIVE = "text/cloud-config-archive"
PATCH = "text/cloud-config-jsonp"
INCLUDE = "text/x-include-url"
PROGRAM = "text/x-shellscript"
# How a text begins, in small letters, and what it then is; the first that fits.
BEGINNINGS = (
    ("#cloud-config-archive", ARCHIVE),
    ("#cloud-config-jsonp", PATCH),
    ("#cloud-config", CONFIG),
    ("#include", INCLUDE),
    ("#cloud-boothook", PROGRAM),
    ("#part-handler", PROGRAM),
    ("#!", PROGRAM),
)
JINJA = "text/jinja2"
OF_ARCHIVE = "text/x-of-archive"  # our own: an entry of a cloud-config archive without a type
# A part is what it is declared to be,
DECLARED = {
    **{each: each for each in (CONFIG, ARCHIVE, PATCH, INCLUDE)},
    "text/x-include-once-url": INCLUDE,
    "text/cloud-boothook": PROGRAM,
    "text/part-handler": PROGRAM,
    **{f"text/x-shellscript-per-{often}": PROGRAM for often in ("boot", "instance", "once")},
}
# but for these, which are what they begin with, and this if that says nothing.
UNDECIDED = {PROGRAM: PROGRAM, OF_ARCHIVE: CONFIG}
# Of others, and of what is packed within a part, cloud-init takes no notice.
HANDLED = {*DECLARED, *UNDECIDED, "", "text/plain", "text/x-not-multipart", JINJA}
COMPRESSED = "application/"
TEMPLATE_LINE = re.compile(r"\s*##\s*template:\s*jinja[^\n]*", re.IGNORECASE)
EXPRESSION = re.compile(r"\{[{%#]")  # a template without any says what it says


@dataclass(frozen=True)
class Part:
    """One text of the user data.

    Attributes:
        kind: the content type that cloud-init takes it for, "" for none that it knows.
        merges: whether its headers say how to merge it into the parts before.
        some: whether its headers keep it from all instances but one of a launch.
        overlooked: whether cloud-init takes no notice of it.
        refusal: why it could not be read.
    """

    kind: str
    text: str = ""
    merges: bool = False
    some: bool = False
    overlooked: bool = False
    refusal: UserDataError | None = None


def parts(
    content: bytes, declared: str = "", *, merges: bool = False, some: bool = False
) -> Iterator[Part]:
    """Yield the texts in the order in which cloud-init merges them.

    Args:
        content: the user data, or one part of it.
        declared: a part's content type.
        merges: whether a part's headers have a merge type.
        some: whether they have a launch index.
    """
    try:
        packed, content = content, _unpacked(content)
        if not declared and MIME.search(content[:HEADERS]):
            yield from _of_message(content.lstrip())
            return
        overlooked = not declared.startswith(COMPRESSED) and (
            declared not in HANDLED or (declared != "" and content != packed)
        )
        part = replace(_part(content, declared), merges=merges, some=some, overlooked=overlooked)
        if part.kind != ARCHIVE:
            yield part
            return
        for entry, kind, others in entries(part.text):
            merges, some = "merge-type" in others, "launch-index" in others
            exact = kind in {"", JINJA, *DECLARED}  # the beginning of an entry changes no type
            for found in parts(entry, kind or OF_ARCHIVE, merges=merges, some=some):
                yield replace(found, overlooked=found.overlooked or not exact)
    except UserDataError as error:
        yield Part("", refusal=error)


def _of_message(content: bytes) -> Iterator[Part]:
    for part in message_from_bytes(content).walk():
        body = None if part.is_multipart() else part.get_payload(decode=True)
        if isinstance(body, bytes):
            merges = "Merge-Type" in part or "X-Merge-Type" in part
            some = "Launch-Index" in part
            yield from parts(body, part.get_content_type(), merges=merges, some=some)


def _part(content: bytes, declared: str) -> Part:
    text = content.decode("utf-8-sig", "replace")
    header = TEMPLATE_LINE.match(text)
    if header:
        text = "\n" * header[0].count("\n") + text[header.end() :]  # lines keep their numbers
    kind = DECLARED.get(declared) or _beginning(text) or UNDECIDED.get(declared, "")
    unfilled = header and EXPRESSION.search(text)
    if unfilled and kind not in {PROGRAM, INCLUDE} and MAY_HOLD.search(text):
        raise ContentError(Refusal.TEMPLATE)
    if not kind:
        _judge_unknown(content)
    return Part(kind, text)


def _judge_unknown(content: bytes) -> None:
    if content.startswith(OTHER_PACKERS):
        raise ContentError(Refusal.PACKED)
    # UTF-16 has a zero beside each letter.
    if b"\0" in content and MAY_HOLD.search(content.replace(b"\0", b"").decode("latin-1")):
        raise ContentError(Refusal.ENCODING)


def _beginning(text: str) -> str:
    start = text.lstrip()[:30].lower()
    return next((kind for beginning, kind in BEGINNINGS if start.startswith(beginning)), "")


def _unpacked(content: bytes) -> bytes:
    """Return the content without gzip and base64, which tools put around what is packed already."""
    for _ in range(LAYERS):
        if content.startswith(GZIP):
            content = _unzip(content)
            continue
        try:
            content = b64decode(b"".join(content.split()), validate=True) or content
        except binascii.Error:
            break
    return content


def _unzip(content: bytes) -> bytes:
    try:
        with gzip.GzipFile(fileobj=BytesIO(content)) as stream:
            unpacked = stream.read(UNPACKED_LIMIT + 1)
    except (OSError, EOFError, zlib.error):
        raise ContentError(Refusal.TORN) from None
    if len(unpacked) > UNPACKED_LIMIT:
        raise ContentError(Refusal.LARGE)
    return unpacked
