"""When to ask EC2 about this instance, and what its answers mean. Times are since the boot."""

from math import inf

from muster_common import patience
from muster_supervisor.observation import Ring

_ENDING = frozenset({"stopping", "shutting-down"})
# All in seconds.
_FIRST_PAUSE = 2.0  # after a sign of a fence; the pauses then double
_MARKED_PAUSE = 10.0
_STALE = 60.0  # for which EC2 may still show the stop before this boot


class Mark:
    """This node's knowledge of its own stop.

    Attributes:
        state: EC2's, if the stop is pending; "" if it is not, and None before the first answer.
        joined_at: when a member, which may be this one, last entered the ring.
    """

    def __init__(self) -> None:
        self.state: str | None = None
        self.joined_at = -inf
        self._ring: Ring | None = None
        self._fences: object = ()
        self._asked_at = self._alarmed_at = -inf
        self._is_contradicted = False

    def note_ring(self, ring: Ring, now: float) -> None:
        """Follow the membership. The survivors of a loss need their processors for the failover."""
        before, self._ring = self._ring, ring
        if before is not None and before.quorate and not ring.quorate:
            self._alarmed_at, self._asked_at = now, -inf
        # A node that was paused returns to the same members, in a new ring.
        is_new = before is None or (before.number, before.votes) != (ring.number, ring.votes)
        if is_new and (before is None or not ring.votes.keys() < before.votes.keys()):
            self.joined_at, self._asked_at = now, -inf

    def note_fences(self, fences: object, now: float) -> None:
        """Follow this node's fences in Pacemaker's history. EC2 may show their stop late."""
        if fences and fences != self._fences:
            self._alarmed_at, self._asked_at = now, -inf
        self._fences = fences

    def find_wait(self, now: float) -> float:
        """Return the seconds until EC2 is to be asked; at most 0 if that is due."""
        if self._asked_at == -inf:
            return 0.0
        usual = _MARKED_PAUSE if self.state else patience.OWN_STATE_READ.seconds
        pause = min(max(self._asked_at - self._alarmed_at, _FIRST_PAUSE), usual)
        return self._asked_at + pause - now

    def note_answer(self, answer: str, now: float) -> None:
        """Take EC2's answer; "" stands for none. A stop cannot be canceled, but a read be stale."""
        self._asked_at = now
        if answer in _ENDING:
            self.state, self._is_contradicted = answer, False
        elif answer and self.state and not self._is_contradicted:
            self._is_contradicted = True
        elif answer:
            self.state, self._is_contradicted = "", False

    def may_displace(self, *, is_being_fenced: bool) -> bool:
        """Return True if the answer justifies moving a service that works here.

        A fence that is under way ends the node within seconds, in the middle of that move.
        """
        return not is_being_fenced and not self._is_contradicted and self._asked_at >= _STALE
