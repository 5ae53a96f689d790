"""Derives outages from the results of a polling client."""

from bisect import bisect_right
from collections.abc import Iterable, Sequence
from typing import NamedTuple

QUIET = 3.0  # seconds of answers that end an outage


class Sample(NamedTuple):
    """One request: when it was answered, or if it failed, when it was sent."""

    at: float
    error: str = ""


class Outage(NamedTuple):
    """From the last answer before a failed request to the next answer."""

    began: float
    ended: float

    @property
    def seconds(self) -> float:
        """Its length."""
        return self.ended - self.began


def find(samples: Iterable[Sample], since: float, now: float) -> list[Outage]:
    """Return the outages since a time; one that goes on ends `now`.

    Single answers do not end one: a load balancer may send only some requests to the right node.
    """
    ordered = sorted(samples)
    answers = [each.at for each in ordered if not each.error]
    found: list[Outage] = []
    for failure in (each.at for each in ordered if each.error and each.at >= since):
        index = bisect_right(answers, failure)
        began = max(answers[index - 1], since) if index else since
        ended = answers[index] if index < len(answers) else now
        if found and began - found[-1].ended < QUIET:
            began = found.pop().began
        found.append(Outage(began, ended))
    return found


def silence(samples: Sequence[Sample], now: float, window: float) -> str:
    """Return why the service does not count as answering; "" if it has for `window` seconds."""
    recent = [each for each in samples if each.at > now - window]
    errors = [each.error for each in recent if each.error]
    return errors[-1] if errors else "" if recent else "no answer"
