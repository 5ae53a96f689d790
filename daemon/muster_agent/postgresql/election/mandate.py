"""A promotion holds only in the ring in which Pacemaker announced it (ADR 94).

A fence needs a ring without the node, so no promotion outlives one. The very next ring counts too
if it has only lost members: a former primary that shuts down leaves during the promotion.
"""

from contextlib import suppress
from dataclasses import dataclass

from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.server import Server
from muster_common.corosync import quorumtool

ANNOUNCED = "announced"  # packaging/ocf/postgresql writes it, before the promotion is requested


@dataclass(frozen=True)
class Mandate:
    """Pacemaker's request to promote this node.

    Attributes:
        since: the time of its announcement, which precedes any fence of this node.
    """

    server: Server
    ring: quorumtool.Membership | None
    since: float

    @classmethod
    def take(cls, server: Server) -> "Mandate":
        """Return the current one. Without notifications, no fence ends early, and it begins now."""
        pacemaker, path = server.pacemaker, server.run / ANNOUNCED
        now = pacemaker.keeper.now()
        with suppress(OSError):
            ring, age = (
                quorumtool.parse(path.read_text()),
                server.runtime.wall() - path.stat().st_mtime,
            )
            path.unlink()
            if ring is not None:
                return cls(server, ring, now - age)
        return cls(server, pacemaker.read_ring(), now)

    def require(self) -> None:
        """Raise StepError unless it still holds."""
        if (ring := self.server.pacemaker.read_ring()) is None:
            raise StepError("this node has lost quorum")
        # A majority without this node would share a member with both rings, and take a step too.
        if self.ring is None or not (
            ring.ring - self.ring.ring in {0, quorumtool.RING_STEP}
            and ring.votes.keys() <= self.ring.votes.keys()
        ):
            raise StepError("a node has joined or left meanwhile, so this one may have been fenced")
