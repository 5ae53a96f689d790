"""The engine's interface to the control sockets and the peer port (`interfaces.engine_api`)."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import replace

from muster_api.constants import PREFLIGHT_SECONDS, Work
from muster_api.models import Event, Export, MemberStatus, Operation, Plan, Preflight
from muster_common.errors import MusterError
from muster_common.messages.cluster.adoption import ADOPTED
from muster_common.messages.cluster.running import WORK_ASKED, WORK_REFUSED
from muster_common.messages.phases import NODE_UNKNOWN
from muster_spec.protocol.helper_protocol import SharedSpec
from muster_spec.protocol.members import Member
from musterd.actions import adopt_cluster, inherit_spec, plan_apply, restore_files
from musterd.actions.observe import SURVEY
from musterd.election.messages import Message, State
from musterd.engine.loop import Loop, Received
from musterd.events import requests
from musterd.events.node import FactsOutdated, TokenDoubted
from musterd.events.peers import HelloReceived, StrangerCalled
from musterd.interfaces.peer_protocol import PEER_SURVEY_WITHIN, Hello, Probe, Probed
from musterd.lifecycle import membership_inputs
from musterd.operations import maintenance
from musterd.state import queries
from musterd.status.hello import hello_at
from musterd.status.metrics import metrics_of
from musterd.status.public_status import config_of, preflight_of

SURVEY_WITHIN = 10.0  # max. seconds a request waits for a fresh survey (usually 0.5 s)
HELLO_WITHIN = 0.2  # seconds for a hello with the new facts to arrive


class Engine(Loop):
    """One node's daemon. `run` ends only when cancelled; the other methods never block."""

    # --- administrators ---------------------------------------------------------------------

    def events(self, since: float) -> tuple[Event, ...]:
        """Return the retained events later than `since` (seconds from the daemon's start)."""
        return self.journal.events(since)

    def follow(self, since: float) -> AsyncIterator[Event]:
        """Yield the retained events and then each new one."""
        return self.journal.follow(since)

    def config(self) -> dict[str, object]:
        """Return the effective spec, where its values came from, and its digest."""
        return config_of(self._state)

    def metrics(self) -> str:
        """Return Prometheus text."""
        term = self._state.election.durable.term
        failover, outage = self._seconds_of("failover"), self._seconds_of("outage")
        return metrics_of(
            *(self.status(), term, self.journal.counts(), failover, outage),
            cluster=self._state.cluster,
            supervision=self._state.supervision,
        )

    def _seconds_of(self, kind: str) -> float | None:
        last = self.journal.last(kind)
        seconds = last.fields.get("seconds") if last is not None else None
        return float(seconds) if seconds else None

    def operation(self, operation_id: str) -> Operation | None:
        """Return an operation with its progress."""
        return self._requests.operations.get(operation_id)

    async def join(self, asked_by: str) -> Operation:
        """Reload the spec and (re)join. Idempotent."""
        if self._state.formed and not self._state.removed:
            # `pcs cluster destroy` may have just run, and a member ignores this request.
            await self._refresh_cluster()
            await self._survey()
            await self._inbox.put(requests.JoinAsked())
            await self.ping()  # the state then says whether the request waits for a survey
            return self._requests.join(self._state, asked_by)
        operation = self._requests.join(self._state, asked_by)
        await self._inbox.put(requests.JoinAsked())
        return operation

    async def leave(self, name: str, asked_by: str) -> Operation:
        """Return the operation that ends when the member, which root has to mark, has left."""
        await self._refresh_cluster()
        return self._requests.leave(self._state, asked_by, name)

    async def fence_test(self, asked_by: str, node: str) -> Operation:
        """Start a fence test, or return the operation in progress."""
        await self._refresh_cluster()
        state, wall = self._state.at(self._now()), self._wall()
        operation, test = self._requests.fence_test(state, asked_by, node, wall)
        if test is not None:
            await self._inbox.put(requests.FenceTestAsked(test))
        return operation

    async def plan(self) -> Plan:
        """Compare the running cluster with the spec on disk, now."""
        plan, compared = await plan_apply.plan(self._tools, self._state)
        await self._inbox.put(compared)
        return plan

    async def export(self, *, adoption: bool) -> Export:
        """Return the running cluster as a spec."""
        return await adopt_cluster.export(self._tools, adoption=adoption)

    async def adopt(self, asked_by: str) -> Operation:
        """Adopt the cluster that runs on this node. Idempotent."""
        name = self.cluster_name()
        if not self._state.formed:
            adopted = await adopt_cluster.adopt(self._tools, self._state)
            name = adopted.settings.spec.cluster.name
            await self._inbox.put(adopted)
            self._say("members", ADOPTED(cluster=name), by=asked_by)
        return self._requests.adopted(asked_by, ADOPTED(cluster=name))

    async def apply(self, asked_by: str, plan: str, *, restart: bool) -> Operation:
        """Start applying exactly this plan."""
        operation, request = self._requests.apply(self._state, asked_by, plan, restart=restart)
        await self._inbox.put(requests.ApplyChanged(request))
        return operation

    async def maintain(self, asked_by: str, work: Work, target: str, to: str) -> Operation:
        """Return the operation that tracks maintenance work, which root starts in the cluster."""
        await self._refresh_cluster()
        request = maintenance.Request(work, target, to)
        operation = self._requests.maintain(self._state.at(self._now()), asked_by, request)
        asked = WORK_ASKED(work=work, target=operation.member or "the cluster")
        self._say("work", asked, work=work, target=operation.member, to=to, by=asked_by)
        return operation

    def note_refusal(self, operation: Operation, why: str) -> None:
        """Record that root has refused maintenance work which musterd had accepted."""
        work, target = operation.verb, operation.member
        refused = WORK_REFUSED(work=work, target=target or "the cluster", why=why)
        self._say("work-refused", refused, work=work, target=target, why=refused.why)

    async def preflight(self) -> Preflight:
        """Run all preflight checks now."""
        began = self._now()
        await self._survey()
        examiner = self._tools.examiner
        until = began + PREFLIGHT_SECONDS
        found = await self._tools.examinations.ask(
            lambda: examiner.examine(
                self._state, latest=lambda: self._state, within=until - self._now()
            )
        )
        return preflight_of(found, self._now() - began)

    async def members(self) -> tuple[MemberStatus, ...]:
        """Request the status of every other member."""
        others = [one for one in self._state.members if one.instance_id != self._state.own_id]
        return tuple(await asyncio.gather(*map(self._status_of, others)))

    async def _status_of(self, member: Member) -> MemberStatus:
        try:
            said = await self._ports.peers.ask_status(member.instance_id, member.address)
        except MusterError as error:
            return MemberStatus(member.instance_id, member.name, why=error.problem.sentence)
        return MemberStatus(member.instance_id, member.name, said)

    async def _refresh_cluster(self) -> None:
        """Read the cluster's state now: the requester may have just changed it."""
        await self._read_cluster()
        await self.ping()

    async def _survey(self) -> None:
        """Refresh the node facts, unless a helper command takes longer than `SURVEY_WITHIN`."""
        if await self._helper_idle():
            await self._inbox.put(FactsOutdated())
            await self._survey_ended()

    async def _helper_idle(self) -> bool:
        commands = {task for action, task in self._under_way.items() if action.spec.exclusive}
        if not commands:
            return True
        _, running = await asyncio.wait(commands, timeout=SURVEY_WITHIN)
        await self.ping()
        return not running

    async def _survey_ended(self) -> None:
        await self.ping()
        surveys = {task for action, task in self._under_way.items() if action.spec is SURVEY}
        if surveys:
            await asyncio.wait(surveys, timeout=SURVEY_WITHIN)
            await self.ping()

    async def ping(self) -> None:
        """Return once the loop has processed an event, as a liveness check."""
        taken = asyncio.Event()
        await self._inbox.put(taken)
        await taken.wait()

    # --- peers ------------------------------------------------------------------------------

    def cluster_name(self) -> str:
        """Return the name of the cluster in the spec, "" before it is known."""
        settings = self._state.settings
        return settings.spec.cluster.name if settings is not None else ""

    def own_id(self) -> str:
        """Return this node's instance id."""
        return self._state.own_id

    def member_addresses(self, instance_id: str) -> frozenset[str] | None:
        """Return the private addresses of a member other than this node, None for anybody else."""
        return queries.member_addresses(self._state, instance_id)

    async def refresh_members(self, stranger: str) -> None:
        """Read EC2 again, unless it was read within the last `READ_EVERY` seconds."""
        await self._inbox.put(StrangerCalled(stranger))
        if requests.may_read_instances(self._state.at(self._now())):
            await self._inbox.put(requests.InstancesWanted())

    def doubt_token(self) -> None:
        """Read the token again: a peer's authority is unknown here, or ours there."""
        doubted = self._state.token is None or self._state.token.doubted
        if not (doubted or self._inbox.full()):
            self._inbox.put_nowait(TokenDoubted())

    async def hello(self, peer: Hello) -> Hello:
        """Process a member's hello and return our own."""
        await self._inbox.put(HelloReceived(peer.instance_id, peer))
        own = hello_at(self._state, self._now())
        if own is None:
            raise MusterError(NODE_UNKNOWN())
        return own

    async def probe(self, sender: str, probe: Probe) -> Probed:
        """Probe the ports of the requesting member.

        In a formed cluster the requester is `muster doctor`, which compares the members' facts.
        They are refreshed first, so that a hello with any change arrives before its checks end.
        """
        answering = self._tools.examiner.answer(self._state, sender, probe)
        if not self._state.formed:
            return await answering
        probed, _ = await asyncio.gather(answering, self._survey_for_peer(sender, probe.nonce))
        return replace(probed, answered_at=self._wall())

    async def _survey_for_peer(self, sender: str, nonce: str) -> None:
        """Refresh the node facts. A repeated probe waits for the survey that the first began."""
        with suppress(TimeoutError):
            async with asyncio.timeout(PEER_SURVEY_WITHIN):
                if self._surveyed_for.get(sender) != nonce and await self._helper_idle():
                    await self._inbox.put(FactsOutdated())
                    self._surveyed_for[sender] = nonce
                await self._survey_ended()
                await self._ports.clock.sleep(HELLO_WITHIN)

    async def share_spec(self, peer: str, challenge: str) -> SharedSpec:
        """Return the spec as root has signed it for a newcomer."""
        return await inherit_spec.share(self._tools, self._state, peer, challenge)

    async def share_files(self, peer: str, challenge: str) -> SharedSpec:
        """Return the cluster files as root has encrypted them for a member."""
        return await restore_files.share(self._tools, self._state, peer, challenge)

    def offer(self, peer: str) -> str:
        """Return the token with which the conductor authenticates to this node's pcsd."""
        return membership_inputs.offer_to(self._state.at(self._now()), peer)

    async def receive(self, sender: str, message: Message) -> None:
        """Process an election message of an authenticated member."""
        await self._inbox.put(Received(sender, message))

    def election(self) -> State:
        """Return this node's election state."""
        return self._state.election

    def formed(self) -> bool:
        """Return True if founding is over."""
        return self._state.formed
