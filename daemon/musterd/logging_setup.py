"""Logging: one line per entry, a message followed by logfmt; each key is also a journal field.

So `journalctl MUSTER_PHASE=founding` finds an entry (docs/reference/journal.md).
Outside systemd the lines go to standard error.
"""

import logging
import sys
from collections.abc import Callable

import structlog
from structlog.typing import EventDict

from muster_common.redaction import HIDDEN, logged

_PRIORITIES = {  # syslog(3)
    logging.CRITICAL: 2,
    logging.ERROR: 3,
    logging.WARNING: 4,
    logging.INFO: 6,
    logging.DEBUG: 7,
}
_TOKEN_PREFIX = "mst1_"  # noqa: S105 the public prefix of every token
_logfmt = structlog.processors.LogfmtRenderer()

# Takes an entry's line and its fields, as python3-systemd's `systemd.journal.send` does.
Send = Callable[..., object]


def to_stderr(line: str, **_fields: object) -> None:
    """Write an entry's line to standard error, for use without a journal."""
    sys.stderr.write(f"{line}\n")


def configure(*, debug: bool, send: Send = to_stderr) -> None:
    """Send every log entry, ours and the libraries', with `send`.

    Args:
        debug: log details too.
        send: the journal's, or `to_stderr`.
    """
    structlog.configure(
        processors=[
            structlog.stdlib.filter_by_level,
            structlog.stdlib.ProcessorFormatter.wrap_for_formatter,
        ],
        logger_factory=structlog.stdlib.LoggerFactory(),
        wrapper_class=structlog.stdlib.BoundLogger,
        cache_logger_on_first_use=True,
    )
    root = logging.getLogger()
    root.handlers = [_Sender(send)]
    root.setLevel(logging.DEBUG if debug else logging.INFO)
    # Their debug output covers every request; botocore's even shows signed headers.
    for library in ("botocore", "urllib3", "asyncio", "aiohttp.access"):
        logging.getLogger(library).setLevel(logging.WARNING)


class _Sender(logging.Handler):
    """Sends each entry's line, with its keys as fields.

    Not python3-systemd's own JournalHandler: it sends a record as it came, secrets included.
    """

    def __init__(self, send: Send) -> None:
        super().__init__()
        self._send = send

    def emit(self, record: logging.LogRecord) -> None:
        """Send one entry; logging calls this with the handler locked."""
        entry = _entry(record)
        fields = {f"MUSTER_{name.upper()}": value for name, value in entry.items()}
        sentence = fields.pop("MUSTER_EVENT")
        del entry["event"]
        if record.name == "musterd":
            del entry["logger"]
        line = f"{sentence} {_logfmt(None, '', entry)}".rstrip()
        try:
            self._send(
                # Prevent a peer's text from injecting a log line.
                line.replace("\r", "\\r").replace("\n", "\\n"),
                SYSLOG_IDENTIFIER="musterd",
                PRIORITY=_PRIORITIES.get(record.levelno, 6),
                CODE_FILE=record.pathname,
                CODE_LINE=record.lineno,
                CODE_FUNC=record.funcName,
                **fields,
            )
        except OSError:
            self.handleError(record)


def _entry(record: logging.LogRecord) -> EventDict:
    """Return a record's fields by name; structlog's records have a dict as their message."""
    entry: EventDict = (
        {**record.msg}
        if isinstance(record.msg, dict)
        else {"event": record.getMessage(), "exc_info": record.exc_info}
    )
    entry["logger"] = record.name
    entry = structlog.processors.format_exc_info(None, "", entry)
    return {name: _shown(name, str(value)) for name, value in entry.items()}


def _shown(name: str, text: str) -> str:
    """Redact secrets, as a safety net: no code should pass any."""
    # JSON can hold a lone surrogate ("\ud800"), for which python3-systemd raises.
    text = text.encode("utf-8", "replace").decode()
    return HIDDEN if _TOKEN_PREFIX in text else logged(name, text)
