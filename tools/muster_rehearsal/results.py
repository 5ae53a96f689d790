"""The measurements of one run, and their verdicts."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import asdict
from typing import Any

from muster.errors import ClientError
from muster_rehearsal.assumptions import ASSUMPTIONS, Assumption

HOLDS, DIFFERS, UNMEASURED = "holds", "differs", "unmeasured"


class Results:
    """Collects measurements. Threads may share it if they measure different assumptions."""

    def __init__(self, assumptions: Iterable[Assumption] = ASSUMPTIONS.values()) -> None:
        self._assumptions = {each.name: each for each in assumptions}
        self._measured: dict[str, str | float] = {}
        self._details: dict[str, str] = {}

    def record(self, name: str, measured: str | float, detail: str = "") -> None:
        """Keep an answer, or a time in seconds."""
        self._measured[name] = measured if isinstance(measured, str) else round(measured, 1)
        self._details[name] = detail

    @contextmanager
    def attempt(self, *names: str) -> Iterator[None]:
        """Catch a ClientError, and keep it as the reason why these assumptions are unmeasured."""
        try:
            yield
        except ClientError as error:
            for name in {*names} - self._measured.keys():
                self._details.setdefault(name, ": ".join(filter(None, (error.what, error.why))))

    def verdict(self, name: str) -> str:
        """Return HOLDS, DIFFERS or UNMEASURED."""
        if name not in self._measured:
            return UNMEASURED
        return HOLDS if self._assumptions[name].holds(self._measured[name]) else DIFFERS

    def named(self, verdict: str) -> list[str]:
        """Return the names of the assumptions with this verdict."""
        return [name for name in self._assumptions if self.verdict(name) == verdict]

    def rows(self) -> list[dict[str, Any]]:
        """Return each assumption with its measurement."""
        return [
            {
                **asdict(assumption),
                "measured": self._measured.get(name),
                "verdict": self.verdict(name),
                "detail": self._details.get(name, ""),
            }
            for name, assumption in self._assumptions.items()
        ]
