"""Follows musterd's events across restarts, without duplicates."""

import time
from collections.abc import Callable

from muster_api.constants import BUSY
from muster_api.errors import RefusedError, UnreachableError
from muster_api.json_fields import Document, decode, number, text
from muster_api.transport import EventStream, Transport

PATIENCE = 30.0  # seconds without an answer before giving up; a restart of musterd takes less
LATE = 10  # multiplies PATIENCE while the socket accepts but does not answer (a busy machine)
RETRY = 0.5  # seconds between attempts to connect
CROWDED = 2.0  # seconds between attempts while musterd refuses another event stream
REMEMBERED = 4_096  # events; musterd keeps fewer


class Follower:
    """A stream of events that reconnects. A context manager.

    Args:
        client: musterd.
        patience: seconds without a response before giving up; None for no limit.
        polls: the caller also polls the status, so it can continue if musterd has no free stream.
        clock: monotonic seconds.
        pause: sleeps for seconds.
    """

    def __init__(
        self,
        client: Transport,
        patience: float | None = PATIENCE,
        polls: bool = False,
        clock: Callable[[], float] = time.monotonic,
        pause: Callable[[float], None] = time.sleep,
    ) -> None:
        self._client = client
        self._patience = patience
        self._polls = polls
        self._clock = clock
        self._pause = pause
        self._stream: EventStream | None = None
        self._away_since: float | None = None
        self._seen: dict[tuple[str, float, str], None] = {}

    def __enter__(self) -> "Follower":
        """Return itself."""
        return self

    def __exit__(self, *_: object) -> None:
        """Close the connection."""
        self._hang_up()

    @property
    def away(self) -> bool:
        """Whether the last request got no response."""
        return self._away_since is not None

    @property
    def interrupted(self) -> bool:
        """Whether there is no stream, so that events may be missing."""
        return self._stream is None

    def status(self, seconds: float | None = None) -> Document | None:
        """Return the status, None while musterd does not respond.

        Raises:
            UnreachableError: it has been unreachable for longer than a restart takes.
            ClientError: the response is not a status.
        """
        try:
            document = self._client.status(seconds)
        except UnreachableError as error:
            self._missed(error)
            return None
        self._away_since = None
        return document

    def take(self, seconds: float | None = None) -> list[Document]:
        """Return new events, waiting up to `seconds` for the first.

        The list is empty on timeout or if there is no stream. Raises the same errors as `status`.
        """
        try:
            stream = self._stream = self._stream or self._client.events(follow=True)
        except UnreachableError as error:
            self._missed(error)
            self._pause(RETRY if seconds is None else min(RETRY, seconds))
            return []
        try:
            lines = stream.take(seconds)
        except RefusedError as error:
            self._hang_up()
            if not self._polls or error.kind != BUSY:
                raise
            self._pause(CROWDED if seconds is None else min(CROWDED, seconds))
            return []
        if stream.ended:
            self._hang_up()
            self._pause(RETRY if seconds is None else min(RETRY, seconds))
        return [event for event in map(decode, lines) if event is not None and self._new(event)]

    def _missed(self, error: UnreachableError) -> None:
        """Track the time without a response; raise `error` once it is too long."""
        now = self._clock()
        self._hang_up()
        if self._away_since is None:
            self._away_since = now
        elif self._patience is not None:
            patience = self._patience * (LATE if error.late else 1)
            if now - self._away_since > patience:
                raise error

    def _hang_up(self) -> None:
        if self._stream is not None:
            self._stream.close()
            self._stream = None

    def _new(self, event: Document) -> bool:
        """Return True if an event is new: each connection begins with the recorded ones."""
        key = (text(event, "at"), number(event, "seconds"), text(event, "message"))
        if key in self._seen:
            return False
        self._seen[key] = None
        if len(self._seen) > REMEMBERED:
            del self._seen[next(iter(self._seen))]
        return True
