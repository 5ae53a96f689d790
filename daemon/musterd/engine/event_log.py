"""Public events: the latest are retained, new ones are streamed to followers."""

import asyncio
from collections import Counter, deque
from collections.abc import AsyncIterator
from dataclasses import dataclass

import structlog

from muster_api.models import Event
from muster_common.model.cluster import Phase
from muster_common.redaction import logged, redact
from musterd.actions.action_spec import ActionSpec
from musterd.interfaces.peer_protocol import Hello
from musterd.interfaces.ports import Clock
from musterd.status.subjects.timestamps import rfc3339

KEPT = 2000  # events; a founding writes a few dozen
# A member can trigger the other kinds at any rate: a token bucket for each kind, phase and node
# bounds memory and the journal.
UNLIMITED = frozenset({"action", "step"})
BURST = 60  # events
REFILL = 10.0  # seconds for one more event
LONGEST = 1000  # characters of an event's sentence
QUOTED = 300  # characters quoted from another node

log = structlog.get_logger("musterd")


@dataclass
class _RateLimit:
    """A token bucket for the events of one kind, in one phase, about one node."""

    at: float  # monotonic seconds
    left: float = BURST
    dropped: int = 0  # since the last event that passed

    def admits(self, now: float) -> bool:
        """Count an event; return True if it may pass."""
        self.left = min(BURST, self.left + (now - self.at) / REFILL)
        self.at = now
        if self.left < 1:
            self.dropped += 1
            return False
        self.left -= 1
        return True


class Journal:
    """The events since the daemon's start. `follow` never polls."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._started = clock.monotonic()
        self._events: deque[Event] = deque(maxlen=KEPT)
        self._counts: Counter[str] = Counter()
        self._ended: Counter[str] = Counter()
        self._nodes: dict[str, tuple[str, str]] = {}
        self._limits: dict[tuple[str, ...], _RateLimit] = {}
        self._added = 0
        self._news = asyncio.Event()
        self._closed = False

    def stamp(self) -> str:
        """Return the current wall-clock time."""
        return rfc3339(self._clock.wall())

    def add(self, kind: str, message: str, phase: Phase, **fields: str) -> None:
        """Record and log an event and wake the followers, unless its rate limit is reached."""
        self._counts[kind] += 1
        now = self._clock.monotonic()
        about = fields.get("instance_id") or fields.get("topic", "")
        limit = self._limits.setdefault((kind, phase, about), _RateLimit(now))
        if kind not in UNLIMITED and not limit.admits(now):
            return
        message = redact(message)[:LONGEST]
        fields = {name: logged(name, value) for name, value in fields.items() if value}
        if limit.dropped:
            message += f" ({limit.dropped} similar events dropped)"
            limit.dropped = 0
        seconds = now - self._started
        self._events.append(Event(self.stamp(), kind, message, phase, round(seconds, 3), fields))
        self._added += 1
        log.info(message, kind=kind, phase=str(phase), **fields)
        self._wake()

    def action(self, name: str, spec: ActionSpec, seconds: float, phase: Phase) -> None:
        """Record that an action has succeeded, and how long it took."""
        self._ended[name] += 1
        if spec.reports is None or self._ended[name] <= spec.reports:
            done = spec.done(action=name, seconds=f"{seconds:.1f}")
            fields = {"code": done.code, "action": name, "took": f"{seconds:.3f}"}
            self.add("action", done.sentence, phase, **fields)

    def node(self, hello: Hello, phase: Phase) -> None:
        """Record the progress of another node when its phase, step or reason has changed."""
        reason = redact(hello.reason)[:QUOTED]  # redact first: half a secret would not match
        doing = hello.step or reason
        if self._nodes.get(hello.instance_id) == (hello.phase, doing):
            return
        self._nodes[hello.instance_id] = (hello.phase, doing)
        fields = {"node": hello.name, "instance_id": hello.instance_id, "code": hello.code}
        fields |= {"said": str(hello.phase), "step": hello.step, "doing": doing}
        self.add("node", f"{hello.name}: {hello.phase}: {reason}", phase, **fields)

    def counts(self) -> dict[str, int]:
        """Return how many events of each kind there were since the start."""
        return dict(self._counts)

    def last(self, kind: str) -> Event | None:
        """Return the latest retained event of a kind."""
        return next((event for event in reversed(self._events) if event.kind == kind), None)

    def events(self, since: float) -> tuple[Event, ...]:
        """Return the retained events later than `since` seconds from the start."""
        return tuple(event for event in self._events if event.seconds > since)

    async def follow(self, since: float) -> AsyncIterator[Event]:
        """Yield the retained events later than `since`, then each new one, until `close`."""
        told = self._added - len(self.events(since))
        while True:
            news, added, kept = self._news, self._added, tuple(self._events)
            fresh = min(len(kept), added - told)
            told = added
            for event in kept[len(kept) - fresh :]:
                yield event
            if self._closed and told == self._added:
                return
            if news is self._news:
                await news.wait()

    def close(self) -> None:
        """End every follower."""
        self._closed = True
        self._wake()

    def _wake(self) -> None:
        waiting, self._news = self._news, asyncio.Event()
        waiting.set()
