"""The interface between the supervisor's loop and its duties."""

from abc import ABC, abstractmethod
from typing import ClassVar

from muster_supervisor.host import Host
from muster_supervisor.observation import Observation


class Duty(ABC):
    """One job of the supervisor. It gets all its I/O from the host.

    Attributes:
        name: for the log.
        starts_at_once: it works before the first observation, which may never end.
        seen: the latest observation, for another look just before an action. It ages while the
            loop is blocked, and allows nothing until there has been one.
    """

    name: ClassVar[str]
    starts_at_once: ClassVar[bool] = False

    def __init__(self, host: Host) -> None:
        self.host = host
        self.seen = Observation(at=0.0, now=0.0, managed=False)

    def is_due(self, seen: Observation) -> bool:  # noqa: ARG002 - for subclasses
        """Return True if an observation calls for `work`. The loop waits for it, so no I/O."""
        return True

    def pause(self, seconds: float) -> None:
        """Wait for the next call of `work`, which has returned these seconds."""
        self.host.sleep(seconds)

    @abstractmethod
    def work(self, seen: Observation) -> float | None:
        """Do what is due, in a thread of its own. It may block without delaying another duty.

        Returns:
            The seconds until the next call, which then does not depend on the loop; or None to
            wait for the next observation.
        """
