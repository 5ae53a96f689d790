"""Logs refused peers, at most once a minute per reason, so that a flood cannot fill the disk."""

import asyncio
import ssl
from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import dataclass

import structlog

from muster_common.messages import peers as messages
from muster_common.messages.message import Problem
from musterd.security import cluster_token

_QUIET = 60.0  # each reason is logged at most once in this many seconds
_REMEMBERED = 256  # reasons; more within `_QUIET` are counted only
_SHOWN = 300  # characters
# OpenSSL's error reason -> a sentence.
_HANDSHAKES = {
    "HTTP_REQUEST": "it speaks plain HTTP",
    "PEER_DID_NOT_RETURN_A_CERTIFICATE": "it presented no certificate",
    "TLSV1_ALERT_UNKNOWN_CA": "it rejects our certificate: wrong token or cluster",
    "UNSUPPORTED_PROTOCOL": "it does not speak TLS 1.3",
    "WRONG_VERSION_NUMBER": "it does not speak TLS",
}


@dataclass
class Call:
    """One connection to the peer port.

    Attributes:
        address: the source address.
        is_current: returns False once another token or cluster name is in use.
        since: when it was accepted (loop time).
        judged: whether its handshake has finished.
        asked: whether a request arrived on it.
    """

    address: str
    is_current: Callable[[], bool]
    since: float
    judged: bool = False
    asked: bool = False


# Visible to all code that runs for a connection, from before its first byte.
CALL: ContextVar[Call] = ContextVar("call")

log = structlog.get_logger("musterd.access")


class Refusals:
    """The log of refused peers."""

    def __init__(self) -> None:
        self._logged: dict[str, float] = {}  # sentence -> when (loop time)
        self._omitted = 0

    def handshake(self, error: ssl.SSLError | None) -> None:
        """Log why a TLS handshake on the peer port failed; None when it succeeded.

        Runs in the context of that connection.
        """
        call = CALL.get()
        call.judged = True
        if error is None:
            return
        reason = error.reason or type(error).__name__
        why = _HANDSHAKES.get(reason, reason.lower().replace("_", " "))
        if isinstance(error, ssl.SSLCertVerificationError):
            why = f"its certificate is not accepted: {error.verify_message}"
            if error.verify_code in cluster_token.UNKNOWN_AUTHORITY:
                why = "its certificate was issued from another token, or for another cluster"
        self.log(messages.HANDSHAKE_FAILED(address=call.address, why=why))

    def unfinished(self, address: str) -> None:
        """Log a connection that ended before its TLS handshake."""
        self.log(messages.HANDSHAKE_UNFINISHED(address=address))

    def crowded(self, address: str) -> None:
        """Log an address that exceeded its connection limit."""
        self.log(messages.TOO_MANY_CONNECTIONS(address=address))

    def log(self, problem: Problem) -> None:
        """Log one refusal, unless the same was logged within the last minute."""
        now, sentence = asyncio.get_running_loop().time(), problem.sentence
        if now - self._logged.get(sentence, -_QUIET) < _QUIET:
            return
        if len(self._logged) >= _REMEMBERED:
            self._logged = {each: at for each, at in self._logged.items() if now - at < _QUIET}
        if len(self._logged) >= _REMEMBERED:
            self._omitted += 1
            return
        self._logged[sentence] = now
        if self._omitted:
            log.warning("refused many peers", untold=self._omitted)
            self._omitted = 0
        what, why = _printable(problem.what), _printable(problem.why)
        log.warning("refused a peer", code=problem.code, what=what, why=why)


def _printable(text: str) -> str:
    """Strip control characters and truncate: callers control parts of the text."""
    return "".join(letter if letter.isprintable() else "?" for letter in text[:_SHOWN])
