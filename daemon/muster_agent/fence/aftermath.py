"""Decides, after a fence that has ended early, when to stop the node and to release its hold.

Every member may do this at once (ADR 94). All I/O goes through `Ports`.

A wrong release lets a service run twice. So only a proof releases a hold, and only the hold that
was read before that proof was sought. A wrong stop ends a node that has rejoined, the instance's
next boot, or a node that its owner has since taken out of the cluster. So a stop needs a node that
has been away ever since its fence, and a member that has quorum and is not being stopped itself.
"""

from dataclasses import dataclass
from enum import Enum, auto
from math import inf
from typing import NamedTuple, Protocol

from muster_agent.fence.power import OFF, Instances
from muster_common.fence_options import Options
from muster_common.pacemaker.fallback import SAME_FENCE
from muster_common.safety.fence_holds import Hold

# All in seconds.
LOOK = 2.0  # between two looks at the cluster
_READS = ((600.0, 2.0), (7200.0, 5.0), (inf, 30.0))  # until, pause; counted from the last change
_REPEAT = 15.0  # between two stop requests
_ENDING = OFF | {"stopping", "shutting-down"}


class Presence(Enum):
    """Where the fenced node is."""

    UNCLEAN = auto()  # a fence is needed, and its agent deals with EC2
    AWAY = auto()  # it has not joined Pacemaker since its latest fence, and is not in the ring
    JOINING = auto()  # in the ring; its resources are unknown, or a fence may yet erase them
    BACK = auto()
    LEFT = auto()  # it has rejoined and then left without a fence, or was removed


class Loss(NamedTuple):
    """What a member that has quorum knows about the fenced node.

    Attributes:
        ring: the number of Corosync's membership, for all of this read.
        device: the fence device's options, with the node's instance; None if no device has it.
        hold: it was read before everything else.
        since: the time of the hold, or else of the latest early fence, by the fencing node's clock.
        ended: when its latest fence succeeded, by this node's clock; 0 if the history has none.
        is_confirmed: that latest one was `pcs stonith confirm`.
    """

    ring: int
    presence: Presence
    device: Options | None
    hold: Hold | None
    since: float
    ended: float = 0.0
    is_confirmed: bool = False

    @property
    def fence(self) -> tuple[Options | None, Hold | None, float]:
        """What tells this fence from another."""
        return self.device, self.hold, self.since


class Ports(Protocol):
    """The node's view of one target. A method that fails raises, and the caller tries again."""

    def read(self) -> Loss | None:
        """Return the state now; None without quorum or a DC, or if the ring has just changed."""

    def ring(self) -> int | None:
        """Return the number of Corosync's membership now."""

    def release(self, hold: Hold, proof: str) -> None:
        """Delete a hold unless it has been renewed. The proof is a clause for the log."""

    def connect(self, device: Options) -> tuple[Instances, str]:
        """Return EC2 without earlier reads, and the id of this node's instance."""

    def monotonic(self) -> float:
        """Return the seconds since some event."""

    def wall(self) -> float:
        """Return the seconds since 1970, by this node's clock."""


@dataclass
class _Inquiry:
    """The reads of EC2 for one fence."""

    loss: Loss
    target: str
    own: str
    instances: Instances
    first: float  # the time of the first, by EC2's clock: certainly after the fence
    state: str = ""
    is_settled: bool = False  # no stop is left to send


class Aftermath:
    """One member's work for one fenced node.

    Call `look` until it returns None, and `ask` beside it, each after the pause that it returns.
    They need a thread each: a call of EC2 that hangs must not delay a confirmation.
    """

    def __init__(self, ports: Ports) -> None:
        self._ports = ports
        self._loss: Loss | None = None
        self._inquiry: _Inquiry | None = None
        self._ending: dict[str, float] = {}  # instance -> the launch of a boot that EC2 is ending
        self._changed, self._sent = ports.monotonic(), -inf

    def look(self) -> float | None:
        """Release the hold on the cluster's own proofs. Return None once nothing is left to do."""
        before, self._loss = self._loss, None
        loss = self._loss = self._ports.read()
        if loss is None or loss.presence is Presence.UNCLEAN:
            return LOOK
        # The DC records a fence in two writes, some time after the history shows its end.
        is_steady = loss == before
        is_confirmed = loss.is_confirmed and loss.ended >= loss.since
        if loss.hold is not None:
            if is_confirmed:
                self._ports.release(loss.hold, "somebody has confirmed the fence")
            elif is_steady and loss.presence is Presence.BACK:
                self._ports.release(loss.hold, "the node has rejoined")
            return LOOK
        has_returned = loss.presence in {Presence.BACK, Presence.LEFT}
        inquiry = self._inquiry
        is_settled = inquiry is not None and inquiry.loss.fence == loss.fence and inquiry.is_settled
        is_over = has_returned or is_settled or loss.device is None or _is_superseded(loss)
        return None if is_steady and is_over else LOOK

    def ask(self) -> float:
        """Read EC2, release the hold on its proof, and send the stop if that is due."""
        loss = self._loss
        if loss is None or loss.device is None or loss.presence is Presence.UNCLEAN:
            return LOOK / 4
        if loss.hold is None and (loss.presence is not Presence.AWAY or _is_superseded(loss)):
            return LOOK
        inquiry = self._inquire(loss, loss.device)
        is_due = self._examine(inquiry) and self._ports.read() == loss
        # That read took time, in which musterd may have started the instance.
        if is_due and self._examine(inquiry) and self._ports.ring() == loss.ring:
            self._stop(inquiry)
        return self.pause

    @property
    def pause(self) -> float:
        """The seconds until the next call of `ask`, also after one that has failed."""
        waited = self._ports.monotonic() - self._changed
        return next(pause for until, pause in _READS if waited < until)

    def _inquire(self, loss: Loss, device: Options) -> _Inquiry:
        inquiry = self._inquiry
        if inquiry is None or inquiry.loss.fence != loss.fence:
            instances, own = self._ports.connect(device)
            instances.states(device.plug)  # for EC2's clock
            inquiry = self._inquiry = _Inquiry(loss, device.plug, own, instances, instances.now())
        inquiry.loss = loss
        inquiry.instances.began = self._date(inquiry, loss.since)[1]
        return inquiry

    def _date(self, inquiry: _Inquiry, *times: float) -> tuple[float, float]:
        """Return the earliest and the latest time of the fence by EC2's clock.

        Either this node's clock or that of the fencing node may be wrong, or both alike.
        """
        offset = inquiry.instances.now() - self._ports.wall()
        dates = [each + error for each in times if each for error in (0.0, offset)]
        return min(*dates, inquiry.first), min(max(dates), inquiry.first)

    def _examine(self, inquiry: _Inquiry) -> bool:
        """Read EC2 once, and act on a proof. Return True if that read calls for a stop."""
        loss, target, instances = inquiry.loss, inquiry.target, inquiry.instances
        states = instances.states(target, inquiry.own)
        # An instance that EC2 does not know may be missing from one answer only.
        state, launched = states.get(target, ""), instances.launched.get(target, 0.0)
        if state != inquiry.state:
            inquiry.state, self._changed = state, self._ports.monotonic()
        earliest, latest = self._date(inquiry, loss.since, loss.ended)
        if state in _ENDING:
            self._note_ending(inquiry)
        inquiry.is_settled = launched > earliest or launched <= self._ending.get(target, -inf)
        if state == "terminated" or target in instances.stopped_now:
            self._release(loss, "EC2 has ended its instance")
        elif launched > latest:
            self._release(loss, "EC2 has started its instance again")
        elif states.get(inquiry.own) == "running" and self._is_time():
            if state == "stopped":  # by an earlier stop, so only the response to one is a proof
                return loss.hold is not None and loss.presence in {Presence.AWAY, Presence.LEFT}
            return state == "running" and not inquiry.is_settled and loss.presence is Presence.AWAY
        return False

    def _is_time(self) -> bool:
        return self._ports.monotonic() - self._sent >= _REPEAT

    def _stop(self, inquiry: _Inquiry) -> None:
        self._sent = self._ports.monotonic()
        answer = inquiry.instances.stop(inquiry.target)
        self._note_ending(inquiry)
        inquiry.is_settled, self._changed = True, self._sent
        if answer in OFF:
            self._release(inquiry.loss, "EC2 has ended its instance")

    def _note_ending(self, inquiry: _Inquiry) -> None:
        """Remember the boot: if a later read shows it as running, the next one may be."""
        launched = inquiry.instances.launched.get(inquiry.target, 0.0)
        self._ending[inquiry.target] = max(launched, self._ending.get(inquiry.target, launched))

    def _release(self, loss: Loss, proof: str) -> None:
        if loss.hold is not None:
            self._ports.release(loss.hold, proof)


def _is_superseded(loss: Loss) -> bool:
    """Return True if a confirmation or a later fence has dealt with the node."""
    return loss.ended >= loss.since + (0.0 if loss.is_confirmed else SAME_FENCE)
