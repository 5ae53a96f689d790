"""Determines whether the founders agree: the view that this node votes for, or the obstacle."""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from ipaddress import IPv4Network

from muster_api.constants import SPEC_FILE
from muster_common.messages import phases
from muster_common.messages.cloud.dns_names import RECORD_AWAITED
from muster_common.messages.cluster.membership import (
    HOST_NAME_UNUSABLE,
    LINK_INTERFACE_MISSING,
    PACEMAKERS_DIFFER,
)
from muster_common.messages.message import Problem, Problems, Severity
from muster_common.messages.migration import FOUNDER_AGENTS_DIFFER
from muster_common.model.cloud import Instance, Node
from muster_common.model.cluster import Phase, Read
from muster_common.model.steps import NextStep
from muster_spec.plan.validate import validate
from muster_spec.protocol.members import Member
from muster_spec.spec import agent_sets
from muster_spec.spec.digest import differing
from muster_spec.spec.schema import DiscoverySource, Spec
from muster_spec.spec.sections.addresses import ALLOCATE
from muster_spec.spec.sections.nodes import may_join_as
from muster_spec.tables.addresses import floating_ip_checks
from muster_spec.tables.facts import Facts
from muster_spec.tables.fencing import stonith
from musterd.election.messages import Message, View, VoteReply
from musterd.interfaces.peer_protocol import Hello
from musterd.lifecycle import bootstrap, discovery, membership, validation
from musterd.state import provisioned, queries
from musterd.state.evolve import evolve
from musterd.state.node_state import STRANGER_FOR, NodeState, Topic, once
from musterd.state.queries import greeted, peers

REACH = 1_000_000  # terms; weeks' worth for a lone founder, which starts one every few seconds
CLIMB_EVERY = 1.0  # seconds


def view(state: NodeState) -> View | None:
    """Return the roster this node would vote for, None until it is confirmed.

    Confirmed means: this node may take part, two reads of EC2 agree, and every founder has recently
    sent a hello with the same roster and the same spec.
    """
    if (
        state.settings is None
        or state.token is None
        or bootstrap.admission(state.facts) != NextStep()
    ):
        return None
    if state.joining or formed_elsewhere(state) is not None or state.conflict:
        return None
    if disagreement(state):
        return None
    roster = state.candidates.roster
    members = tuple(_member(state, peer) for peer in roster)
    known = tuple(member for member in members if member is not None)
    return View(roster, state.settings.digest, known, state.candidates.gone)


def _member(state: NodeState, peer: str) -> Member | None:
    if state.node is not None and peer == state.own_id:
        return Member(peer, state.node.name, state.node.address)
    hello = state.recent(peer)
    return Member(peer, hello.name, hello.address) if hello is not None else None


def within_reach(state: NodeState, message: Message) -> tuple[NodeState, Message | None]:
    """Return the message for the election, or a step towards its term where that is far ahead.

    Terms rise by one an election and are bounded on the wire: a member that claims the last one
    would leave none for the next election, permanently. With one step a second a node still catches
    up with a founder that campaigned alone for months, and the last term is centuries away.
    """
    farthest = state.election.durable.term + REACH
    if message.term <= farthest:
        return state, message
    if state.now - state.climbed_at < CLIMB_EVERY:
        return state, None
    # This reply only conveys the term.
    return evolve(state, climbed_at=state.now), VoteReply(farthest, granted=False)


@once
def formed_elsewhere(state: NodeState) -> Hello | None:
    """Return the hello of a node that has reported a formed cluster of this name."""
    said = (state.hellos[peer].hello for peer in sorted(state.hellos))
    return next((hello for hello in said if hello.phase is Phase.FORMED and hello.uuid), None)


def confirm(state: NodeState) -> NodeState:
    """Remember the roster once two reads agree on it; another roster is to be confirmed again."""
    roster = state.candidates.roster
    if state.confirmed_roster == roster:
        return state
    sure = discovery.confirmed(state.reads, peer_reads(state), roster, state.now)
    return evolve(state, confirmed_roster=roster if sure else ())


def decided_elsewhere(state: NodeState) -> Hello | None:
    """Return the hello of a founder that knows a decision which this node has not received.

    This is normally transient, while the decision propagates. It is permanent if one of the decided
    founders was terminated and this node replaced it too late.
    """
    said = (state.hellos[peer].hello for peer in state.candidates.roster if peer in state.hellos)
    return next((hello for hello in said if hello.uuid), None)


def peer_reads(state: NodeState) -> dict[str, Read]:
    """Return the founders' own reads of EC2, on this node's clock."""
    return {peer: Read(one.hello.roster, one.read_at) for peer, one in state.hellos.items()}


def conflict(spec: Spec, node: Node) -> Problems:
    """Return why the spec does not fit the node's network; empty if it does."""
    blocks = tuple(IPv4Network(block) for block in node.vpc_cidrs.split())
    facts = Facts(subnet=IPv4Network(node.subnet_cidr), vpc=blocks)
    return tuple(
        replace(problem, fix=f"{problem.fix}. Correct {SPEC_FILE}, then run `sudo muster join`")
        for problem in validate(spec, facts)
    )


@once
def disagreement(state: NodeState) -> Problems:
    """Return the first obstacle to an election among the founders; empty if there is none."""
    if state.node_stale:
        return (phases.READING_METADATA(),)
    if _renamed(state):
        return (phases.HOST_NAME_CHANGED(),)
    if mistaken := _mistakes(state):
        return mistaken
    found = state.candidates
    if not found.roster:
        # Callers first: "launch more" is the wrong advice if the others exist.
        few = (*_unlisted_callers(state), *found.trouble) or (phases.EC2_AWAITED(),)
        # Other founders may be waiting only for a silent one: they saw the whole roster before an
        # instance lost its tag, and this node never did.
        return (*few, *_silence(state, greeted(state)))
    others = [peer for peer in found.roster if peer != state.own_id]
    # Report a silent founder first, so that every node names the same one.
    if hindered := obstacle(state) or _silence(state, others):
        return hindered
    if unfit := _unfit_name(state, others):
        return (unfit,)
    if unlike := queries.unlike_interfaces(state, others) or _unlike_pacemakers(state, others):
        return unlike
    odds = (_odds(state, state.hellos[peer].hello) for peer in others)
    if at_odds := next((odd for odd in odds if odd is not None), None):
        return (at_odds,)
    if state.confirmed_roster != found.roster:
        return (phases.SECOND_READ_AWAITED(),)
    return validation.obstacle(state) or _wrong_host_map(state)


def _wrong_host_map(state: NodeState) -> Problems:
    """Return why the spec's own `pcmk_host_map` does not fit the founders."""
    if state.settings is None or stonith.MAP not in state.settings.spec.fencing.options:
        return ()
    members = (_member(state, peer) for peer in state.candidates.roster)
    return stonith.validate(state.settings.spec, filter(None, members))


def _mistakes(state: NodeState) -> Problems:
    """Return the errors of a spec that loads. They prevent only a founding, never a join."""
    found = state.settings.mistakes if state.settings is not None else ()
    return tuple(
        replace(each, fix=f"{each.fix}; then run `sudo muster join`")
        if "key" in each.params
        else each
        for each in found
        if each.severity is Severity.ERROR
    )


@once
def obstacle(state: NodeState) -> Problems:
    """Return why EC2's current state rules out the spec's addresses or disks; empty if not.

    A later read of EC2 may show that the obstacle is gone.
    """
    if (
        state.settings is None
        or state.settings.spec.discovery.source is not DiscoverySource.EC2_TAGS
    ):
        return ()
    spec, roster = state.settings.spec, state.candidates.roster
    founders = [one for one in state.candidates.instances if one.instance_id in roster]
    known = {address: provisioned.floating_ip(state, address) for address in spec.floating_ips}
    holders = {str(one.private_ip): ip.holder for one, ip in known.items() if ip.holder is not None}
    elastics = {
        ip.elastic_ip: ip.elastic_holder for ip in known.values() if ip.elastic_holder is not None
    }
    found = [
        *_unlinked(spec, founders),
        *(fault for ip in known.values() for fault in ip.faults),
        *floating_ip_checks.hindrances(spec, founders, holders, elastics),
    ]
    if found:
        return tuple(found)
    for address, ip in known.items() if provisioned.reads_for_all(state) else ():
        allocation = Topic("allocation", str(address.elastic_ip))
        trouble = state.troubles.get(allocation) or state.troubles.get(Topic("holders"))
        if trouble is not None:
            return (trouble.problem,)
        # Addresses that muster allocates come later.
        unknown = address.elastic_ip not in {None, ALLOCATE} and not ip.allocation
        if ip.holder is None or unknown:
            return (phases.HOLDER_AWAITED(address=address.private_ip),)
    return (
        _unread_names(state) or state.disks.faults or provisioned.barred(state) or _limited(state)
    )


def _unread_names(state: NodeState) -> Problems:
    """Return why no record of a DNS name could be changed; a missing one is created later."""
    trouble = state.troubles.get(Topic("names"))
    unread = (name for name, known in state.dns_names.items() if known.record is None)
    for name in unread:
        return (trouble.problem,) if trouble is not None else (RECORD_AWAITED(name=name),)
    return ()


def _limited(state: NodeState) -> Problems:
    return provisioned.limited(state, provisioned.watched(state))


def _unlinked(spec: Spec, founders: Iterable[Instance]) -> Iterator[Problem]:
    """Yield the founders that have too few network interfaces for Corosync's links."""
    links = spec.corosync.links
    for one in founders:
        if one.interfaces < links:
            yield LINK_INTERFACE_MISSING(
                node=one.instance_id,
                instance=one.instance_id,
                link=one.interfaces,
                links=links,
                count=one.interfaces,
            )


def _unlisted_callers(state: NodeState) -> Problems:
    """Name the instances that call with the token and that EC2 does not list for this node.

    A list that lacks this node is stale and proves nothing about other instances.
    """
    if any(found.code == phases.OWN_INSTANCE_UNLISTED.code for found in state.candidates.trouble):
        return ()
    listed = {item.instance_id for item in state.candidates.instances} | state.candidates.gone
    found = sorted(
        stranger
        for stranger, at in state.strangers.items()
        if stranger not in listed and not state.moment.passed(at, STRANGER_FOR)
    )
    if not found or not state.candidates.trouble or state.settings is None:
        return ()
    spec = state.settings.spec
    return (
        phases.CALLERS_UNLISTED(
            instances=", ".join(found),
            seconds=f"{discovery.READ_EVERY:.0f}",
            tag=spec.discovery.tag,
            cluster=spec.cluster.name,
        ),
    )


def _silence(state: NodeState, others: Iterable[str]) -> Problems:
    """Name every unresponsive peer, with the cause for the first: founders may wait for any."""
    silent = [peer for peer in others if state.recent(peer) is None]
    if not silent:
        return ()
    awaited = phases.PEERS_AWAITED(nodes=", ".join(_named(state, peer) for peer in silent))
    troubles = (state.troubles.get(Topic("greet", peer)) for peer in silent)
    why = next((trouble.problem for trouble in troubles if trouble is not None), None)
    return (awaited, why) if why is not None else (awaited,)


def _named(state: NodeState, peer: str) -> str:
    heard, address = state.hellos.get(peer), peers(state).get(peer, "no address yet")
    return f"{heard.hello.name} ({peer}, {address})" if heard else f"{peer} ({address})"


def _renamed(state: NodeState) -> bool:
    """Return True while the helper's survey reports a different host name than musterd has."""
    node, facts = state.node, state.facts
    return node is not None and facts is not None and facts.name != node.name


def _unlike_pacemakers(state: NodeState, others: Iterable[str]) -> Problems:
    """Return a problem if the founders' Pacemakers have different feature sets.

    The cluster would work until its DC is a newer node: then no older one can come back.
    """
    heard, own = queries.member_facts(state), state.facts
    sets = {heard[peer].name: heard[peer].feature_set for peer in others if peer in heard}
    if own is not None:
        sets[own.name] = own.feature_set
    known = [one for one in sets.values() if one]
    if all(membership.compatible(one, other) for one in known for other in known):
        return ()
    names = ", ".join(f"{name} has {one or 'an unknown one'}" for name, one in sorted(sets.items()))
    return (PACEMAKERS_DIFFER(names=names),)


def _unfit_name(state: NodeState, others: Iterable[str]) -> Problem | None:
    """Return the problem with the host names, if one is shared or another domain's.

    The decision would make them final, and no node could write the cluster's files.
    """
    names = {peer: state.hellos[peer].hello.name for peer in others}
    if state.node is not None:
        names[state.own_id] = state.node.name
    counted = Counter(name.lower() for name in names.values())
    for name in sorted(name for name, count in counted.items() if count > 1):
        instances = sorted(peer for peer, theirs in names.items() if theirs.lower() == name)
        return phases.HOST_NAME_SHARED(name=name, instances=", ".join(instances))
    # Only the domain of the others' names matters: one of each is enough.
    domains = {name.lower().partition(".")[2]: name for name in names.values()}
    for peer, name in sorted(names.items()):
        other = next((one for one in domains.values() if not may_join_as(name, one)), None)
        if other is not None:
            return HOST_NAME_UNUSABLE(instance=peer, name=name, node=other)
    return None


def _odds(state: NodeState, hello: Hello) -> Problem | None:
    """Return the disagreements between this node and a responding founder."""
    settings, node = state.settings, hello.name
    if settings is not None and hello.spec_digest not in {"", settings.digest}:
        keys = ", ".join(differing(settings.keys, hello.spec_keys))
        return phases.PEER_SPEC_DIFFERS(node=node, keys=keys)
    own = settings.keys.get(agent_sets.KEY) if settings is not None else None
    if hello.spec_digest and hello.spec_keys.get(agent_sets.KEY) != own:
        return FOUNDER_AGENTS_DIFFER(node=node)
    if hello.phase is Phase.FAILED:
        return phases.PEER_FAILED(node=node, reason=hello.reason)
    if not hello.roster:
        return phases.PEER_READ_AWAITED(node=node, reason=hello.reason)
    if hello.facts is None or not hello.facts.prepared:
        return phases.PEER_PREPARED_AWAITED(node=node)
    if hello.roster != state.candidates.roster:
        difference = _difference(hello.roster, state.candidates.roster)
        return phases.ROSTER_DIFFERS(node=node, difference=difference)
    return None


def _difference(theirs: tuple[str, ...], ours: tuple[str, ...]) -> str:
    """Name the instances that only one of two nodes counts among the founders."""
    more = ", ".join(peer for peer in theirs if peer not in ours)
    less = ", ".join(peer for peer in ours if peer not in theirs)
    found = (f"with {more}" if more else "", f"without {less}" if less else "")
    return " and ".join(part for part in found if part)
