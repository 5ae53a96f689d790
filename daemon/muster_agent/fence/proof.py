"""Seeks the members' proof that a lost node can do no harm (ADR 94)."""

import os
import time
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from threading import Lock
from xml.etree.ElementTree import Element

from muster_agent import cluster
from muster_agent.postgresql import rules
from muster_common.corosync.quorumtool import Membership
from muster_common.errors import MusterError
from muster_common.host.channel import Channel
from muster_common.host.runner import Runner
from muster_common.model import fence_exchange
from muster_common.model.fence_exchange import Request
from muster_common.pacemaker import cib_reader, live
from muster_common.pacemaker.attributes import FENCE_WAITS, REPLICATION
from muster_common.pacemaker.values import is_true
from muster_common.safety import commit_fence, fence_holds
from muster_common.safety.fence_holds import Hold

# All in seconds.
_TOOL = 5.0
_ANSWERS = 8.0
_FIRST_PAUSE, _LONGEST_PAUSE = 0.25, 2.0  # between two attempts; it doubles
_QUIET = 2.0  # before a reason is published; most end by themselves
_EXPEL_AFTER = 5.0  # in the ring; a node that is rejoining needs less


class _NoProofError(Exception):
    """This attempt has none. Its text is the reason for status."""


class Search:
    """The attempts of one run of the fence agent.

    Attributes:
        cib: the latest read.
        hold: the one that this search may have written.
    """

    def __init__(self, target: str, run: Runner, channel: Channel) -> None:
        self._target, self._run, self._channel = target, run, channel
        self._tools, self.cib = live.Tools(run, _TOOL), Element("cib")
        self.hold: Hold | None = None
        self._writing, self._is_closed = Lock(), False
        self._held_in = 0  # the ring of that write
        self._began = time.time()  # before the agent's first stop
        self._first = self._absent_at = time.monotonic()
        self._reported = ""

    def run(self, wait: Callable[[float], bool]) -> bool:
        """Return True with the proof, or False once `wait` returns True instead of pausing."""
        pause = _FIRST_PAUSE
        while True:
            try:
                self._attempt()
            except (_NoProofError, MusterError, OSError) as failed:
                self._report(str(failed))
            else:
                return True
            if wait(pause):
                return False
            pause = min(2 * pause, _LONGEST_PAUSE)

    def close(self) -> Hold | None:
        """Return `hold` once no write of it is under way, and allow no other."""
        with self._writing:
            self._is_closed = True
            return self.hold

    def _attempt(self) -> None:
        cib = self.cib = self._tools.cib(local=True)
        text, record = _read_record(cib)
        nodes = cib.iterfind("configuration/nodes/node")
        names = {
            int(x.get("id", "")): x.get("uname", "") for x in nodes if x.get("type") != "remote"
        }
        if (ring := cluster.membership()) is None or names.get(ring.own_id) == self._target:
            raise _NoProofError("this node cannot ask the others")
        present = {node: names.get(node, "") for node in ring.votes}
        others = {node: name for node, name in present.items() if name != self._target}
        if not _is_enough(record, self._target, others.values(), len(names)):
            raise _NoProofError("too many standbys are missing too, and may serve it")
        unheld = fence_holds.list_unheld(cib, self._target, others.values())
        earlier = fence_holds.read(cib).get(self._target)
        if obstacle := fence_holds.find_obstacle(
            cib, unheld | (earlier.resources if earlier else set())
        ):
            raise _NoProofError(obstacle)
        self._require_loss(next((node for node in present if node not in others), 0))
        has_hold = self._hold(earlier, unheld, ring)

        def is_enough(nodes: Collection[int]) -> bool:
            if has_hold:  # any member may be the DC
                return others.keys() <= set(nodes)
            return _is_enough(record, self._target, [others[x] for x in nodes], len(names))

        request = Request(self._target, ring.ring, fence_exchange.digest(text), _token())
        self._ask(request, ring, others, is_enough)
        if cluster.membership() != ring:
            raise _NoProofError("a node has just joined or left")

    def _require_loss(self, member: int) -> None:
        """Return if the CIB has all of the target's writes. `member` is its id in the ring."""
        states = self.cib.iterfind("status/node_state")
        state = next((x for x in states if x.get("uname") == self._target), Element("node_state"))
        if (member or state.get("expected") != "member") and not self._is_unclean():
            self._absent_at = time.monotonic()
            raise _NoProofError("Pacemaker has not lost it, so only EC2 can show that it is off")
        if not member:
            self._absent_at = time.monotonic()
        elif time.monotonic() > self._absent_at + _EXPEL_AFTER:
            self._run(("corosync-cfgtool", "-k", str(member)), timeout=_TOOL)
        # From Pacemaker 2.1.7 on, that is the time at which the node joined.
        if member or state.get("in_ccm", "0") not in {"0", "false"}:
            raise _NoProofError("it is still in Corosync's ring")

    def _is_unclean(self) -> bool:
        from muster_agent.fence import demand  # an ordinary loss needs no further command

        return demand.is_unclean(self._tools.status(), self._target)

    def _hold(self, found: Hold | None, unheld: Collection[str], ring: Membership) -> bool:
        """Return True if the target has a hold. A release that is under way must not end it."""
        is_own = found and self.hold and found.ticket == self.hold.ticket
        if unheld or (found and not (is_own and self._held_in == ring.ring)):
            with self._writing:
                if self._is_closed:
                    raise _NoProofError
                hold = self.hold = Hold(self._target, _token(), int(self._began))
                for write in (fence_holds.write_copy, fence_holds.hold):
                    self._tools.run(write(self.cib, self._target, unheld, hold.token, hold.since))
            self._held_in = ring.ring
        return bool(unheld or found)

    def _ask(
        self,
        request: Request,
        ring: Membership,
        members: Mapping[int, str],
        is_enough: Callable[[Collection[int]], bool],
    ) -> None:
        """Return once enough members have confirmed."""
        channel = self._channel
        channel.receive(0 if channel.members else 2 * _FIRST_PAUSE)
        awaited = (members.keys() & channel.members) - {ring.own_id}
        # A refusal ends the primary's term, so none is asked for unless enough can answer.
        if not is_enough({ring.own_id, *awaited}) or not channel.send(request.encode()):
            silent = sorted(members[each] for each in members.keys() - awaited - {ring.own_id})
            raise _NoProofError(f"muster-supervisor does not answer on {', '.join(silent)}")
        has_declined = self._run(request.command, timeout=fence_exchange.PATIENCE).code
        confirmed = set() if has_declined else {ring.own_id}
        until = time.monotonic() + _ANSWERS
        while not is_enough(confirmed):
            left = until - time.monotonic()
            if left <= 0 or not channel.own_id or not is_enough(confirmed | awaited):
                missing = sorted(members[each] for each in members.keys() - confirmed)
                raise _NoProofError(
                    "" if has_declined else f"no confirmation from {', '.join(missing)}"
                )
            for node, message in channel.receive(left):
                if node in awaited and message == request.encode_reply(is_confirmed=True):
                    confirmed.add(node)
                elif message in {None, request.encode_reply(is_confirmed=False)}:
                    awaited -= {node} - confirmed

    def _report(self, reason: str) -> None:
        """Publish a reason; "" leaves the one that this node's own agent has given."""
        if reason and reason != self._reported and time.monotonic() > self._first + _QUIET:
            with suppress(MusterError, OSError):
                self._tools.run(live.publish(FENCE_WAITS + self._target, reason))
                self._reported = reason
        self._reported = reason and self._reported


def _read_record(cib: Element) -> tuple[str, rules.Record]:
    """Return the database's record with its text, if the cluster allows the proof."""
    database, obstacles = commit_fence.find_database(cib), commit_fence.obstacles(cib)
    if database is None or obstacles:
        raise _NoProofError(", and ".join(obstacles))
    held = cib.iterfind("configuration/nodes//nvpair[@name='maintenance']")
    if any(is_true(each.get("value", "")) for each in held):  # nothing would demote it
        raise _NoProofError("a node is in maintenance")
    properties = cib_reader.pairs(cib, cib_reader.PROPERTIES)
    text = properties.get(REPLICATION + database.get("id", ""), "")
    try:
        record = rules.Record.loads(text)
    except ValueError:
        raise _NoProofError("the database has no record") from None
    if not record.is_fenceable:
        raise _NoProofError("the primary has not shown that every commit waits for a standby")
    return text, record


def _is_enough(record: rules.Record, target: str, confirming: Collection[str], size: int) -> bool:
    """Return True if the confirmations of these members are a proof."""
    is_blocked = record.primary != target or not rules.can_commit_without(record, confirming)
    return 2 * len(confirming) > size and is_blocked


def _token() -> str:
    return os.urandom(8).hex()
