"""Progress and results of the node's own actions: steps of the helper, and fences."""

from collections.abc import Iterable, Set
from dataclasses import dataclass, field, replace

from muster_common.messages.peers import PEER_REFUSED, PEER_UNREACHABLE
from muster_common.messages.phases import PEER_STARTING
from muster_common.model.cloud import Instance
from muster_common.model.steps import Step, Verb
from muster_spec.protocol.members import Member, Membership
from musterd.events.event import Event
from musterd.lifecycle import bootstrap, membership, next_step
from musterd.state import fences, fencing_proofs, late_stops
from musterd.state.evolve import evolve
from musterd.state.node_state import (
    Attempt,
    Fence,
    FencedMember,
    FencingProof,
    NodeState,
    Topic,
    Trouble,
)

# Verbs that end an earlier offer.
_END_OFFER = frozenset({Verb.OFFER, Verb.TRUST, Verb.WITHDRAW})
STARTUP_FAILURES = 5
"""Failed greetings that a booting peer is allowed; about 30 s with their back-off."""


def begun(state: NodeState, keys: Iterable[Topic]) -> NodeState:
    """Return the state after actions have begun."""
    before = state.attempts
    failures = {key: before[key].failures if key in before else 0 for key in keys}
    new = {key: Attempt(state.now, failed) for key, failed in failures.items()}
    return evolve(state, attempts={**before, **new}) if new else state


def succeeded(state: NodeState, key: Topic) -> NodeState:
    """Return the state after an action has succeeded."""
    attempt = Attempt(state.attempts[key].began)
    return evolve(mended(state, {key}), attempts={**state.attempts, key: attempt})


def failed(state: NodeState, key: Topic) -> NodeState:
    """Return the state after an action has failed."""
    attempt = Attempt(state.attempts[key].began, state.attempts[key].failures + 1)
    return evolve(state, attempts={**state.attempts, key: attempt})


def reported(state: NodeState, topic: Topic, trouble: Trouble) -> Trouble:
    """Return the trouble to report for a failed action.

    A peer that is booting, or has not read EC2 yet, refuses the first greetings of every normal
    founding. The cause is reported only if that persists.
    """
    starting = (
        topic.kind == "greet"
        and not state.formed
        and trouble.problem.code in {PEER_REFUSED.code, PEER_UNREACHABLE.code}
        and state.attempts[topic].failures <= STARTUP_FAILURES
    )
    return Trouble(PEER_STARTING(peer=topic.target)) if starting else trouble


def troubled(state: NodeState, topic: Topic, trouble: Trouble) -> NodeState:
    """Return the state with a trouble, which stays until its topic succeeds."""
    return evolve(state, troubles={**state.troubles, topic: trouble})


def mended(state: NodeState, topics: Set[Topic]) -> NodeState:
    """Return the state without the troubles of these topics."""
    left = {topic: trouble for topic, trouble in state.troubles.items() if topic not in topics}
    return evolve(state, troubles=left) if len(left) < len(state.troubles) else state


def at_once(state: NodeState, topics: Set[Topic]) -> NodeState:
    """Return the state in which actions are due immediately, regardless of their back-off."""
    again = Attempt(began=float("-inf"))
    attempts = {one: again if one in topics else known for one, known in state.attempts.items()}
    return evolve(state, attempts=attempts)


def step_begun(state: NodeState) -> NodeState:
    """Return the state in which the helper performs this node's next step."""
    step = next_step.of(state).step
    ends = step is not None and step.verb in _END_OFFER
    return evolve(state, step=step, progress="", offer="" if ends else state.offer)


def survey_begun(state: NodeState) -> NodeState:
    """Return the state in which the node is surveyed: later changes are for the next survey."""
    state = evolve(state, change_seen=None)
    return evolve(state, facts_stale=False, facts_assumed=False, move_seen=None, surveying=True)


def helper_failed(state: NodeState) -> NodeState:
    """Return the state after the helper failed half-way: the node must be surveyed again."""
    stale = state.spec_stale or state.formed  # the helper reads the spec on disk
    return evolve(state, step=None, facts_stale=True, surveying=False, spec_stale=stale)


def spec_unreadable(state: NodeState) -> NodeState:
    """Return the state without a spec, because the one on disk has changed since it was read."""
    return state if state.formed else evolve(state, settings=None, conflict=())


@dataclass(frozen=True)
class Progressed(Event):
    """The helper has reported progress."""

    sentence: str

    def _after(self, state: NodeState) -> NodeState:
        return evolve(state, progress=self.sentence)


@dataclass(frozen=True)
class StepDone(Event):
    """The helper has performed a step.

    Attributes:
        step: the completed step.
        members: those after an admission or a departure.
        remotes: the remote nodes after one was added or removed.
        offer: the token with which the conductor authenticates to this node's pcsd, after `offer`.
        proof: of fencing, if it was rehearsed meanwhile.
    """

    step: Step
    members: Membership | None = None
    remotes: tuple[Member, ...] | None = None
    offer: str = field(default="", repr=False)
    proof: "FencingRehearsed | None" = None

    def _after(self, state: NodeState) -> NodeState:
        if self.proof is not None:
            state = self.proof.reduce(state, state.now)
        if membership.only_confirms(self.step):
            state = fences.with_confirmation(state, self.step.target)
        verb, facts = self.step.verb, state.facts
        if facts is not None:
            facts = bootstrap.after(verb, facts)
            if self.members is not None:
                facts = replace(facts, members=self.members.members, lingering=())
        return evolve(
            state,
            step=None,
            progress="",
            facts=facts,
            facts_assumed=True,
            mismatch_since=None,
            remotes=state.remotes if self.remotes is None else self.remotes,
            offer=self.offer or state.offer,
            pushed_at=state.now if verb is Verb.CONFIGURE else state.pushed_at,
        )


@dataclass(frozen=True)
class RebootStepDone(Event):
    """The helper has performed a step of a planned reboot, or for an interruption by EC2."""

    verb: Verb

    def _after(self, state: NodeState) -> NodeState:
        avoided = (state.interruption or "") if self.verb is Verb.AVOID else state.avoided
        return evolve(state, progress="", reboot_begun=self.verb is Verb.REBOOT, avoided=avoided)


@dataclass(frozen=True)
class SpecTaken(Event):
    """Root may have written a new spec; with `survey`, the node facts are outdated."""

    survey: bool = True

    def _after(self, state: NodeState) -> NodeState:
        facts = replace(state.facts, spec_rewritten=False) if state.facts is not None else None
        stale = state.facts_stale or self.survey
        return evolve(state, progress="", spec_stale=True, facts=facts, facts_stale=stale)


@dataclass(frozen=True)
class FencingRehearsed(Event):
    """EC2's DryRun and the agent's status show that this node can fence these members."""

    members: tuple[str, ...]
    at: float  # seconds since 1970
    shared: bool = False  # the DryRun is left to another node with the same role

    def _after(self, state: NodeState) -> NodeState:
        known = {member: state.proofs.get(member, FencingProof()) for member in self.members}
        new = {
            member: replace(proof, rehearsed_at=self.at, shared=self.shared)
            for member, proof in known.items()
        }
        return evolve(state, step=None, proofs={**state.proofs, **new})


@dataclass(frozen=True)
class MemberFenced(Event):
    """Pacemaker has fenced a member for this node."""

    member: str
    fenced: FencedMember

    def _after(self, state: NodeState) -> NodeState:
        return evolve(state, fenced={**state.fenced, self.member: self.fenced})


@dataclass(frozen=True)
class ReturnConfirmed(Event):
    """A fenced member is back and EC2 confirms its restart, which proves the fence."""

    member: str
    at: float  # seconds since 1970

    def _after(self, state: NodeState) -> NodeState:
        others = {one: fenced for one, fenced in state.fenced.items() if one != self.member}
        return fencing_proofs.with_fence(evolve(state, fenced=others), self.member, self.at)


@dataclass(frozen=True)
class ReturnDenied(Event):
    """A fenced member has booted, but EC2 reports that it was not started again."""

    member: str

    def _after(self, state: NodeState) -> NodeState:
        before = state.fenced.get(self.member)
        if before is None:
            return state
        denied = replace(before, denials=before.denials + 1)
        return evolve(state, fenced={**state.fenced, self.member: denied})


@dataclass(frozen=True)
class FencedSeen(Event):
    """EC2 has reported whether a member's instance was started again after a fence."""

    member: str
    fence: Fence
    started: bool
    found: Instance | None = None  # as EC2 describes it now
    requested: bool = False  # this node has requested the start, perhaps without a response

    def _after(self, state: NodeState) -> NodeState:
        if state.fences.get(self.member) != self.fence:
            return state  # fenced once more since, or back
        fence = replace(self.fence, started=self.started)
        if self.requested:
            fence = late_stops.after_start(state, self.member, fence)
        if self.found is not None:
            fence = late_stops.after_read(state, fence, self.found)
        state = evolve(state, fences={**state.fences, self.member: fence})
        if self.found is None:
            return state
        return evolve(state, candidates=state.candidates.with_newer(self.found))


@dataclass(frozen=True)
class NothingDone(Event):
    """The action was no longer needed when it ran."""

    def _after(self, state: NodeState) -> NodeState:
        return evolve(state, step=None)
