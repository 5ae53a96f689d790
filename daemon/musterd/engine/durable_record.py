"""Durable node state: votes, membership, fencing proofs, the applied spec."""

from dataclasses import replace
from math import inf

from muster_common.errors import StoreError
from muster_spec.protocol.members import FoundingDecision, Membership
from musterd.election import machine
from musterd.election.messages import Durable
from musterd.interfaces.ports import Record, Store
from musterd.lifecycle.identity import captured
from musterd.state import fencing_proofs, late_stops
from musterd.state.moment import Moment
from musterd.state.node_state import Fence, FencingProof, NodeState

RETRY = 2.0  # seconds between retries of a failed write


class DurableRecord:
    """The store and its health.

    A vote, a decision and the cluster that a node belongs to are commitments: they take effect only
    once they are on disk. A restarted daemon rediscovers everything else, so a node acts on it
    while the write is retried.

    Attributes:
        broken: why this node must not take part in anything, None while it may.
        unwritten: why the latest write has failed, None if it has succeeded.
        retry_at: when the write is retried (monotonic seconds).
    """

    def __init__(self, store: Store) -> None:
        self._store = store
        self._written_by = ""  # an instance id
        self._kept: object = None  # the durable part of the latest state that is written
        self._committed: object = None  # its commitments
        self.broken: StoreError | None = None
        self.unwritten: StoreError | None = None
        self.retry_at = inf

    @property
    def error(self) -> StoreError | None:
        """Return why this node currently cannot take part in an election, None if it can."""
        return self.broken or self.unwritten

    def recall(self, *, phase_since: float, started: float) -> NodeState:
        """Return the state at the daemon's start (wall and monotonic seconds)."""
        record = Record(Durable())
        try:
            record = self._store.load() or record
        except StoreError as broken:
            self.broken = broken
        cluster = record.joining or record.durable.decided
        state = NodeState(
            election=machine.start("", record.durable),
            moment=Moment(started),
            started=started,
            membership=cluster.membership if cluster is not None else None,
            joining=record.joining is not None,
            formed=record.formed,
            removed=record.left,
            applied=record.applied,
            remotes=record.remotes,
            proofs=_proofs(record),
            fences=_fences(record, started),
            phase_since=phase_since,
        )
        self._written_by, self._kept = record.instance_id, _durable_part(state)
        self._committed = _commitments(state)
        return state

    def keep(self, state: NodeState) -> bool:
        """Persist the durable part of a state. If this returns False, do not act on the state."""
        if self.broken is not None or not state.own_id:
            return True  # with a broken record or no identity, this node takes no part
        part = _durable_part(state)
        # After a failed write the file may have either content, so it is written in any case.
        due = part != self._kept if self.unwritten is None else state.now >= self.retry_at
        if due:
            try:
                self._store.save(record_of(state))
            except StoreError as error:
                self.unwritten, self.retry_at = error, state.now + RETRY
            else:
                self.unwritten, self.retry_at = None, inf
                self._written_by, self._kept = state.own_id, part
                self._committed = _commitments(state)
        return self.unwritten is None or _commitments(state) == self._committed

    def forget_captured(self, state: NodeState) -> NodeState:
        """Return the state without another instance's record, which comes with a captured image."""
        if self.broken is not None or not state.own_id:
            return state
        self.broken = captured(self._written_by, state.own_id)
        if self.broken is None:
            return state
        return replace(
            state,
            election=machine.start("", Durable()),
            membership=None,
            joining=False,
            formed=False,
            removed=False,
            applied={},
            remotes=(),
            proofs={},
            fences={},
        )


def _commitments(state: NodeState) -> object:
    """Return the state that other nodes rely on and that only the record can restore."""
    uuid = state.membership.uuid if state.membership is not None else ""
    return state.election.durable, uuid, state.joining, state.formed


def _durable_part(state: NodeState) -> object:
    """Return everything that the record contains."""
    return (
        state.election.durable,
        state.membership,
        (state.joining, state.formed, state.removed),
        state.applied,
        state.remotes,
        state.proofs,
        {member: fence.at for member, fence in state.fences.items()},
        _started(state),
    )


def _started(state: NodeState) -> tuple[str, ...]:
    """Return the fenced instances that are not to be started after a restart of musterd."""
    fences = state.fences.items()
    return tuple(sorted(one for one, fence in fences if late_stops.without_watch(fence).started))


def record_of(state: NodeState) -> Record:
    """Return the durable part of a state."""
    durable, proofs = state.election.durable, state.proofs
    present = _decision(state.membership) if state.membership is not None else None
    if state.formed:
        durable = replace(durable, decided=present)
    return Record(
        durable,
        formed=state.formed,
        proofs=fencing_proofs.rehearsed(proofs),
        real={one: proof.fenced_at for one, proof in proofs.items() if proof.fenced_at is not None},
        real_for=next((proof.device for proof in proofs.values() if proof.device), ""),
        fences={member: fence.at for member, fence in state.fences.items()},
        started=_started(state),
        applied=dict(state.applied),
        joining=present if state.joining else None,
        left=state.removed,
        instance_id=state.own_id,
        remotes=state.remotes,
    )


def _decision(cluster: Membership) -> FoundingDecision:
    """Return a membership in its stored form: the keys from the founding are already on disk."""
    return FoundingDecision(cluster.uuid, cluster.members, cluster.spec_digest, seed="")


def _fences(record: Record, now: float) -> dict[str, Fence]:
    """Return the fences; those that are no longer awaited are dated far in the past."""
    return {
        member: Fence(at, -inf, started=True) if member in record.started else Fence(at, now)
        for member, at in record.fences.items()
    }


def _proofs(record: Record) -> dict[str, FencingProof]:
    found = {}
    for member in record.proofs.keys() | record.real.keys():
        how, rehearsed_at = record.proofs.get(member, ("", None))
        fenced_at = record.real.get(member)
        device = record.real_for if fenced_at is not None else ""
        shared = how == fencing_proofs.SHARED
        found[member] = FencingProof(rehearsed_at, fenced_at, device, shared)
    return found
