"""Simulates DescribeInstances, with stale, partial or failed responses for chosen callers."""

import random
from bisect import bisect_right
from collections.abc import Callable
from dataclasses import dataclass, field

from muster_common.errors import CloudError
from muster_common.model.cloud import Instance


@dataclass
class _Shown:
    """How one instance was listed: since when, and as what (None: without the tag)."""

    since: list[float] = field(default_factory=list)
    what: list[Instance | None] = field(default_factory=list)

    def at(self, moment: float) -> Instance | None:
        """Return its listing at that moment, or None if it did not exist yet."""
        place = bisect_right(self.since, moment)
        return self.what[place - 1] if place else None


class Ec2:
    """The list of tagged instances, with its history; `errors`, `hidden`, `lag` are per reader."""

    def __init__(self, now: Callable[[], float], chance: random.Random) -> None:
        self._now = now
        self._chance = chance
        self._shown: dict[str, _Shown] = {}
        self._known: dict[str, Instance] = {}
        self.lags_by_id = False  # whether `lag` and `stale` also apply to reads by instance id
        self.stale: dict[str, float] = {}  # the moment whose state every answer shows
        self.errors: dict[str, CloudError] = {}
        self.hidden: dict[str, frozenset[str]] = {}
        self.lag: dict[str, float] = {}  # maximum staleness of a response, in seconds

    def note(self, what: Instance, *, tagged: bool = True) -> None:
        """Record the instance's listing from now on; without its tag it is unlisted."""
        instance_id = what.instance_id
        self._known[instance_id] = what
        shown = self._shown.setdefault(instance_id, _Shown())
        shown.since.append(self._now())
        shown.what.append(what if tagged else None)

    def described(self, reader: str, instance_ids: tuple[str, ...]) -> tuple[Instance, ...]:
        """Return the instances with these ids, whatever their tags. Raises CloudError."""
        error = self.errors.get(reader)
        if error is not None:
            raise error
        if self.lags_by_id:
            found = (self._shown[one].at(self.moment(reader)) for one in instance_ids)
            return tuple(one for one in found if one is not None)
        return tuple(self._known[one] for one in instance_ids if one in self._known)

    def moment(self, reader: str) -> float:
        """Return the moment whose state this reader is shown of one instance."""
        lag, now = self.lag.get(reader, 0.0), self.stale.get(reader, self._now())
        return now - self._chance.uniform(0.0, lag) if lag else now

    def answer(self, reader: str) -> tuple[Instance, ...]:
        """Return this reader's view, in which each instance is independently out of date.

        So a response may mix new and old data, and a later one may be older. Raises CloudError.
        """
        error = self.errors.get(reader)
        if error is not None:
            raise error
        hidden = self.hidden.get(reader, frozenset())
        listed = (
            shown.at(self.moment(reader))
            for instance_id, shown in self._shown.items()
            if instance_id not in hidden
        )
        return tuple(instance for instance in listed if instance is not None)
