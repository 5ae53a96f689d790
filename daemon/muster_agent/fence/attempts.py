"""Connects Pacemaker's attempts to fence one node: each is a new run of the fence agent.

A failed attempt leaves a note for the next, and its error in a node attribute: Pacemaker only logs
what a fence agent prints. A fence that succeeds at once runs no other program.
"""

import os
import time
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING

from muster_agent import ocf

if TYPE_CHECKING:
    from muster_common.corosync.quorumtool import Membership

# All in seconds.
_GAP = 30.0  # between two attempts of one fence; a remote node returns without a new ring
# The nodes of a split pair begin 6 to 14 s apart (priority-fencing-delay and pcmk_delay_max).
LEAD = 3.0  # from its beginning, a node may send stops without regard to the other
QUIET = 23.0  # from its beginning, until the other node's lead is over and shows in EC2's reads
TURN, ROUND = 3.0, 18.0  # afterwards they alternate, with 6 s for EC2's reads to catch up
_LOOK = 1.5  # between two looks at whether the fence is still wanted
_LONGEST = 500  # characters of an error


class Attempts:
    """The attempts to fence an instance since Corosync's membership last changed.

    Args:
        target: the instance id.
        node: its name in Pacemaker; "" if the agent was run manually, which keeps no note.

    Attributes:
        began: when the fence began, by EC2's clock; None if this is its first attempt. The target
            has not joined since, so any stop after that time has ended what it ran.
        is_withdrawn: this attempt was given up, so its failure is no error.
    """

    def __init__(self, target: str, node: str) -> None:
        self._target, self._node = target, node
        self._path = f"{ocf.STATE}/muster-fence-{target}"
        self._first = time.monotonic()
        self.began: float | None = None
        self.is_withdrawn, self._looked = False, -_LOOK
        if node:
            self._resume()

    def is_turn(self, own: str, now: float) -> bool:
        """Return False while a stop could cross one from the other node of a split pair.

        Pacemaker's delays separate only the first tries. If EC2 fails those, both nodes would get
        through when it recovers.

        Args:
            own: this instance's id.
            now: by EC2's clock, which both nodes share.
        """
        waited = time.monotonic() - self._first
        if waited < LEAD or not self._node or not self._is_split_pair():
            return True
        offset = 0.0 if own < self._target else ROUND / 2
        return waited >= QUIET and (now - offset) % ROUND < TURN

    def require_demand(self) -> None:
        """Raise `demand.WithdrawnError` once Pacemaker no longer wants the fence."""
        if self._node and time.monotonic() >= self._looked + _LOOK:
            from muster_agent.fence import demand
            from muster_common.host.runner import HardenedRunner

            try:
                demand.require(HardenedRunner(), self._node)
            except demand.WithdrawnError:
                self.is_withdrawn = True
                raise
            self._looked = time.monotonic()

    def failed(self, began: float | None, error: str) -> None:
        """Record a failed attempt, with the fence's beginning by EC2's clock if that is known."""
        if not self._node or self.is_withdrawn:
            self.succeeded()
            return
        from pathlib import Path

        from muster_agent import cluster
        from muster_common import atomic_files

        ring = self._membership.ring if self._membership else 0
        note = f"{ring} {self._first} {time.monotonic()} {began or 0}\n"
        with suppress(OSError):
            os.makedirs(ocf.STATE, exist_ok=True)
            atomic_files.replace(Path(self._path), note.encode(), 0o600)
        cluster.report_fence_error(self._node, " ".join(error.split())[:_LONGEST])

    def succeeded(self) -> None:
        """Remove what earlier attempts have left."""
        if self._node and os.path.exists(self._path):
            from muster_agent import cluster

            with suppress(OSError):
                os.unlink(self._path)
            cluster.report_fence_error(self._node, "")

    def _resume(self) -> None:
        try:
            with open(self._path, encoding="ascii") as note:
                ring, first, ended, began = map(float, note.read().split())
        except (OSError, ValueError):
            return
        if self._membership is not None and self._membership.ring == ring:
            self._first = first
            self.began = began if began and time.monotonic() - ended < _GAP else None

    def _is_split_pair(self) -> bool:
        found = self._membership
        return found is not None and "2Node" in found.flags and len(found.votes) == 1

    @cached_property
    def _membership(self) -> "Membership | None":
        from muster_agent import cluster

        return cluster.membership()
