"""Converts the text that 0.6.0 repaired whenever it read it: muster.toml, and a token file.

That release took UTF-16 and UTF-32, a Markdown fence, typographic spaces, quotes and dashes outside
strings, and `True`. The conversion is deterministic, so members with equal files still have equal
files afterwards.
"""

import codecs
import json
import re
from collections.abc import Iterator
from contextlib import suppress

from muster_common import atomic_files
from muster_common.host import cluster_files, cluster_mark
from muster_common.host.paths import Paths
from muster_common.paths import KEPT_USER_DATA, TOKEN_FILE
from muster_common.text import saved_text, toml_text
from muster_common.text.saved_text import DOUBLE_QUOTES, MAX_BYTES, SINGLE_QUOTES

_CURLY = DOUBLE_QUOTES + SINGLE_QUOTES
_TOKEN = re.compile(
    rf"""
      "{{3}} (?:[^"\\]++|\\.|"(?!""))*+ "{{0,5}} | '{{3}} (?:[^']++|'(?!''))*+ '{{0,5}}
    | " (?:[^"\\\n]++|\\[^\n])*+ "? | ' [^'\n]*+ '?
    | \#[^\n]*+
    | (?P<curly> [{DOUBLE_QUOTES}] [^"{DOUBLE_QUOTES}\n]*+ ["{DOUBLE_QUOTES}]?
               | [{SINGLE_QUOTES}] [^'{SINGLE_QUOTES}\n]*+ ['{SINGLE_QUOTES}]? )
    | (?P<word> [^ \t\n"'{_CURLY}\#=,.\[\]{{}}]++ )
    """,
    re.VERBOSE | re.DOTALL,
)
_FENCE = re.compile(r"^[ \t]{0,8}(?:```|~~~)[`~]{0,8} ?[\w-]{0,32}[ \t]{0,8}$", re.MULTILINE)
_WIDE = (  # UTF-32's little-endian mark begins with that of UTF-16
    (rb"(?:[^\0]\0){2}", "utf-16-le"),
    (rb"(?:\0[^\0]){2}", "utf-16-be"),
    (codecs.BOM_UTF32_LE + b"|" + codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE + b"|" + codecs.BOM_UTF16_BE, "utf-16"),
)


def convert_spec(paths: Paths) -> None:
    """Convert muster.toml and root's copies of it, and keep the original. Raises OSError."""
    # The copies come first: a file that is the beginning of its copy would count as truncated.
    for path in (paths.state / paths.spec.name, cluster_files.spec_copy(paths), paths.spec):
        content = cluster_files.read(path) or b""
        if (plain := converted(content)) == content:
            continue
        if path == paths.spec:
            paths.state.mkdir(0o700, parents=True, exist_ok=True)
            atomic_files.replace(cluster_files.unconverted_spec(paths), content, 0o600)
        atomic_files.rewrite(path.resolve(), plain)


def convert_token(paths: Paths) -> None:
    """Convert a token file from UTF-16 or UTF-32. Raises OSError."""
    for path in map(paths.below, {TOKEN_FILE, *_token_files(paths)}):
        if path.is_file() and not path.is_symlink():  # musterd follows no link either
            content = path.read_bytes()
            if b"\0" in content and "mst1_" in (text := _decoded(content)):
                atomic_files.rewrite(path, text.encode(errors="replace"))


def save_user_data(paths: Paths) -> None:
    """Save what this boot has read from user data, for `muster-user-data`. Raises OSError.

    A member without a `muster:` section gets an empty file: an error would cost it its other
    sources too.
    """
    saved, content = paths.below(KEPT_USER_DATA), cluster_files.read(paths.user_data)
    if content is None and cluster_mark.read(paths) and paths.below("/run/systemd/system").is_dir():
        content = b""
    if content is None or content.startswith(b"[unreadable]") or saved.exists():
        return
    paths.state.mkdir(0o700, parents=True, exist_ok=True)
    saved.parent.mkdir(0o700, exist_ok=True)
    atomic_files.replace(saved, content, 0o600)


def converted(content: bytes) -> bytes:
    """Return a muster.toml that only 0.6.0 parses as valid TOML; return any other unchanged."""
    if len(content) > MAX_BYTES or _parses(content):
        return content
    text = _TOKEN.sub(_repaired, _without_fence(_decoded(content)).rstrip("\x1a"))
    if not _parses(text.encode(errors="surrogateescape")):
        return content
    return text.encode(errors="replace")  # only comments can have bytes that are not UTF-8


def _parses(content: bytes) -> bool:
    try:
        toml_text.loads(content)
    except toml_text.TomlError:
        return False
    return True


def _decoded(content: bytes) -> str:
    if codec := next((codec for start, codec in _WIDE if re.match(start, content)), None):
        with suppress(UnicodeDecodeError):
            content = content.decode(codec).encode()
    return saved_text.decode(content)


def _without_fence(text: str) -> str:
    fences = [
        found
        for found in (_FENCE.search(text), _FENCE.search(text, text.rstrip().rfind("\n") + 1))
        if found and not (text[: found.start()].strip() and text[found.end() :].strip())
    ]
    for start, end in sorted({found.span() for found in fences}, reverse=True):
        text = text[:start] + text[end:]
    return text


def _repaired(token: re.Match[str]) -> str:
    kind, written = token.lastgroup, token[0]
    if kind == "curly":
        return re.sub(f"^.|[{_CURLY}]$", '"' if written[0] in DOUBLE_QUOTES else "'", written)
    if kind == "word" and written.lower() in {"true", "false"}:
        before = token.string[max(token.start() - 80, 0) : token.start()]
        return written.lower() if before.rstrip(" \t").endswith("=") else written
    return saved_text.plain(written) if kind == "word" else written


def _token_files(paths: Paths) -> Iterator[str]:
    """Yield `[secret] path` of each source of the spec."""
    sources = [cluster_files.read(path) or b"" for path in (paths.spec, paths.user_data)]
    with suppress(ValueError, KeyError):
        sources.append(json.loads(cluster_files.read(paths.inherited) or b"")["user_data"].encode())
    for content in sources:
        with suppress(toml_text.TomlError):
            path = toml_text.section(toml_text.loads(converted(content)), "secret").get("path")
            if isinstance(path, str):
                yield saved_text.plain(path).strip()
