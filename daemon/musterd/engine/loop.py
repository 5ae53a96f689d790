"""The main loop: process events, step the election, start due actions.

Everything slow (IMDS, EC2, peers, the helper) runs concurrently as an action, which receives the
state at its start and returns an event. The durable part of a new state is written before any
message that depends on it is sent (see `durable_record` for what continues while a write fails).
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, replace
from math import inf

import structlog

from muster_api.models import Status
from muster_common.errors import MusterError
from muster_common.messages import phases
from muster_common.messages.cluster.repairs import CLUSTER_FORGOTTEN
from muster_common.messages.message import Problem
from musterd.actions.action_spec import Action
from musterd.actions.observe import GREET
from musterd.actions.steps import STEP
from musterd.actions.tools import Tools
from musterd.election import machine
from musterd.election.messages import (
    Deposed,
    Effect,
    Elected,
    Founded,
    Message,
    PeerSaid,
    PeersSeen,
    Send,
    Tick,
)
from musterd.engine import scheduler
from musterd.engine.durable_record import DurableRecord
from musterd.engine.event_log import Journal
from musterd.events import cluster_events, repairs, scaling, work
from musterd.events.event import Event
from musterd.events.peers import ClusterSeen, HelloReceived
from musterd.interfaces.peer_protocol import Hello
from musterd.interfaces.ports import Ports, Store
from musterd.lifecycle import completion, follow_cluster, identity, inheritance, readiness
from musterd.operations import applied_spec, fence_verification, reboots, spec_offer
from musterd.operations.requests import Requests
from musterd.state import fencing_proofs, queries
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState, Topic, Trouble
from musterd.status import phase
from musterd.status.hello import hello_of, is_urgent
from musterd.status.public_status import status_of

PUBLISH_EVERY = 1.0  # seconds between writes of the status, unless the phase changes
LONGEST = 60.0  # seconds the engine sleeps at most
SHORTEST = 0.02  # seconds the engine sleeps at least, unless something happens

STORE = Topic("store")

log = structlog.get_logger("musterd")


@dataclass(frozen=True)
class Received:
    """An election message of an authenticated member."""

    sender: str
    message: Message


@dataclass(frozen=True)
class Ended:
    """An action has ended; `result` is its event or its error."""

    action: Action
    result: Event | MusterError
    seconds: float


Incoming = Event | Received | Ended | asyncio.Event  # the last one is set: the loop is alive


class Loop:
    """The sole owner of a node's current state."""

    def __init__(
        self,
        ports: Ports,
        store: Store,
        publish: Callable[[Status], None],
        before: Status | None = None,
    ) -> None:
        self.journal = Journal(ports.clock)
        self._ports = ports
        self._now, self._wall = ports.clock.monotonic, ports.clock.wall
        self._tools = Tools(ports, lambda: self._state)
        self._publish_status = publish
        self._inbox: asyncio.Queue[Incoming] = asyncio.Queue(maxsize=1024)
        self._agenda: tuple[Action, ...] = ()  # as of the last turn
        self._changes_at = inf  # when the passage of time invalidates the last turn's results
        self._under_way: dict[Action, asyncio.Task[None]] = {}
        self._sending: set[asyncio.Task[None]] = set()
        self._last_hello: Hello | None = None
        self._surveyed_for: dict[str, str] = {}  # member -> the probe that last began a survey
        self._published = -inf
        self._unpublished = False
        self._since = phase.Since(before)
        self._requests = Requests(ports.random, self.journal.stamp)
        self._record = DurableRecord(store)
        self._state = self._record.recall(phase_since=self._wall(), started=self._now())
        self._report_store()

    async def run(self) -> None:
        """Process events until cancelled."""
        watch = asyncio.create_task(self._watch())
        try:
            self._turn()
            while True:
                self._write_when_due()
                if await self._take_events():
                    self._turn()
        finally:
            for task in (watch, *self._under_way.values(), *self._sending):
                task.cancel()
            self._tools.close()
            self.journal.close()

    # --- the state --------------------------------------------------------------------------

    def _become(self, state: NodeState) -> bool:
        """Adopt a state once it is durable; if this returns False, send nothing based on it."""
        if state == self._state and state.moment is self._state.moment:
            return True  # the current state has cached answers
        state = self._record.forget_captured(state)
        kept = self._record.keep(state)
        self._state = state if kept else self._state
        self._report_store()
        return kept

    def _happened(self, event: Event) -> bool:
        """Adopt the state after an event; return False if it needs no further processing."""
        now = self._now()
        before, news = self._state, event.is_news(self._state, now)
        self._become(event.reduce(before, now))
        if isinstance(event, ClusterSeen):
            for each in cluster_events.derive_events(before, self._state, self._wall()):
                self._say(each.kind, each.problem, **each.fields)
        if isinstance(event, repairs.Repaired):
            self._say(repairs.KIND, event.repair, **event.fields)
        for notice in self._state.notices:
            if notice not in before.notices:
                self._say("scheduled", notice)
        if isinstance(event, HelloReceived):
            self.journal.node(event.hello, self._state.outlook.phase)
            for each in cluster_events.derive_causes(before, self._state):
                self._say(each.kind, each.problem, **each.fields)
        return news

    def _report_store(self) -> None:
        if self._record.error is not None:
            self._report(STORE, Trouble.of(self._record.error))
        elif STORE in self._state.troubles:
            self._become(work.mended(self._state, {STORE}))
            self._say("finding", phases.ACTION_RECOVERED(action=STORE), topic=str(STORE))

    # --- waiting ----------------------------------------------------------------------------

    async def _take_events(self) -> bool:
        """Wait for events or a deadline and process them; return True if a turn is needed."""
        now = self._now()
        due = self._wakes_at(now) - now
        write = self._published + PUBLISH_EVERY - now if self._unpublished else due
        try:
            # Not wait_for: before Python 3.12 that can swallow the cancellation that stops the
            # loop.
            async with asyncio.timeout(max(SHORTEST, min(due, write))):
                incoming = await self._inbox.get()
        except TimeoutError:
            return self._now() - now >= due
        follows = self._take(incoming)
        while not self._inbox.empty():
            follows |= self._take(self._inbox.get_nowait())
        return follows or self._now() - now >= due

    def _wakes_at(self, now: float) -> float:
        """Return the next deadline (monotonic seconds)."""
        moments = [now + LONGEST]
        if self._record.broken is None:
            begin, next_at = scheduler.due(self._agenda, self._state, self._under_way, now)
            moments += [self._changes_at, now if begin else next_at, self._record.retry_at]
            if self._elects():
                moments += [machine.next_tick(self._state.election) or inf]
        return max(now, min(moments))

    def _take(self, incoming: Incoming) -> bool:
        match incoming:
            case Received():
                return self._received(incoming)
            case Ended():
                return self._ended(incoming)
            case asyncio.Event():
                incoming.set()
                return True
            case _:
                return self._happened(incoming)

    async def _watch(self) -> None:
        """Turn every change of the running cluster into an event."""
        while True:
            await self._read_cluster()
            await self._ports.cluster.changed()

    async def _read_cluster(self) -> None:
        cluster = self._ports.cluster
        seen, settings = cluster.state(), self._state.settings
        here = self._tools.addresses_here(settings.spec if settings is not None else None)
        offset = self._wall() - self._now()
        await self._inbox.put(ClusterSeen(seen, here, cluster.supervision(), offset))

    # --- a turn -----------------------------------------------------------------------------

    def _turn(self) -> None:
        """Step the election, begin due actions, publish changes."""
        self._changes_at = inf
        state = identity.follow_name(self._state.at(self._now()), self._ports.host_name())
        self._become(state)
        if self._record.broken is None:
            self._follow_cluster()
            self._elect()
            state = applied_spec.follow(fencing_proofs.adopt(self._state, self._wall()))
            state = scaling.check(inheritance.check(state))
            self._become(spec_offer.check(reboots.check(fence_verification.check(state))))
            if completion.may_say_formed(self._state):
                self._form()
        self._begin_due()
        self._publish()

    def _follow_cluster(self) -> None:
        """Follow the running cluster: its members, and whether this node is one."""
        state, change = follow_cluster.follow(self._state)
        if not self._become(state) or change is None:
            return
        if change.code == CLUSTER_FORGOTTEN.code:
            self._say(repairs.KIND, change, **repairs.Repaired(change).fields)
        else:
            self._say("members", change)

    def _form(self) -> None:
        """Record permanently that the cluster is formed."""
        if self._become(follow_cluster.form(self._state)) and self._state.membership is not None:
            self._say("election", phases.FORMED(uuid=self._state.membership.uuid))

    def _begin_due(self) -> None:
        self._agenda = scheduler.agenda(self._state) if self._record.broken is None else ()
        begin, _ = scheduler.due(self._agenda, self._state, self._under_way, self._now())
        topics = {action.topic for action in begin}
        state = work.begun(self._state, topics)
        for action in begin:
            state = action.spec.on_start(state)
        self._become(state)
        self._describe(begun=topics)
        if begin:  # an interval can depend on when its action last began
            self._agenda = scheduler.agenda(self._state)
        for action in begin:
            self._under_way[action] = asyncio.create_task(self._perform(action, self._state))

    def _describe(self, begun: set[Topic]) -> None:
        """Compute the phase and its reason, and send changes to the peers immediately.

        Args:
            begun: actions that begin with this state anyway.
        """
        before = self._state
        outlook = phase.outlook(before)
        entered = outlook.phase is not before.outlook.phase
        if outlook != before.outlook:
            since = before.phase_since
            if entered:
                since = self._since.entered(outlook.phase, self._wall())
            self._become(evolve(before, outlook=outlook, phase_since=since))
            if entered or before.step is None:  # a step's progress is an event of its own
                about = {"code": outlook.code, "step": outlook.step}
                self.journal.add("phase", outlook.reason, outlook.phase, **about)
        if entered:
            self._published = -inf
        last, self._last_hello = self._last_hello, hello_of(self._state)
        if last and self._last_hello and is_urgent(last, self._last_hello):
            greetings = {Topic("greet", peer) for peer in queries.greeted(self._state)}
            self._become(work.at_once(self._state, greetings - begun))

    def _publish(self) -> None:
        self._unpublished = True
        self._write_when_due()
        self._requests.settle(self._state)
        self._changes_at = min(self._changes_at, self._state.moment.changes_at)

    def _write_when_due(self) -> None:
        """Write a changed status: immediately on a new phase, otherwise rate-limited."""
        now = self._now()
        if self._unpublished and now - self._published >= PUBLISH_EVERY:
            self._unpublished, self._published = False, now
            self._publish_status(self.status())

    def status(self) -> Status:
        """Return the current status."""
        return status_of(self._state.at(self._now()), self._wall())

    # --- actions ----------------------------------------------------------------------------

    async def _perform(self, action: Action, state: NodeState) -> None:
        """Run one action and pass its result to the loop; unexpected errors too."""
        began = self._now()
        result: Event | MusterError
        try:
            result = await action.spec.run(self._tools, state, action.target, self._progress)
        except MusterError as error:
            result = error
        except Exception as error:
            log.exception("action failed unexpectedly", action=str(action.topic))
            result = MusterError(phases.ACTION_CRASHED(action=action.topic, why=repr(error)))
        await self._inbox.put(Ended(action, result, self._now() - began))

    def _ended(self, ended: Ended) -> bool:
        action, result, state = ended.action, ended.result, self._state.at(self._now())
        del self._under_way[action]
        if action.spec.from_end:
            state = work.begun(state, [action.topic])
        if isinstance(result, MusterError):
            self._become(action.spec.on_failure(work.failed(state, action.topic)))
            self._report(action.topic, work.reported(self._state, action.topic, Trouble.of(result)))
            return True
        name = state.step.verb if action.spec is STEP and state.step else action.spec.kind
        self.journal.action(name, action.spec, ended.seconds, state.outlook.phase)
        recovered = action.topic in state.troubles
        if recovered and action.spec is GREET:
            self._say("peer", phases.PEER_ANSWERS(peer=action.target), topic=str(action.topic))
        elif recovered:
            news = phases.ACTION_RECOVERED(action=action.topic)
            self._say("finding", news, topic=str(action.topic))
        self._become(work.succeeded(state, action.topic))
        return self._happened(result) or recovered

    def _progress(self, sentence: str) -> None:
        self._happened(work.Progressed(sentence))
        step = self._state.step.verb if self._state.step is not None else ""
        self.journal.add("step", sentence, self._state.outlook.phase, step=step)
        self._describe(begun=set())
        self._publish()

    def _report(self, topic: Topic, trouble: Trouble) -> None:
        if self._state.troubles.get(topic) != trouble:
            self._become(work.troubled(self._state, topic, trouble))
            kind = "peer" if topic.kind == GREET.kind else "finding"
            self._say(kind, trouble.problem, topic=str(topic))

    def _say(self, kind: str, news: Problem, **fields: str) -> None:
        fields["code"] = news.code
        self.journal.add(kind, news.sentence, self._state.outlook.phase, **fields)

    # --- the election -----------------------------------------------------------------------

    def _elects(self) -> bool:
        """Return True if this node can receive votes (with the token) and store its own."""
        state = self._state
        return state.token is not None and not state.formed and self._record.error is None

    def _elect(self) -> None:
        """Pass the current view and time to the election."""
        if not self._elects():
            return
        self._become(readiness.confirm(self._state))
        view, chance = readiness.view(self._state), self._ports.random
        if view != self._state.election.view:
            fresh = (chance.hexadecimal(32), chance.hexadecimal(64))
            self._step(PeersSeen(view, self._state.now, *fresh))
        self._step(Tick(self._state.now, chance.fraction()))

    def _received(self, received: Received) -> bool:
        sender, message, before = received.sender, received.message, self._state.election
        if self._state.formed or self._record.error is not None:
            return False
        if identity.follow_name(self._state, self._ports.host_name()) is not self._state:
            return True  # no vote under the old name; the sender retries
        if machine.usurps(before, sender, message):
            claim = phases.USURPER_IGNORED(instance=sender, term=message.term, leader=before.leader)
            self._say("peer", claim, instance_id=sender)
            return False
        now = self._now()
        state, near = readiness.within_reach(self._state.at(now), message)
        self._become(state)
        if near is not None:
            self._step(PeerSaid(sender, near, now))
        return machine.matters(before, self._state.election)

    def _step(self, event: PeersSeen | PeerSaid | Tick) -> None:
        if self._record.error is not None:
            return  # a write has just failed, so the election has missed earlier events
        election = self._state.election
        if not election.own_id:
            election = replace(election, own_id=self._state.own_id)
        election, effects = machine.step(election, event)
        if self._become(follow_cluster.with_election(self._state, election)):
            for effect in effects:
                self._effect(effect)

    def _effect(self, effect: Effect) -> None:
        match effect:
            case Send(to=to, message=message):
                self._send(to, message)
            case Elected(term=term):
                self._say("election", phases.LEADS(term=term))
            case Deposed(term=term):
                self._say("election", phases.LEADS_NO_LONGER(term=term))
            case Founded(decision=decision):
                names = ", ".join(member.name for member in decision.members)
                self._say("election", phases.DECIDED(uuid=decision.uuid, members=names))

    def _send(self, to: str, message: Message) -> None:
        address = queries.peers(self._state).get(to)
        if address is not None:
            task = asyncio.create_task(self._deliver(to, address, message))
            self._sending.add(task)
            task.add_done_callback(self._sending.discard)

    async def _deliver(self, to: str, address: str, message: Message) -> None:
        """Send one message; the election repeats a lost one, so it is only logged."""
        try:
            await self._ports.peers.send(to, address, message, message.term)
        except MusterError as error:
            log.debug("message not delivered", to=to, error=str(error))
