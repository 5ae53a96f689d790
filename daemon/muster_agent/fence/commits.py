"""Ends a fence once all other members confirm that the lost node can commit nothing (ADR 94)."""

import os
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from queue import SimpleQueue
from threading import Event, Thread
from xml.etree.ElementTree import Element

from muster_agent import cluster
from muster_common.errors import MusterError
from muster_common.host.channel import Channel
from muster_common.host.runner import Runner
from muster_common.model import fence_exchange
from muster_common.model.fence_exchange import Request
from muster_common.pacemaker import cib_reader, fallback, live
from muster_common.pacemaker.attributes import COMMITS_FENCED, REPLICATION
from muster_common.pacemaker.values import is_true
from muster_common.safety import commit_fence

# All in seconds.
_TOOL = 5.0
_ANSWERS = 8.0
_FIRST_PAUSE = 0.5  # between two requests; it doubles
_LAST_CHANCE = 8.0  # after EC2 has failed; Pacemaker's timeout is 15 s later than the agent's
_LATE_STOP = (
    *("systemd-run", "--collect", "--quiet"),
    *("--on-active=3", "--timer-property=AccuracySec=100ms"),  # the failover needs the CPU first
    *(f"--property=EnvironmentFile=-/etc/{each}/pacemaker" for each in ("default", "sysconfig")),
    "/usr/libexec/muster/muster-late-stop",
)


class CommitFence:
    """The fence of the member `target`."""

    def __init__(self, target: str, run: Runner, channel: Channel) -> None:
        self._target, self._run, self._channel = target, run, channel
        self._tools, self._cib = live.Tools(run, _TOOL), Element("cib")
        self._began, self._target_id = time.monotonic(), 0

    def race(self, stop: Callable[[], object]) -> bool:
        """Return False once `stop` has returned, or True if the proof comes first.

        Raises what `stop` raises, unless the request that is under way then succeeds.
        """
        outcomes, is_over = SimpleQueue[bool | Exception](), Event()

        def prove() -> None:
            if self._prove(is_over):
                outcomes.put(True)

        def power_off() -> None:
            try:
                stop()
            except Exception as failed:  # noqa: BLE001 - raised in the caller's thread
                is_over.set()
                proving.join(_LAST_CHANCE)
                outcomes.put(failed)
            else:
                is_over.set()
                outcomes.put(False)

        proving = Thread(target=prove, daemon=True)
        proving.start()
        Thread(target=power_off, daemon=True).start()
        if isinstance(outcome := outcomes.get(), Exception):
            raise outcome
        return outcome

    def conclude(self, *options: str) -> None:
        """Tell the members that the node may be running, and have EC2 asked until it is not."""
        name = COMMITS_FENCED + self._target
        with suppress(MusterError, OSError):
            for node in fallback.joined(self._cib) - {self._target_id}:
                earlier = fallback.transient(self._cib, node).get(name, "")
                for each in self._cib.iterfind(f"configuration/nodes/node[@id='{node}']"):
                    times = fallback.with_time(earlier, time.time())
                    self._tools.run(live.publish(name, times, node=each.get("uname", "")))
        with suppress(MusterError, OSError):
            self._run(
                (*_LATE_STOP, str(self._target_id), str(self._began), *options), timeout=_TOOL
            )

    def _prove(self, is_over: Event) -> bool:
        pause = _FIRST_PAUSE
        while True:
            try:
                record, ring = self._read_record(), cluster.membership()
                # A member that is fenced for a failed stop, or as a test, must be off.
                if not record or (ring and self._target_id in ring.votes):
                    return False
                if ring is not None:
                    tag = os.urandom(8).hex()
                    request = Request(self._target, ring.ring, fence_exchange.digest(record), tag)
                    is_confirmed = self._ask(request, ring.votes.keys() - {ring.own_id})
                    if is_confirmed and cluster.membership() == ring:
                        return True
            except (MusterError, OSError) as failed:
                print(f"cannot ask the members: {failed}", file=sys.stderr)
            if is_over.wait(pause):
                return False
            pause *= 2

    def _read_record(self) -> str:
        """Return the database's record; "" unless a failover waits for a fence that can use it."""
        cib = self._cib = self._tools.cib(local=True)
        states = cib.iterfind("status/node_state")
        state = next((each for each in states if each.get("uname") == self._target), None)
        database = commit_fence.find_database(cib)
        if state is None or database is None or commit_fence.obstacles(cib):
            return ""
        name = database.get("id", "")
        if state.get("expected") != "member" and not commit_fence.is_left_active(state, name):
            return ""
        held = cib.iterfind("configuration/nodes//nvpair[@name='maintenance']")
        if any(is_true(each.get("value", "")) for each in held):  # nothing would demote it
            return ""
        self._target_id = int(state.get("id", "0"))
        properties = cib_reader.pairs(cib, cib_reader.PROPERTIES)
        return properties.get(REPLICATION + name, "")

    def _ask(self, request: Request, peers: set[int]) -> bool:
        """Return True if this node and all of its peers confirm."""
        channel = self._channel
        channel.receive(0 if channel.members else _FIRST_PAUSE)
        # A refusal ends the primary's term, so none is asked for unless all can answer.
        if not peers <= channel.members or not channel.send(request.encode()):
            return False
        if self._run(request.command, timeout=fence_exchange.PATIENCE).code:
            return False
        until = time.monotonic() + _ANSWERS
        while peers and channel.own_id and (left := until - time.monotonic()) > 0:
            for node, message in channel.receive(left):
                if message == request.encode_reply(is_confirmed=False):
                    return False
                if message == request.encode_reply(is_confirmed=True):
                    peers = peers - {node}
        return not peers
