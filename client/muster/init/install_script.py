"""The file of --script. An installer may carry gigabytes, so only its beginning is examined."""

import codecs
import errno
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from muster.errors import ClientError
from muster.user_files import MIB, read_chunks

_LONGEST_PIPE = 8192  # MiB; an endless one must not fill the disk


@dataclass(frozen=True)
class Script:
    """A regular file with the script, and its first MiB."""

    path: Path
    head: bytes


@contextmanager
def opened(path: Path) -> Iterator[Script]:
    """Yield a script unchanged: provision.sh handles CRLF and UTF-8's byte order mark.

    Raises:
        ClientError: it is unreadable, or no script.
    """
    with ExitStack() as stack:
        try:
            chunks = read_chunks(path)
            stack.callback(chunks.close)
            script = Script(path, next(chunks, b""))
            _require_text(script)
            if not path.is_file():  # it can be read only once
                folder = stack.enter_context(tempfile.TemporaryDirectory())
                script = Script(Path(folder, "script"), script.head)
                _save(script, chunks, _LONGEST_PIPE if path.is_fifo() else 1)
        except OSError as error:
            fix = "give --script the path of a file on this machine"
            raise ClientError(f"cannot read {path}", why=error.strerror or "", fix=fix) from None
        yield script


def _save(script: Script, rest: Iterator[bytes], most_mib: int) -> None:
    with script.path.open("wb") as file:
        file.write(script.head)
        for chunk in rest:
            if file.tell() >= most_mib * MIB:
                raise OSError(errno.EFBIG, f"it is no file, and has not ended after {most_mib} MiB")
            file.write(chunk)


def _require_text(script: Script) -> None:
    # An installer may end in binary data, so only the first line counts.
    text = script.head.removeprefix(codecs.BOM_UTF8).lstrip()
    first = text.partition(b"\n")[0].removesuffix(b"\r")
    if not first:
        why = "it is empty"
    elif b"\0" in first or b"\r" in first or first.startswith(b"{\\rtf"):
        why = "it is binary, UTF-16 or rich text, or its lines end in CR alone"
    elif first == b"#cloud-config":
        why = "it is a cloud-config, which belongs in the module's input cloud_config"
    else:
        return
    fix = "save a shell script as plain UTF-8"
    raise ClientError(f"{script.path} is not a script", why=why, fix=fix)
