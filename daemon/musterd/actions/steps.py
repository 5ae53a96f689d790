"""The actions that have muster-helper perform this node's next step, and planned reboots."""

import asyncio
from collections.abc import Iterator

from muster_common.errors import MusterError
from muster_common.messages.cluster.membership import NEWCOMER_GONE
from muster_common.messages.cluster.spreading import SPEC_CAUGHT_UP, SPEC_RESTORED
from muster_common.model.steps import Step, Verb
from muster_spec.protocol.helper_protocol import (
    AddRemoteParams,
    AdmitParams,
    AvoidParams,
    ConfigureParams,
    ExpelParams,
    LayParams,
    OfferParams,
    Params,
    PrepareParams,
    RebootParams,
    StartParams,
    TakeSpecParams,
    TrustParams,
    WireMember,
    WithdrawParams,
)
from muster_spec.protocol.members import Member, Membership
from muster_spec.spec.schema import Tags
from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.fencing import rehearse
from musterd.actions.tools import Tools
from musterd.events import repairs, work
from musterd.events.event import Event
from musterd.lifecycle import membership, membership_inputs, next_step
from musterd.operations import reboots, spec_offer
from musterd.security import cluster_keys, cluster_token
from musterd.state import cluster_peers, queries, required
from musterd.state.node_state import NodeState

OFFER_EVERY = 2.0  # seconds until Pacemaker shows which file a node has
_OFFER_DIGITS = 128  # hexadecimal: 512 bits


def _step_due(state: NodeState) -> Iterator[tuple[str, float]]:
    applying = state.apply_request is not None and state.apply_request.state == "running"
    if next_step.of(state).step is not None and not applying:
        yield "", 0.0


async def _perform(tools: Tools, state: NodeState, _target: str, progress: Progress) -> Event:
    step = state.step
    if step is None:
        return work.NothingDone()
    progress(step.why.sentence)
    if step.verb is Verb.PROBE_FENCING:
        return await rehearse(tools, state)
    if step.verb is Verb.START:
        tools.ports.network.close()
    proves = step.verb in {Verb.BUILD, Verb.TRUST} and not cluster_peers.is_remote(state)
    if proves and membership_inputs.need_proof(state):
        return await _step_and_rehearse(tools, state, step, progress)
    changes = step.verb in {Verb.ADMIT, Verb.EXPEL} and not membership.only_confirms(step)
    changed = _after_change(state, step) if changes else None
    remotes = _remotes_after(state, step)
    offer = await _offer(tools, state, step)
    await tools.ports.helper.change(step.verb, _params(state, step, offer), progress)
    own = (offer or "") if step.verb is Verb.OFFER else ""
    return work.StepDone(step, changed, remotes, own)


async def _step_and_rehearse(
    tools: Tools, state: NodeState, step: Step, progress: Progress
) -> Event:
    """Run pcs, and verify fencing concurrently: each needs one processor at most."""
    rehearsal = asyncio.create_task(_rehearsed(tools, state))
    try:
        await tools.ports.helper.change(step.verb, _params(state, step, None), progress)
        return work.StepDone(step, proof=await rehearsal)
    finally:
        rehearsal.cancel()


async def _rehearsed(tools: Tools, state: NodeState) -> work.FencingRehearsed | None:
    """Return the fencing proof, or None: the next step then retries and reports the error."""
    try:
        return await rehearse(tools, state)
    except MusterError:
        return None


async def _offer(tools: Tools, state: NodeState, step: Step) -> str | None:
    """Return the token with which the conductor's pcs authenticates to a newcomer, if needed.

    The newcomer generates it and gives it only to the conductor, which requests it before adding
    the node. It is kept in the daemon's memory and, while it is valid, in pcsd's token list.

    Raises:
        PeerError: the newcomer does not provide its token.
    """
    if step.verb is Verb.OFFER:
        return tools.ports.random.hexadecimal(_OFFER_DIGITS)
    adds = step.verb in {Verb.ADMIT, Verb.ADD_REMOTE}
    newcomer = membership_inputs.target(state, step.target) if adds else None
    if newcomer is None or newcomer in state.members:
        return None  # a member that missed a change
    return await tools.ports.peers.offer(newcomer.instance_id, newcomer.address)


STEP = ActionSpec(
    "step",
    _step_due,
    _perform,
    exclusive=True,
    reports=None,
    on_start=work.step_begun,
    on_failure=work.helper_failed,
)


def _reboot_due(state: NodeState) -> Iterator[tuple[str, float]]:
    if reboots.next_step_of(state).step is not None:
        yield "", 0.0


async def _reboot(tools: Tools, state: NodeState, _target: str, progress: Progress) -> Event:
    """Perform this node's part of a planned reboot, or of an EC2 scheduled event."""
    step = reboots.next_step_of(state).step
    if step is None:
        return work.NothingDone()
    progress(step.why.sentence)
    about = required.identity(state)
    params: Params = RebootParams(about, step.target)
    if step.verb is Verb.AVOID:
        params = AvoidParams(about, state.tags or Tags(), queries.digest_of(state))
    await tools.ports.helper.change(step.verb, params, progress)
    return work.RebootStepDone(step.verb)


REBOOT = ActionSpec(
    reboots.TOPIC.kind,
    _reboot_due,
    _reboot,
    exclusive=True,
    reports=None,
    on_failure=work.helper_failed,
)


def _offer_due(state: NodeState) -> Iterator[tuple[str, float]]:
    if spec_offer.is_open(state):
        yield "", OFFER_EVERY


async def _take_spec(tools: Tools, state: NodeState, _target: str, progress: Progress) -> Event:
    """Have root install the muster.toml that root has pushed from another member."""
    params = TakeSpecParams(required.identity(state))
    done = await tools.ports.helper.change(Verb.TAKE_SPEC, params, progress)
    is_rewritten = spec_offer.is_rewritten(state)
    if not (done.changed and (is_rewritten or spec_offer.is_missed(state))):
        return work.SpecTaken(survey=False)
    repair = SPEC_RESTORED if is_rewritten else SPEC_CAUGHT_UP
    return repairs.Repaired(repair(node=state.own_name), state.own_name, work.SpecTaken())


TAKE_SPEC = ActionSpec(
    spec_offer.TOPIC.kind,
    _offer_due,
    _take_spec,
    exclusive=True,
    reports=None,
    on_failure=work.helper_failed,
)


def _params(state: NodeState, step: Step, offer: str | None) -> Params:
    if step.verb is Verb.PREPARE:
        return PrepareParams(state.tags or Tags(), queries.spec_of(state).agent_set, state.formed)
    about, tags, digest = required.identity(state), state.tags or Tags(), queries.digest_of(state)
    match step.verb:
        case Verb.START:
            return StartParams(about, tags)
        case Verb.WITHDRAW:
            own = Member(state.own_id, state.own_name, required.node(state).address)
            cluster = membership.joining(own, required.membership(state))
            return WithdrawParams(required.identity(state, cluster))
        case Verb.TRUST:
            return TrustParams(about)
        case Verb.BUILD | Verb.CONFIGURE:
            return ConfigureParams(about, tags, digest)
        case Verb.LAY:
            token, decided = state.token, state.election.durable.decided
            keys = cluster_keys.cluster_keys(
                cluster_token.parse_token(token.text if token is not None else ""),
                decided.seed if decided is not None else "",
                about.uuid,
            )
            return LayParams(about, keys.corosync, keys.pacemaker)
        case Verb.EXPEL | Verb.REMOVE_REMOTE:
            asked = step.target not in state.candidates.gone
            stays = membership.only_confirms(step)
            return ExpelParams(about, step.target, asked, tags, digest, stays=stays)
        case Verb.ADD_REMOTE if offer is not None:
            newcomer = WireMember.of(_newcomer(state, step))
            return AddRemoteParams(about, newcomer, offer, tags, digest)
        case Verb.OFFER if offer is not None:
            return OfferParams(about, offer)
        case Verb.ADMIT:
            members = required.identity(state, _after_change(state, step))
            return AdmitParams(members, step.target, offer, tags, digest)
    raise AssertionError(f"no parameters known for {step.verb}")


def _after_change(state: NodeState, step: Step) -> Membership:
    """Return the members after a node was added or removed. Raises MusterError."""
    cluster = required.membership(state)
    if step.verb is Verb.EXPEL:
        return membership.changed(cluster, None, step.target)
    return membership.changed(cluster, _newcomer(state, step), "")


def _remotes_after(state: NodeState, step: Step) -> tuple[Member, ...] | None:
    """Return the remote nodes after one was added or removed, None if none was.

    Raises:
        MusterError: the one to be added has not sent a hello.
    """
    if step.verb not in {Verb.ADD_REMOTE, Verb.REMOVE_REMOTE} or membership.only_confirms(step):
        return None
    others = tuple(node for node in state.remotes if node.instance_id != step.target)
    return (*others, _newcomer(state, step)) if step.verb is Verb.ADD_REMOTE else others


def _newcomer(state: NodeState, step: Step) -> Member:
    newcomer = membership_inputs.target(state, step.target)
    if newcomer is None:
        raise MusterError(NEWCOMER_GONE(instance=step.target))
    return newcomer
