"""The parts of a report: each is collected separately and can fail independently."""

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from muster.errors import ClientError
from muster_common.redaction import redact_output

AT_ONCE = 4  # sources that are read at the same time


@dataclass(frozen=True)
class Source:
    """The source of a part.

    Attributes:
        file: its name in the archive.
        what: a short description.
        read: returns its text. It may raise ClientError or OSError.
    """

    file: str
    what: str
    read: Callable[[], str]


@dataclass(frozen=True)
class Part:
    """A part of the report, without secrets; `why` and `fix` explain a missing part."""

    file: str
    what: str
    text: str = ""
    why: str = ""
    fix: str = ""


def collect(sources: Sequence[Source]) -> list[Part]:
    """Read all sources, in their order. A source that fails is a part with a `why`."""
    with ThreadPoolExecutor(AT_ONCE) as workers:
        return list(workers.map(_part, sources))


def _part(source: Source) -> Part:
    try:
        text = source.read()
    except ClientError as error:
        why = ": ".join(filter(None, (error.what, error.why)))
        return _missing(source, why, error.fix)
    except Exception as error:  # noqa: BLE001 (a bug in one part must not cost the others)
        return _missing(source, str(error) or type(error).__name__)
    if not text.strip():
        return _missing(source, "it is empty")
    return Part(source.file, source.what, redact_output(text))


def _missing(source: Source, why: str, fix: str = "") -> Part:
    return Part(source.file, source.what, why=redact_output(why), fix=redact_output(fix))
