"""Calls the database's agent on both sides of a fence of commits, and follows it up (ADR 94)."""

from math import inf

from muster_common.host.channel import Channel
from muster_common.model import fence_exchange, late_stop_unit
from muster_common.model.fence_exchange import Request
from muster_common.pacemaker import crm_mon, fallback
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation

# All in seconds.
_IDLE = 60.0  # a message ends the wait
_RECONNECT = 1.0
_DEMOTION = 3.0  # for a working Pacemaker to go first, and between two looks
_GRACE = 5.0  # for the fencing node's stop to show in EC2's reads
_RESTART = 30.0  # between two starts of a unit that may be running
_TIMEOUT = fence_exchange.PATIENCE + ANSWER
_PROMOTED = "muster-postgresql/*/promoted"  # in /run


class FenceRequests(Duty):
    """Answers another member's fence agent. No activity holds it: a failover waits for it."""

    name = "commit-fence"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._channel: Channel | None = None

    def is_due(self, seen: Observation) -> bool:
        """Return True once the cluster can use such a fence."""
        return seen.options.commit_fence

    def work(self, seen: Observation) -> float:  # noqa: ARG002 - the agent reads the cluster
        """Wait for requests, and answer each. The fence agent asks again for a lost answer."""
        channel = self._channel = self._channel or self.host.channel(fence_exchange.GROUP)
        for _, message in channel.receive(_IDLE):
            if request := Request.decode(message or b""):
                ran = self.host.run(request.command, timeout=_TIMEOUT)
                channel.send(request.encode_reply(is_confirmed=ran.code == 0))
        return 0.0 if channel.own_id else _RECONNECT


class LateStops(Duty):
    """Starts muster-late-stop after every early fence: the fencing node may be lost, or stopping.

    That program decides what is left to do. No activity holds it, as none holds a fence.
    """

    name = "late-stops"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._due: dict[tuple[str, float], float] = {}  # by the fence's target and time

    def is_due(self, seen: Observation) -> bool:
        """Return True while a fence has a hold, or may lack its stop."""
        return any(self._due.get(fence, 0.0) < inf for fence in _list_fences(seen))

    def work(self, seen: Observation) -> float | None:
        """Start a fence's unit once; with a hold, again and again until that is released."""
        now = self.host.monotonic()
        due = self._due = {x: self._due.get(x, now + _GRACE) for x in _list_fences(seen)}
        for fence in [each for each, at in due.items() if at <= now]:
            due[fence] = now + _RESTART
            ran = self.host.run(late_stop_unit.command(*fence), timeout=ANSWER)
            if ran.code == 0 and fence not in seen.options.fence_holds:
                due[fence] = inf
        wait = min(due.values(), default=inf) - now
        return wait if wait <= _GRACE else None


def _list_fences(seen: Observation) -> set[tuple[str, float]]:
    """Return the target and time of each hold, and of other absent nodes' latest early fences."""
    if not seen.managed or seen.status is None:
        return set()
    absent = {node.name for node in crm_mon.members(seen.status) if not node.online}
    absent -= {target for target, _ in seen.options.fence_holds}
    noted = fallback.list_commits_fenced(seen.status).items()
    return {*seen.options.fence_holds, *(each for each in noted if each[0] in absent)}


class Resignation(Duty):
    """Ends the reads of a primary that may have been replaced, if its own Pacemaker does not."""

    name = "resignation"

    def is_due(self, seen: Observation) -> bool:
        """Return True while the other members could fence this one without stopping it."""
        options, has_quorum = seen.options, seen.ring is not None and seen.ring.quorate
        is_exposed = options.commit_fence and options.fencing and not options.maintenance
        return seen.managed and is_exposed and not has_quorum

    def work(self, seen: Observation) -> float | None:  # noqa: ARG002 - it needs a later one
        """Have the agent look, until this node is demoted or has quorum."""
        self.host.sleep(_DEMOTION)
        if not self.is_due(self.seen) or not any(self.host.paths.below("/run").glob(_PROMOTED)):
            return None
        self.host.run(fence_exchange.RESIGN, timeout=_TIMEOUT)
        return 0.0
