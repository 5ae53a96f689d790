"""Membership changes of a formed cluster: joins, departures, and a newcomer's own steps.

The running cluster is the register: corosync.conf lists names and addresses, the fencing device's
map assigns an instance to each name, and both change with quorum only. Pacemaker's DC alone changes
them, one node at a time. The next DC completes what the last one left unfinished, since every verb
checks the current state first.
"""

from collections.abc import Collection, Iterator, Mapping, Set
from dataclasses import dataclass, field, replace

from muster_common.messages import phases
from muster_common.messages.cloud.fence_agent import FENCE_AWS_UNLIMITED
from muster_common.messages.cluster import membership as messages
from muster_common.messages.cluster import remote_nodes as of_remotes
from muster_common.messages.host import FIREWALL_BLOCKS_DATABASE
from muster_common.messages.message import Problem, Problems
from muster_common.model.cluster import ClusterState, Phase
from muster_common.model.placement import NodeCondition
from muster_common.model.steps import NextStep, Step, Verb
from muster_spec.protocol.members import NO_DEVICE, DeviceVote, Member, Membership
from muster_spec.protocol.node_facts import CorosyncConfig, NodeFacts
from muster_spec.spec.sections.nodes import may_join_as
from muster_spec.tables.remote import LARGEST, can_be
from musterd.lifecycle.bootstrap import own_rest

OUTDATED_PATIENCE = 45.0  # seconds for the members' lists to converge on their own
UNLISTED_PATIENCE = 60.0  # seconds an admitted node waits for the cluster to list it


@dataclass(frozen=True)
class Newcomer:
    """The membership data of a non-member that has sent a hello."""

    instance_id: str
    name: str
    phase: Phase
    spec_differs: tuple[str, ...]  # keys
    facts: NodeFacts | None


@dataclass(frozen=True)
class Remotes:
    """The cluster's remote nodes, and how many it may have."""

    nodes: tuple[Member, ...] = ()
    most: int = 0
    members: int = LARGEST  # at this size, the next instance joins as a remote node
    # Those that have asked to join for too long: their disk was replaced.
    blank: tuple[str, ...] = ()

    @property
    def ids(self) -> frozenset[str]:
        """Return their instance ids."""
        return frozenset(node.instance_id for node in self.nodes)


NO_REMOTES = Remotes()


@dataclass(frozen=True)
class MembershipInputs:
    """The inputs that determine the conductor's next membership change."""

    membership: Membership
    own_id: str
    cluster: ClusterState
    newcomers: tuple[Newcomer, ...]  # those heard from recently
    formed: Set[str]  # members that report `formed`, including this node
    gone: Set[str]  # instances that EC2 reports as terminated
    asked: Set[str]  # members whose removal an administrator requested
    automatic: bool  # whether a terminated member is removed automatically
    lingering: tuple[str, ...] = ()  # instances that remain only in the fencing map
    outdated: tuple[str, ...] = ()  # members whose member list has differed for too long
    # Members that have asked to join for too long: their disk was replaced, or they never heard of
    # the founding. pcs adds only nodes that are not listed, so each is removed first.
    blank: tuple[str, ...] = ()
    device: DeviceVote = NO_DEVICE
    remotes: Remotes = NO_REMOTES
    confirmed: Set[str] = frozenset()  # terminated, and their fence has just completed
    recovering: bool = False  # Pacemaker is recovering a fenced node's resources
    needed: Mapping[str, Problem] = field(default_factory=dict)  # by name: why its data must stay


def next_change(inputs: MembershipInputs) -> NextStep:
    """Return the conductor's next membership change; an empty step if none is needed.

    A failover comes first: each change makes Pacemaker cancel it and plan it again.
    """
    if (step := confirmation(inputs)) is not None:
        return NextStep(step)
    change = _change(inputs)
    if change.step is not None and (inputs.recovering or inputs.confirmed):
        return NextStep(waiting_for=(messages.RECOVERY_AWAITED(),))
    return change


def confirmation(inputs: MembershipInputs) -> Step | None:
    """Return the step that ends the fence of a terminated node, None if no such fence is open.

    No agent can stop its instance, and until the fence ends its resources cannot start elsewhere.
    """
    for node in (*inputs.membership.members, *inputs.remotes.nodes):
        if (
            node.instance_id in inputs.gone - inputs.confirmed
            and node.name in inputs.cluster.unclean
        ):
            why = messages.CONFIRMS_TERMINATED(member=node.name, instance=node.instance_id)
            is_remote = node in inputs.remotes.nodes
            return (_remove_remote(node, why) if is_remote else _expel(inputs, node, why)).step
    return None


def only_confirms(step: Step) -> bool:
    """Return True if the step confirms a fence without removing a node."""
    return step.why.code == messages.CONFIRMS_TERMINATED.code


def _change(inputs: MembershipInputs) -> NextStep:
    """Return the first change that is due.

    Terminated members go first (their name and address may be the newcomer's), then those that
    are to leave or lost their cluster files; a newcomer is added only while every member is online
    and has finished joining.
    """
    members = inputs.membership.members
    if terminated := [_replace(inputs, one) for one in members if one.instance_id in inputs.gone]:
        return next((one for one in terminated if not one.blocked), terminated[0])
    found = (
        *(_leave(inputs, member) for member in members if member.instance_id in inputs.asked),
        *(_start_over(inputs, member) for member in members if member.instance_id in inputs.blank),
        *_remote_departures(inputs),
        _finish(inputs),
        _admit(inputs),
        _refused(inputs),
    )
    # A step that is waiting, or needs an administrator, must not block the others.
    waiting = next((one for one in found if one != NextStep()), NextStep())
    return next((one for one in found if one.step is not None), waiting)


def joining(own: Member, reported: Membership) -> Membership:
    """Return the cluster as a newcomer sees it: the reported members and itself."""
    if own.instance_id in reported.roster:
        return reported
    return replace(reported, members=(*reported.members, own))


def changed(cluster: Membership, newcomer: Member | None, leaving: str) -> Membership:
    """Return the members after an admission or a departure."""
    members = tuple(m for m in cluster.members if m.instance_id != leaving)
    if newcomer is not None and newcomer.instance_id not in cluster.roster:
        members = (*members, newcomer)
    return replace(cluster, members=members)


def adopted(cluster: Membership, own_id: str, facts: NodeFacts | None) -> Membership | None:
    """Return the members that this node's own files list, None if they are unchanged.

    A file without this node, or with a name of an unknown instance, is not followed. Neither is a
    host map that gives one member another's instance: as the new truth, it would look correct.
    """
    if facts is None or facts.corosync is not CorosyncConfig.OURS or not facts.members:
        return None
    listed = {m.instance_id: m for m in facts.members}
    if own_id not in listed or "" in listed or set(facts.members) == set(cluster.members):
        return None
    known = {(m.name, m.address): m.instance_id for m in cluster.members}
    for one in facts.members:
        is_remapped = known.get((one.name, one.address), one.instance_id) != one.instance_id
        if is_remapped and one.instance_id in cluster.roster:
            return None
    kept = tuple(listed[m.instance_id] for m in cluster.members if m.instance_id in listed)
    added = tuple(m for m in facts.members if m.instance_id not in cluster.roster)
    return replace(cluster, members=(*kept, *added))


def newcomer_step(
    own_id: str,
    reported: Membership,
    facts: NodeFacts,
    *,
    given_up: bool,
    need_proof: bool,
    barred: Problems = (),
    unattached: Problems = (),
) -> NextStep:
    """Return a joining node's next step; an empty one when its part is done.

    It is prepared already: that is every node's first step.

    Args:
        own_id: this node.
        reported: the cluster as its members report it, without this node until they add it.
        facts: this node's latest survey.
        given_up: whether a working cluster has had time to list it since it got the files.
        need_proof: whether it has yet to prove that it can fence the others.
        barred: why it could not have the shared disks.
        unattached: the shared disk that it has not detected yet.
    """
    listed = own_id in reported.roster
    if not facts.laid:
        return _outside(facts, barred)
    if not listed:
        if facts.running:
            return NextStep(waiting_for=(messages.LISTING_AWAITED(),))
        if given_up:
            return NextStep(Step(Verb.WITHDRAW, phases.JOIN_CUT_OFF()))
        return NextStep(waiting_for=(messages.ADDITION_AWAITED(),))
    if unattached and not facts.running:
        return NextStep(waiting_for=unattached)
    if not (facts.running and facts.enabled):
        return NextStep(Step(Verb.START, phases.ADDED()))
    return own_rest(facts, need_proof=need_proof) or NextStep()


def member_step(facts: NodeFacts | None, *, need_proof: bool) -> NextStep:
    """Return the step that a member of a formed cluster needs after a membership change."""
    if facts is None or facts.corosync is not CorosyncConfig.OURS:
        return NextStep()
    if facts.start_owed:
        return NextStep(Step(Verb.START, phases.CLUSTER_STOPPED()))
    if not facts.running:
        return NextStep()
    # A change of the fence agent, or a new database, can require it after the founding.
    late = {FENCE_AWS_UNLIMITED.code, FIREWALL_BLOCKS_DATABASE.code}
    if not facts.prepared and any(one.code in late for one in facts.unprepared):
        return NextStep(Step(Verb.PREPARE, phases.NOT_PREPARED()))
    return own_rest(facts, need_proof=need_proof) or NextStep()


def compatible(cluster: str, newcomer: str) -> bool:
    """Return True unless Pacemaker's DC would reject a node, by the feature sets of both.

    Source: feature_set_compatible in daemons/controld/controld_utils.c, the same from 2.1.5 to
    3.0.2. The third number does not count.
    """
    if not cluster or not newcomer:  # not surveyed yet
        return True
    ours, theirs = ([int(part) for part in each.split(".")[:2]] for each in (cluster, newcomer))
    return ours[0] == theirs[0] and ours <= theirs


def _outside(facts: NodeFacts, barred: Problems) -> NextStep:
    if facts.offered:
        return NextStep(waiting_for=(messages.ADDITION_AWAITED(),))
    if facts.is_remote:  # pcs was interrupted after starting Pacemaker Remote here
        return NextStep(Step(Verb.WITHDRAW, phases.JOIN_CUT_OFF()))
    if barred:
        return NextStep(waiting_for=barred)
    return NextStep(Step(Verb.OFFER, phases.JOIN_OFFERED()))


def _offers(one: Newcomer) -> bool:
    facts = one.facts
    return one.phase is Phase.JOINING and facts is not None and (facts.offered or facts.laid)


def _refused(inputs: MembershipInputs) -> NextStep:
    """Return why a join request is refused; an empty step if none is."""
    joining = (one for one in inputs.newcomers if one.phase is Phase.JOINING)
    refusals = (_refusal(inputs, one) for one in joining)
    refusal = next((refusal for refusal in refusals if refusal is not None), None)
    return NextStep(blocked=(refusal,)) if refusal is not None else NextStep()


def _refusal(inputs: MembershipInputs, one: Newcomer) -> Problem | None:
    """Return why a newcomer cannot be added as it is, None when it can."""
    node, instance, members = one.name, one.instance_id, inputs.membership.members
    everybody = (*members, *inputs.remotes.nodes)
    if one.spec_differs:
        keys = ", ".join(one.spec_differs)
        return messages.NEWCOMER_SPEC_DIFFERS(node=node, instance=instance, keys=keys)
    namesake = next((m.instance_id for m in everybody if m.name == node), instance)
    if namesake != instance:
        return messages.NEWCOMER_NAME_TAKEN(node=node, instance=instance, member=namesake)
    if not may_join_as(node, members[0].name):
        return messages.NEWCOMER_NAME_UNUSABLE(node=node, instance=instance)
    if len(members) < inputs.remotes.members or instance in inputs.membership.roster:
        return None
    return _no_room(inputs, node, instance)


def _unfinished(inputs: MembershipInputs) -> Problems:
    """Return the conditions to wait for before another node is added."""
    absent = [m.name for m in inputs.membership.members if m.name not in inputs.cluster.online]
    if absent:
        return (phases.MEMBERS_AWAITED(members=", ".join(absent)),)
    unready = [m.name for m in inputs.membership.members if m.instance_id not in inputs.formed]
    return (messages.MEMBERS_JOINING_AWAITED(members=", ".join(unready)),) if unready else ()


def _start_over(inputs: MembershipInputs, member: Member) -> NextStep:
    return _expel(inputs, member, messages.REMOVES_BLANK(member=member.name))


def _admit(inputs: MembershipInputs) -> NextStep:
    """Add the first node that has requested to join and may, once every member is online and done.

    A full cluster adds it as a remote node, which needs no change to the members' files.
    """
    inside = {*inputs.membership.roster, *inputs.remotes.ids}
    outside = (one for one in inputs.newcomers if one.instance_id not in inside)
    ready = [one for one in outside if _offers(one) and _refusal(inputs, one) is None]
    if not ready:
        return NextStep()
    newcomer = min(ready, key=lambda one: one.instance_id)
    if len(inputs.membership.members) >= inputs.remotes.members:
        asks = of_remotes.ASKS_TO_SERVE(node=newcomer.name)
        return NextStep(Step(Verb.ADD_REMOTE, asks, newcomer.instance_id))
    asks = messages.ASKS_TO_JOIN(node=newcomer.name)
    if unfinished := _unfinished(inputs):
        return NextStep(waiting_for=(asks, *unfinished))
    return NextStep(Step(Verb.ADMIT, asks, newcomer.instance_id))


def _finish(inputs: MembershipInputs) -> NextStep:
    """Complete an interrupted change: a member was offline, or only the fencing map lists one."""
    if inputs.outdated:
        instance = inputs.outdated[0]
        return NextStep(Step(Verb.ADMIT, messages.ADDS_MISSED_CHANGE(instance=instance), instance))
    asking = {one.instance_id for one in inputs.newcomers if _offers(one)}
    left = [one for one in inputs.lingering if one not in asking]
    if not left:
        return NextStep()
    return NextStep(Step(Verb.EXPEL, messages.REMOVES_REMAINS(instance=left[0]), left[0]))


def _replace(inputs: MembershipInputs, member: Member) -> NextStep:
    name, instance = member.name, member.instance_id
    if not inputs.automatic and instance not in inputs.asked:
        return NextStep(blocked=(messages.MEMBER_TERMINATED(member=name, instance=instance),))
    if name in inputs.cluster.online:
        # EC2 is ahead: Pacemaker has not noticed yet, and will.
        return NextStep(waiting_for=(messages.LOSS_AWAITED(member=name),))
    return _expel(inputs, member, messages.REMOVES_TERMINATED(member=name, instance=instance))


def departure(
    cluster: Membership,
    member: Member,
    online: Collection[str],
    gone: Set[str],
    device: DeviceVote = NO_DEVICE,
) -> Problem | None:
    """Return why a member cannot leave, None if it can.

    A terminated one may be removed from a cluster of two.
    """
    if member.instance_id not in gone and len(cluster.members) <= 2:
        return messages.LAST_PAIR(member=member.name)
    left = [m.name for m in cluster.members if m.instance_id != member.instance_id]
    away = [name for name in left if name not in online]
    if not device.keeps_quorum(len(left) - len(away), len(left)):
        lost = away or ["the quorum device"]
        return messages.LEAVE_ENDS_QUORUM(
            member=member.name, missing=", ".join(lost), first=lost[0]
        )
    missed = _would_miss_it(cluster, member, online, gone)
    if missed:
        missing = ", ".join(missed)
        return messages.LEAVE_MISSED(member=member.name, missing=missing, first=missed[0])
    return None


def _would_miss_it(
    cluster: Membership, leaver: Member, online: Collection[str], gone: Set[str]
) -> tuple[str, ...]:
    """Return the offline members that would not learn that a running member has left.

    Corosync ignores nodes that it does not list: if the conductor then fails, the remaining nodes
    have no majority under the older list. A member that is off may leave: no effective vote is
    lost.
    """
    if leaver.name not in online:
        return ()
    staying = (m for m in cluster.members if m != leaver and m.instance_id not in gone)
    return tuple(m.name for m in staying if m.name not in online)


def _leave(inputs: MembershipInputs, member: Member) -> NextStep:
    name = member.name
    if len(inputs.membership.members) <= 2:
        return NextStep(blocked=(messages.LAST_PAIR(member=name),))
    if name in inputs.needed:  # a newcomer may bring the missing copy, so other changes go on
        return NextStep(waiting_for=(inputs.needed[name],))
    if member.instance_id == inputs.own_id:
        return NextStep(blocked=(messages.DC_LEAVES(member=name),))
    missed = _would_miss_it(inputs.membership, member, inputs.cluster.online, inputs.gone)
    if missed:
        return NextStep(
            waiting_for=(messages.RETURN_AWAITED(missing=", ".join(missed), member=name),)
        )
    return _expel(inputs, member, messages.REMOVES_ASKED(member=name))


def _expel(inputs: MembershipInputs, member: Member, why: Problem) -> NextStep:
    left = [m for m in inputs.membership.members if m.instance_id != member.instance_id]
    online = [m for m in left if m.name in inputs.cluster.online]
    if not inputs.device.keeps_quorum(len(online), len(left)):
        away = ", ".join(m.name for m in left if m not in online) or "the quorum device"
        return NextStep(waiting_for=(messages.QUORUM_NEEDED(missing=away, member=member.name),))
    return NextStep(Step(Verb.EXPEL, why, member.instance_id))


# --- remote nodes: they have no vote and no member list, so they can join and leave while members
# are offline


def remote_step(facts: NodeFacts, *, online: bool) -> NextStep:
    """Return the next step of a newly added remote node; an empty one once it is in service.

    The conductor's pcs has done its part: it has sent the key and started Pacemaker Remote.
    """
    if facts.is_remote and online:
        return NextStep()
    return NextStep(waiting_for=(of_remotes.REMOTE_AWAITED(),))


def serving_step(facts: NodeFacts | None, *, removed: bool) -> NextStep:
    """Return a remote node's pending step in a formed cluster: revoke its join token, or stop."""
    if facts is None or not facts.is_remote:
        return NextStep()
    if removed:
        return NextStep(Step(Verb.WITHDRAW, messages.IS_REMOVED()))
    if not facts.trusted:
        return NextStep(Step(Verb.TRUST, of_remotes.REMOTE_TOKEN_OUTDATED()))
    return NextStep()


def _no_room(inputs: MembershipInputs, name: str, instance: str) -> Problem | None:
    """Return why a node cannot join a cluster with all of its members, None when it can."""
    remotes = inputs.remotes
    if not remotes.most:
        return messages.CLUSTER_FULL(node=name, instance=instance, most=LARGEST)
    if len(remotes.nodes) >= remotes.most and instance not in remotes.ids:
        return of_remotes.REMOTES_FULL(
            node=name,
            instance=instance,
            members=len(inputs.membership.members),
            most=remotes.most,
        )
    return None if can_be(name) else of_remotes.REMOTE_NAME_UNUSABLE(node=name, instance=instance)


def _remote_departures(inputs: MembershipInputs) -> Iterator[NextStep]:
    """Yield the conductor's step for each remote node that is to leave."""
    for one in inputs.remotes.nodes:
        if one.instance_id in inputs.gone:
            yield _replace_remote(inputs, one)
        elif one.instance_id in inputs.asked:
            yield _remove_remote(one, messages.REMOVES_ASKED(member=one.name))
        elif one.instance_id in inputs.remotes.blank:
            yield _remove_remote(one, messages.REMOVES_BLANK(member=one.name))


def _replace_remote(inputs: MembershipInputs, one: Member) -> NextStep:
    name, instance, state = one.name, one.instance_id, inputs.cluster.node(one.name).state
    if not inputs.automatic and instance not in inputs.asked:
        return NextStep(blocked=(messages.MEMBER_TERMINATED(member=name, instance=instance),))
    if state is NodeCondition.ONLINE:
        return NextStep(waiting_for=(messages.LOSS_AWAITED(member=name),))
    return _remove_remote(one, messages.REMOVES_TERMINATED(member=name, instance=instance))


def _remove_remote(one: Member, why: Problem) -> NextStep:
    return NextStep(Step(Verb.REMOVE_REMOTE, why, one.instance_id))
