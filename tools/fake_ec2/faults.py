"""Fault injection: the kinds of faults, their targets and their frequency."""

import asyncio
import random
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from fnmatch import fnmatchcase

# A hanging request is released eventually, so that a forgotten fault holds no connection forever.
HANG_SECONDS = 600.0


@dataclass(frozen=True)
class Fault:
    """One rule. Patterns are case-sensitive shell patterns.

    Attributes:
        action: API action such as `StopInstances` or `Describe*`; for IMDS the path from
            `/latest` on, such as `/latest/meta-data/tags/*`.
        service: `ec2`, `imds`, `secretsmanager`, `sts`, `s3`, `iam` or `*`.
        caller: instance id or `admin`.
        code: the error code to return, such as `RequestLimitExceeded`.
        status: its HTTP status; without `code`, the API reports it as `InternalError`.
        message: its error message.
        probability: the chance that a matching request is hit, from the seeded generator.
        delay: seconds before the request is handled.
        hang: never respond.
        count: the number of hits after which the rule expires; None for no limit.
        lag: reads return the state of this many seconds ago.
        omit: instance ids, or patterns of them, that reads omit; `*` omits all.
        after: handle the request first, then respond with the fault, so that it takes effect
            without the caller's knowledge.
        skew: seconds by which the region's clock is ahead of all machines', whatever the rule
            matches. Beyond five minutes, requests that are signed by their clocks are rejected.
    """

    action: str = "*"
    service: str = "ec2"
    caller: str = "*"
    code: str | None = None
    status: int | None = None
    message: str = "injected by the lab"
    probability: float = 1.0
    delay: float = 0.0
    hang: bool = False
    count: int | None = None
    lag: float = 0.0
    omit: frozenset[str] = frozenset()
    after: bool = False
    skew: float = 0.0

    def __post_init__(self) -> None:
        if not 0 <= self.probability <= 1:
            raise ValueError(f"probability must be between 0 and 1, not {self.probability}")
        if self.delay < 0 or self.lag < 0:
            raise ValueError("delay and lag are seconds, 0 or more")
        if self.count is not None and self.count < 1:
            raise ValueError(f"count must be 1 or more, not {self.count}")
        if self.status is not None and not 400 <= self.status <= 599:
            raise ValueError(f"status must be an HTTP error, 400 to 599, not {self.status}")

    def matches(self, service: str, action: str, caller: str) -> bool:
        """Return True if this rule matches a request."""
        return (
            fnmatchcase(service, self.service)
            and fnmatchcase(action, self.action)
            and fnmatchcase(caller, self.caller)
        )


@dataclass(frozen=True)
class Effect:
    """The combined effect of the rules that hit one request."""

    delay: float = 0.0
    hang: bool = False
    code: str | None = None
    status: int | None = None
    message: str = ""
    lag: float = 0.0
    omit: frozenset[str] = frozenset()
    after: bool = False

    @property
    def refuses(self) -> bool:
        """True if the response is an error."""
        return self.code is not None or self.status is not None


@dataclass
class _Rule:
    fault: Fault
    hits: int = 0


@dataclass
class Faults:
    """The active rules.

    Args:
        seed: the random seed for the probabilities.
    """

    seed: int = 0
    _rules: dict[int, _Rule] = field(default_factory=dict)
    _next: int = 1

    def __post_init__(self) -> None:
        self._random = random.Random(self.seed)
        self._released = asyncio.Event()

    def add(self, fault: Fault) -> int:
        """Activate a rule; return its number, for `clear`."""
        number, self._next = self._next, self._next + 1
        self._rules[number] = _Rule(fault)
        return number

    def clear(self, number: int | None = None) -> None:
        """Remove one rule or all, and release hanging requests.

        Raises:
            KeyError: no rule has that number.
        """
        if number is None:
            self._rules.clear()
        else:
            del self._rules[number]
        self.release()

    def release(self) -> None:
        """End the requests that hang now."""
        self._released.set()
        self._released = asyncio.Event()

    def list(self) -> dict[int, tuple[Fault, int]]:
        """Return the active rules with their hit counts."""
        return {number: (rule.fault, rule.hits) for number, rule in self._rules.items()}

    @property
    def skew(self) -> timedelta:
        """Return by how much the region's clock is ahead of the machines'."""
        return timedelta(seconds=sum(rule.fault.skew for rule in self._rules.values()))

    def skewed(self, clock: Callable[[], datetime]) -> Callable[[], datetime]:
        """Return the region's clock for that of the machines."""
        return lambda: clock() + self.skew

    def draw(self, service: str, action: str, caller: str) -> Effect:
        """Return the effect on one request, and remove the rules that it exhausts."""
        hit: list[Fault] = []
        for number, rule in list(self._rules.items()):
            fault = rule.fault
            if not fault.matches(service, action, caller):
                continue
            if fault.probability < 1 and self._random.random() >= fault.probability:
                continue
            rule.hits += 1
            hit.append(fault)
            if fault.count is not None and rule.hits >= fault.count:
                del self._rules[number]
        return _together(hit)

    async def hang(self) -> None:
        """Block until a rule change releases hanging requests, or until a timeout."""
        released = self._released
        try:
            async with asyncio.timeout(HANG_SECONDS):
                await released.wait()
        except TimeoutError:
            return


def _together(hit: Iterable[Fault]) -> Effect:
    """Delays add up, the oldest refusal wins, reads lag by the most and omit all that is named."""
    effect = Effect()
    for fault in hit:
        refusing = fault if not effect.refuses and (fault.code or fault.status) else effect
        effect = Effect(
            delay=effect.delay + fault.delay,
            hang=effect.hang or fault.hang,
            code=refusing.code,
            status=refusing.status,
            message=refusing.message,
            lag=max(effect.lag, fault.lag),
            omit=effect.omit | fault.omit,
            after=effect.after or fault.after,
        )
    return effect
