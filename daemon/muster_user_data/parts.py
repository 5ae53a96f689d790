"""Splits user data into its texts, each with the content type that cloud-init gives it.

The rules are those of cloud-init 22.4 to 26.2 (cloudinit/user_data.py, UserDataProcessor;
cloudinit/handlers, type_from_starts_with). Where they are stricter than their purpose (a byte order
mark, whitespace in base64), the text is still read.
"""

import binascii
import gzip
import re
import zlib
from base64 import b64decode
from codecs import BOM_UTF8
from collections.abc import Iterator
from dataclasses import dataclass, replace
from email import message_from_bytes
from io import BytesIO

from muster_common.text import saved_text
from muster_user_data.refusals import ContentError, Refusal, UserDataError
from muster_user_data.yaml_text import MAY_HOLD, entries

UNPACKED_LIMIT = saved_text.MAX_BYTES  # per text, also after decompression
_PER_PART = 4_096  # bytes of overhead charged per part: at most 1,024 parts
_BOUNDARIES, _NESTED = 5_000, 32  # lines that begin with `--`, and multipart containers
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
# Lower-case prefix of a text, and its type; the first match wins.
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
# A part has its declared type,
DECLARED = {
    **{each: each for each in (CONFIG, ARCHIVE, PATCH, INCLUDE)},
    "text/x-include-once-url": INCLUDE,
    "text/cloud-boothook": PROGRAM,
    "text/part-handler": PROGRAM,
    **{f"text/x-shellscript-per-{often}": PROGRAM for often in ("boot", "instance", "once")},
}
# except for these, whose beginning decides; the value is the default.
UNDECIDED = {PROGRAM: PROGRAM, OF_ARCHIVE: CONFIG}
# cloud-init ignores other types, and compressed data inside these.
HANDLED = {*DECLARED, *UNDECIDED, "", "text/plain", "text/x-not-multipart", JINJA}
COMPRESSED = "application/"
TEMPLATE_LINE = re.compile(r"\s*##\s*template:\s*jinja[^\n]*", re.IGNORECASE)
EXPRESSION = re.compile(r"\{[{%#]")  # a template without any is plain text


@dataclass(frozen=True)
class Part:
    """One text of the user data.

    Attributes:
        kind: its content type for cloud-init, "" for an unknown one.
        merges: whether its headers say how to merge it into the parts before.
        some: whether its headers limit it to one instance of a launch.
        overlooked: whether cloud-init ignores it.
        damage: why neither cloud-init nor muster can read it. The text then only shows whether it
            was meant for muster.
        refusal: why it could not be read.
        number: its position among the parts, from 1.
        line: of the user data, on which it begins; None inside encoded data.
        merge_type: the header that says how to merge it.
        given_name: the file name in its headers.
        stage: for a program, the content type that decides when it runs.
        skipped: why cloud-init does not act on it, although it is intact.
        is_doubtful: whether cloud-init may get another text, or none: that depends on the instance
            or on cloud-init's release.
    """

    kind: str
    text: str = ""
    merges: bool = False
    some: bool = False
    overlooked: bool = False
    damage: Refusal | None = None
    refusal: UserDataError | None = None
    number: int = 0
    line: int | None = None
    merge_type: str = ""
    given_name: str = ""
    stage: str = ""
    skipped: str = ""
    is_doubtful: bool = False
    is_template: bool = False
    has_byte_order_mark: bool = False

    @property
    def name(self) -> str:
        """Its name in messages."""
        return f"part {self.number}"

    @property
    def file_name(self) -> str:
        """The name under which cloud-init stores it."""
        name = self.given_name.replace("/", "_") or f"part-{self.number:03}"
        return re.sub(r"[^\w.()-]", "", name, flags=re.ASCII)

    def line_of(self, own: int | None) -> int | None:
        """Return the line in the user data for a line of the text."""
        return self.line + own - 1 if self.line and own else None


def parts(content: bytes) -> Iterator[Part]:
    """Yield the texts of user data in the order in which cloud-init merges them."""
    whole, end = content.decode("utf-8-sig", "replace"), 0
    for number, part in enumerate(_Splitter().parts(content, "", Part("")), 1):
        start = whole.find(part.text, end)
        end = start + len(part.text) if start >= 0 else end
        line = whole.count("\n", 0, start) + 1 if start >= 0 else None
        is_whole = number == 1 and part.damage is not None
        yield replace(part, number=number, line=line or (1 if is_whole else None))


class _Splitter:
    """Splits user data within one budget of bytes, however it is compressed and nested."""

    def __init__(self) -> None:
        self._left = LAYERS * UNPACKED_LIMIT

    def parts(self, content: bytes, declared: str, headers: Part) -> Iterator[Part]:
        """Yield the texts of user data, or of a part with this content type and these headers."""
        if self._left < 0:
            return  # already rejected
        try:
            if len(content) > UNPACKED_LIMIT:
                raise ContentError(Refusal.LARGE)
            packed, content = content, _unpacked(content)
            self._left -= len(content) + _PER_PART
            if self._left < 0:
                raise ContentError(Refusal.LARGE)
            if packed.startswith(GZIP) and unzip(packed) != content:
                headers = replace(headers, is_doubtful=True)  # cloud-init removes one layer
            if not declared and MIME.search(content[:HEADERS]):
                headers = replace(headers, skipped=_message_fault(content))
                yield from self._of_message(content.lstrip(), headers)
                return
            overlooked = not declared.startswith(COMPRESSED) and (
                declared not in HANDLED or (declared != "" and content != packed)
            )
            if overlooked:
                headers = replace(headers, skipped="its content type does not match")
            part = _part(content, declared, replace(headers, overlooked=overlooked))
            yield from self._of_archive(part) if part.kind == ARCHIVE else (part,)
        except UserDataError as error:
            self._left -= UNPACKED_LIMIT * (error.code is Refusal.LARGE)
            yield Part("", refusal=ContentError(Refusal.LARGE) if self._left < 0 else error)

    def _of_archive(self, archive: Part) -> Iterator[Part]:
        for entry, kind, others in entries(archive.text):
            headers = Part(
                "",
                merges=any(key.lower().endswith("merge-type") for key in others),
                some="launch-index" in others,
                merge_type=others.get("Merge-Type") or others.get("X-Merge-Type", ""),
                given_name=others.get("filename", ""),
                skipped=archive.skipped,
                is_doubtful=archive.is_doubtful or archive.some or not entry.isascii(),
            )
            exact = kind in {"", JINJA, *DECLARED}  # the beginning of an entry changes no type
            for found in self.parts(entry, kind or OF_ARCHIVE, headers):
                is_retyped = not exact and (found.stage != kind or found.is_template)
                skipped = found.skipped or ("its content type does not match" * is_retyped)
                yield replace(found, overlooked=found.overlooked or not exact, skipped=skipped)

    def _of_message(self, content: bytes, message: Part) -> Iterator[Part]:
        if content.count(b"\n--") > _BOUNDARIES or content.lower().count(b"boundary=") > _NESTED:
            raise ContentError(Refusal.SIZE)
        for part in message_from_bytes(content).walk():
            body = None if part.is_multipart() else part.get_payload(decode=True)
            if isinstance(body, bytes):
                merges = "Merge-Type" in part or "X-Merge-Type" in part
                # cloud-init knows only these spellings, and drops them when it decompresses.
                exact = {} if part.get_content_maintype() == "application" else dict(part.items())
                is_raw = str(part["Content-Transfer-Encoding"]).lower() != "base64"
                headers = replace(
                    message,
                    merges=merges,
                    some="Launch-Index" in part,
                    merge_type=str(exact.get("Merge-Type") or exact.get("X-Merge-Type", "")),
                    given_name=part.get_filename(""),
                    # Python's email package garbles such text when cloud-init decodes it.
                    is_doubtful=message.is_doubtful or (is_raw and not body.isascii()),
                )
                yield from self.parts(body, part.get_content_type(), headers)


def _message_fault(content: bytes) -> str:
    """Return why cloud-init does not split a MIME message, "" if it does."""
    if b"mime-version:" not in content[:HEADERS].lower():
        return "the header MIME-Version is missing"
    is_late = content[:1].isspace() and MIME.match(content.lstrip())
    return "white space precedes the MIME headers" if is_late else ""


def _part(content: bytes, declared: str, headers: Part) -> Part:
    text, damage = content.decode("utf-8-sig", "replace"), None
    if b"\0" in content[:4]:  # UTF-16 has a zero byte beside each ASCII character
        text, damage = re.sub("[\0\ufffd]", "", text), Refusal.ENCODING
    elif text.lstrip().startswith(("```", "~~~")):
        damage = Refusal.FENCE
    header = TEMPLATE_LINE.match(text)
    if header:
        text = "\n" * header[0].count("\n") + text[header.end() :]  # lines keep their numbers
    kind = DECLARED.get(declared) or _beginning(text) or UNDECIDED.get(declared, "")
    if damage:
        kind = ""  # cloud-init does not recognize it
    unfilled = header and EXPRESSION.search(text)
    if unfilled and kind not in {PROGRAM, INCLUDE} and MAY_HOLD.search(text):
        raise ContentError(Refusal.TEMPLATE)
    if not kind:
        _reject_unknown(content, text)
    has_mark = content.startswith(BOM_UTF8)
    if has_mark and kind == CONFIG and declared not in {CONFIG, OF_ARCHIVE}:
        headers = replace(headers, skipped="it begins with a byte order mark")
    is_odd_template = (declared in DECLARED) if header else declared == JINJA
    return replace(
        headers,
        kind=kind,
        text=text,
        damage=damage,
        stage=_stage(text, declared) if kind == PROGRAM else "",
        is_doubtful=bool(headers.is_doubtful or unfilled or is_odd_template or "\ufffd" in text),
        is_template=header is not None,
        has_byte_order_mark=has_mark,
    )


def _stage(text: str, declared: str) -> str:
    if declared in DECLARED:
        return declared
    start = text.lstrip()[:30].lower()
    hooks = ("cloud-boothook", "part-handler")
    return next((f"text/{each}" for each in hooks if start.startswith(f"#{each}")), PROGRAM)


def _reject_unknown(content: bytes, text: str) -> None:
    if content.startswith(OTHER_PACKERS):
        raise ContentError(Refusal.PACKED)
    if "\0" in text and MAY_HOLD.search(text.replace("\0", "")):
        raise ContentError(Refusal.ENCODING)


def _beginning(text: str) -> str:
    start = text.lstrip()[:30].lower()
    return next((kind for beginning, kind in BEGINNINGS if start.startswith(beginning)), "")


def _unpacked(content: bytes) -> bytes:
    """Return the content without gzip and base64, which tools may apply more than once."""
    for _ in range(LAYERS):
        if content.startswith(GZIP):
            content = unzip(content)
            continue
        try:
            content = b64decode(b"".join(content.split()), validate=True) or content
        except binascii.Error:
            break
    return content


def unzip(content: bytes) -> bytes:
    """Return decompressed gzip data. Raises ContentError if it is damaged or too large."""
    try:
        with gzip.GzipFile(fileobj=BytesIO(content)) as stream:
            unpacked = stream.read(UNPACKED_LIMIT + 1)
    except (OSError, EOFError, zlib.error):
        raise ContentError(Refusal.TORN) from None
    if len(unpacked) > UNPACKED_LIMIT:
        raise ContentError(Refusal.LARGE)
    return unpacked
