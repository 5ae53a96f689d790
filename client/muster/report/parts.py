"""The parts of a report: each is collected separately and can fail independently."""

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace

from muster.errors import ClientError
from muster.report.hiding import Hider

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


def collect(sources: Sequence[Source], hider: Hider) -> list[Part]:
    """Read all sources, in their order. A source that fails is a part with a `why`."""
    with ThreadPoolExecutor(AT_ONCE) as workers:
        parts = list(workers.map(_read, sources))
    # JSON comes from `hide_document`; the rules for text would break its quotes.
    parts = [_hide(x, hider.hide_text, keeps_text=x.file.endswith(".json")) for x in parts]
    return [_hide(each, hider.hide_echoes) for each in parts]


def _hide(part: Part, hide: Callable[[str], str], *, keeps_text: bool = False) -> Part:
    text = part.text if keeps_text else hide(part.text)
    return replace(part, text=text, why=hide(part.why), fix=hide(part.fix))


def _read(source: Source) -> Part:
    try:
        text = source.read()
    except ClientError as error:
        why = ": ".join(filter(None, (error.what, error.why)))
        return _missing(source, why, error.fix)
    except Exception as error:  # noqa: BLE001 (a bug in one part must not cost the others)
        return _missing(source, str(error) or type(error).__name__)
    if not text.strip():
        return _missing(source, "it is empty")
    return Part(source.file, source.what, text)


def _missing(source: Source, why: str, fix: str = "") -> Part:
    return Part(source.file, source.what, why=why, fix=fix)
