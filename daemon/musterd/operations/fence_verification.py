"""Sequential real fences: selects the member to fence next, and detects its return.

With `prove = "real"` the conductor of the founding fences the other members, and each node that
joins is fenced before it is formed. `muster fence-test` does it from the node on which it is run.
That node comes last: it requests the fence in its hello, and the first other member fences it.
Nothing is fenced while anything else is wrong, so resources are never down for longer than one
failover.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from muster_common.errors import MusterError
from muster_common.messages.cluster import running as messages
from muster_common.messages.cluster.membership import MEMBER_UNKNOWN
from muster_common.messages.message import Problems, sentence
from muster_common.messages.phases import MEMBERS_AWAITED
from muster_common.model.cluster import Phase
from muster_common.safety import holds
from muster_common.safety.activity import Activities
from muster_common.safety.holds import Action
from muster_common.safety.last_copy import Request
from muster_spec.protocol.members import Member
from muster_spec.tables import resource_ids
from musterd.lifecycle import bootstrap, completion, next_step
from musterd.state import activities, cluster_peers, fencing_proofs, needed_copies, queries
from musterd.state.evolve import evolve
from musterd.state.node_state import FenceTest, NodeState, Topic, Trouble, once

CONFIRMATIONS = 4  # EC2 reads that must show no restart: reads can be stale
PATIENCE = 600.0  # seconds a fenced member may take to come back
_ON_THE_WAY = (Phase.FOUNDING, Phase.JOINING)
ASKED_WITHIN = 60.0  # a member repeats the request in each hello


@once
def target(state: NodeState) -> str:
    """Return the instance id of the member this node must fence now, "" for none."""
    others = [member for member in _unfenced(state) if member != state.own_id]
    unfenced = [one for one in others or _askers(state) if not _needed(state, one)]
    if not unfenced or disturbance(state):
        return ""
    # Those without a floating address first: then it moves to a member that was seen to return.
    addresses = resource_ids.address_ids(queries.spec_of(state))
    holders = {queries.floating_node(state, address) for address in addresses}
    names = {member.instance_id: member.name for member in _nodes(state)}
    return min(unfenced, key=lambda member: names.get(member, "") in holders)


def asks(state: NodeState) -> bool:
    """Return True if this node requests to be fenced, having fenced all other members."""
    return _unfenced(state) == (state.own_id,) and not (
        disturbance(state) or _needed(state, state.own_id)
    )


def awaited(state: NodeState) -> tuple[str, ...]:
    """Return the nodes that this one has fenced and still expects back."""
    passed = state.moment.passed
    return tuple(node for node, fenced in state.fenced.items() if not passed(fenced.at, PATIENCE))


def returned(state: NodeState) -> str:
    """Return a fenced member that has rebooted and is online again, "" for none.

    The member itself must report that it is online: a node can boot before Corosync has noticed the
    loss, and then the others still count it as online.
    """
    names = {member.instance_id: member.name for member in _nodes(state)}
    online = state.cluster.usable if state.cluster is not None else ()
    remotes = {node.instance_id for node in state.remotes}
    for instance_id, fenced in state.fenced.items():
        name, heard = names.get(instance_id, ""), state.hellos.get(instance_id)
        if heard is None or heard.hello.facts is None or name not in online:
            continue
        # A remote node sees only members, and those only while it is connected.
        seen = heard.hello.online if instance_id in remotes else name in heard.hello.online
        if heard.hello.facts.boot_id not in {"", fenced.boot_id} and seen:
            return instance_id
    return ""


@once
def disturbance(state: NodeState) -> Problems:
    """Return the problems that must be resolved before a fence; empty if there are none."""
    if fenced := sorted({*state.fenced, *_awaited_by_others(state)}):
        names = {member.instance_id: member.name for member in _nodes(state)}
        gone = ", ".join(names.get(instance_id, instance_id) for instance_id in fenced)
        return (messages.FENCED_AWAITED(members=gone),)
    reasons = _holds(state)
    if lost := holds.absent_nodes(reasons):
        return (MEMBERS_AWAITED(members=", ".join(lost)),)
    if state.formed:
        waiting = bootstrap.settled(state.cluster, resource_ids.wanted_ids(queries.spec_of(state)))
    else:
        waiting = completion.unready(state)
    if waiting:
        return waiting
    if reasons:
        return (holds.waiting(Action.FENCE_TEST, reasons[0]),)
    others = [member for member in _nodes(state) if member.instance_id != state.own_id]
    unknown = [member.name for member in others if not _boot_of(state, member)]
    return (messages.BOOT_AWAITED(members=", ".join(unknown)),) if unknown else ()


def begin(state: NodeState, node: str, wall: float) -> FenceTest:
    """Return the test that an administrator requests.

    Args:
        state: the node's state.
        node: a name or instance id, "" for every member and remote node.
        wall: seconds since 1970; later proofs are the test's.

    Raises:
        MusterError: it cannot begin now.
    """
    members = _nodes(state)
    if not state.formed or not members:
        raise MusterError(messages.FENCE_TEST_TOO_EARLY(reason=state.outlook.reason))
    chosen = [m for m in members if node in {"", m.name, m.instance_id}]
    if not chosen:
        names = ", ".join(member.name for member in members)
        raise MusterError(MEMBER_UNKNOWN(node=node, members=names))
    if [member.instance_id for member in chosen] == [state.own_id]:
        raise MusterError(messages.FENCE_TEST_ALONE(node=state.own_name))
    waiting = disturbance(state)
    if waiting:
        raise MusterError(messages.FENCE_TEST_DISTURBED(reason=sentence(waiting)))
    ordered = sorted((m.instance_id for m in chosen), key=lambda member: member == state.own_id)
    return FenceTest("", tuple(ordered), wall)


def check(state: NodeState) -> NodeState:
    """Return the state without fences of former members, and end a test that has failed."""
    members = {member.instance_id for member in _nodes(state)}
    # A member that was terminated or removed does not come back.
    fenced = {member: one for member, one in state.fenced.items() if member in members}
    for member in [m for m, one in fenced.items() if one.denials >= CONFIRMATIONS]:
        del fenced[member]  # the fence did not reboot it: fence it again
        trouble = Trouble(messages.FENCE_UNCONFIRMED(instance=member))
        state = evolve(state, troubles={**state.troubles, Topic("fence"): trouble})
    if len(fenced) < len(state.fenced):
        state = evolve(state, fenced=fenced)
    test = state.fence_test
    if test is None or test.failure or test.done:
        return state
    if not _left(state, test):
        return evolve(state, fence_test=replace(test, done=True))
    failure = _failure(state)
    return evolve(state, fence_test=replace(test, failure=failure)) if failure else state


def _failure(state: NodeState) -> Problems:
    """Return why a test stops; empty while it goes on."""
    if (trouble := state.troubles.get(Topic("fence"))) is not None:
        return (trouble.problem,)
    late = [member for member in state.fenced if member not in awaited(state)]
    if not late:
        return ()
    names = {member.instance_id: member.name for member in _nodes(state)}
    missing = ", ".join(names.get(member, member) for member in late)
    failure = messages.FENCED_LATE(members=missing, seconds=f"{PATIENCE:.0f}", first=late[0])
    unseen = state.troubles.get(Topic("fenced"))
    return (failure, unseen.problem) if unseen is not None else (failure,)


def progress(state: NodeState, test: FenceTest) -> tuple[str, Problems]:
    """Return a test's state (running, done, failed) and its progress."""
    names = {member.instance_id: member.name for member in _nodes(state)}
    left = _left(state, test)
    done = [names.get(member, member) for member in test.targets if member not in left]
    proven = messages.FENCE_TEST_BEGUN()
    if done:
        proven = messages.FENCE_TESTED(members=", ".join(done))
    if test.failure:
        return "failed", (*test.failure, proven)
    if not left:
        return "done", (proven,)
    if left == (state.own_id,):
        return "running", (proven, *(_needed(state, left[0]) or (messages.FENCE_TEST_ITSELF(),)))
    following = messages.FENCE_TEST_NEXT(member=names.get(left[0], left[0]))
    return "running", (proven, *(disturbance(state) or _needed(state, left[0]) or (following,)))


def _needed(state: NodeState, instance_id: str) -> Problems:
    """Return why a node's copy of replicated data must keep running for now."""
    names = (node.name for node in _nodes(state) if node.instance_id == instance_id)
    found = needed_copies.objection(state, next(names, ""), Request.FENCE_TEST)
    return (found,) if found is not None else ()


def _unfenced(state: NodeState) -> tuple[str, ...]:
    """Return the members that this node has to get fenced, itself last."""
    test = state.fence_test
    if test is not None and not (test.failure or test.done):
        left: Sequence[str] = _left(state, test)
    elif next_step.conductor(state):
        left = _newcomers(state) if state.formed else fencing_proofs.missing(state)
    else:
        return ()
    return tuple(sorted(left, key=lambda member: member == state.own_id))


def _newcomers(state: NodeState) -> tuple[str, ...]:
    """Return the members that are online, were never formed here, and have to be fenced first.

    A node that was ever formed lists members in its first hello and is never joining.
    """
    online = state.cluster.online if state.cluster is not None else ()
    said = {
        member: state.hellos[member].hello
        for member in fencing_proofs.missing(state)
        if member in state.hellos
    }
    return tuple(
        member
        for member, hello in said.items()
        if hello.phase in _ON_THE_WAY and not hello.members and hello.name in online
    )


def _left(state: NodeState, test: FenceTest) -> tuple[str, ...]:
    if test.done:
        return ()
    known = fencing_proofs.fenced(state)
    return tuple(member for member in test.targets if known.get(member, 0.0) < test.since)


def _askers(state: NodeState) -> Iterator[str]:
    """Yield the members that request a fence, if this node is the first other one online.

    A member that was fenced repeats the request until it learns of the proof: it is not fenced
    again.
    """
    online = state.cluster.online if state.cluster is not None else ()
    proven = fencing_proofs.fenced(state)
    members = [node for node in _nodes(state) if node in state.members]
    for member in members:
        heard = state.hellos.get(member.instance_id)
        if heard is None or not heard.hello.fence_me:
            continue
        if state.moment.passed(heard.at, ASKED_WITHIN):
            continue
        if proven.get(member.instance_id, 0.0) > heard.hello.real.get(member.instance_id, 0.0):
            continue
        others = [m for m in members if m != member and m.name in online]
        if others and others[0].instance_id == state.own_id:
            yield member.instance_id


def _awaited_by_others(state: NodeState) -> Iterator[str]:
    """Yield the nodes whose proof another member is about to give.

    Such a node is online before its fencer has queried EC2 about it. If the conductor has changed
    meanwhile, the new one would treat it as not yet fenced.
    """
    for member in state.members:
        heard = state.hellos.get(member.instance_id)
        if heard and heard.hello.awaits and not state.moment.passed(heard.at, ASKED_WITHIN):
            yield from heard.hello.awaits


def _holds(state: NodeState) -> Activities:
    """Return what a fence waits for. A terminated node does not come back."""
    nodes = cluster_peers.everybody(state)
    gone = [node.name for node in nodes if node.instance_id in state.candidates.gone]
    return holds.reasons(Action.FENCE_TEST, activities.of(state), ignore=gone)


def _boot_of(state: NodeState, member: Member) -> str:
    heard = state.hellos.get(member.instance_id)
    facts = heard.hello.facts if heard is not None else None
    return facts.boot_id if facts is not None else ""


def _nodes(state: NodeState) -> tuple[Member, ...]:
    """Return the members and remote nodes that still exist."""
    return tuple(
        node
        for node in cluster_peers.everybody(state)
        if node.instance_id not in state.candidates.gone
    )
